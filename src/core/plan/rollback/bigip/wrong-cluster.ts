import { parseAddress } from '../../../../util/net/address.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { createLeaseLookupByAddress } from '../../../leases/pod-placement.ts';
import type { StaticRoute } from '../../../model/bigip/objects.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import { collectClusterNextHops, findNextHopSource } from '../../../traffic/routing/next-hops.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../../traffic/site-objects.ts';
import type { DeviceStep } from '../../bigip/step.ts';
import type { DevicePlanInput } from '../../options.ts';

/**
 * Warns if a rollback deletes routes, and the gateways of the site's routes suggest that the leases were read from another cluster.
 * With the wrong leases, every route looks unused, so no other check sees a risk in deleting it.
 */
export function checkRollbackForWrongCluster(
  input: DevicePlanInput,
  steps: readonly DeviceStep[],
): Finding[] {
  const { site, leases } = input;
  const hasNodes = filterPodLeases(leases ?? [], site).length > 0;
  const deletesRoutes = steps.some(
    ({ target, action }) => target === 'route' && action === 'delete',
  );
  if (!hasNodes || !deletesRoutes) return [];

  const evidence = describeRoutesContradictingNodes(input);
  if (evidence === null) return [];

  const readsNodes = storesSubnetsInKubernetes(site);
  const message = `The ${readsNodes ? 'Nodes' : 'leases'} may belong to another cluster. ${evidence}`;
  const fix = readsNodes
    ? 'Check the kubeconfig and its context, or the node list.'
    : 'Check the endpoints and the prefix of etcd.';
  return [liveWarning('other-cluster', undefined, message, fix)];
}

/**
 * Explains why the site's routes do not fit the Nodes, or returns null if they fit. One matching gateway is not enough to fit,
 * because two clusters can share a node address.
 */
function describeRoutesContradictingNodes(input: DevicePlanInput): string | null {
  const { bigip, site, device, leases } = input;
  const resolver = getResolver(device);
  const routes = listOwnedRoutes(device, site);
  const targets = routes.flatMap((route) => resolver.resolveRoute(route).target ?? []);

  const nodeAddresses = collectClusterNextHops(input, input.cluster.state);
  const matchesNoNode = targets.length > 0 && !targets.some((target) => nodeAddresses.has(target));
  if (matchesNoNode && storesSubnetsInKubernetes(site)) {
    return `None of the routes that ${bigip.name} has for site ${site.name} leads to one of these Nodes.`;
  }

  const findLease = createLeaseLookupByAddress(filterPodLeases(leases ?? [], site));
  const classifyRoute = (route: StaticRoute) => {
    const { target } = resolver.resolveRoute(route);
    const lease = findLease(route.network);
    if (parseAddress(target ?? '') === null || lease === undefined) return 'unknown';
    return findNextHopSource({ ...route, target }, lease, input) ?? 'other-node';
  };
  // A route that follows `gateways` fits any cluster, so it counts neither for nor against this one.
  const results = routes.map(classifyRoute).filter((result) => result !== 'gateways');
  const count = results.filter((result) => result === 'other-node').length;
  return count >= 2 && count * 2 > results.length
    ? `On ${bigip.name}, most routes of site ${site.name} have a gateway other than the node that owns the destination subnet.`
    : null;
}
