/** Compares the site's entries on a BIG-IP with the leases that a store serves. */
import type { NodeRecord } from '../world/cluster.ts';
import {
  type Entries,
  type Entry,
  getPodSubnet,
  leadsToNode,
  resolveRoute,
} from '../world/forwarding.ts';
import { OWNER_TAG } from '../world/world.ts';

export type Records = readonly NodeRecord[];

export function findLease(records: Records, subnet: string): NodeRecord | undefined {
  return records.find(({ subnets }) => subnets.includes(subnet));
}

export function isOwned(entry: Entry | undefined): boolean {
  return entry?.description === OWNER_TAG;
}

/** Lists the site's routes to whole pod subnets, which excludes temporary routes. */
export function listSiteRoutes(entries: Entries): Entry[] {
  return entries.filter(
    (entry) => entry.kind === 'route' && isOwned(entry) && entry.match.endsWith('/24'),
  );
}

/** Lists the site's routes whose subnet has no lease. */
export function listStaleRoutes(entries: Entries, records: Records): Entry[] {
  return listSiteRoutes(entries).filter(({ match }) => findLease(records, match) === undefined);
}

/** Lists the site's routes that lead to an address other than that of their lease. */
function listRedirectedRoutes(entries: Entries, records: Records): Entry[] {
  return listSiteRoutes(entries).filter((route) => {
    const lease = findLease(records, route.match);
    const hop = resolveRoute(entries, route);
    return lease !== undefined && hop !== null && hop.address !== lease.address;
  });
}

export function areMostRoutesRedirected(entries: Entries, records: Records): boolean {
  const count = listRedirectedRoutes(entries, records).length;
  return count >= 2 && count * 2 > listSiteRoutes(entries).length;
}

export function areMostRoutesStale(entries: Entries, records: Records): boolean {
  return listStaleRoutes(entries, records).length * 2 > listSiteRoutes(entries).length;
}

export function areMostFdbRecordsStale(entries: Entries, records: Records): boolean {
  const fdbRecords = entries.filter((entry) => entry.kind === 'fdb' && isOwned(entry));
  const staleRecords = fdbRecords.filter(({ target }) =>
    records.every(({ address }) => address !== target),
  );
  return staleRecords.length * 2 > fdbRecords.length;
}

/** Returns whether the site has routes, and none of them leads to the node that has its subnet. */
export function doesNoRouteMatch(entries: Entries, records: Records): boolean {
  const routes = listSiteRoutes(entries);
  const matchesLease = (route: Entry) => {
    const lease = findLease(records, route.match);
    const hop = resolveRoute(entries, route);
    return lease !== undefined && leadsToNode(hop && { ...hop, mac: null }, lease);
  };
  return routes.length > 0 && !routes.some(matchesLease);
}

/** Returns whether one of the site's temporary routes leads to a node that does not have its subnet. */
export function hasDisputedTemporaryRoutes(entries: Entries, records: Records): boolean {
  return entries
    .filter((entry) => isOwned(entry) && entry.match.endsWith('/25'))
    .some(
      ({ match, target }) =>
        findLease(records, getPodSubnet(match.replace('/25', '')))?.address !== target,
    );
}
