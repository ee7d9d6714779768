// The risks of sending a subnet's traffic somewhere else. The leases may be wrong, for example after Kubernetes was restored
// from a snapshot, so a plan that matches them can still take traffic away from the node that runs the pods.

import { formatSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import {
  parseBigipSubnet,
  stripRouteDomain,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import { scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import type { Named, PoolMember, StaticRoute } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { isMarkedDown, isMarkedUp, isUntested } from '../../traffic/member-state.ts';
import { groupMembersByNetwork } from '../../traffic/members-by-subnet.ts';
import { findEnclosingNetwork } from '../../traffic/route-subnets.ts';
import { isDefaultEntry } from '../../traffic/routing/forwarding-table.ts';
import { createSameNodePredicate } from '../../traffic/routing/next-hops.ts';
import {
  getResolver,
  type ResolvedAddress,
  type Resolver,
} from '../../traffic/routing/resolver.ts';
import { collectLeasedNetworks, isRouteTaggedFor } from '../../traffic/site-objects.ts';
import type { BigipRisk, PlanImpact } from './plan-impact.ts';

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
  const resolverBefore = getResolver(before);
  const resolverAfter = getResolver(after);
  const redirected = scopeToRouteDomain(before, routeDomain).members.flatMap((member) => {
    if (membersBehindWiderRoutes.has(member) || isMarkedDown(member)) return [];
    const oldTarget = findGatewayRoute(member, resolverBefore);
    const newTarget = findGatewayRoute(member, resolverAfter);
    if (!oldTarget || !newTarget || isSameNode(oldTarget.node, newTarget.node)) return [];
    if (isRouteTaggedFor(oldTarget.route, site.name) && isUntested(member)) return [];
    // Either route may be a temporary /25 inside a /24. The risk is reported for the whole pod subnet.
    const route = chooseMoreSpecificRoute(oldTarget.route, newTarget.route);
    return {
      subnet: stripRouteDomain(findEnclosingNetwork(route, podSubnets) ?? route.network),
      text: `${stripRouteDomainAndMask(member.address)} (from ${oldTarget.node} to ${newTarget.node})`,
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
  const resolverBefore = getResolver(before);
  const resolverAfter = getResolver(after);
  const abandoned = scopeToRouteDomain(before, routeDomain).members.filter(
    (member) =>
      isMarkedUp(member) &&
      findGatewayRoute(member, resolverBefore) !== null &&
      !hasOwnPath(resolverAfter.resolveAddress(member.address)),
  );

  const reportedSubnets = new Set(lost.map(({ subnet }) => formatSubnet(subnet)));
  const subnets = [
    ...groupMembersByNetwork(abandoned, collectLeasedNetworks(nodes, routeDomain)).keys(),
  ]
    .map(stripRouteDomain)
    .filter((subnet) => !reportedSubnets.has(subnet));
  if (subnets.length === 0) return [];

  const message = `${bigip.name} would lose its route to ${truncatedList(subnets)}, which has pool members that are up.`;
  return [{ id: 'route-in-use', objects: subnets, message }];
}

/** Returns whether a pod has a route other than the default route, or an ARP entry such as CIS writes. */
function hasOwnPath(resolved: ResolvedAddress | null): boolean {
  if (resolved === null) return false;
  const { entry, arpEntry } = resolved;
  if (entry.kind === 'self-ip') return arpEntry !== null;
  return !entry.object.blackhole && !isDefaultEntry(entry);
}

/** Reports pool members that are up although the plan replaces their node's VTEP MAC. A node drops packets for any MAC but its current one. */
export function assessReplacedVtepMacs({ bigip, before, moves }: PlanImpact): BigipRisk[] {
  const networks = moves.filter(({ from, to }) => from === to).map(({ network }) => network);
  if (networks.length === 0) return [];

  const networksInUse = groupMembersByNetwork(before.members.filter(isMarkedUp), networks);
  const subnets = networks.filter((network) => networksInUse.has(network)).map(stripRouteDomain);
  if (subnets.length === 0) return [];

  const message = `${bigip.name} would send the traffic for ${truncatedList(subnets)} to a different MAC address, although pool members there are up, which shows that the current MAC address works.`;
  return [{ id: 'members-redirected', objects: subnets, message }];
}

/** Returns a pool member's route and the node to which it leads. The result is null unless it is a gateway route other than the default route. */
export function findGatewayRoute(
  { address }: PoolMember,
  resolver: Resolver,
): { readonly route: Named<StaticRoute>; readonly node: string } | null {
  const entry = resolver.resolveAddress(address)?.entry;
  if (entry?.kind !== 'route' || entry.object.gateway === null || isDefaultEntry(entry))
    return null;
  return { route: entry.object, node: resolver.identifyNode(entry.object) };
}

export function chooseMoreSpecificRoute(first: StaticRoute, second: StaticRoute): StaticRoute {
  const getPrefixLength = ({ network }: StaticRoute) => parseBigipSubnet(network)?.length ?? 0;
  return getPrefixLength(second) > getPrefixLength(first) ? second : first;
}
