import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { buildLeasesFromNodes } from '../../leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { findOmittedNodes } from '../../leases/node-coverage.ts';
import type { Plan } from '../../model/change.ts';
import { listReadItems } from '../../model/reading.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { findNodesWithUnreachablePods } from './pods.ts';

/**
 * Adds the Nodes without a routable pod subnet to a plan's count of reachable nodes. A Node that should have a subnet counts as
 * unreachable. Other Nodes, such as ignored ones, are listed in `uncountedNodes`.
 */
export function countNodesWithoutSubnet(plan: Plan, site: Site, observed: ObservedState): Plan {
  if (plan.reach === undefined || !storesSubnetsInKubernetes(site)) return plan;
  const nodes = getKnownNodes(observed.nodes);
  const omittedNodes = findOmittedNodes(nodes, site);
  if (omittedNodes.size === 0) return plan;

  // Nodes with unreachable pods are already counted as unreachable, and must not be counted twice.
  const leases = filterPodLeases(buildLeasesFromNodes(nodes, site), site);
  const countedNames = findNodesWithUnreachablePods(leases, site, listReadItems(observed.pods));
  const omissions = [...omittedNodes]
    .flatMap(([reason, group]) => group.map(({ name }) => ({ name, reason })))
    .filter(({ name }) => !countedNames.has(name));
  const uncountedNodes = omissions
    .filter(({ reason }) => reason !== 'no-subnet')
    .map(({ name }) => name);

  const reach = plan.reach.map((count) => ({
    ...count,
    nodes: count.nodes + omissions.length - uncountedNodes.length,
    ...(uncountedNodes.length > 0 ? { uncountedNodes } : {}),
  }));
  return { ...plan, reach };
}
