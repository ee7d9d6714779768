/** Facts and helpers that are shared by the checks for unsupported clusters, such as those with Kube-OVN or the AWS VPC CNI. */

import { truncatedList } from '../../util/wording.ts';
import { isMachineNode, isVirtualKubeletNode } from '../leases/from-nodes.ts';
import type { CniName, KubeNode } from '../model/kube-node.ts';
import type { Pod } from '../model/pod.ts';
import type { CniEvidence } from './cni-evidence.ts';

/** The data that was read from a cluster, and what that data implies about its CNI plugin. */
export interface ClusterFacts extends Omit<CniEvidence, 'pods'> {
  readonly pods: readonly Pod[];
  /** The plugin that the Nodes' conditions or annotations indicate. */
  readonly indicatedCni: CniName | undefined;
  /** The CNI plugin that the site file names. Undefined if there is no site file yet, as in `init`. */
  readonly declaredCni: CniName | undefined;
  /** True if the node subnets of a supported plugin contain the pod IPs. False if no pods are known. */
  readonly arePodsInNodeSubnets: boolean;
}

/** Returns whether every Node with a real kubelet satisfies the predicate. Returns false if there is no such Node. */
export function doAllMachinesMatch(
  nodes: readonly KubeNode[],
  predicate: (node: KubeNode) => boolean,
): boolean {
  const isMachine = (node: KubeNode) => isMachineNode(node) && !isVirtualKubeletNode(node);
  return nodes.some(isMachine) && nodes.every((node) => !isMachine(node) || predicate(node));
}

export function describeNodesByName(nodes: readonly KubeNode[]): string {
  return `${nodes.length === 1 ? 'Node' : 'Nodes'} ${truncatedList(nodes.map(({ name }) => name))}`;
}
