// While the cluster's ID differs from `clusterId`, every write to etcd or to Nodes needs confirmation. The site's own cluster also has
// another ID after a restore, so `watch` still makes a few repairs. `bigip/cluster-id-risk.ts` assesses the writes to a BIG-IP.

import { describeOtherClusterId, findUnexpectedClusterId } from '../cluster/cluster-id.ts';
import { BACKEND_DATA, PUBLIC_IP } from '../flannel/annotations.ts';
import { isNodeLease, isReadableLease } from '../flannel/lease.ts';
import type { Change, Plan } from '../model/change.ts';
import type { Risk } from '../model/risk.ts';
import { getKnownEtcdLeases, getKnownNodes, type ObservedState } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { formatLeasePublicIP } from './nodes/match-nodes.ts';

/** Adds a risk for the plan's changes in etcd, and one for those to Nodes, if the cluster's ID differs from the site file. */
export function addOtherClusterRisks(plan: Plan, site: Site | null, observed: ObservedState): Plan {
  const otherClusterId = site && findUnexpectedClusterId(site, observed);
  if (site === null || otherClusterId === null) return plan;

  const message = `This plan may change another cluster than that of site ${site.name}. ${describeOtherClusterId(otherClusterId)}`;
  const risks = ['etcd', 'nodes']
    .filter((place) => plan.changes.some((change) => change.place === place))
    .map((place): Risk => ({ id: 'cluster-id-differs', place, objects: [], message }));
  return { ...plan, risks: [...plan.risks, ...risks] };
}

/**
 * Creates a function that tests whether `watch` may make a change in etcd or to a Node although the ID differs. It puts back what a
 * BIG-IP has lost, and copies leases to Nodes that show the same machines.
 */
export function createRestoredClusterRepairPredicate(observed: ObservedState) {
  const leases = getKnownEtcdLeases(observed.etcd);
  const hasSameMachines = doNodesShowSameMachines(observed);

  return (change: Change): boolean => {
    if (change.kind === 'lease') {
      const current = leases.find(({ object }) => object === change.object);
      return current === undefined || isNodeLease(current) || !isReadableLease(current);
    }
    if (change.kind !== 'node') return false;
    if (change.about === null) return hasSameMachines;
    return [PUBLIC_IP, BACKEND_DATA].every((annotation) => !change.before?.[annotation]);
  };
}

/** Returns whether etcd has a lease for the IP of every annotated Node, or of two. Two clusters can share one node address. */
function doNodesShowSameMachines({ etcd, nodes }: ObservedState): boolean {
  if (etcd.state !== 'read') return false;
  const leasedIps = new Set(etcd.value.keys.leases.map(formatLeasePublicIP));
  const annotatedIps = new Set(
    getKnownNodes(nodes).flatMap(({ annotations }) => annotations[PUBLIC_IP] ?? []),
  );
  const sharedCount = [...annotatedIps].filter((address) => leasedIps.has(address)).length;
  return sharedCount >= 2 || (sharedCount === 1 && annotatedIps.size === 1);
}
