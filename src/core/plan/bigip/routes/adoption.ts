// Most clusters use the same cluster CIDR, so manually created routes to this cluster's subnets may belong to another cluster.
// Only their gateways show the difference.

import { truncatedList } from '../../../../util/wording.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import { stripRouteDomain } from '../../../model/bigip/addresses.ts';
import type { Change, Plan } from '../../../model/change.ts';
import type { Finding } from '../../../model/finding.ts';
import type { ObservedState } from '../../../model/state.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { findEnclosingNetwork, groupTemporaryRoutes } from '../../../traffic/route-subnets.ts';
import { collectClusterNextHops } from '../../../traffic/routing/next-hops.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import {
  collectLeasedNetworks,
  isAdoptableRoute,
  listOwnedRoutes,
} from '../../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../../options.ts';
import type { DeviceRoute } from './route-steps.ts';

const CHECK_THE_CLUSTER =
  'Check that you are connected to the right cluster. The manually created routes may belong to another cluster, because none of their gateways is a node of this cluster. Clusters with the same cluster CIDR need separate route domains (management.routeDomain). If the routes are only outdated, correct their gateways.';

/**
 * Finds routes to this cluster's pod subnets that probably belong to another cluster. These are manually created routes, or the
 * temporary routes that replace them while `apply --adopt` is being rolled back. Returns none if any manually created route has a
 * node of this cluster as its gateway.
 */
export function findRoutesOfOtherCluster(
  input: DevicePlanInput,
  observed: Pick<ObservedState, 'nodes'>,
): readonly DeviceRoute[] {
  const { bigip, site, device, leases } = input;
  const podSubnets = collectLeasedNetworks(
    filterPodLeases(leases ?? [], site),
    resolveDeviceNames(bigip).routeDomain,
  );
  const manualRoutes = device.routes.filter(
    (route) => podSubnets.has(route.network) && isAdoptableRoute(route),
  );
  const temporaryRoutes = groupTemporaryRoutes(listOwnedRoutes(device, site), podSubnets);
  if (manualRoutes.length === 0 && temporaryRoutes.size === 0) return [];

  const nodeAddresses = collectClusterNextHops(input, observed);
  const resolver = getResolver(device);
  const leadsToCluster = (route: DeviceRoute) => nodeAddresses.has(resolver.identifyNode(route));
  if (manualRoutes.some(leadsToCluster)) return [];

  // After an interrupted `apply --adopt`, temporary routes may already send a subnet's traffic to this cluster's nodes. Adopting
  // the original route then adds no risk.
  const isRedirected = ({ network }: DeviceRoute) =>
    temporaryRoutes.get(network)?.every(leadsToCluster);
  return [
    ...manualRoutes.filter((route) => !isRedirected(route)),
    ...findRoutesOfInterruptedRollback(input, temporaryRoutes, leadsToCluster),
  ];
}

/**
 * Finds the temporary routes that an interrupted rollback of `apply --adopt` left behind. They point at another cluster's nodes,
 * as the manually created routes did before they were adopted.
 *
 * @param temporaryRoutes the site's more-specific routes, by the pod subnet that contains them
 */
function findRoutesOfInterruptedRollback(
  { site, device }: DevicePlanInput,
  temporaryRoutes: ReadonlyMap<string, readonly DeviceRoute[]>,
  leadsToCluster: (route: DeviceRoute) => boolean,
): DeviceRoute[] {
  const routeByNetwork = new Map(device.routes.map((route) => [route.network, route]));
  const ownedRoutes = new Set(listOwnedRoutes(device, site));
  const isAnySubnetRedirectedToNode = temporaryRoutes
    .values()
    .some((routes) => routes.every(leadsToCluster));

  return [...temporaryRoutes].flatMap(([podSubnet, routes]) => {
    const mainRoute = routeByNetwork.get(podSubnet);
    // If the subnet has only temporary routes, `apply --adopt` itself may have been interrupted, and the node's IP may have
    // changed since. That is assumed if the temporary routes of another subnet point at this cluster's nodes.
    const mayBeRollback = mainRoute
      ? ownedRoutes.has(mainRoute) && leadsToCluster(mainRoute)
      : !isAnySubnetRedirectedToNode;
    return mayBeRollback ? routes.filter((route) => !leadsToCluster(route)) : [];
  });
}

/**
 * Guards against adopting routes that may belong to another cluster. Adds a risk if the plan takes
 * them over, and replaces any advice to run `apply --adopt`.
 *
 * @param routes the result of `findRoutesOfOtherCluster`
 */
export function guardAgainstAdoptingForeignRoutes(
  plan: Plan,
  { bigip, device }: DevicePlanInput,
  routes: readonly DeviceRoute[],
): Plan {
  if (routes.length === 0) return plan;

  const paths = new Set(routes.map(({ path }) => path));
  const recommendsAdoption = ({ rule, object = '', byHand: manualSteps }: Finding) =>
    rule === 'network-taken' && paths.has(object) && manualSteps === undefined;
  const findings = plan.findings.map((finding) =>
    recommendsAdoption(finding) ? { ...finding, fix: CHECK_THE_CLUSTER } : finding,
  );

  const networks = new Set(routes.map(({ network }) => network));
  const networkByPath = new Map(device.routes.map(({ path, network }) => [path, network]));
  const redirected = new Set(
    plan.changes.map((change) => findRedirectedNetwork(change, networks, networkByPath)),
  );
  const adopted = routes.filter(({ network }) => redirected.has(network));
  if (adopted.length === 0) return { ...plan, findings };

  const examples = truncatedList(
    adopted.map(({ network, gateway }) => `${network} via ${gateway}`),
  );
  const message = `${bigip.name} would take over routes that may belong to another cluster: ${examples}. None of their gateways is a node of this cluster.`;
  const objects = adopted.map(({ network }) => stripRouteDomain(network));
  const risk = { id: 'foreign-routes-adopted', place: bigip.name, objects, message } as const;
  return { ...plan, findings, risks: [...plan.risks, risk] };
}

/**
 * Returns which of `networks` a change redirects, by setting the gateway of its route or of a
 * more-specific route, or by deleting its route. Returns null if the change redirects none.
 */
function findRedirectedNetwork(
  change: Change,
  networks: ReadonlySet<string>,
  networkByPath: ReadonlyMap<string, string>,
): string | null {
  if (change.kind !== 'device' || change.target !== 'route') return null;
  if (change.after !== null && change.after['gateway'] === undefined) return null;
  const network = change.after?.['network'] ?? networkByPath.get(change.object);
  if (typeof network !== 'string') return null;
  if (networks.has(network)) return network;
  return change.after === null ? null : findEnclosingNetwork({ network }, networks);
}
