import type { CisResource, Labels } from './cis-resource.ts';

/** The fields of a Kubernetes Service that tie it to a BIG-IP's pools. Support bundles store them under these names. */
export interface KubeService {
  /** The Service, as `NAMESPACE/NAME`. */
  readonly name: string;
  readonly ports: readonly KubeServicePort[];
  /** Absent for a headless Service, and in bundles from flannel-bigip 0.10 and earlier. */
  readonly clusterIPs?: readonly string[];
  /** The IP addresses in the Service's `status.loadBalancer` and `spec.externalIPs`. Absent if there are none. */
  readonly loadBalancerIPs?: readonly string[];
  /** Present with `externalTrafficPolicy: Local`, which closes the node ports on each node without a pod of the Service. */
  readonly isTrafficPolicyLocal?: true;
  /** The full path of the pool that the labels `cis.f5.com/as3-tenant`, `-app` and `-pool` name. Absent without those labels. */
  readonly labelledPool?: string;
  /** The priority group of that pool which the Service fills. Absent if no label names one. */
  readonly poolPriority?: string;
  /** Selects the Service's pods, in the syntax of `kubectl -l`. Absent if the Service has no selector, and in support bundles. */
  readonly selector?: string;
  /** The labels by which an IngressLink can select the Service. Absent if there are none. */
  readonly labels?: Labels;
  /** Present if the Service has the type LoadBalancer, and an annotation that asks CIS for an address. */
  readonly cisResource?: CisResource;
}

export interface KubeServicePort {
  /** The name of the port. An unnamed port is an empty string. */
  readonly name: string;
  readonly protocol: 'TCP' | 'UDP' | 'SCTP';
  readonly port: number;
  /** The number or name of the port on which the pods listen. */
  readonly targetPort: number | string;
  /** Absent unless the Service opens a port on every node. */
  readonly nodePort?: number;
}
