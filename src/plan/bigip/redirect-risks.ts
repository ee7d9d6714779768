// The risks of sending a subnet's traffic somewhere else. The leases may be wrong, for example after Kubernetes was restored
// from a snapshot, so a plan that matches them can still take traffic away from the node that runs the pods.

import type { Lease } from '../../flannel/lease.ts';
import {
  isDefaultRoute,
  parseBigipSubnet,
  toPlainAddress,
  toPlainSubnet,
} from '../../model/bigip/addresses.ts';
import {
  type DeviceState,
  listRoutingProtocols,
  scopeToRouteDomain,
} from '../../model/bigip/device-state.ts';
import type { StaticRoute } from '../../model/bigip/objects.ts';
import { type Address, addressToString, formatSubnet, parseAddress } from '../../net/address.ts';
import { truncatedList } from '../../util/wording.ts';
import { resolveDeviceNames } from './desired.ts';
import { ForwardingTable } from './forwarding-table.ts';
import type { BigipRisk, PlanImpact } from './plan-impact.ts';
import { classifyNewRoutes } from './route-moves.ts';
import { listLeaseNodeAddresses } from './routes/connected-networks.ts';
import { collectLeasedNetworks, formatOwnerTag } from './routes/ownership.ts';
import { resolveRouteNodeAddress } from './routes/route-findings.ts';
import { findEnclosingNetwork, findNetworksWithPoolMembers } from './routes/route-steps.ts';

/**
 * Reports pool members whose traffic would go to a different node after the plan. A member that is up shows that its current route
 * works. A member without a monitor is reported only if flannel-bigip did not create its current route for this site.
 */
export function assessRedirectedMembers(impact: PlanImpact): BigipRisk[] {
  const { bigip, site, nodes, before, after, coveredSubnets = [] } = impact;
  const membersBehindWiderRoutes = new Set(coveredSubnets.flatMap(({ members }) => members));
  const isSameNode = createSameNodePredicate(nodes);

  const { routeDomain } = resolveDeviceNames(bigip);
  const podSubnets = collectLeasedNetworks(nodes, routeDomain);
  const lookupBefore = createRouteAndNodeLookup(before, routeDomain);
  const lookupAfter = createRouteAndNodeLookup(after, routeDomain);
  const redirected = scopeToRouteDomain(before, routeDomain).members.flatMap((member) => {
    if (membersBehindWiderRoutes.has(member)) return [];
    const address =
      member.monitored === 'down' ? null : parseAddress(toPlainAddress(member.address));
    const oldTarget = address && lookupBefore(address);
    const newTarget = address && lookupAfter(address);
    if (!oldTarget || !newTarget || isSameNode(oldTarget.node, newTarget.node)) return [];
    if (oldTarget.route.description === formatOwnerTag(site) && member.monitored === null)
      return [];
    // Either route may be a temporary /25 inside a /24. The risk is reported for the whole pod subnet.
    const route = chooseMoreSpecificRoute(oldTarget.route, newTarget.route);
    return {
      subnet: toPlainSubnet(findEnclosingNetwork(route, podSubnets) ?? route.network),
      text: `${toPlainAddress(member.address)} (from ${oldTarget.node} to ${newTarget.node})`,
    };
  });
  if (redirected.length === 0) return [];

  const message = `${bigip.name} would redirect traffic for active pool members to a different node: ${truncatedList(redirected.map(({ text }) => text))}.`;
  const objects = [...new Set(redirected.map(({ subnet }) => subnet))];
  return [{ id: 'members-redirected', objects, message }];
}

/**
 * Reports pool members that are up, but whose route is deleted because it does not lead to the node that has their subnet. The
 * packet simulation considers such a subnet unreachable already, and so sees no loss.
 */
export function assessUpMembersLosingRoute(impact: PlanImpact): BigipRisk[] {
  const { bigip, nodes, lost, before, after, moves } = impact;
  if (!moves.some(({ from, to }) => from !== null && to === null)) return [];

  const { routeDomain } = resolveDeviceNames(bigip);
  const lookupBefore = createRouteAndNodeLookup(before, routeDomain);
  const hasPathAfter = createHasRouteOrArpEntryPredicate(after, routeDomain);
  const abandoned = scopeToRouteDomain(before, routeDomain).members.filter((member) => {
    const address = member.monitored === 'up' ? parseAddress(toPlainAddress(member.address)) : null;
    return address !== null && lookupBefore(address) !== null && !hasPathAfter(address);
  });

  const reportedSubnets = new Set(lost.map(({ subnet }) => formatSubnet(subnet)));
  const subnets = [
    ...findNetworksWithPoolMembers(abandoned, collectLeasedNetworks(nodes, routeDomain)),
  ]
    .flatMap((network) => (network === null ? [] : toPlainSubnet(network)))
    .filter((subnet) => !reportedSubnets.has(subnet));
  if (subnets.length === 0) return [];

  const message = `${bigip.name} would lose its route to ${truncatedList(subnets)}, which has pool members that are up.`;
  return [{ id: 'route-in-use', objects: subnets, message }];
}

/** Creates a function that tests whether a pod has a route other than the default route, or an ARP entry such as CIS writes. */
function createHasRouteOrArpEntryPredicate(
  device: DeviceState,
  routeDomain: number,
): (address: Address) => boolean {
  const table = new ForwardingTable(device, routeDomain);
  const arpAddresses = new Set(device.arp.map(({ ipAddress }) => toPlainAddress(ipAddress)));
  return (address) => {
    const entry = table.lookup(address);
    if (!entry) return false;
    if (entry.kind !== 'route') return arpAddresses.has(addressToString(address));
    return !entry.object.blackhole && !isDefaultRoute(entry.object.network);
  };
}

/** Reports pool members that are up although the plan replaces their node's VTEP MAC. A node drops packets for any MAC but its current one. */
export function assessReplacedVtepMacs({ bigip, before, moves }: PlanImpact): BigipRisk[] {
  const networks = moves.filter(({ from, to }) => from === to).map(({ network }) => network);
  if (networks.length === 0) return [];

  const networksInUse = findNetworksWithPoolMembers(
    before.members.filter(({ monitored }) => monitored === 'up'),
    new Set(networks),
  );
  const subnets = networks.filter((network) => networksInUse.has(network)).map(toPlainSubnet);
  if (subnets.length === 0) return [];

  const message = `${bigip.name} would send the traffic for ${truncatedList(subnets)} to a different MAC address, although pool members there are up, which shows that the current MAC address works.`;
  return [{ id: 'members-redirected', objects: subnets, message }];
}

/** Reports new static routes that would override a routing protocol such as BGP, through which pool members are currently up. */
export function assessOverriddenRoutingProtocol({ bigip, before, moves }: PlanImpact): BigipRisk[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const protocols = listRoutingProtocols(before, routeDomain);
  if (protocols?.length === 0) return [];

  const { uncovered } = classifyNewRoutes(moves, before, routeDomain);
  const networksInUse = findNetworksWithPoolMembers(
    before.members.filter(({ monitored }) => monitored === 'up'),
    new Set(uncovered),
  );
  const subnets = uncovered.filter((network) => networksInUse.has(network)).map(toPlainSubnet);
  if (subnets.length === 0) return [];

  const source = protocols ? protocols.join(' or ') : 'a routing protocol';
  const message = `Pool members in ${truncatedList(subnets)} are up without a static route, so ${bigip.name} probably reaches them through ${source}. The new static routes would override that path.`;
  return [{ id: 'dynamic-route-overridden', objects: subnets, message }];
}

/** Creates a function that tests whether two addresses belong to the same node. A node may have several addresses. */
export function createSameNodePredicate(
  nodes: readonly Lease[],
): (a: string, b: string) => boolean {
  const nodeByAddress = new Map(
    nodes.flatMap((lease) =>
      ([4, 6] as const)
        .flatMap((family) => listLeaseNodeAddresses(lease, family))
        .map((address) => [addressToString(address), lease.object]),
    ),
  );
  return (a, b) =>
    a === b || (nodeByAddress.has(a) && nodeByAddress.get(a) === nodeByAddress.get(b));
}

/**
 * Creates a function that finds the route that matches a pod's address, and the IP of the node to which that route leads. The
 * function returns null unless a gateway route other than the default route matches.
 */
function createRouteAndNodeLookup(device: DeviceState, routeDomain: number) {
  const table = new ForwardingTable(device, routeDomain);
  // Resolving a route searches the ARP entries, of which CIS has one per pod, so the result is cached.
  const nodeByRoute = new Map<object, string>();
  return (address: Address) => {
    const entry = table.lookup(address);
    if (entry?.kind !== 'route' || !entry.object.gateway) return null;
    const route = entry.object;
    if (isDefaultRoute(route.network)) return null;
    const node = nodeByRoute.get(route) ?? resolveRouteNodeAddress(route, device);
    nodeByRoute.set(route, node);
    return { node, route };
  };
}

function chooseMoreSpecificRoute(first: StaticRoute, second: StaticRoute): StaticRoute {
  const getPrefixLength = ({ network }: StaticRoute) => parseBigipSubnet(network)?.length ?? 0;
  return getPrefixLength(second) > getPrefixLength(first) ? second : first;
}
