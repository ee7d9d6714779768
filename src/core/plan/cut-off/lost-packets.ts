// Finds the leases whose packets go elsewhere or nowhere after a plan.
//
// For each subnet of a lease, flanneld writes a route to the subnet's first address, a neighbour entry with that address's MAC, and
// an FDB entry with that MAC's public IP. Leases can share these entries, and the last write or deletion then decides for all of them.
// An entry that the plan does not touch is assumed to be right for every lease.

import { formatSubnet, subnetContains } from '../../../util/net/address.ts';
import { type Destination, listLeaseDestinations } from '../../flannel/destinations.ts';
import { isNodeLease, isReadableLease, type Lease } from '../../flannel/lease.ts';
import { MAC_FROM_DEVICE } from '../../site/site.ts';
import type { LeaseWrites } from './lease-writes.ts';

export interface Loss {
  readonly before: Destination;
  /** The destination that gets the packets instead. Null if they are dropped. */
  readonly after: Destination | null;
}

/** The entries that a plan touches, each with the destination that wrote it last, or null if it is deleted. */
type WrittenEntries = Map<string, Destination | null>;

const formatRouteKey = ({ subnet }: Destination) => `route ${formatSubnet(subnet)}`;
const formatNeighbourKey = ({ subnet }: Destination) => `neighbour ${subnet.family} ${subnet.base}`;
const formatFdbKey = ({ subnet, mac }: Destination) => `fdb ${subnet.family} ${mac}`;

/** Returns a loss for each affected address family of the leases that `isJudged` selects. */
export function findLosses(leaseWrites: LeaseWrites, isJudged: (lease: Lease) => boolean): Loss[] {
  const listDestinations = createDestinationReader(leaseWrites);
  const entries = replayWrites(leaseWrites, listDestinations);
  const currentDestinations = leaseWrites.leases.flatMap(listDestinations);
  const currentRoutes = new Set(currentDestinations.map(formatRouteKey));
  const writtenRoutes = [...new Set(entries.values())]
    .filter((destination) => destination !== null)
    .sort((a, b) => b.subnet.length - a.subnet.length);
  const newRoutes = writtenRoutes.filter((route) => !currentRoutes.has(formatRouteKey(route)));

  return currentDestinations
    .filter(({ lease }) => isJudged(lease))
    .flatMap((before): Loss[] => {
      const route =
        readEntry(entries, formatRouteKey, before) ??
        writtenRoutes.find(({ subnet }) => subnetContains(subnet, before.subnet));
      if (route === undefined) return [{ before, after: null }];

      const narrowerRoutes = newRoutes.filter(({ subnet }) =>
        subnetContains(before.subnet, subnet),
      );
      const after = [route, ...narrowerRoutes]
        .map((candidate) => followRoute(candidate, entries))
        .find((target) => target?.publicIP !== before.publicIP || target.mac !== before.mac);
      return after === undefined ? [] : [{ before, after }];
    });
}

/** Returns a function that lists the destinations of a lease. A lease that flanneld cannot use has none. */
function createDestinationReader({
  leases,
  backendType,
}: LeaseWrites): (lease: Lease) => Destination[] {
  // A running flanneld may have read an earlier config. Its lease shows which backend it uses.
  const nodeLeases = leases.filter(isNodeLease).filter(isReadableLease);
  const backends = new Set([backendType, ...nodeLeases.map(({ value }) => value.backendType)]);

  return (lease) =>
    listLeaseDestinations(lease, (type) => backendType === undefined || backends.has(type));
}

function replayWrites(
  { leases, writes }: LeaseWrites,
  listDestinations: (lease: Lease) => Destination[],
): WrittenEntries {
  const leaseByObject = new Map(leases.map((lease) => [lease.object, lease]));
  const entries: WrittenEntries = new Map();
  const setEntries = (destination: Destination, value: Destination | null) => {
    for (const formatKey of [formatRouteKey, formatNeighbourKey, formatFdbKey])
      entries.set(formatKey(destination), value);
  };

  for (const { object, after } of writes) {
    const before = leaseByObject.get(object);
    for (const destination of before ? listDestinations(before) : []) {
      // Overwriting a lease leaves the FDB entry of its old MAC (flannel v0.12 and v0.20).
      if (after) entries.set(formatRouteKey(destination), null);
      else setEntries(destination, null);
    }
    for (const destination of after ? listDestinations(after) : [])
      setEntries(destination, destination);
  }
  return entries;
}

function followRoute(route: Destination, entries: WrittenEntries): Destination | null {
  if (route.mac === null) return route;
  const neighbour = readEntry(entries, formatNeighbourKey, route);
  // Tunnels that the plan creates share a placeholder, but will have different MACs.
  if (neighbour === null || neighbour.mac === MAC_FROM_DEVICE) return neighbour;
  const fdbEntry = readEntry(entries, formatFdbKey, neighbour);
  return fdbEntry?.publicIP === neighbour.publicIP ? neighbour : fdbEntry;
}

function readEntry(
  entries: WrittenEntries,
  formatKey: (destination: Destination) => string,
  destination: Destination,
): Destination | null {
  const entry = entries.get(formatKey(destination));
  return entry === undefined ? destination : entry;
}
