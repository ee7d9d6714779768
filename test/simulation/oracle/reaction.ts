/** Part of invariant 5: an undisturbed `watch` follows some changes at once, instead of waiting for a poll or for monitors. */
import type { SimulationEvent } from '../histories/history.ts';
import { listPodAddresses } from '../world/addresses.ts';
import type { Machine } from '../world/cluster.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import { compareRoutes, findLease, followsLease, listSiteRoutes, type Records } from './drift.ts';
import { competesWithForeignServer } from './foreign-traffic.ts';

/** After a fault has ended, `watch` may take this long to reconnect and to poll every BIG-IP. */
const RECOVERY_MS = 70_000;

const MOVES = ['node-changes-address', 'node-is-replaced', 'subnet-moves', 'nodes-change'];

export interface ExpectedReaction {
  readonly unit: Unit;
  readonly subnet: string;
  readonly cause: string;
  /** True if it is enough that `watch` reports the route as withheld. */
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
  return world.units.flatMap((unit): ExpectedReaction[] => {
    const wasInSync = isInSync(unit, oldRecords);
    if (type === 'node-joins' || type === 'node-returns') {
      // Members may be up behind a wider route that works.
      const mayBeWithheld = !wasInSync || !['none', 'default'].includes(world.options.widerRoute);
      return subnets
        .filter((subnet) => !findLease(oldRecords, subnet))
        .map((subnet) => ({
          unit,
          subnet,
          cause: 'its node appeared',
          mayBeWithheld: mayBeWithheld || competesWithForeignServer(world, subnet),
        }));
    }
    if (!MOVES.includes(type) || !wasInSync) return [];

    const trustsMoves =
      world.options.leases !== 'etcd' && world.units.every((other) => isInSync(other, oldRecords));
    return subnets
      .filter(
        (subnet) => findLease(oldRecords, subnet) && !followsLease(unit.entries, records, subnet),
      )
      .filter(
        (subnet) =>
          world.options.members !== 'monitored' ||
          (trustsMoves && isTrustedMove(subnet, oldRecords, records)),
      )
      .filter((subnet) => !competesWithForeignServer(world, subnet))
      .map((subnet) => ({ unit, subnet, cause: 'it moved', mayBeWithheld: false }));
  });
}

/**
 * Finds the machines whose members are up behind routes that the leases contradict, and the routes that must follow once those
 * members are down. That is expected only if another member that is up confirms the leases.
 */
export function listReactionsToStoppedPods(world: World): {
  readonly hosts: ReadonlySet<Machine>;
  readonly reactions: readonly ExpectedReaction[];
} {
  const { records, source } = world.leaseSource.view;
  const hosts = new Set<Machine>();
  const reactions: ExpectedReaction[] = [];
  for (const unit of world.units) {
    for (const subnet of world.cluster.subnets) {
      const { confirmed, contradicted } = compareRoutes(unit.entries, records ?? [], subnet);
      const host = world.cluster.findHost(subnet);
      if (!host || !contradicted.includes(subnet) || !hasMemberUp(unit, subnet)) continue;
      hosts.add(host);
      if (
        source !== 'other-cluster' &&
        findLease(records ?? [], subnet) &&
        confirmed.some((other) => hasMemberUp(unit, other))
      )
        reactions.push({ unit, subnet, cause: 'its members went down', mayBeWithheld: false });
    }
  }
  return { hosts, reactions };
}

function hasMemberUp({ monitors }: Unit, subnet: string): boolean {
  return listPodAddresses(subnet).some((pod) => monitors.members.get(pod)?.state === 'up');
}

/** Returns whether a subnet's Node has a new address, or the subnet has moved between two Ready Nodes. */
function isTrustedMove(subnet: string, oldRecords: Records, records: Records): boolean {
  const [oldLease, lease] = [findLease(oldRecords, subnet), findLease(records, subnet)];
  if (!oldLease || !lease || oldLease.address === lease.address) return false;
  const isSourceReady = records.some(({ uid, isReady }) => uid === oldLease.uid && isReady);
  return oldLease.uid === lease.uid || (isSourceReady && lease.isReady);
}

/** Returns whether a unit has exactly the site's routes that these leases call for. */
function isInSync({ entries }: Unit, records: Records): boolean {
  const subnets = records.flatMap((record) => record.subnets);
  const routes = listSiteRoutes(entries);
  return (
    routes.length === subnets.length &&
    routes.every(({ match }) => followsLease(entries, records, match))
  );
}
