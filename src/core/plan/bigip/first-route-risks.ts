// A BIG-IP that runs a routing protocol may already reach the pods through it, and a static route overrides a learned one. Only pool
// members that are up show such a path (see unknown-path-risks.ts). Without them, the user decides once, before the site's first routes.
// Later routes need no confirmation, because BGP often only advertises virtual addresses.
//
// A learned route also wins over a wider blackhole route. The other risks of new routes assume that such a route drops the packets, so
// that `watch` routes a new node at once. Under a blackhole route, members that are up therefore count here too.

import { truncatedList } from '../../../util/wording.ts';
import { stripRouteDomain } from '../../model/bigip/addresses.ts';
import {
  type DeviceState,
  findUnreadPart,
  listRoutingProtocols,
  mayRunRoutingProtocol,
  scopeToRouteDomain,
} from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { Site } from '../../site/site.ts';
import { isInService, isMarkedUp, isUntested } from '../../traffic/member-state.ts';
import { groupMembersByNetwork } from '../../traffic/members-by-subnet.ts';
import { wouldLearnedRouteTakePrecedence } from '../../traffic/routing/forwarding-table.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../options.ts';
import { classifyNewRoutes, type RouteMove } from './route-moves.ts';

/** Reports a site's first static routes if they may override a routing protocol that pool members use, and no other risk says so. */
export function assessFirstRoutes(input: DevicePlanInput, moves: readonly RouteMove[]): Risk[] {
  const { bigip, site, device, unreadPools } = input;
  if (bigip.mode !== 'static-routes' || listOwnedRoutes(device, site).length > 0) return [];
  const { routeDomain } = resolveDeviceNames(bigip);
  const protocols = listKnownProtocols(device, routeDomain);
  if (protocols.length === 0) return [];

  const newNetworks = moves.filter(({ isNew }) => isNew).map(({ network }) => network);
  const { uncovered, blackholed } = classifyNewRoutes(moves, device, routeDomain);
  const membersByNetwork = [
    ...groupMembersByNetwork(listUntestedMembersWithoutRoute(device, routeDomain), newNetworks),
    ...groupMembersByNetwork(listMembersUnderBlackhole(device, routeDomain), blackholed),
  ];
  const networksWithMembers = membersByNetwork.map(([network]) => network);
  // `pools-unknown` covers the networks behind another route, and those without a route if the route domain lists a protocol.
  const networksNeedingPools = mayRunRoutingProtocol(device, routeDomain)
    ? blackholed
    : [...uncovered, ...blackholed];
  const unknownNetworks = unreadPools === undefined ? [] : networksNeedingPools;
  const objects = [...new Set([...networksWithMembers, ...unknownNetworks])].map(stripRouteDomain);
  if (objects.length === 0) return [];

  const reason = describeEvidence(membersByNetwork.flatMap(([, members]) => members));
  const message = `${bigip.name} runs ${protocols.join(' and ')}, and may already have learned routes to ${truncatedList(objects)}. The new static routes would override that path. ${reason}`;
  return [{ id: 'first-routes-override-protocol', place: bigip.name, objects, message }];
}

function describeEvidence(membersAtRisk: readonly PoolMember[]): string {
  if (membersAtRisk.length === 0)
    return 'The pools were not read, so it is unknown whether pool members use that path.';
  return membersAtRisk.some(isMarkedUp)
    ? 'Pool members there are up despite a blackhole route, so they probably use that path.'
    : 'No monitor shows whether the pool members there use that path.';
}

/** Returns whether `assessFirstRoutes` may need to know the instances under `net routing bgp`, which take a request of their own. */
export function mayNeedBgpInstances(
  device: DeviceState,
  site: Pick<Site, 'name'>,
  routeDomain: number,
): boolean {
  if (listOwnedRoutes(device, site).length > 0) return false;
  if (listKnownProtocols(device, routeDomain).length > 0) return false;

  const mayMissPools =
    findUnreadPart(device, 'pools') !== undefined ||
    device.partitionAccess !== undefined ||
    device.poolsIncompleteBecause !== undefined;
  return (
    mayMissPools ||
    listUntestedMembersWithoutRoute(device, routeDomain).length > 0 ||
    listMembersUnderBlackhole(device, routeDomain).length > 0
  );
}

function listKnownProtocols(device: DeviceState, routeDomain: number): readonly string[] {
  if (device.hasBgpInstance) return ['BGP'];
  return listRoutingProtocols(device, routeDomain) ?? [];
}

/** Lists the members without a monitor's result that match no static route or self IP, apart from the default route. */
function listUntestedMembersWithoutRoute(device: DeviceState, routeDomain: number): PoolMember[] {
  const resolver = getResolver(device);
  return scopeToRouteDomain(device, routeDomain).members.filter(
    (member) =>
      isUntested(member) &&
      isInService(member) &&
      wouldLearnedRouteTakePrecedence(resolver.resolveAddress(member.address)?.entry),
  );
}

/** Lists the members that may get connections although they match a blackhole route. */
function listMembersUnderBlackhole(device: DeviceState, routeDomain: number): PoolMember[] {
  const resolver = getResolver(device);
  return scopeToRouteDomain(device, routeDomain).members.filter((member) => {
    const entry = resolver.resolveAddress(member.address)?.entry;
    return isInService(member) && entry?.kind === 'route' && entry.object.blackhole === true;
  });
}
