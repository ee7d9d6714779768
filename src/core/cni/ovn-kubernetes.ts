/** OVN-Kubernetes, the default plugin of OpenShift. It records each node's subnets in a Node annotation. */

import { parseJsonObject } from '../../util/json-object.ts';
import type { KubeNode } from '../model/kube-node.ts';
import type { CniDriver } from './driver.ts';

const SUBNETS_ANNOTATION = 'k8s.ovn.org/node-subnets';
const HYBRID_OVERLAY_ANNOTATION = 'k8s.ovn.org/hybrid-overlay-node-subnet';
/** A JSON array of all addresses of the host, with their prefix lengths. */
const HOST_CIDRS_ANNOTATION = 'k8s.ovn.org/host-cidrs';

/** The value of the annotation `k8s.ovn.org/node-subnets`: a node's subnets by network name. */
interface SubnetsByNetwork {
  /** The node's subnets in the default pod network: one string before OpenShift 4.13, and a list since then. */
  readonly default?: string | readonly string[];
}

export const ovnKubernetes: CniDriver = {
  resolveNode: (node) => ({
    ...node,
    podCIDR: null,
    podCIDRs: readDefaultNetworkSubnets(node),
    internalIPs: [...new Set(node.internalIPs)],
  }),

  hasAnnotated: (annotations) => SUBNETS_ANNOTATION in annotations,

  needsReturnPath: true,
  fixedNextHopReason:
    "The nodes' other IP addresses cannot be next hops. OVN-Kubernetes accepts traffic to pods only on br-ex, unless an administrator sets ipForwarding to Global.",
  secondaryInterfaces: {
    listAddresses: listSecondaryAddresses,
    prerequisite: [
      'OVN-Kubernetes accepts traffic to pods only on br-ex, unless ipForwarding is Global. With Global, every node forwards packets between all its interfaces. On OpenShift 4.14 and later, ask a cluster administrator to run:',
      `  kubectl patch network.operator cluster --type merge -p '{"spec":{"defaultNetwork":{"ovnKubernetesConfig":{"gatewayConfig":{"ipForwarding":"Global"}}}}}'`,
    ].join('\n'),
  },
  isOnHybridOverlay: (node) =>
    HYBRID_OVERLAY_ANNOTATION in node.annotations && readDefaultNetworkSubnets(node).length === 0,
};

function listSecondaryAddresses({ annotations, internalIPs }: KubeNode): readonly string[] {
  const cidrs = annotations[HOST_CIDRS_ANNOTATION]?.match(/[\da-f.:]+\/\d+/gi) ?? [];
  return cidrs.filter((cidr) => !internalIPs.some((ip) => cidr.startsWith(`${ip}/`)));
}

function readDefaultNetworkSubnets({ annotations }: KubeNode): readonly string[] {
  const byNetwork = parseJsonObject(annotations[SUBNETS_ANNOTATION] ?? '{}') ?? {};
  const { default: subnets = [] } = byNetwork as SubnetsByNetwork;
  return [subnets].flat();
}
