/** Reads the objects that show whether a cluster uses a network that flannel-bigip does not support, such as OpenShift SDN. */
import type { CniEvidence } from '../../core/cluster/cni-evidence.ts';
import { mayUseOpenShiftSdn } from '../../core/cluster/unsupported-clusters.ts';
import {
  createFailedReading,
  createReading,
  NOT_REQUESTED,
  type Reading,
} from '../../core/model/reading.ts';
import type { KubernetesClient } from './client.ts';
import { KubeApiError } from './errors.ts';
import { buildCniEvidence } from './evidence.ts';
import { NODES_PATH, parseKubeNode } from './nodes.ts';

const HOST_SUBNETS_PATH = '/apis/network.openshift.io/v1/hostsubnets';

/**
 * Reads the Nodes, pods and custom resources that identify a cluster's CNI plugin. It ignores `cni` in the site file.
 *
 * @param knownPods the pods, if they have already been read
 */
export async function readEvidenceForCniDetection(
  client: KubernetesClient,
  knownPods: CniEvidence['pods'],
): Promise<CniEvidence> {
  const [{ items: nodes }, assignmentsByCni] = await Promise.all([
    client.listCollection(NODES_PATH, parseKubeNode),
    client.readAssignmentsByCni(),
  ]);
  const pods =
    knownPods.state === 'not-requested'
      ? await client.sampleServicePods(nodes).then(createReading, toFailedReading)
      : knownPods;
  const evidence = { ...buildCniEvidence(nodes, assignmentsByCni), pods, waysOut: NOT_REQUESTED };
  return addHostSubnetEvidence(evidence, client);
}

/** Sets `hasHostSubnets` if the cluster serves OpenShift SDN's HostSubnet resource. API discovery requires no permissions. */
export async function addHostSubnetEvidence(
  evidence: CniEvidence,
  client: KubernetesClient,
): Promise<CniEvidence> {
  if (!mayUseOpenShiftSdn(evidence.nodes)) return evidence;
  try {
    const hasHostSubnets = await client.servesCollection(HOST_SUBNETS_PATH, 'HostSubnet');
    return hasHostSubnets ? { ...evidence, hasHostSubnets } : evidence;
  } catch (error) {
    if (error instanceof KubeApiError) return evidence;
    throw error;
  }
}

function toFailedReading(error: unknown): Reading<never> {
  if (error instanceof KubeApiError) return createFailedReading(error.message);
  throw error;
}
