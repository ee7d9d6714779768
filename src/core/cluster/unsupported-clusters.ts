/**
 * Recognises clusters that need no per-node routes, or that such routes cannot serve.
 *
 * A false rejection would stop a working site. A cloud `providerID` is therefore never evidence by itself, and
 * annotations or leftover objects do not count if the pod IPs show that a supported plugin allocates them.
 */
import { CNI_DRIVERS } from '../cni/registry.ts';
import {
  classifyPodPlacement,
  findExampleOfClusterWidePodIps,
  hasEnoughPodSamples,
  NODE_PORT_FIX,
} from '../leases/pod-placement.ts';
import { type CniName, type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import type { Pod } from '../model/pod.ts';
import { listReadItems } from '../model/reading.ts';
import {
  describeAzurePodSubnetLabels,
  describeEniConfigReferences,
  describePodIpsFromNodeNetwork,
  describePodIpsFromSharedCloudSubnet,
} from './cloud-pod-ips.ts';
import { AZURE_POD_NETWORK_LABEL, CLOUDS, type Cloud, isEksNode, runsInCloud } from './clouds.ts';
import { type ClusterFacts, describeNodesByName, doAllMachinesMatch } from './cluster-facts.ts';
import {
  rejectCluster,
  type UnsupportedClusterTexts,
  type UnsupportedClusterVerdict,
  warnAboutCluster,
} from './cluster-verdict.ts';
import type { CniEvidence } from './cni-evidence.ts';

interface UnsupportedClusterCheck extends UnsupportedClusterTexts {
  /** A quick test of the Nodes alone. If it returns false, no further evidence for this kind of cluster is requested or checked. */
  isPossible(nodes: readonly KubeNode[]): boolean;
  /**
   * True if this check must run even when the pod IPs are in their nodes' pod subnets, which normally shows a supported cluster.
   */
  readonly canMatchNodeSubnets?: true;
  /**
   * True if `findEvidence` is reliable even when few pod IPs are known. Other evidence may be left over from a former CNI plugin,
   * or come from a secondary network.
   */
  readonly isCertainWithoutPods?: true;
  /** The platform, such as EKS, that uses this CNI plugin by default. It only adds a hint to errors, and never rejects a cluster. */
  readonly platform?: { matches(node: KubeNode): boolean; readonly hint: string };
  /** Returns a sentence that states what was found, or null if the cluster is not of this kind. */
  findEvidence(facts: ClusterFacts): string | null;
}

const KUBE_OVN_PREFIX = 'ovn.kubernetes.io/';
const GKE_LABEL = 'cloud.google.com/gke-nodepool';

/** Builds the error texts for a CNI plugin that takes pod IPs from a cloud's network, so that the BIG-IP needs no routes to nodes. */
function buildCloudNetworkTexts(cloud: Cloud, plugin = cloud.plugin): UnsupportedClusterTexts {
  const { network } = cloud;
  return {
    plugin,
    summary: `flannel-bigip is not needed, because this cluster uses ${plugin}.`,
    reason: `The ${network} already routes pod IPs, so the BIG-IP needs no per-node routes or tunnel.`,
    alternative: `Make sure that the BIG-IP has a route to the pod IPs through the ${network}'s gateway, and that the cloud's firewall rules allow its traffic. Then run CIS with --pool-member-type=cluster.`,
  };
}

/** Builds a check that recognises a cloud's CNI plugin from the pod IPs alone, for when no label or resource names the plugin. */
function buildCloudFallbackCheck(cloud: Cloud): UnsupportedClusterCheck {
  const { name, network, plugin } = cloud;
  return {
    isPossible: (nodes) => runsInCloud(nodes, cloud),
    findEvidence: describePodIpsFromSharedCloudSubnet,
    plugin,
    summary: `flannel-bigip is probably not needed, because the ${network} appears to route this cluster's pod IPs. The Nodes run on ${name}, and the pod IPs follow no per-node subnet.`,
    reason: `Such pod IPs are typical of ${plugin}.`,
    alternative: `${buildCloudNetworkTexts(cloud).alternative} If the pod IPs are not in a subnet of the ${network}, use NodePort Services instead.`,
  };
}

/** One check for each kind of cluster that flannel-bigip does not support. They run in order, and the first match is reported. */
const UNSUPPORTED_CLUSTER_CHECKS: readonly UnsupportedClusterCheck[] = [
  {
    isPossible: (nodes) => nodes.some((node) => hasAnnotation(node, KUBE_OVN_PREFIX)),
    canMatchNodeSubnets: true,
    findEvidence: findKubeOvnEvidence,
    plugin: 'Kube-OVN',
    summary: 'Kube-OVN is not supported.',
    reason:
      'Kube-OVN allocates pod IPs per namespace instead of per node, so per-node routes cannot reach the pods.',
    alternative: NODE_PORT_FIX,
  },
  {
    isPossible: (nodes) => runsInCloud(nodes, CLOUDS.aws),
    canMatchNodeSubnets: true,
    isCertainWithoutPods: true,
    findEvidence: ({ cloudIpam }) =>
      cloudIpam === 'eni' ? 'Every CiliumNode has AWS network interfaces.' : null,
    ...buildCloudNetworkTexts(CLOUDS.aws, 'Cilium in ENI mode'),
  },
  {
    isPossible: (nodes) => runsInCloud(nodes, CLOUDS.azure),
    canMatchNodeSubnets: true,
    isCertainWithoutPods: true,
    findEvidence: ({ cloudIpam }) =>
      cloudIpam === 'azure' ? 'Every CiliumNode has Azure network interfaces.' : null,
    ...buildCloudNetworkTexts(CLOUDS.azure, 'Cilium in Azure mode'),
  },
  {
    isPossible: (nodes) => runsInCloud(nodes, CLOUDS.aws),
    platform: {
      matches: isEksNode,
      hint: 'The Nodes belong to Amazon EKS, so the plugin is probably the AWS VPC CNI.',
    },
    findEvidence: (facts) =>
      describePodIpsFromNodeNetwork(facts) ?? describeEniConfigReferences(facts),
    ...buildCloudNetworkTexts(CLOUDS.aws),
  },
  {
    isPossible: (nodes) =>
      doAllMachinesMatch(nodes, ({ labels }) => labels[AZURE_POD_NETWORK_LABEL] === 'overlay'),
    isCertainWithoutPods: true,
    findEvidence: () => `The Nodes have the label ${AZURE_POD_NETWORK_LABEL}=overlay.`,
    plugin: 'Azure CNI Overlay',
    summary: 'Azure CNI Overlay is not supported.',
    reason: 'With Azure CNI Overlay, pod IPs cannot be reached from outside the cluster.',
    alternative: NODE_PORT_FIX,
  },
  {
    isPossible: (nodes) => runsInCloud(nodes, CLOUDS.azure),
    findEvidence: (facts) =>
      describePodIpsFromNodeNetwork(facts) ?? describeAzurePodSubnetLabels(facts),
    ...buildCloudNetworkTexts(CLOUDS.azure),
  },
  {
    isPossible: (nodes) =>
      runsInCloud(nodes, CLOUDS.gce) &&
      doAllMachinesMatch(nodes, ({ labels }) => GKE_LABEL in labels),
    canMatchNodeSubnets: true,
    isCertainWithoutPods: true,
    findEvidence: findGkeEvidence,
    ...buildCloudNetworkTexts(CLOUDS.gce),
  },
  {
    isPossible: mayUseOpenShiftSdn,
    platform: {
      matches: ({ labels }) => 'node.openshift.io/os_id' in labels,
      hint: 'The Nodes belong to OpenShift and have no OVN-Kubernetes annotations, so the plugin is probably OpenShift SDN.',
    },
    findEvidence: ({ hasHostSubnets }) =>
      hasHostSubnets ? 'The cluster has the resource type HostSubnet.' : null,
    plugin: 'OpenShift SDN',
    summary: 'OpenShift SDN is not supported.',
    reason:
      'Pods on OpenShift SDN are reachable only through a VXLAN tunnel that is specific to that plugin.',
    alternative: `If the BIG-IP does not have that tunnel yet, create it as F5's CIS documentation describes (--openshift-sdn-name), or migrate the cluster to OVN-Kubernetes, which is supported. Alternatively, use NodePort Services.`,
  },
  {
    isPossible: (nodes) => findIndicatedCni(nodes) === 'calico',
    findEvidence: findCalicoEtcdEvidence,
    plugin: "Calico's etcd datastore",
    summary: "Calico's etcd datastore is not supported.",
    reason: "The nodes' address blocks are in Calico's etcd, which flannel-bigip does not read.",
    alternative:
      'Peer the BIG-IP with Calico over BGP, migrate Calico to the Kubernetes datastore, or use NodePort Services.',
  },
  ...Object.values(CLOUDS).map(buildCloudFallbackCheck),
];

/**
 * Checks whether a cluster needs no per-node routes, or has pods that such routes cannot reach. Returns an error if the evidence
 * is conclusive, a warning if it is not, and null if there is none.
 *
 * @param declaredCni the plugin that the site file names, if there is a site file
 */
export function findUnsupportedCluster(
  evidence: CniEvidence,
  declaredCni?: CniName,
): UnsupportedClusterVerdict | null {
  const { nodes, candidates } = evidence;
  const pods = listReadItems(evidence.pods);
  const arePodsInNodeSubnets = candidates
    .values()
    .some((cniNodes) => doPodIpsFitNodeSubnets(cniNodes, pods));
  const indicatedCni = findIndicatedCni(nodes);
  const facts = { ...evidence, pods, indicatedCni, declaredCni, arePodsInNodeSubnets };

  for (const check of listApplicableChecks(nodes, arePodsInNodeSubnets)) {
    const found = check.findEvidence(facts);
    if (found === null) continue;
    const isCertain = check.isCertainWithoutPods ?? hasEnoughPodIpsToIdentifyCni(evidence);
    return isCertain ? rejectCluster(check, found) : warnAboutCluster(check, found, evidence);
  }
  return null;
}

/** Returns whether enough pod IPs are known to confirm or rule out a plugin. */
export function hasEnoughPodIpsToIdentifyCni({ nodes, pods }: CniEvidence): boolean {
  return hasEnoughPodSamples(listReadItems(pods), nodes);
}

/** For an unidentified CNI plugin on EKS or OpenShift, describes that platform's default plugin. Returns null on other platforms. */
export function describePlatformDefaultCni(
  nodes: readonly KubeNode[],
): { readonly message: string; readonly fix: string } | null {
  if (findIndicatedCni(nodes) !== undefined) return null;
  for (const { platform, isPossible, reason, alternative } of UNSUPPORTED_CLUSTER_CHECKS) {
    if (!platform || !isPossible(nodes) || !doAllMachinesMatch(nodes, platform.matches)) continue;
    return { message: `${platform.hint} ${reason}`, fix: alternative };
  }
  return null;
}

/**
 * Returns whether the Nodes and pods could belong to an unsupported cluster. Only then is it worth sending the further requests
 * that {@link findUnsupportedCluster} needs.
 *
 * @param nodes the Nodes with the pod subnets of the site's CNI plugin
 */
export function mayBeUnsupportedCluster(nodes: readonly KubeNode[], pods: readonly Pod[]): boolean {
  const arePodsInNodeSubnets = doPodIpsFitNodeSubnets(nodes, pods);
  return listApplicableChecks(nodes, arePodsInNodeSubnets).length > 0;
}

/** Returns whether no Node indicates a CNI plugin. That is the case with OpenShift SDN, which leaves Nodes unmodified. */
export function mayUseOpenShiftSdn(nodes: readonly KubeNode[]): boolean {
  return nodes.length > 0 && findIndicatedCni(nodes) === undefined;
}

function listApplicableChecks(nodes: readonly KubeNode[], arePodsInNodeSubnets: boolean) {
  return UNSUPPORTED_CLUSTER_CHECKS.filter(
    (check) => (check.canMatchNodeSubnets || !arePodsInNodeSubnets) && check.isPossible(nodes),
  );
}

/**
 * Returns whether at least 80% of the pod IPs are in their own node's subnets. 20% is enough if the IPs are grouped by node, as
 * during a migration between plugins.
 */
function doPodIpsFitNodeSubnets(nodes: readonly KubeNode[], pods: readonly Pod[]): boolean {
  if (pods.length === 0) return false;
  const subnets = nodes.map((node) => ({ object: node.name, subnets: parsePodSubnets(node) }));
  const share = classifyPodPlacement(subnets, pods).reachable.length / pods.length;
  return share >= 0.8 || (share >= 0.2 && findExampleOfClusterWidePodIps(pods) === null);
}

function findKubeOvnEvidence(facts: ClusterFacts): string | null {
  const { nodes, pods, indicatedCni, declaredCni, arePodsInNodeSubnets } = facts;
  // With flannel on etcd, the node subnets may be unknown here. Trust a site file that names flannel if the pod IPs are grouped by
  // node.
  const doPodsFitFlannel =
    declaredCni === 'flannel' && findExampleOfClusterWidePodIps(pods) === null;
  // Kube-OVN's annotations are not proof: it also writes them when another plugin provides the primary pod network.
  const isOtherCniConfirmed =
    (arePodsInNodeSubnets || doPodsFitFlannel) && hasEnoughPodSamples(pods, nodes);
  const mayBeKubeOvn = indicatedCni === undefined || CNI_DRIVERS[indicatedCni].chainsWithKubeOvn;
  if (!mayBeKubeOvn || isOtherCniConfirmed) return null;

  const annotatedNodes = nodes.filter((node) => hasAnnotation(node, KUBE_OVN_PREFIX));
  return `Found ${KUBE_OVN_PREFIX} annotations on ${describeNodesByName(annotatedNodes)}.`;
}

function findGkeEvidence({ nodes, pods }: ClusterFacts): string | null {
  const usesPodCidrs = pods.length === 0 || doPodIpsFitNodeSubnets(nodes, pods);
  return usesPodCidrs && doAllMachinesMatch(nodes, ({ podCIDRs }) => podCIDRs.length > 0)
    ? `Every Node has a podCIDR and the label ${GKE_LABEL}.`
    : null;
}

function findCalicoEtcdEvidence(facts: ClusterFacts): string | null {
  const { nodes, pods, candidates, readErrors, declaredCni, isNodeList } = facts;
  // With the Kubernetes datastore, calico-node stores its settings in Node annotations.
  if (nodes.some((node) => hasAnnotation(node, 'projectcalico.org/'))) return null;
  // Without pod IPs, trust a site file that names another plugin. Calico may use host-local IPAM, or may have been replaced.
  if (pods.length === 0 && declaredCni !== undefined && declaredCni !== 'calico') return null;

  const calicoNodes = describeNodesByName(nodes.filter(({ network }) => network === 'calico'));
  if (!candidates.has('calico') && !readErrors.has('calico')) {
    return `Calico runs on ${calicoNodes}, but the cluster does not have the resource type BlockAffinity.`;
  }
  // A node list file may simply omit the BlockAffinities. Suspect the etcd datastore only if pod IPs are also outside the
  // podCIDRs.
  if (!isNodeList || !readErrors.has('calico') || pods.length === 0) return null;
  return `Calico runs on ${calicoNodes}, but no Node has the annotations that Calico writes with the Kubernetes datastore. The pod IPs are outside the podCIDRs, and the node list file has no BlockAffinities. If \`kubectl get blockaffinities.crd.projectcalico.org\` lists any, add them to that file and try again.`;
}

function findIndicatedCni(nodes: readonly KubeNode[]): CniName | undefined {
  return nodes.find(({ network }) => network !== undefined)?.network;
}

function hasAnnotation({ annotations }: KubeNode, prefix: string): boolean {
  return Object.keys(annotations).some((key) => key.startsWith(prefix));
}
