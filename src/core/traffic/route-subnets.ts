// Answers which pod subnet a route serves, and whether the route is stale. A temporary route covers a part of a pod subnet, and
// serves that subnet.

import { groupBy } from '../../util/group-by.ts';
import { clearHostBits } from '../../util/net/address.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomain,
} from '../model/bigip/addresses.ts';
import type { StaticRoute } from '../model/bigip/objects.ts';
import type { Site } from '../site/site.ts';
import { formatRouteNetwork } from './site-objects.ts';

/**
 * Returns whether a route serves no node's subnet. Whether it may be deleted is another question, because a stale route may still
 * carry traffic, or belong to another site with the same name.
 *
 * @param leasedNetworks the subnets of all leases, in BIG-IP notation
 */
export function isStaleRoute(
  route: Pick<StaticRoute, 'network'>,
  leasedNetworks: ReadonlySet<string | null>,
): boolean {
  return findLeasedNetwork(route, leasedNetworks) === null;
}

/** Returns the leased subnet that a route serves, in BIG-IP notation, or null if the route is stale. */
export function findLeasedNetwork(
  route: Pick<StaticRoute, 'network'>,
  leasedNetworks: ReadonlySet<string | null>,
): string | null {
  if (leasedNetworks.has(route.network)) return route.network;
  return findEnclosingNetwork(route, leasedNetworks);
}

/** Groups the routes that cover only a part of a leased subnet by that subnet. */
export function groupTemporaryRoutes<Route extends Pick<StaticRoute, 'network'>>(
  routes: readonly Route[],
  leasedNetworks: ReadonlySet<string | null>,
): ReadonlyMap<string, readonly Route[]> {
  const routesByNetwork = groupBy(
    routes.filter(({ network }) => !leasedNetworks.has(network)),
    (route) => findEnclosingNetwork(route, leasedNetworks) ?? '',
  );
  routesByNetwork.delete('');
  return routesByNetwork;
}

/** Returns whether a network or address lies in the site's cluster CIDR and route domain. Outside them, it may belong to another site. */
export function isInSiteNetwork(address: string, site: Site, routeDomain: number): boolean {
  return (
    parseRouteDomain(address) === routeDomain &&
    site.network.pods.some((cidr) => isAddressInSubnet(address, cidr))
  );
}

/** Finds the smallest of `candidates` that contains a route's network and is larger than it. Returns null if there is none. */
export function findEnclosingNetwork(
  { network }: Pick<StaticRoute, 'network'>,
  candidates: { has(network: string): boolean; readonly size?: number },
): string | null {
  if (candidates.size === 0) return null;
  const subnet = parseBigipSubnet(network);
  if (subnet === null) return null;
  for (let length = subnet.length - 1; length > 0; length--) {
    const supernet = formatRouteNetwork(
      clearHostBits({ ...subnet, length }),
      parseRouteDomain(network),
    );
    if (candidates.has(supernet)) return supernet;
  }
  return null;
}

/**
 * Returns the pod subnet that a route serves, without its route domain. A temporary route serves the subnet that contains it. If
 * none of `podSubnets` matches, the result is the route's own destination.
 */
export function findPodSubnet(
  destination: string,
  podSubnets: { has(subnet: string): boolean },
): string {
  const network = stripRouteDomain(destination);
  if (podSubnets.has(network)) return network;
  return findEnclosingNetwork({ network }, podSubnets) ?? network;
}
