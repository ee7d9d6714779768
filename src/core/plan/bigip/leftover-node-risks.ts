import { formatSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { listLeaseNodeIps } from '../../leases/node-addresses.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { type DeviceState, scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { areEndpointsPending } from '../../traffic/cluster-view.ts';
import { isInService, isUntested } from '../../traffic/member-state.ts';
import { findPodSubnet } from '../../traffic/route-subnets.ts';
import { findNextHopSource } from '../../traffic/routing/next-hops.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../traffic/site-objects.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { chooseMoreSpecificRoute, findGatewayRoute } from './redirect-risks.ts';
import { omitRetiredMembers } from './retired-members.ts';

/**
 * Reports unmonitored members whose route would move to a Ready Node that has the subnet or address of a NotReady Node. A Node is also
 * NotReady if only its kubelet has failed, so the members may still serve. `assessRedirectedMembers` protects the members that are up.
 */
export function assessMembersOfLeftoverNodes(traffic: Traffic, after: DeviceState): Risk[] {
  const { bigip, cluster, device: before } = traffic;
  const hasLeftover = cluster.leases.some(({ leftoverNodes }) => leftoverNodes !== undefined);
  if (before === after || !hasLeftover) return [];

  const { routeDomain } = resolveDeviceNames(bigip);
  const resolverBefore = getResolver(before);
  const resolverAfter = getResolver(after);
  const unidentifiedMembers = scopeToRouteDomain(before, routeDomain).members.filter(
    (member) => isUntested(member) && isInService(member) && !cluster.isPodOfSubnetOwner(member),
  );
  const doesRouteMatchNode = listOwnedRoutes(before, cluster.site).some((route) => {
    const lease = cluster.findLease(route.network);
    if (lease === undefined) return false;
    const { target } = resolverBefore.resolveRoute(route);
    const source = findNextHopSource({ ...route, target }, lease, { bigip, site: cluster.site });
    return source !== null && source !== 'gateways';
  });
  const members = omitRetiredMembers(unidentifiedMembers, traffic, doesRouteMatchNode);
  const redirected = members.flatMap((member) => {
    const oldTarget = findGatewayRoute(member, resolverBefore);
    const newTarget = findGatewayRoute(member, resolverAfter);
    if (!oldTarget || !newTarget || oldTarget.node === newTarget.node) return [];

    const route = chooseMoreSpecificRoute(oldTarget.route, newTarget.route);
    const successor = cluster.findLease(member.address);
    const leftover = successor?.leftoverNodes?.find((lease) =>
      listLeaseNodeIps(lease).some((ip) => ip === oldTarget.node || ip === newTarget.node),
    );
    if (!successor || !leftover) return [];
    return {
      subnet: findPodSubnet(route.network, new Set(successor.subnets.map(formatSubnet))),
      text: `${stripRouteDomainAndMask(member.address)} (to ${successor.object}, which replaces ${leftover.object})`,
    };
  });
  if (redirected.length === 0) return [];

  const message = `${bigip.name} would redirect unmonitored pool members to a Node that is not known to run them: ${truncatedList(redirected.map(({ text }) => text))}. A Node that is not Ready may still run pods.`;
  const objects = [...new Set(redirected.map(({ subnet }) => subnet))];
  const risk = { id: 'unready-node-in-use', place: bigip.name, objects, message } as const;
  if (!areEndpointsPending(cluster.state)) return [risk];
  return [{ ...risk, suspicion: { reason: 'not-read', members: [] } }];
}
