import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { ObservedState } from '../../../model/state.ts';
import type { DevicePlanInput } from '../../options.ts';
import { createRouteLookup } from '../route-moves.ts';
import { collectKnownNodeAddresses } from '../routes/name-collisions.ts';
import { listOwnedRoutes } from '../routes/ownership.ts';
import type { DeviceStep } from '../step.ts';

/**
 * Warns if a rollback deletes routes while none of the site's routes leads to a Node. If the Nodes are those of another cluster,
 * every route looks unused, and no other check sees a risk in deleting it.
 */
export function checkRollbackCluster(
  input: DevicePlanInput,
  steps: readonly DeviceStep[],
  observed: Pick<ObservedState, 'nodes'>,
): Finding[] {
  const { bigip, site, device, leases } = input;
  const hasNodes =
    storesSubnetsInKubernetes(site) && filterPodLeases(leases ?? [], site).length > 0;
  const deletesRoutes = steps.some(
    ({ target, action }) => target === 'route' && action === 'delete',
  );
  if (!hasNodes || !deletesRoutes) return [];

  const nodeAddresses = collectKnownNodeAddresses(input, observed);
  const { findTarget } = createRouteLookup(device);
  const targets = listOwnedRoutes(device, site).flatMap((route) => findTarget(route) ?? []);
  if (targets.length === 0 || targets.some((target) => nodeAddresses.has(target))) return [];

  const message = `The Nodes may belong to another cluster. None of the routes that ${bigip.name} has for site ${site.name} leads to one of them.`;
  const fix = 'Check the kubeconfig and its context, or the node list.';
  return [liveWarning('other-cluster', undefined, message, fix)];
}
