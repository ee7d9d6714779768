import { groupBy } from '../../../util/group-by.ts';
import { once } from '../../../util/once.ts';
import type { Lease } from '../../flannel/lease.ts';
import { findBigipForLease } from '../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import type { ClusterView } from '../../traffic/cluster-view.ts';
import { createLeaseLookupByNode } from './match-nodes.ts';

/**
 * Returns the name of the Node that uses each lease in etcd, by the lease's key. A lease that matches several Nodes
 * gets no name, because any of them could hold it.
 */
export function findNodeNamesByLease(
  leases: readonly Lease[],
  nodes: readonly KubeNode[],
  site: Site | null,
): ReadonlyMap<string, string> {
  if (nodes.length === 0) return new Map();

  const candidates = leases.filter((lease) => !findBigipForLease(lease, site?.bigips ?? []));
  const findLeases = createLeaseLookupByNode(candidates, site?.kubernetes.nodes);
  const matches = nodes.flatMap((node) =>
    [...new Set(findLeases(node))].map((lease) => ({ key: lease.object, nodeName: node.name })),
  );

  const namesByKey = new Map<string, string>();
  for (const [key, [match, ...otherMatches]] of groupBy(matches, ({ key }) => key)) {
    if (match && otherMatches.length === 0) namesByKey.set(key, match.nodeName);
  }
  return namesByKey;
}

/** Creates a function that returns the Node's name for the name of a lease, if it is known. Only leases in etcd are named after their subnets. */
export function createNodeNamer({
  site,
  leases,
  state,
}: ClusterView): (leaseName: string) => string {
  const getNodeNames = once(() => {
    const namesByKey = findNodeNamesByLease(leases, getKnownNodes(state.nodes), site);
    return new Map(leases.map(({ name, object }) => [name, namesByKey.get(object)]));
  });
  return (leaseName) =>
    storesSubnetsInKubernetes(site) ? leaseName : (getNodeNames().get(leaseName) ?? leaseName);
}
