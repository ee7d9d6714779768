// A lease in etcd outlives its node by up to a day, and a host can run flanneld without being a Node. Such a lease is idle if no pool has
// a member in its subnet: no client needs the path to it. Only the diagnosis uses this. Plans still route and protect an idle lease.

import type { Lease } from '../../../core/flannel/lease.ts';
import { filterManagedNodes } from '../../../core/leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listLeaseNodeIps, listNodeIps } from '../../../core/leases/node-addresses.ts';
import { parseRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { getKnownNodes } from '../../../core/model/state.ts';
import { createLeaseLookupByNode } from '../../../core/plan/nodes/match-nodes.ts';
import { resolveDeviceNames } from '../../../core/site/route-domain.ts';
import type { BigIp } from '../../../core/site/site.ts';
import type { ClusterView } from '../../../core/traffic/cluster-view.ts';
import { toCanonicalIP } from '../../../core/traffic/pools/service-index.ts';

/**
 * Lists the leases in etcd that belong to no Node, or only to NotReady ones. The list is empty unless the Ready Nodes have leases: they may
 * otherwise be another cluster's, or a Node may use one of these leases from an address that Kubernetes does not know.
 */
export function listLeasesWithoutReadyNode({ site, leases, state }: ClusterView): readonly Lease[] {
  if (storesSubnetsInKubernetes(site)) return [];

  const nodes = getKnownNodes(state.nodes);
  const findLeases = createLeaseLookupByNode(leases, site.kubernetes.nodes);
  const readyNodes = nodes.filter(({ isReady }) => isReady === true);
  const nodesWithLease = new Set(readyNodes.filter((node) => findLeases(node).length > 0));
  const isLeaseMissing = filterManagedNodes(readyNodes, site).some(
    (node) => !nodesWithLease.has(node),
  );
  if (nodesWithLease.size === 0 || isLeaseMissing) return [];

  // A Node without a Ready condition may be running. The lookup stops at a Node's first match, so its other addresses are compared too.
  const runningNodes = nodes.filter(({ isReady }) => isReady !== false);
  const matchedLeases = new Set(runningNodes.flatMap(findLeases));
  const sources = { includesAnnotations: true, declaredIn: site };
  const nodeIPs = new Set(runningNodes.flatMap((node) => listNodeIps(node, sources)));
  return leases.filter(
    (lease) => !matchedLeases.has(lease) && !listLeaseNodeIps(lease).some((ip) => nodeIPs.has(ip)),
  );
}

/**
 * Returns the names of the leases that are idle for one BIG-IP, whose pools must have been read. Every member counts, even a stale or
 * foreign one, because the pods of a Node that was deleted by mistake look like those.
 *
 * @param requestedPodIPs the addresses that the user has asked to test, which need a path as members do
 */
export function selectIdleLeaseNames(
  leasesWithoutReadyNode: readonly Lease[],
  { bigip, device, cluster }: { bigip: BigIp; device: DeviceState; cluster: ClusterView },
  requestedPodIPs: readonly string[],
): ReadonlySet<string> {
  const mayHaveUnseenMembers = device.partitionAccess?.isLimited || device.poolsIncompleteBecause;
  if (leasesWithoutReadyNode.length === 0 || mayHaveUnseenMembers) return new Set();

  const { routeDomain } = resolveDeviceNames(bigip);
  const memberIPs = device.members
    .filter(({ address }) => parseRouteDomain(address) === routeDomain)
    .map(({ address }) => toCanonicalIP(address));
  const neededLeases = new Set(
    [...memberIPs, ...requestedPodIPs].map((ip) => cluster.findLease(ip)),
  );
  const idleLeases = leasesWithoutReadyNode.filter((lease) => !neededLeases.has(lease));
  return new Set(idleLeases.map(({ name }) => name));
}
