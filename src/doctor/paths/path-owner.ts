/** Determines who maintains a BIG-IP's routes to pods, so that `doctor` can suggest a fix with the same tool. */
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { listCisArpEntries, listRoutingProtocols } from '../../model/bigip/device-state.ts';
import { isCisRoute, type Named, type StaticRoute } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import { listOwnedRoutes, parseOwnerTag } from '../../traffic/site-objects.ts';
import { groupBy } from '../../util/group-by.ts';
import type { Observations } from '../check.ts';
import type { BigipPaths, PodPath } from './pod-paths.ts';

/** Who maintains a BIG-IP's routes to pods. `unknown` means that monitors or pings reach the pods, although no route explains how. */
export type PathOwner = 'flannel-bigip' | 'cis' | 'dynamic-routing' | 'manual' | 'unknown';

/**
 * Returns who maintains most of a BIG-IP's routes to pods. The result is flannel-bigip as soon as one route has the site's name in its
 * description. It is also flannel-bigip if there are no routes and nothing else is set up to create them.
 */
export function findPathOwner(
  bigip: BigIp,
  { device, paths }: BigipPaths,
  { site, cisCalls, isSiteDerived }: Observations,
): PathOwner {
  if (listOwnedRoutes(device, site).length > 0) return 'flannel-bigip';

  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];
  const routeByPath = new Map(device.routes.map((route) => [route.path, route]));
  const identifyOwner = (path: PodPath): PathOwner | null => {
    const route = routeByPath.get(path.viaObjects[0] ?? '');
    if (path.routingProtocols) return 'dynamic-routing';
    if (route?.gateway) return identifyRouteOwner(route);
    if (path.usesTunnel && listCisArpEntries(device).length > 0) return 'cis';
    if (path.state === 'missing') return null;
    if (route || path.usesTunnel) return 'manual';
    return protocols.length > 0 ? 'dynamic-routing' : 'unknown';
  };
  const owners = groupBy(
    paths.flatMap((path) => identifyOwner(path) ?? []),
    (owner) => owner,
  );
  const [mostCommon] = [...owners].sort(([, a], [, b]) => b.length - a.length);
  if (mostCommon) return mostCommon[0];

  // CIS reads the pod subnets from Kubernetes, so it cannot write the routes if flannel stores them in etcd.
  const doesCisWriteRoutes =
    storesSubnetsInKubernetes(site) &&
    typeof cisCalls !== 'string' &&
    cisCalls.some(({ makesRoutes }) => makesRoutes);
  if (bigip.mode === 'static-routes' && doesCisWriteRoutes) return 'cis';
  return isSiteDerived && protocols.length > 0 ? 'dynamic-routing' : 'flannel-bigip';
}

function identifyRouteOwner(route: Named<StaticRoute>): PathOwner {
  if (parseOwnerTag(route.description) !== null) return 'flannel-bigip';
  return isCisRoute(route) ? 'cis' : 'manual';
}

/** Says in a sentence, without a full stop, who maintains a BIG-IP's routes to pods. */
export function describePathOwner(owner: PathOwner, bigip: BigIp, { device }: BigipPaths): string {
  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];
  return {
    'flannel-bigip': 'flannel-bigip maintains the routes',
    cis: 'CIS maintains the routes',
    'dynamic-routing': `Dynamic routing (${protocols.join(' or ')}) maintains the routes`,
    manual: 'The routes are maintained manually',
    unknown: 'The pods are reachable, but not through a static route',
  }[owner];
}
