/**
 * A lease without TTL (a reservation) can belong to a BIG-IP or to a node (flannel, Documentation/reservations.md). etcd does not
 * record which, so only the Kubernetes Nodes can tell them apart.
 */

import { isNodeLease, type Lease } from '../../flannel/lease.ts';
import { filterNodeLeases, filterPodLeases, findBigipForLease } from '../../leases/bigip-lease.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { asSiteEdit } from '../../model/advice.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { omitCustomSlices } from '../../model/pod.ts';
import { mapReading } from '../../model/reading.ts';
import { getKnownEtcdLeases, getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { ClusterView } from '../../traffic/cluster-view.ts';
import { createLeaseLookupByNode, formatLeasePublicIP } from './match-nodes.ts';
import { applyNewerMacs } from './superseded-leases.ts';

/**
 * Finds the reservations that belong to Nodes. The placeholder Node from F5's guide does not count, because it stands for a BIG-IP.
 *
 * @param publicIPsByNode the public IPs from the site file, by Node name
 * @returns the name of the Node for each such reservation
 */
export function findNodeReservations(
  leases: readonly Lease[],
  nodes: readonly KubeNode[],
  publicIPsByNode: Readonly<Record<string, string>> = {},
): ReadonlyMap<Lease, string> {
  const findLeases = createLeaseLookupByNode(leases, publicIPsByNode);
  return new Map(
    nodes.filter(isMachineNode).flatMap((node) =>
      findLeases(node)
        .filter((lease) => !isNodeLease(lease))
        .map((lease) => [lease, node.name] as const),
    ),
  );
}

/** Lists the leases in etcd that are known to be nodes': those with a TTL, and the reservations of the Nodes that were read. */
export function listKnownNodeLeases({ etcd, nodes }: ObservedState, site?: Site | null): Lease[] {
  const leases = getKnownEtcdLeases(etcd);
  const reservations = findNodeReservations(leases, getKnownNodes(nodes), site?.kubernetes.nodes);
  return [...filterNodeLeases(leases, site?.bigips ?? []), ...reservations.keys()];
}

/**
 * Returns the site's leases for tracing paths and counting nodes, or null if they were not read. The reservation of a Node is marked as
 * a node lease, because its pods must be reachable too. Do not plan changes to etcd with the result, which hides that a lease has no TTL.
 */
export function getLeasesForReachability(
  observed: ObservedState,
  site: Site,
  leases = getObservedLeases(observed, site),
): readonly Lease[] | null {
  if (leases === null || storesSubnetsInKubernetes(site)) return leases;
  const podLeases = filterPodLeases(leases, site);
  if (podLeases.every(isNodeLease)) return leases;

  const nodes = getKnownNodes(observed.nodes);
  const nodeReservations = findNodeReservations(podLeases, nodes, site.kubernetes.nodes);
  return leases.map((lease) =>
    nodeReservations.has(lease) ? { ...lease, holder: 'node' } : lease,
  );
}

/** Warns about each BIG-IP in the site file whose lease is in fact the reservation of a Node. */
export function checkBigipsAreNotNodes(
  bigips: readonly BigIp[],
  nodeReservations: ReadonlyMap<Lease, string>,
): Finding[] {
  return [...nodeReservations].flatMap(([lease, nodeName]) => {
    const bigip = findBigipForLease(lease, bigips);
    if (bigip === undefined) return [];
    const message = `The site file declares lease ${lease.name} (${formatLeasePublicIP(lease)}) as the BIG-IP ${bigip.name}, but the lease belongs to Node ${nodeName}.`;
    const fix = asSiteEdit(
      `Remove ${bigip.name} from the site file, and keep the Node's subnet in the allocation range.`,
    );
    return [liveWarning('public-ip-of-node', lease.object, message, fix)];
  });
}

/** Builds the traffic model's view of the cluster. It has no leases if they were not read. */
export function viewCluster(
  observed: ObservedState,
  site: Site,
  leases = getObservedLeases(observed, site),
): ClusterView {
  const state = {
    ...observed,
    serviceSlices: mapReading(observed.serviceSlices, omitCustomSlices),
  };
  const knownLeases = getLeasesForReachability(observed, site, leases) ?? [];
  return new ClusterView(site, applyNewerMacs(knownLeases, observed, site), state);
}
