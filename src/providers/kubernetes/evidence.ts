import { type CniEvidence, detectClusterCni } from '../../core/cluster/detect-cni.ts';
import { findCommonCloudIpam } from '../../core/cni/cilium.ts';
import { CNI_NAMES } from '../../core/cni/registry.ts';
import { CliError } from '../../core/model/errors.ts';
import type { CniName, KubeNode } from '../../core/model/kube-node.ts';
import {
  applyCniSubnetsAndAddresses,
  findSubnetSource,
  SubnetAssignmentIndex,
} from './pod-subnets.ts';

/** The subnet assignments in each CNI plugin's custom resources, or the error from reading them. */
export type AssignmentsByCni = ReadonlyMap<CniName, SubnetAssignmentIndex | CliError>;

/**
 * Computes, for each supported CNI plugin, the pod subnets that the Nodes would have if the cluster used that plugin.
 * The result is used to detect the plugin.
 *
 * @param nodes the Nodes as Kubernetes reports them, without subnets from a plugin's custom resources
 * @param assignmentsByCni has no entry for a plugin whose custom resources are not installed
 */
export function buildCniEvidence(
  nodes: readonly KubeNode[],
  assignmentsByCni: AssignmentsByCni,
): Pick<CniEvidence, 'nodes' | 'candidates' | 'readErrors' | 'cloudIpam'> {
  const candidates = new Map<CniName, readonly KubeNode[]>();
  const readErrors = new Map<CniName, CliError>();
  for (const cni of CNI_NAMES) {
    const assignments = findSubnetSource(cni)
      ? assignmentsByCni.get(cni)
      : new SubnetAssignmentIndex();
    if (assignments instanceof CliError) {
      readErrors.set(cni, assignments);
    } else if (assignments) {
      const resolvedNodes = nodes.map((node) =>
        applyCniSubnetsAndAddresses(node, cni, assignments),
      );
      candidates.set(cni, resolvedNodes);
    }
  }

  const ciliumNodes = assignmentsByCni.get('cilium');
  const cloudIpam =
    ciliumNodes instanceof SubnetAssignmentIndex
      ? findCommonCloudIpam(ciliumNodes.list())
      : undefined;
  return { nodes, candidates, readErrors, cloudIpam };
}

/**
 * Returns the Nodes with the pod subnets that a CNI plugin has assigned to them.
 *
 * @param cni the plugin, or null to detect it
 * @throws CliError if the plugin's custom resources could not be read
 */
export function getNodesWithCniSubnets(
  evidence: CniEvidence,
  cni: CniName | null,
): readonly KubeNode[] {
  const { nodes, candidates, readErrors } = evidence;
  if (cni === null) {
    const detected = detectClusterCni(evidence);
    if (detected instanceof CliError) throw detected;
    return detected?.nodes.map((node) => ({ ...node, network: detected.cni })) ?? nodes;
  }

  const error = readErrors.get(cni);
  if (error) throw error;
  return candidates.get(cni) ?? [];
}
