import { BACKEND_TYPE, KUBE_SUBNET_MANAGER } from '../../flannel/annotations.ts';
import { BACKEND_CHANGE_IMPACT } from '../../flannel/backends.ts';
import { isReadableLease } from '../../flannel/lease.ts';
import { isVxlan } from '../../flannel/network-config.ts';
import { filterNodeLeases } from '../../leases/bigip-lease.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { advise } from '../../model/advice.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import { getKnownEtcdLeases, getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site, TunnelBigIp } from '../../site/site.ts';
import { suggestStaticRoutesEdit } from '../../site/snippets.ts';

/**
 * Returns an error if no node runs flannel's vxlan backend, so that a BIG-IP's tunnel would carry nothing. The backend is taken
 * from the nodes' leases instead of the network config, because flanneld reads the config only at startup.
 */
export function checkNodesRunVxlan(
  { name, entry }: TunnelBigIp,
  site: Site,
  observed: ObservedState,
): Finding | null {
  // If the network config in etcd is not vxlan either, the plan switches it to vxlan and already reports that as a risk.
  const { etcd } = observed;
  const etcdConfig = etcd.state === 'read' ? etcd.value.keys.config : null;
  if (!storesSubnetsInKubernetes(site) && etcdConfig !== null && !isVxlan(etcdConfig)) return null;

  const backends = new Set(listRunningBackends(site, observed));
  if (backends.size === 0 || backends.has('vxlan')) return null;

  const message = `The nodes do not send traffic to the VXLAN tunnel of ${name}, because their flannel backend is ${[...backends].join(' and ')}.`;
  const fix = advise`${suggestStaticRoutesEdit([entry])} Alternatively, if flannel's network config was changed to vxlan on purpose, restart flanneld on every node first. ${BACKEND_CHANGE_IMPACT}`;
  return { ...liveError('network-differs', name, message, fix), about: name, leavesOut: true };
}

/** Lists the backends that the nodes' leases name. A lease of the udp backend in etcd names none. */
export function listRunningBackends(site: Site, { etcd, nodes }: ObservedState): readonly string[] {
  if (storesSubnetsInKubernetes(site)) {
    return getKnownNodes(nodes)
      .filter((node) => isMachineNode(node) && node.annotations[KUBE_SUBNET_MANAGER] === 'true')
      .flatMap(({ annotations }) => annotations[BACKEND_TYPE] ?? []);
  }

  return filterNodeLeases(getKnownEtcdLeases(etcd), site.bigips)
    .filter(isReadableLease)
    .flatMap(({ value }) => value.backendType ?? []);
}
