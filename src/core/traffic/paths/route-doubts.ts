// Some evidence is only as good as the route that it took. A weak monitor, such as UDP or inband, may stay up without any reply, and
// a pod of another cluster with the same pod network replies to a ping like one of ours.

import { groupBy } from '../../../util/group-by.ts';
import { type Family, parseAddress } from '../../../util/net/address.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { isDefaultRoute, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { Named, StaticRoute } from '../../model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { scopeToSite } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import type { ClusterView } from '../cluster-view.ts';
import { hasPassedDirectMonitor, isMarkedUp } from '../member-state.ts';
import type { Member } from '../pools/pools.ts';
import type { Reachability } from '../routing/reachability.ts';
import { listOwnedRoutes } from '../site-objects.ts';

interface RoutingInput {
  readonly bigip: BigIp;
  readonly device: DeviceState;
  readonly cluster: ClusterView;
  readonly options: { readonly peerRouteFamilies?: readonly Family[] };
}

/** Selects the traces whose next hop is no node of this cluster. A next hop that serves several nodes is taken for a router. */
export function selectTracesToUnknownHosts(traces: readonly Reachability[]): Reachability[] {
  const tracesByNextHop = groupBy(traces, ({ missing }) =>
    missing?.reason === 'wrong-next-hop' ? missing.nextHop : null,
  );
  return [...tracesByNextHop].flatMap(([nextHop, group]) => {
    const nodes = new Set(group.map(({ lease }) => lease));
    return nextHop !== null && nodes.size === 1 ? group : [];
  });
}

/**
 * Selects the traces through the default route if only weak monitors suggest that it works. The routes to those subnets are probably
 * missing. Selects none if every subnet of the address family uses the default route, because that may be intended.
 */
export function selectUnprovenDefaultTraces(
  traces: readonly Reachability[],
  hasReplied: (trace: Reachability) => boolean,
): Reachability[] {
  return [...groupBy(traces, ({ subnet }) => subnet.family).values()].flatMap((familyTraces) => {
    const defaultTraces = familyTraces.filter(
      ({ widerRoute }) => widerRoute && isDefaultRoute(widerRoute.network),
    );
    const servesEverySubnet = defaultTraces.length === familyTraces.length;
    return servesEverySubnet || defaultTraces.some(hasReplied) ? [] : defaultTraces;
  });
}

/**
 * Selects the traces through a router behind which members are up only by monitors that send them nothing, such as inband monitors.
 * Such members count as unmonitored here, because they would also be up without any path.
 */
export function selectTracesToUntestedRouters(
  traces: readonly Reachability[],
  hasReplied: (trace: Reachability) => boolean,
  listMembers: (trace: Reachability) => readonly Member[],
): Reachability[] {
  return [...groupBy(traces, identifyRouter)].flatMap(([router, group]) => {
    if (router === null || group.some(hasReplied)) return [];
    const members = group.flatMap(listMembers);
    return members.some(isMarkedUp) && !members.some(hasPassedDirectMonitor) ? group : [];
  });
}

/**
 * Picks out the address families in which the default route may be the intended path, because no pod subnet has another route. Returns
 * their traces, each with that route.
 *
 * @param untestedTraces the result of `selectTracesToUntestedRouters`
 * @param showsLoss returns whether an observation speaks against the path that some traces share
 */
export function findUnverifiedDefaultRoutes(
  traces: readonly Reachability[],
  untestedTraces: readonly Reachability[],
  showsLoss: (traces: readonly Reachability[]) => boolean,
  { bigip, device, cluster, options }: RoutingInput,
): ReadonlyMap<Reachability, Named<StaticRoute>> {
  if (untestedTraces.length === 0 || bigip.mode !== 'static-routes') return new Map();
  const { site, state } = cluster;
  const expectsRoutes =
    listOwnedRoutes(device, site).length > 0 ||
    (storesSubnetsInKubernetes(site) && state.cisDeployments?.some((cis) => cis.makesRoutes));
  // A site with routes for one address family may leave the other family to the router.
  if (expectsRoutes && !traces.some(hasSpecificRoute)) return new Map();

  const families = [...groupBy(traces, ({ subnet }) => subnet.family)];
  return new Map(
    families.flatMap(([family, group]) => {
      const route = untestedTraces.find(({ subnet }) => subnet.family === family)?.widerRoute;
      const hasRoutes = group.some(hasSpecificRoute) || options.peerRouteFamilies?.includes(family);
      if (!route || hasRoutes || showsLoss(group)) return [];
      return group.map((trace) => [trace, route] as const);
    }),
  );
}

/** Lists the address families in which an HA peer has static routes to pod subnets. */
export function listPeerRouteFamilies(
  { peers }: DeviceState,
  cluster: ClusterView,
  observed: ObservedState,
): Family[] {
  const families = cluster.site.bigips.flatMap((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    if (device === null || !peers.some(({ hostname }) => hostname === device.hostname)) return [];
    return scopeToSite(device, cluster.site, bigip.name)
      .routes.map(({ network }) => stripRouteDomainAndMask(network))
      .filter((ip) => cluster.findLease(ip))
      .flatMap((ip) => parseAddress(ip)?.family ?? []);
  });
  return [...new Set(families)];
}

/** Returns whether a static route other than the default route, or a self IP, matches some of a subnet's addresses. */
export function hasSpecificRoute({ viaObjects, widerRoute }: Reachability): boolean {
  const defaultRoute = widerRoute && isDefaultRoute(widerRoute.network) ? widerRoute.path : null;
  return viaObjects.some((path) => path !== defaultRoute);
}

/** Returns null if the configuration shows where the packets end. */
function identifyRouter({
  subnet,
  missing,
  widerRoute,
  routingProtocols,
}: Reachability): string | null {
  if (missing?.reason === 'wrong-next-hop') return missing.nextHop;
  if (routingProtocols) return `routing protocol for IPv${subnet.family}`;
  return widerRoute && isDefaultRoute(widerRoute.network) ? widerRoute.path : null;
}
