// Some CNI plugins assign no subnets to nodes, or store them where flannel-bigip cannot read them. To check the pools of such a
// cluster, `doctor` treats each pod IP as a subnet of the pod's node. No route may be planned from these subnets.

import { groupBy } from '../../util/group-by.ts';
import type { KubeNode } from '../model/kube-node.ts';
import type { Pod } from '../model/pod.ts';
import { listReadItems } from '../model/reading.ts';
import type { ObservedState } from '../model/state.ts';

/** Replaces each Node's pod subnets with the IPs of its pods. If the list of pods is empty, the Nodes keep their podCIDRs. */
export function replaceSubnetsWithPodIps(
  nodes: readonly KubeNode[],
  pods: readonly Pod[],
): readonly KubeNode[] {
  if (pods.length === 0) return nodes;

  const podsByNode = groupBy(pods, ({ node }) => node);
  return nodes.map((node) => {
    const podIPs = new Set(podsByNode.get(node.name)?.map(({ ip }) => ip));
    const podCIDRs = [...podIPs].map((ip) => `${ip}/${ip.includes(':') ? 128 : 32}`);
    return { ...node, podCIDR: podCIDRs[0] ?? null, podCIDRs };
  });
}

/** Returns the observed state with each Node's pod subnets replaced by one /32 or /128 for each of the Node's pods. */
export function treatPodIpsAsNodeSubnets(observed: ObservedState): ObservedState {
  const { nodes, pods } = observed;
  if (nodes.state !== 'read') return observed;
  return {
    ...observed,
    nodes: { ...nodes, value: replaceSubnetsWithPodIps(nodes.value, listReadItems(pods)) },
  };
}
