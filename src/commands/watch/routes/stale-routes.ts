/** Finds stale routes, which lead to subnets that no node has, and tracks when `watch --prune-after` may delete them. */

import { filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listLeaseNodeIps, listNodeIps } from '../../../core/leases/node-addresses.ts';
import { resolveRouteDomain } from '../../../core/leases/resolve-site.ts';
import type { Named, StaticRoute } from '../../../core/model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { resolveDeviceNames } from '../../../core/site/route-domain.ts';
import type { Site } from '../../../core/site/site.ts';
import { isInSiteNetwork, isStaleRoute } from '../../../core/traffic/route-subnets.ts';
import { getResolver } from '../../../core/traffic/routing/resolver.ts';
import { collectLeasedNetworks, listOwnedRoutes } from '../../../core/traffic/site-objects.ts';

/** Lists the site's routes on a BIG-IP whose subnet has no lease. Returns null if the BIG-IP or the leases were not read. */
export function listStaleRoutes(
  bigipName: string,
  site: Site,
  observed: ObservedState,
): readonly Named<StaticRoute>[] | null {
  const bigip = site.bigips.find(({ name }) => name === bigipName);
  const device = getObservedDevice(observed, bigipName);
  const leases = getObservedLeases(observed, site);
  if (bigip === undefined || device === null || leases === null) return null;

  const { routeDomain } = resolveDeviceNames(resolveRouteDomain(bigip, device));
  const leasedNetworks = collectLeasedNetworks(filterPodLeases(leases, site), routeDomain);
  return listOwnedRoutes(device, site).filter(
    (route) =>
      isStaleRoute(route, leasedNetworks) && isInSiteNetwork(route.network, site, routeDomain),
  );
}

/**
 * Lists the stale routes whose node has left the cluster. It excludes routes whose next hop is an existing Node without a lease, because
 * there flanneld may merely have stopped and let its lease in etcd expire.
 */
export function listRoutesOfDepartedNodes(
  bigipName: string,
  site: Site,
  observed: ObservedState,
): readonly Named<StaticRoute>[] {
  const routes = listStaleRoutes(bigipName, site, observed) ?? [];
  const device = getObservedDevice(observed, bigipName);
  const { nodes } = observed;
  if (device === null || routes.length === 0) return [];
  if (storesSubnetsInKubernetes(site) || nodes.state === 'skipped') return routes;
  if (nodes.state !== 'read') return [];

  const leases = getObservedLeases(observed, site) ?? [];
  const leasedAddresses = new Set(leases.flatMap(listLeaseNodeIps));
  const addressesWithoutLease = new Set(
    nodes.value
      .map((node) => listNodeIps(node, { includesAnnotations: true }))
      .filter((addresses) => !addresses.some((address) => leasedAddresses.has(address)))
      .flat(),
  );
  const resolver = getResolver(device);
  return routes.filter((route) => !addressesWithoutLease.has(resolver.identifyNode(route)));
}

/** Maps each subnet without a node to the time, in milliseconds, at which pruning it is next attempted. */
export type PruneTimers = ReadonlyMap<string, number>;

/** Starts a pruning timer for each subnet that has just lost its node, and discards the timers of subnets that are not in the list. */
export function updatePruneTimers(
  timers: PruneTimers,
  subnetsWithoutNode: readonly string[],
  now: number,
  pruneAfterMs: number,
): PruneTimers {
  return new Map(
    subnetsWithoutNode.map((subnet) => [subnet, timers.get(subnet) ?? now + pruneAfterMs]),
  );
}

export function findSubnetsDueForPruning(timers: PruneTimers, now: number): ReadonlySet<string> {
  return new Set([...timers].filter(([, dueAt]) => dueAt <= now).map(([subnet]) => subnet));
}
