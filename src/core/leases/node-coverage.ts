/** Finds the Nodes that get no route, so that reports can name them instead of silently omitting them. */

import { groupBy } from '../../util/group-by.ts';
import { CNI_DRIVERS } from '../cni/registry.ts';
import { type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import type { Site } from '../site/site.ts';
import { filterManagedNodes, isMachineNode, isVirtualKubeletNode } from './from-nodes.ts';
import { storesSubnetsInKubernetes } from './leases.ts';

/**
 * Why a Node gets no route. Only `no-subnet` is a problem. `no-subnet-yet` means that the CNI plugin allocates a subnet when the
 * node's first pod starts, as Calico does.
 */
export type OmissionReason =
  'ignored' | 'virtual-kubelet' | 'hybrid-overlay' | 'no-subnet-yet' | 'no-subnet';

/** Groups the Nodes that run a kubelet but get no route, by the reason. With leases in etcd, the only reason is `ignored`. */
export function findOmittedNodes(
  nodes: readonly KubeNode[],
  site: Site,
): ReadonlyMap<OmissionReason, readonly KubeNode[]> {
  const driver = CNI_DRIVERS[site.cni];
  const managedNodes = new Set(filterManagedNodes(nodes, site));
  const findReason = (node: KubeNode): OmissionReason | null => {
    if (!managedNodes.has(node)) return 'ignored';
    if (!storesSubnetsInKubernetes(site)) return null;
    if (isVirtualKubeletNode(node)) return 'virtual-kubelet';
    if (driver.isOnHybridOverlay?.(node)) return 'hybrid-overlay';
    if (parsePodSubnets(node).length > 0) return null;
    return driver.allocatesOnFirstPod ? 'no-subnet-yet' : 'no-subnet';
  };
  const machinesByReason = groupBy(nodes.filter(isMachineNode), findReason);
  return new Map(
    [...machinesByReason].flatMap(([reason, group]) => (reason ? [[reason, group] as const] : [])),
  );
}
