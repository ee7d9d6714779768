/** Any plugin that uses the podCIDRs that Kubernetes allocates to Nodes, such as Antrea and kube-router. */

import { parseSubnet } from '../../util/net/address.ts';
import type { KubeNode } from '../model/kube-node.ts';
import type { CniDriver } from './driver.ts';

/** kube-router prefers these annotations to `spec.podCIDRs`, in this order. */
const KUBE_ROUTER_ANNOTATIONS = ['kube-router.io/pod-cidr', 'kube-router.io/pod-cidrs'];

export const podCidr: CniDriver = {
  resolveNode: (node) => ({ ...node, podCIDRs: readKubeRouterSubnets(node) ?? node.podCIDRs }),
  usesNodePodCidr: true,

  detectionSummary: "The CNI plugin uses the Nodes' podCIDRs",
};

/** Returns the valid subnets of the first kube-router annotation that has any. */
function readKubeRouterSubnets({ annotations }: KubeNode): readonly string[] | undefined {
  const subnetsPerAnnotation = KUBE_ROUTER_ANNOTATIONS.map((key) =>
    (annotations[key] ?? '').split(',').filter((text) => parseSubnet(text) !== null),
  );
  return subnetsPerAnnotation.find((subnets) => subnets.length > 0);
}
