import type { KubeNode } from './kube-node.ts';

/** A running pod that backs a Service and does not use the host's network. */
export interface Pod {
  /** The pod, as `NAMESPACE/NAME`. Absent in support bundles of release 0.5 and earlier. */
  readonly name?: string;
  /** The name of the Node that the pod runs on. */
  readonly node: string;
  readonly ip: string;
  /** A Service that the pod backs, as `NAMESPACE/NAME`. */
  readonly service: string;
}

/** Without `--bip`, Docker gives the containers on every host addresses from 172.17.0.0/16. */
export function isInDockerDefaultNetwork(ip: string): boolean {
  return ip.startsWith('172.17.');
}

/** The pod IPs in one EndpointSlice. A Service can have several slices, and a pod can be in several Services. */
export interface ServiceSlice {
  /** The Service, as `NAMESPACE/NAME`. */
  readonly service: string;
  /** The names of the Service ports that these pods serve. An unnamed port is an empty string. */
  readonly ports: readonly string[];
  /** The numbers of the target ports, on which the pods listen. Absent in support bundles of release 0.5 and earlier. */
  readonly targetPorts?: readonly number[];
  readonly ready: readonly string[];
  /** The IPs of pods that are starting, failing their readiness probe, or terminating. */
  readonly notReady: readonly string[];
  /** The name of each pod's Node, by pod IP. Absent in support bundles up to 0.6. */
  readonly nodeByIP?: Readonly<Record<string, string>>;
  /** The IPs in `notReady` whose pods are terminating. Absent in support bundles up to 0.7. */
  readonly terminating?: readonly string[];
  /** The IPs of the endpoints that refer to no Pod, and may lie outside the cluster. Absent if there are none. */
  readonly withoutPod?: readonly string[];
  /** Present if a user or another controller chose the endpoints, as for a Service without a selector. */
  readonly isCustom?: true;
  /** Present if the slice comes from the Endpoints of a cluster before Kubernetes 1.21, which do not list terminating pods. */
  readonly omitsTerminating?: true;
}

/** Omits custom slices. They may be outdated or copied from another cluster, so no plan may rely on them. */
export function omitCustomSlices(slices: readonly ServiceSlice[]): readonly ServiceSlice[] {
  return slices.filter(({ isCustom }) => !isCustom);
}

/** An OVN-Kubernetes external gateway: the next hops for the egress traffic of some namespaces. */
export interface ExternalGateway {
  /** The name of the AdminPolicyBasedExternalRoute. Null if a namespace annotation configures the gateway. */
  readonly policy: string | null;
  readonly namespaces: readonly string[];
  /** The IP addresses of the gateway's static next hops. Dynamic next hops, which are pods, are omitted. */
  readonly hops: readonly string[];
  /** OVN-Kubernetes' reason for rejecting the policy. Absent unless the policy's status is `Fail`. */
  readonly rejection?: string;
}

export interface ExternalGateways {
  /** Whether the cluster supports AdminPolicyBasedExternalRoutes. Newer releases ignore the namespace annotation. */
  readonly knowsPolicies: boolean;
  readonly all: readonly ExternalGateway[];
  /** The namespaces with a primary user-defined network, which cannot have an external gateway. Absent if none is known. */
  readonly isolatedNamespaces?: readonly string[];
}

/**
 * Infers from kubelet versions whether the cluster supports AdminPolicyBasedExternalRoutes. They are available since
 * OpenShift 4.14, which has Kubernetes 1.27.
 */
export function supportsExternalRoutePolicies(nodes: readonly KubeNode[]): boolean {
  return nodes.some(({ kubelet }) => Number(/^v1\.(\d+)/.exec(kubelet ?? '')?.[1]) >= 27);
}

/** The names of the NetworkPolicies in a namespace that restrict ingress. Their rules are not read. */
export interface IngressPolicies {
  readonly namespace: string;
  readonly names: readonly string[];
}
