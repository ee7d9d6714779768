/** Determines who maintains a BIG-IP's routes to pods, so that `doctor` can suggest a fix with the same tool. */

import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { listRoutingProtocols } from '../../../../core/model/bigip/device-state.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import { resolveDeviceNames } from '../../../../core/site/route-domain.ts';
import type { PathMaintainer } from '../../../../core/traffic/paths/path-maintainer.ts';
import { listOwnedRoutes } from '../../../../core/traffic/site-objects.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import type { Observations } from '../check.ts';

/**
 * Returns who maintains most of a BIG-IP's routes to pods. The result is flannel-bigip as soon as one route has the site's name in its
 * description. It is also flannel-bigip if there are no routes and nothing else is set up to create them.
 */
export function findPathOwner(
  { bigip, device, paths }: Traffic,
  { site, cisDeployments, isSiteDerived }: Observations,
): PathMaintainer {
  if (listOwnedRoutes(device, site).length > 0) return 'flannel-bigip';

  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];
  const owners = groupBy(
    paths.flatMap((path) => path.maintainer ?? []),
    (owner) => owner,
  );
  const [mostCommon] = [...owners].sort(([, a], [, b]) => b.length - a.length);
  if (mostCommon) return mostCommon[0];

  // CIS reads the pod subnets from Kubernetes, so it cannot write the routes if flannel stores them in etcd.
  const doesCisWriteRoutes =
    storesSubnetsInKubernetes(site) &&
    listReadItems(cisDeployments).some(({ makesRoutes }) => makesRoutes);
  if (bigip.mode === 'static-routes' && doesCisWriteRoutes) return 'cis';
  return isSiteDerived && protocols.length > 0 ? 'dynamic-routing' : 'flannel-bigip';
}

/** Says in a sentence, without a full stop, who maintains a BIG-IP's routes to pods. */
export function describePathOwner(owner: PathMaintainer, { bigip, device }: Traffic): string {
  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];
  return {
    'flannel-bigip': 'flannel-bigip maintains the routes',
    cis: 'CIS maintains the routes',
    'dynamic-routing': `Dynamic routing (${protocols.join(' or ')}) maintains the routes`,
    manual: 'The routes are maintained manually',
    unknown: 'The pods are reachable, but not through a static route',
  }[owner];
}
