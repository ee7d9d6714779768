// Two leases with different addresses can have the same VTEP MAC. Either a node with a pinned MAC has moved, and its old lease
// lasts for up to a day, or the nodes are clones. A MAC has only one FDB record, which follows the newer lease.
//
// The leases do not show which one is newer. In etcd's v2 store, a renewal resets a key's TTL and both of its indexes, so clones
// would take turns. The BIG-IP therefore records the order: a lease that it has not seen yet gets a higher next hop than the other
// leases with that MAC. That order survives renewals and restarts, and is the same for `apply` and `watch`.

import { groupBy } from '../../../../util/group-by.ts';
import { parseIpv4 } from '../../../../util/net/address.ts';
import type { Lease } from '../../../flannel/lease.ts';
import type { StoredLease } from '../../../flannel/snapshot.ts';
import { stripRouteDomainAndMask } from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { Site } from '../../../site/site.ts';
import { isOwnedArpEntry, listOwnedRoutes } from '../../../traffic/site-objects.ts';

export interface NodeVtep {
  readonly lease: Lease | StoredLease;
  readonly mac: string;
  /** The node's IP, with the route domain. */
  readonly endpoint: string;
  /** The node's pod subnet with the route domain, such as `10.244.23.0%2/24`. Null if the node has no IPv4 subnet. */
  readonly network: string | null;
}

/** Groups the VTEPs that have the same MAC but different addresses. Each group is sorted from the oldest to the newest write. */
export function groupVtepsSharingMac(vteps: readonly NodeVtep[]): NodeVtep[][] {
  return [...groupBy(vteps, ({ mac }) => mac).values()]
    .filter((group) => group.some(({ endpoint }) => endpoint !== group[0]?.endpoint))
    .map((group) => group.toSorted((a, b) => rankLastWrite(a) - rankLastWrite(b)));
}

/** Ranks the leases that a BIG-IP sees at the same time. An abandoned lease is not renewed in etcd, and its Node is not Ready. */
function rankLastWrite({ lease }: NodeVtep): number {
  if ('stored' in lease) return Number(lease.stored.revision);
  return lease.isUnready ? 0 : 1;
}

/**
 * Finds the next hops that a BIG-IP already has for a group of VTEPs with one MAC. A VTEP without one is new to the BIG-IP, even
 * if its subnet still has the route of another node.
 */
export function findRecordedNextHops(
  group: readonly NodeVtep[],
  device: DeviceState,
  site: Site,
): ReadonlyMap<NodeVtep, string> {
  const mac = group[0]?.mac ?? '';
  const routes = listOwnedRoutes(device, site);

  // A stale route can share the next hop of its node's later subnet. The holder of the FDB record keeps that next hop.
  const nextHops = new Map<NodeVtep, string>();
  for (const vtep of sortRecordHolderLast(group, device.fdb).reverse()) {
    const gateway = routes.find(({ network }) => network === vtep.network)?.gateway;
    if (!gateway || [...nextHops.values()].includes(gateway)) continue;
    const entry = device.arp.find(({ ipAddress }) => ipAddress === gateway);
    if (entry === undefined || entry.macAddress === mac) nextHops.set(vtep, gateway);
  }

  const hasEntry = (vtep: NodeVtep) =>
    device.arp.some(({ ipAddress }) => ipAddress === nextHops.get(vtep));
  const withoutEntry = group.filter((vtep) => !hasEntry(vtep));
  const spareAddresses = listUnroutedNextHops(mac, device, site);
  // With an entry for every lease, the BIG-IP has seen them all. Its FDB record then shows the newest, whichever was renewed last.
  const hasSeenAll = spareAddresses.length >= withoutEntry.length;
  const oldestFirst = hasSeenAll ? sortRecordHolderLast(withoutEntry, device.fdb) : withoutEntry;
  for (const [index, vtep] of oldestFirst.entries()) {
    const address = spareAddresses[index];
    if (address !== undefined) nextHops.set(vtep, address);
  }
  return nextHops;
}

/** Lists a MAC's next hops whose route is not written yet, was deleted or bypasses the tunnel, in ascending order. */
function listUnroutedNextHops(mac: string, device: DeviceState, site: Site): string[] {
  const gateways = new Set(listOwnedRoutes(device, site).map(({ gateway }) => gateway));
  return device.arp
    .filter((entry) => entry.macAddress === mac && isOwnedArpEntry(entry, site))
    .map(({ ipAddress }) => ipAddress)
    .filter((address) => !gateways.has(address))
    .toSorted((a, b) => rankNextHop(a) - rankNextHop(b));
}

/** Moves the VTEP at which the FDB record points to the end of its group. */
function sortRecordHolderLast(group: readonly NodeVtep[], fdb: DeviceState['fdb']): NodeVtep[] {
  const record = fdb.find(({ mac }) => mac === group[0]?.mac);
  const rank = ({ endpoint }: NodeVtep) => Number(endpoint === record?.endpoint);
  return group.toSorted((a, b) => rank(a) - rank(b));
}

/** Converts a next hop into a number that grows with its address. A missing next hop ranks lowest. */
export function rankNextHop(nextHop: string | undefined): number {
  return Number(parseIpv4(stripRouteDomainAndMask(nextHop ?? '')) ?? -1);
}

/** Omits each VTEP whose MAC belongs to a newer lease with another address. The remaining VTEPs determine the FDB. */
export function omitSupersededVteps(
  vteps: readonly NodeVtep[],
  nextHopByNetwork: ReadonlyMap<string, string>,
  fdb: DeviceState['fdb'],
): NodeVtep[] {
  const rank = ({ network }: NodeVtep) => rankNextHop(nextHopByNetwork.get(network ?? ''));
  const superseded = new Set(
    groupVtepsSharingMac(vteps).flatMap((group) =>
      sortRecordHolderLast(group, fdb)
        .toSorted((a, b) => rank(a) - rank(b))
        .slice(0, -1),
    ),
  );
  return vteps.filter((vtep) => !superseded.has(vtep));
}
