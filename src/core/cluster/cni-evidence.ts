import type { CloudIpamMode } from '../cni/cilium.ts';
import type { CliError } from '../model/errors.ts';
import type { CniName, KubeNode } from '../model/kube-node.ts';
import type { ExternalGateways, Pod } from '../model/pod.ts';
import type { Reading } from '../model/reading.ts';

/** For each candidate plugin, the Nodes with the pod subnets that the plugin has assigned to them. */
export type NodesByCni = ReadonlyMap<CniName, readonly KubeNode[]>;

/** The cluster data from which the CNI plugin is detected. */
export interface CniEvidence {
  /** The Nodes as Kubernetes reports them. Their podCIDRs are not yet replaced with the subnets of a CNI plugin. */
  readonly nodes: readonly KubeNode[];
  /** The CNI plugins that the cluster may use, each with its pod subnets. A plugin is omitted if its custom resources do not exist. */
  readonly candidates: NodesByCni;
  /** The errors for plugins whose custom resources could not be read. */
  readonly readErrors: ReadonlyMap<CniName, CliError>;
  /** The pods that back Services. */
  readonly pods: Reading<readonly Pod[]>;
  /** The external gateways of OVN-Kubernetes. */
  readonly waysOut: Reading<ExternalGateways>;
  /** Set if Cilium takes the pod IPs of every node from the cloud's network. */
  readonly cloudIpam?: CloudIpamMode | undefined;
  /** True if the cluster has the HostSubnet resource of OpenShift SDN. */
  readonly hasHostSubnets?: boolean;
  /** True if the evidence comes from a file, which can omit objects that the cluster has. */
  readonly isNodeList?: boolean;
}
