import { didYouMean } from '../../../util/suggest.ts';
import { truncatedList } from '../../../util/wording.ts';
import { MANAGED_ANNOTATIONS } from '../../flannel/annotations.ts';
import { filterManagedNodes } from '../../leases/from-nodes.ts';
import { mergePlans, type Plan } from '../../model/change.ts';
import { CliError } from '../../model/errors.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { planAnnotationsRemoval } from './annotations.ts';
import { planNoChanges } from './subnet-manager.ts';

/**
 * Plans the removal of flannel's annotations from the named Nodes, or from all managed Nodes if `names` is empty.
 *
 * @param subnetManagerFinding set if flannel may store its leases in these annotations; an error prevents the removal
 * @throws CliError if a named Node does not exist
 */
export function planAnnotationsRemovalByNodeName(
  names: readonly string[],
  observed: ObservedState,
  site: Site | null,
  subnetManagerFinding: Finding | null,
): Plan {
  if (observed.nodes.state !== 'read') return planAnnotationsRemoval([]);
  const nodes = observed.nodes.value;

  const nodeNames = nodes.map(({ name }) => name);
  const unknownName = names.find((name) => !nodeNames.includes(name));
  if (unknownName !== undefined) {
    throw new CliError(`Node ${unknownName} does not exist. Nothing was changed.`, {
      fix: didYouMean(unknownName, nodeNames) ?? 'Run `kubectl get nodes` to list the Nodes.',
    });
  }

  const selectedNodes =
    names.length === 0
      ? filterManagedNodes(nodes, site)
      : nodes.filter(({ name }) => names.includes(name));
  const plan = warnOfRemovedAnnotations(planAnnotationsRemoval(selectedNodes));
  if (subnetManagerFinding === null || plan.changes.length === 0) return plan;

  const findingPlan = planNoChanges('nodes', subnetManagerFinding);
  return subnetManagerFinding.severity === 'error' ? findingPlan : mergePlans([plan, findingPlan]);
}

export function warnOfRemovedAnnotations(plan: Plan): Plan {
  const names = plan.changes
    .filter((change) => change.kind === 'node')
    .filter(({ after }) => MANAGED_ANNOTATIONS.some((annotation) => after[annotation] === null))
    .map(({ object }) => object);
  if (names.length === 0) return plan;

  const message = `A BIG-IP may no longer reach the pods on ${truncatedList(names)} if CIS still uses the tunnel. CIS needs these annotations for its FDB records and ARP entries.`;
  const fix =
    'Continue only if no CIS runs with --flannel-name any more, or if no pool needs those pods.';
  const warning = liveWarning('annotations-removed', names[0], message, fix);
  return { ...plan, findings: [...plan.findings, { ...warning, place: 'nodes' }] };
}
