/**
 * Detects clusters for which per-node routes are unnecessary or cannot work. The read of their Nodes is marked as failed, so that
 * no routes are planned and every command reports the same explanation as `init`.
 */

import { addClusterWarning } from '../core/cluster/cluster-verdict.ts';
import type { CniEvidence } from '../core/cluster/cni-evidence.ts';
import {
  findUnsupportedCluster,
  mayBeUnsupportedCluster,
} from '../core/cluster/unsupported-clusters.ts';
import { filterNodeLeases } from '../core/leases/bigip-lease.ts';
import { ignoreCliError } from '../core/model/errors.ts';
import type { CniName } from '../core/model/kube-node.ts';
import { listReadItems } from '../core/model/reading.ts';
import { getKnownEtcdLeases, type ObservedState } from '../core/model/state.ts';
import type { KubeApiError } from '../providers/kubernetes/errors.ts';
import type { NodeListProvider } from '../providers/kubernetes/node-list.ts';
import type { KubernetesProvider } from '../providers/kubernetes/provider.ts';

type ClusterProvider = KubernetesProvider | NodeListProvider;

/**
 * Returns the observed state, with the Nodes marked as failed if the cluster is certainly of an unsupported kind. If the
 * evidence is inconclusive, the state gets a warning instead.
 */
export async function rejectUnsupportedCluster(
  observed: ObservedState,
  cluster: ClusterProvider,
  declaredCni: CniName,
): Promise<ObservedState> {
  if (!needsClusterSupportCheck(observed, cluster)) return observed;

  const evidence = await readClusterEvidence(cluster, observed);
  const verdict = evidence && findUnsupportedCluster(evidence, declaredCni);
  if (verdict === null) return observed;

  if (verdict.isCertain) {
    return { ...observed, nodes: { state: 'failed', at: cluster.at, why: verdict.error } };
  }

  const { nodes } = observed;
  if (nodes.state !== 'failed') return { ...observed, clusterWarning: verdict.warning };
  return { ...observed, nodes: { ...nodes, why: addClusterWarning(nodes.why, verdict.warning) } };
}

/** Returns whether the state that was read suggests an unsupported kind of cluster, so that more must be read to find out. */
export function needsClusterSupportCheck(
  { etcd, nodes, pods }: ObservedState,
  cluster: ClusterProvider,
): boolean {
  // Node leases in etcd show that the cluster runs flannel.
  if (filterNodeLeases(getKnownEtcdLeases(etcd), []).length > 0) return false;
  if (nodes.state === 'read') return mayBeUnsupportedCluster(nodes.value, listReadItems(pods));
  if (nodes.state === 'skipped') return false;

  // Reading the Nodes can fail because the CNI plugin's custom resources do not exist, which suggests that the cluster uses
  // another plugin.
  return cluster.isFile ? cluster.isParsed : (nodes.why as Partial<KubeApiError>).status === 404;
}

/** Reads the objects that identify the cluster's CNI plugin. A failed read returns null, so that a supported cluster still works. */
export async function readClusterEvidence(
  cluster: ClusterProvider,
  { pods }: ObservedState,
): Promise<CniEvidence | null> {
  try {
    if (cluster.isFile) return await cluster.readCniEvidence();
    const { readEvidenceForCniDetection } = await import(
      '../providers/kubernetes/cluster-support.ts'
    );
    return await readEvidenceForCniDetection(await cluster.client(), pods);
  } catch (error) {
    return ignoreCliError(error);
  }
}
