import { createLeaseLookupByAddress } from '../core/leases/pod-placement.ts';
import { stripRouteDomainAndMask } from '../core/model/bigip/addresses.ts';
import { CliError } from '../core/model/errors.ts';
import { type KubeNode, parsePodSubnets } from '../core/model/kube-node.ts';
import { getObservedDevice, type ObservedState } from '../core/model/state.ts';
import { mayNeedAllEndpoints } from '../core/plan/bigip/needed-endpoints.ts';
import { isMarkedDown } from '../core/traffic/member-state.ts';
import type { NodeListProvider } from '../providers/kubernetes/node-list.ts';
import type { ClusterDetails, KubernetesProvider } from '../providers/kubernetes/provider.ts';

/** Reads what a plan needs from Kubernetes besides the Nodes. How much that is depends on the BIG-IPs' pool members. */
export async function readClusterDetails(
  cluster: KubernetesProvider | NodeListProvider,
  state: Pick<ObservedState, 'etcd' | 'nodes' | 'bigips'>,
): Promise<ClusterDetails & Pick<ObservedState, 'cisDeployments'>> {
  if (state.nodes.state !== 'read') return {};
  const nodes = state.nodes.value;

  // The guards that count routes ask whether a pool member that is down is one of this cluster's pods.
  const details: ClusterDetails = {
    ...(await cluster.readClusterDetails(nodes, listDownPodMembers(state.bigips, nodes))),
    ...(await readCisIfPoolsMayBeHidden(cluster, state)),
  };
  const areSlicesRequested = details.serviceSlices !== undefined;
  if (cluster.isFile || areSlicesRequested || !mayNeedAllEndpoints(state)) return details;

  // The plan must not depend on whether all pods were read, so it keeps the sample.
  const { serviceSlices, services } = await cluster.readServiceSlices(nodes);
  return { ...details, serviceSlices, services };
}

/**
 * For commands that can do without Kubernetes, such as `remove`. A remote account does not count, because a partition that is
 * merely missing would then block the removal.
 */
export async function readCisIfAccountIsLimited(
  cluster: KubernetesProvider | NodeListProvider | undefined,
  state: Pick<ObservedState, 'nodes' | 'bigips'>,
): Promise<Pick<ObservedState, 'cisDeployments'>> {
  if (cluster === undefined || state.nodes.state !== 'read') return {};
  const isLimited = (name: string) => getObservedDevice(state, name)?.partitionAccess?.isLimited;
  return state.bigips.keys().some(isLimited) ? readCisIfPoolsMayBeHidden(cluster, state) : {};
}

/** The CIS Deployments name the partitions that an account must be able to see. Not every setup may list them. */
async function readCisIfPoolsMayBeHidden(
  cluster: KubernetesProvider | NodeListProvider,
  state: Pick<ObservedState, 'bigips'>,
): Promise<Pick<ObservedState, 'cisDeployments'>> {
  const mayHidePools = (name: string) => getObservedDevice(state, name)?.partitionAccess;
  if (!state.bigips.keys().some(mayHidePools)) return {};
  try {
    return { cisDeployments: await cluster.listCisDeployments() };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return {};
  }
}

/** Lists the addresses of the pool members that are down and lie in the pod subnet of a Node. */
function listDownPodMembers(
  bigips: ObservedState['bigips'],
  nodes: readonly KubeNode[],
): ReadonlySet<string> {
  const addresses = [...bigips.keys()]
    .flatMap((name) => getObservedDevice({ bigips }, name)?.members ?? [])
    .filter(isMarkedDown)
    .map(({ address }) => stripRouteDomainAndMask(address));
  if (addresses.length === 0) return new Set();
  const findNode = createLeaseLookupByAddress(
    nodes.map((node) => ({ subnets: parsePodSubnets(node) })),
  );
  return new Set(addresses.filter(findNode));
}
