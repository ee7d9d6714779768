/** Compares the site's entries on a BIG-IP with the leases that a store serves. */
import { getPodSubnet, isSameFamily, isWholeSubnet, listPodAddresses } from '../world/addresses.ts';
import type { NodeRecord } from '../world/cluster.ts';
import {
  type Entries,
  type Entry,
  findEntry,
  findNextHop,
  hasTunnel,
  leadsToNode,
  resolveRoute,
} from '../world/forwarding.ts';
import { OWNER_TAG, type World } from '../world/world.ts';

export type Records = readonly NodeRecord[];

/** A leftover Node can list the same subnet as its successor. The pods are then on the Node that is Ready, or else on the newer one. */
export function findLease(records: Records, subnet: string): NodeRecord | undefined {
  const holders = records.filter(({ subnets }) => subnets.includes(subnet));
  return holders.findLast(({ isReady }) => isReady) ?? holders.at(-1);
}

export function isOwned(entry: Entry | undefined): boolean {
  return entry?.description === OWNER_TAG;
}

/** Lists the site's routes to whole pod subnets, which excludes temporary routes. */
export function listSiteRoutes(entries: Entries): Entry[] {
  return entries.filter(
    (entry) => entry.kind === 'route' && isOwned(entry) && isWholeSubnet(entry.match),
  );
}

/** Lists the site's routes whose subnet has no lease. */
export function listStaleRoutes(entries: Entries, records: Records): Entry[] {
  return listSiteRoutes(entries).filter(({ match }) => findLease(records, match) === undefined);
}

/** Returns whether a BIG-IP sends the packets for all pods of a subnet to the node that has its lease. */
export function followsLease(entries: Entries, records: Records, subnet: string): boolean {
  const lease = findLease(records, subnet);
  return (
    lease !== undefined &&
    listPodAddresses(subnet).every((pod) => leadsToNode(findNextHop(entries, pod), lease))
  );
}

/**
 * Divides the subnets to which the site has routes, including temporary ones. The leases contradict a route if they give its subnet
 * to another node or to none.
 *
 * @param familyOf a subnet or pod of the address family to compare
 */
export function compareRoutes(entries: Entries, records: Records, familyOf: string) {
  const routes = entries.filter(
    (entry) => entry.kind === 'route' && isOwned(entry) && isSameFamily(entry.match, familyOf),
  );
  const subnets = [...new Set(routes.map(({ match }) => getPodSubnet(match)))];
  const confirmed = subnets.filter((subnet) => followsLease(entries, records, subnet));
  return { confirmed, contradicted: subnets.filter((subnet) => !confirmed.includes(subnet)) };
}

/** Returns whether the store shows every running machine as it is. */
export function areLeasesRight({ leaseSource, cluster }: World): boolean {
  const { source, records } = leaseSource.view;
  return (
    source === 'truth' &&
    records !== null &&
    cluster.runningMachines.every(({ isRegistered }) => isRegistered)
  );
}

export function lacksTunnel({ options }: World, entries: Entries): boolean {
  return options.mode === 'vxlan' && !hasTunnel(entries);
}

/** The documented stops: `watch` never creates a tunnel, and changes neither another owner's route nor one that bypasses the tunnel. */
export function needsApply(world: World, entries: Entries, subnet: string): boolean {
  const route = findEntry(entries, 'route', subnet);
  if (lacksTunnel(world, entries)) return true;
  if (route === undefined) return false;
  const bypassesTunnel =
    world.options.mode === 'vxlan' && resolveRoute(entries, route)?.mac === null;
  return !isOwned(route) || bypassesTunnel;
}
