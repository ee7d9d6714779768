/** Identifies the cloud and the managed Kubernetes service to which Nodes belong. */
import type { KubeNode } from '../model/kube-node.ts';
import { doAllMachinesMatch } from './cluster-facts.ts';

export interface Cloud {
  readonly name: string;
  /** The cloud's term for a private network. */
  readonly network: string;
  /** The cloud's own CNI plugin, which takes pod IPs from the private network. Messages use this name in mid-sentence. */
  readonly plugin: string;
  readonly providerID: RegExp;
}

/** The clouds whose private network can route pod IPs. Each is recognised by the `providerID` of its Nodes. */
export const CLOUDS = {
  aws: { name: 'AWS', network: 'VPC', plugin: 'the AWS VPC CNI', providerID: /^aws:\/\// },
  azure: {
    name: 'Azure',
    network: 'virtual network',
    plugin: 'Azure CNI',
    providerID: /^azure:\/\//,
  },
  gce: {
    name: 'Google Cloud',
    network: 'VPC',
    plugin: "GKE's own networking (alias IPs or VPC routes)",
    providerID: /^gce:\/\//,
  },
  oracle: {
    name: 'Oracle Cloud',
    network: 'VCN',
    plugin: 'VCN-native pod networking',
    providerID: /^oci:\/\/|^ocid1\./,
  },
  alibaba: {
    name: 'Alibaba Cloud',
    network: 'VPC',
    plugin: 'Terway',
    providerID: /^alicloud:\/\/|^[\w-]+\.i-/,
  },
} as const satisfies Record<string, Cloud>;

/** Azure Kubernetes Service (AKS) sets this label on every Node. */
export const AKS_LABEL = 'kubernetes.azure.com/cluster';
export const AZURE_POD_NETWORK_LABEL = 'kubernetes.azure.com/podnetwork-type';

/** Returns whether all machines of a cluster run in the given cloud. A hybrid cluster does not count, because it may need routes. */
export function runsInCloud(nodes: readonly KubeNode[], cloud: Cloud): boolean {
  return doAllMachinesMatch(nodes, ({ providerID = '' }) => cloud.providerID.test(providerID));
}

export function isEksNode({ kubelet }: KubeNode): boolean {
  return kubelet?.includes('-eks-') ?? false;
}
