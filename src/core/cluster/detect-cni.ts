/**
 * Detects which CNI plugin allocates a cluster's pod IPs.
 *
 * Pod IPs are the best evidence: the plugin is the one whose node subnets contain them. Node annotations and custom
 * resources are only a fallback, because a plugin that was replaced or only enforces policy can also have left them.
 */

import { pluralize } from '../../util/wording.ts';
import { CNI_DRIVERS, CNI_NAMES, FALLBACK_CNI } from '../cni/registry.ts';
import { detectAnnotationWriter } from '../flannel/annotations.ts';
import {
  classifyPodPlacement,
  explainPodIpsNotAllocatedPerNode,
  findExampleOfClusterWidePodIps,
  hasEnoughPodSamples,
} from '../leases/pod-placement.ts';
import { type Advice, joinDistinctAdvice } from '../model/advice.ts';
import { CliError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import { type CniName, type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import type { Pod } from '../model/pod.ts';
import { listReadItems } from '../model/reading.ts';
import { addClusterWarning } from './cluster-verdict.ts';
import type { CniEvidence, NodesByCni } from './cni-evidence.ts';
import { describePlatformDefaultCni, findUnsupportedCluster } from './unsupported-clusters.ts';

export type { CniEvidence };

const UNIDENTIFIED_CNI_FIX = [
  'If the cluster runs flannel with etcd, pass --endpoints, and if needed --cacert, --cert, --key and --prefix.',
  `To name the plugin explicitly, write the site file manually and set \`cni\` to one of ${CNI_NAMES.join(', ')}.`,
  "If pods get their IPs from a cloud's network, flannel-bigip is not needed.",
  'With any other plugin, use NodePort Services.',
].join(' ');

export interface DetectedCni {
  readonly cni: CniName;
  /** The Nodes with the pod subnets that the plugin has assigned to them. */
  readonly nodes: readonly KubeNode[];
  /**
   * How the plugin was identified:
   * - from pod IPs: a phrase such as "9 of 10 pod IPs are in a pod subnet of their node"
   * - from annotations or custom resources only: null
   * - without any evidence: `guess`
   */
  readonly proof: string | 'guess' | null;
  /** A warning that the cluster may use an unsupported CNI plugin instead of `cni`. Absent if nothing suggests that. */
  readonly warning?: Finding;
}

/**
 * Detects the CNI plugin from pod IPs, or from Node annotations and custom resources if the pod IPs are inconclusive.
 *
 * @returns null if the pod subnets are not stored in Kubernetes, as with flannel on etcd; an error if no site file can
 * describe the cluster
 */
export function detectClusterCni(evidence: CniEvidence): DetectedCni | CliError | null {
  const verdict = findUnsupportedCluster(evidence);
  if (verdict?.isCertain) return verdict.error;

  const detected = detectSupportedCni(evidence);
  if (verdict === null || detected === null) return detected;
  const { warning } = verdict;
  return detected instanceof CliError
    ? addClusterWarning(detected, warning)
    : { ...detected, warning };
}

function detectSupportedCni(evidence: CniEvidence): DetectedCni | CliError | null {
  const { nodes, readErrors } = evidence;
  const pods = omitHybridOverlayPods(listReadItems(evidence.pods), nodes);
  const candidates = new Map(evidence.candidates);
  const hasFlannelAnnotations = nodes.some(
    ({ annotations }) => detectAnnotationWriter(annotations) !== null,
  );
  if (!hasFlannelAnnotations) candidates.delete('flannel');
  const indicatedCni = nodes.find(({ network }) => network !== undefined)?.network;

  const verdict = detectFromPodIps(candidates, pods, indicatedCni);
  if (verdict === null) return detectFromNodeMetadata({ ...evidence, candidates }, indicatedCni);
  if (verdict.cni !== null) {
    const { cni, matchingPods } = verdict;
    const proof = `${matchingPods} of ${pluralize(pods.length, 'pod IP')} are in a pod subnet of their node`;
    return { cni, nodes: candidates.get(cni) ?? [], proof };
  }
  if (verdict.adjacentPods) {
    const { message, fix } = explainPodIpsNotAllocatedPerNode(verdict.adjacentPods);
    return new CliError(message, { fix });
  }

  const isFlannelOnEtcd = readErrors.size === 0 || indicatedCni === 'flannel';
  return isFlannelOnEtcd
    ? null
    : explainPodIpsOutsideNodeSubnets(nodes, pods, [...readErrors.values()]);
}

/**
 * Detects the CNI plugin from Node conditions, annotations and custom resources, for a cluster with too few known pod IPs.
 *
 * @param indicatedCni the plugin that the Nodes' conditions or annotations indicate
 */
function detectFromNodeMetadata(
  { candidates, readErrors, pods }: CniEvidence,
  indicatedCni: CniName | undefined,
): DetectedCni | CliError | null {
  const toResult = (cni: CniName, proof: 'guess' | null) => ({
    cni,
    nodes: candidates.get(cni) ?? [],
    proof,
  });

  const readError = indicatedCni && readErrors.get(indicatedCni);
  if (readError) return readError;
  if (indicatedCni && candidates.has(indicatedCni)) return toResult(indicatedCni, null);

  // Cilium can be configured to leave Nodes unmodified, so look for a plugin that has allocated subnets itself.
  for (const [cni, cniNodes] of candidates) {
    if (!CNI_DRIVERS[cni].usesNodePodCidr && cniNodes.some(hasPodSubnet))
      return toResult(cni, null);
  }

  // If every Node has a podCIDR, assume a plugin that uses podCIDRs. Clusters with flannel on etcd rarely allocate them.
  const guess = toResult(FALLBACK_CNI, 'guess');
  const hasPodCidrs = guess.nodes.length > 0 && guess.nodes.every(hasPodSubnet);
  return hasPodCidrs && !areAllPodsOutsideOwnNodeSubnets(guess.nodes, listReadItems(pods))
    ? guess
    : null;
}

/**
 * Returns whether no pod has an IP in its own node's subnet. Returns false if all pods run on one node, because that node's pods
 * may have started before the CNI plugin was installed.
 */
function areAllPodsOutsideOwnNodeSubnets(
  nodes: readonly KubeNode[],
  pods: readonly Pod[],
): boolean {
  const spansSeveralNodes = new Set(pods.map(({ node }) => node)).size > 1;
  return spansSeveralNodes && countPodsInSubnets(nodes, pods).onOwnNode === 0;
}

/** Omits the pods on OpenShift's Windows nodes. Their IPs are outside all pod subnets, so they would count against every plugin. */
function omitHybridOverlayPods(pods: readonly Pod[], nodes: readonly KubeNode[]): readonly Pod[] {
  const drivers = Object.values(CNI_DRIVERS);
  const overlayNodes = nodes.filter((node) =>
    drivers.some((driver) => driver.isOnHybridOverlay?.(node)),
  );
  const overlayNodeNames = new Set(overlayNodes.map(({ name }) => name));
  return pods.filter(({ node }) => !overlayNodeNames.has(node));
}

function hasPodSubnet({ podCIDRs }: KubeNode): boolean {
  return podCIDRs.length > 0;
}

/**
 * Creates the error for pod IPs that are in no known node subnet. It includes the errors from reading the CNI plugins'
 * custom resources, because those resources may define the missing subnets.
 */
function explainPodIpsOutsideNodeSubnets(
  nodes: readonly KubeNode[],
  [pod]: readonly Pod[],
  readErrors: readonly CliError[],
): CliError {
  const causes = readErrors.map(({ message }) => message).join(' ');
  const message = `Could not identify the CNI plugin. Pod IP ${pod?.ip} is in no known subnet of its node ${pod?.node}. ${causes}`;
  const fixes = readErrors.flatMap(({ fix }) => fix ?? []);
  return createUnidentifiedCniError(nodes, message, [...fixes, UNIDENTIFIED_CNI_FIX]);
}

/**
 * Creates the error "Could not identify the CNI plugin", with the Nodes and pod IPs that were found.
 *
 * @param location where the Nodes were read, as a phrase that follows "Found 3 Nodes"
 */
export function explainUnidentifiedCni(evidence: CniEvidence, location: string): CliError {
  const { nodes, pods } = evidence;
  const withPodCidr = nodes.filter(hasPodSubnet).length;
  const [pod] = listReadItems(pods);
  const podObservation = pod
    ? `Pod IPs such as ${pod.ip} on ${pod.node} are in no known subnet of their node.`
    : 'No pod IPs are known.';
  const message = `Could not identify the CNI plugin. Found ${pluralize(nodes.length, 'Node')} ${location}, ${withPodCidr} with a podCIDR. ${podObservation}`;

  const verdict = findUnsupportedCluster(evidence);
  if (verdict === null || verdict.isCertain)
    return createUnidentifiedCniError(nodes, message, [UNIDENTIFIED_CNI_FIX]);
  return addClusterWarning(new CliError(message, { fix: UNIDENTIFIED_CNI_FIX }), verdict.warning);
}

/** Creates the error for an unidentified CNI plugin. On EKS or OpenShift, the error also names that platform's default plugin. */
function createUnidentifiedCniError(
  nodes: readonly KubeNode[],
  message: string,
  fixes: readonly Advice[],
): CliError {
  const hint = describePlatformDefaultCni(nodes);
  if (hint === null) return new CliError(message, { fix: joinDistinctAdvice(fixes) });
  return new CliError(`${message} ${hint.message}`, {
    fix: joinDistinctAdvice([hint.fix, ...fixes]),
  });
}

type PodIpVerdict =
  /** The plugin was identified. `matchingPods` is the number of pod IPs that its subnets contain. */
  | { readonly cni: CniName; readonly matchingPods: number }
  /**
   * The pod IPs fit no CNI plugin's subnets. `adjacentPods` are two pods with neighbouring IPs on different nodes. It is null if
   * each node seems to have its own subnet, as with flannel on etcd.
   */
  | { readonly cni: null; readonly adjacentPods: readonly [Pod, Pod] | null };

/** Selects the CNI plugin whose subnets contain the most pod IPs. Returns null if the pod IPs are inconclusive. */
function detectFromPodIps(
  candidates: NodesByCni,
  pods: readonly Pod[],
  indicatedCni: CniName | undefined,
): PodIpVerdict | null {
  const [nodes = []] = candidates.values();
  if (!hasEnoughPodSamples(pods, nodes)) return null;

  const isLargeMajority = (count: number) => count >= 0.8 * pods.length;
  const scores = [...candidates]
    .map(([cni, cniNodes]) => ({ cni, ...countPodsInSubnets(cniNodes, pods) }))
    // Cilium and flannel can both use the podCIDRs, so the plugin that the Nodes indicate wins a tie.
    .toSorted(
      (a, b) =>
        b.onOwnNode - a.onOwnNode ||
        Number(b.cni === indicatedCni) - Number(a.cni === indicatedCni),
    );
  const [best] = scores;

  // With few nodes, pod IPs can fall into their node's subnet by chance. Distrust the match if neighbouring IPs are on different
  // nodes, unless the plugin lends IPs between nodes, as Calico does.
  const adjacentPods = findExampleOfClusterWidePodIps(pods);
  const arePerNodeIps = adjacentPods === null;
  const isPlausible = arePerNodeIps || (best && CNI_DRIVERS[best.cni].borrowsAddresses);
  if (best && isPlausible && isLargeMajority(best.onOwnNode)) {
    return { cni: best.cni, matchingPods: best.onOwnNode };
  }
  if (arePerNodeIps && indicatedCni && !candidates.has(indicatedCni)) return null;

  const borrower = scores.find(({ cni }) => CNI_DRIVERS[cni].borrowsAddresses);
  if (borrower && borrower.onOwnNode >= 0.5 * pods.length && isLargeMajority(borrower.onAnyNode)) {
    return { cni: borrower.cni, matchingPods: borrower.onAnyNode };
  }

  // If only some pod IPs match, the cluster may be migrating to another CNI plugin, because existing pods keep their IPs.
  if (arePerNodeIps && best && best.onOwnNode >= 0.2 * pods.length) return null;
  return { cni: null, adjacentPods };
}

/** Counts the pods whose IP is in a subnet of their own node, and those whose IP is in a subnet of any node. */
function countPodsInSubnets(nodes: readonly KubeNode[], pods: readonly Pod[]) {
  const nodeSubnets = nodes.map((node) => ({ object: node.name, subnets: parsePodSubnets(node) }));
  const { reachable, misrouted } = classifyPodPlacement(nodeSubnets, pods);
  return { onOwnNode: reachable.length, onAnyNode: reachable.length + misrouted.length };
}
