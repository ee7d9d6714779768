// A tunnel with another UDP port or VNI than flannel's carries no traffic. While a plan rejects one of these two values in the site
// file's `Backend`, it does not create or recreate a tunnel, or change its profile.

import { effectiveVxlanPort } from '../../../flannel/compare-config.ts';
import { storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { getKnownNodes, isObservedByWatch, type ObservedState } from '../../../model/state.ts';
import { managesNetworkConfig, type Site, vxlanBigips } from '../../../site/site.ts';
import { checkTunnelMatchesCluster } from '../../nodes/cluster-checks.ts';
import type { ProviderFilter } from '../../options.ts';

/** Returns whether the plan reports the site file's port or VNI as an error. Always false for `watch`, which changes no tunnel. */
export function rejectsBackend(site: Site, observed: ObservedState, only: ProviderFilter): boolean {
  const [bigip] = vxlanBigips(site);
  const { etcd, nodes } = observed;
  if (bigip === undefined || isObservedByWatch(observed)) return false;
  if (storesSubnetsInKubernetes(site))
    return checkTunnelMatchesCluster(bigip, getKnownNodes(nodes), site, observed) !== null;

  const stored = etcd.state === 'read' && only('etcd') ? etcd.value.keys.config : null;
  if (stored === null || managesNetworkConfig(site)) return false;
  const { config } = site.network;
  const portDiffers = effectiveVxlanPort(stored) !== effectiveVxlanPort(config);
  return portDiffers || stored.vxlan.vni !== config.vxlan.vni;
}
