/** Part of invariant 4: an undisturbed `watch` follows some changes at once, instead of waiting for a poll or for monitors. */
import type { SimulationEvent } from '../histories/history.ts';
import { listPodAddresses } from '../world/cluster.ts';
import { findNextHop, leadsToNode } from '../world/forwarding.ts';
import type { World } from '../world/world.ts';
import { findLease, listSiteRoutes, type Records } from './drift.ts';

/** After a fault has ended, `watch` may take this long to reconnect and to poll every BIG-IP. */
const RECOVERY_MS = 70_000;

export interface ExpectedReaction {
  readonly subnet: string;
  readonly cause: string;
  /** False if one of the exceptions of `watch` applies, so that it must write the route even while members are up. */
  readonly mayBeWithheld: boolean;
}

/** Lists the subnets whose routes `watch` must write soon, because of an event that has just happened. */
export function listExpectedReactions(world: World, { type }: SimulationEvent): ExpectedReaction[] {
  const { views } = world.leaseSource;
  const isRecovered = world.faultsEndAt === 0 || world.now > world.faultsEndAt + RECOVERY_MS;
  const wasRelisted = views.some(
    ({ since, breaksWatches }) => breaksWatches && since > world.now - RECOVERY_MS,
  );
  const oldRecords = views.findLast(({ since }) => since < world.now)?.records;
  const records = world.leaseSource.records;
  if (!isRecovered || wasRelisted || !oldRecords || !records) return [];

  const subnets = records.flatMap((record) => record.subnets);
  if (type === 'node-joins' || type === 'node-returns') {
    const newSubnets = subnets.filter((subnet) => !findLease(oldRecords, subnet));
    return newSubnets.map((subnet) => ({
      subnet,
      cause: 'its node appeared',
      mayBeWithheld: true,
    }));
  }

  const isMove = type === 'node-changes-address' || type === 'subnet-moves';
  if (!isMove || world.options.leases === 'etcd' || !isInSync(world, oldRecords)) return [];
  return subnets
    .filter((subnet) => isTrustedMove(subnet, oldRecords, records))
    .map((subnet) => ({ subnet, cause: 'it moved', mayBeWithheld: false }));
}

/** Returns whether a subnet's Node has a new address, or the subnet has moved between two Ready Nodes. */
function isTrustedMove(subnet: string, oldRecords: Records, records: Records): boolean {
  const [oldLease, lease] = [findLease(oldRecords, subnet), findLease(records, subnet)];
  if (!oldLease || !lease || oldLease.address === lease.address) return false;
  const isSourceReady = records.some(({ uid, isReady }) => uid === oldLease.uid && isReady);
  return oldLease.uid === lease.uid || (isSourceReady && lease.isReady);
}

/** Returns whether every unit has exactly the site's routes that these leases call for. */
function isInSync({ units }: World, records: Records): boolean {
  const leases = records.flatMap((record) => record.subnets.map((subnet) => ({ subnet, record })));
  return units.every(({ entries }) => {
    const routedSubnets = listSiteRoutes(entries).map(({ match }) => match);
    const isRouted = ({ subnet, record }: (typeof leases)[number]) =>
      routedSubnets.includes(subnet) &&
      listPodAddresses(subnet).every((pod) => leadsToNode(findNextHop(entries, pod), record));
    return routedSubnets.length === leases.length && leases.every(isRouted);
  });
}
