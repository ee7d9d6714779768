// A BIG-IP may already reach pods through a wider route, such as a /16 to a router (see wider-routes.ts). A new route to a pod
// subnet is more specific, so it takes over that traffic at once, often with another source address.

import { groupBy } from '../../../util/group-by.ts';
import { type Family, formatSubnet, parseAddress } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import {
  isAddressInSubnet,
  isDefaultRoute,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import { type DeviceState, scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import { isMarkedUp, isUntested } from '../../traffic/member-state.ts';
import type { CoveredSubnet } from '../../traffic/paths/wider-routes.ts';
import type { ForwardingEntry } from '../../traffic/routing/forwarding-table.ts';
import { findNextHopSource } from '../../traffic/routing/next-hops.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { assessDivertedForeignMembers } from './foreign-member-risks.ts';
import { formatRouteWithNextHop } from './path-wording.ts';
import { connectAwaitedNetwork, isAwaitedAddress } from './vxlan/awaited-subnet.ts';

const AWAITED_SOURCE = "the tunnel's new self IP";

/** A pod subnet that a wider route serves now, and that the route or self IP `newEntry` would serve after the plan. */
interface MovedSubnet extends CoveredSubnet {
  readonly newEntry: ForwardingEntry;
}

interface TakeoverAssessment {
  readonly risks: readonly Risk[];
  readonly findings: readonly Finding[];
}

/** Reports the traffic that a plan moves from existing wider routes, such as a /16 to a router, to the routes of single pod subnets. */
export function assessWiderRouteTakeovers(
  traffic: Traffic,
  coveredSubnets: readonly CoveredSubnet[],
  after: DeviceState,
): TakeoverAssessment {
  const { bigip, cluster, device: before } = traffic;
  if (before === after || coveredSubnets.length === 0) return { risks: [], findings: [] };
  const { routeDomain } = resolveDeviceNames(bigip);
  const tableAfter = getResolver(connectAwaitedNetwork(after, cluster.site)).getTable(routeDomain);
  const listSourcesBefore = createSourceAddressLookup(before, routeDomain);
  const listSourcesAfter = createPlannedSourceLookup(after, routeDomain);

  const movedSubnets = coveredSubnets.flatMap((covered) => {
    const newEntry = tableAfter.lookup(covered.address);
    if (newEntry === undefined || newEntry.object.path === covered.route.path) return [];
    return isWiderRouteViaOwnNode(covered, traffic) && newEntry.kind === 'route'
      ? []
      : { ...covered, newEntry };
  });

  const risks = assessDivertedForeignMembers(traffic, movedSubnets);
  const findings: Finding[] = [];
  for (const [route, subnets] of groupBy(movedSubnets, (moved) => moved.route)) {
    const family = subnets[0]?.subnet.family ?? 4;
    const oldSources = listSourcesBefore({ kind: 'route', object: route }, family);
    const newSources = listDistinct(
      subnets.flatMap(({ newEntry }) => listSourcesAfter(newEntry, family)),
    );
    const sourceChange = describeSourceChange(oldSources, newSources);

    const liveSubnets = subnets.filter((moved) => listActiveMembers(moved).length > 0);
    const isLive = liveSubnets.length > 0;
    risks.push(...createTakeoverRisks(bigip, route.path, liveSubnets, sourceChange));

    // Almost every BIG-IP has a default route, and it rarely leads to pods.
    if (!isLive && isDefaultRoute(route.network)) continue;
    const nodeNames = truncatedList(listDistinct(subnets.map(({ lease }) => lease.name)));
    const message = `The existing route ${formatRouteWithNextHop(route)} covers the pods on ${nodeNames}. After the planned changes, traffic to these pods goes directly to their nodes instead. ${sourceChange}`;
    const fix = `Before you apply the changes, check that firewalls and network policies allow traffic from ${newSources.join(' and ') || 'the BIG-IP'} to the pods.`;
    findings.push({ ...liveWarning('wider-route', route.path, message, fix), place: bigip.name });
  }
  return { risks, findings };
}

/**
 * Creates the risks of moving traffic off a wider route: one for subnets with a pool member that is up, and one for subnets with
 * only unmonitored members.
 */
function createTakeoverRisks(
  { name }: BigIp,
  routePath: string,
  liveSubnets: readonly MovedSubnet[],
  sourceChange: string,
): Risk[] {
  const subnetsByRisk = groupBy(liveSubnets, ({ members }): Risk['id'] =>
    members.some(isMarkedUp) ? 'wider-route-in-use' : 'wider-route-unmonitored',
  );
  return [...subnetsByRisk].map(([id, subnets]) => {
    const addresses = listDistinct(
      subnets.flatMap(listActiveMembers).map(({ address }) => stripRouteDomainAndMask(address)),
    );
    const message = `${name} would move live traffic off the route ${routePath}, for the pool members ${truncatedList(addresses)}. ${sourceChange}`;
    return { id, place: name, objects: subnets.map(({ subnet }) => formatSubnet(subnet)), message };
  });
}

/**
 * Returns whether the route that covers a pod subnet already has that subnet's node as its gateway. A new route then changes nothing.
 * A declared next hop does not count, because the new route may follow another declaration, which may be mistyped.
 */
function isWiderRouteViaOwnNode(
  { lease, subnet, route }: CoveredSubnet,
  { bigip, cluster }: Traffic,
): boolean {
  const nextHop = { network: formatSubnet(subnet), target: route.gateway };
  return findNextHopSource(nextHop, lease, { bigip, site: cluster.site }) === 'node';
}

/**
 * Lists the pool members that may be receiving traffic through a less specific route: those that are up, and those without a
 * monitor. Unmonitored members are ignored for the default route, which matches every address whether or not it works.
 * `assessDivertedForeignMembers` protects those that are not this cluster's pods.
 */
function listActiveMembers({ route, members }: MovedSubnet): readonly PoolMember[] {
  return members.filter(
    (member) => isMarkedUp(member) || (isUntested(member) && !isDefaultRoute(route.network)),
  );
}

/**
 * Creates a function that lists the source addresses that monitors and SNAT automap use for a route or connected network. They are
 * the self IPs on the VLAN or tunnel through which the packets leave.
 */
export function createSourceAddressLookup(device: DeviceState, routeDomain: number) {
  const table = getResolver(device).getTable(routeDomain);
  const { selfIps } = scopeToRouteDomain(device, routeDomain);
  return (entry: ForwardingEntry, family: Family): readonly string[] => {
    const gateway =
      entry.kind === 'route'
        ? parseAddress(stripRouteDomainAndMask(entry.object.gateway ?? ''))
        : null;
    const link = gateway === null ? entry : table.lookup(gateway);
    const isOnLink = ({ address, vlan }: DeviceState['selfIps'][number]) =>
      link?.kind === 'self-ip'
        ? isAddressInSubnet(address, parseBigipSubnet(link.object.address))
        : vlan === link?.object.interface && parseBigipSubnet(address)?.family === family;
    return selfIps.filter(isOnLink).map(({ address }) => stripRouteDomainAndMask(address));
  };
}

/** Like `createSourceAddressLookup`, but describes a self IP that awaits its podCIDR in words, because its address is not known yet. */
function createPlannedSourceLookup(after: DeviceState, routeDomain: number) {
  const listSources = createSourceAddressLookup(after, routeDomain);
  const awaitedSelfIp = after.selfIps.find(({ address }) => isAwaitedAddress(address));
  return (entry: ForwardingEntry, family: Family): readonly string[] => {
    if (entry.kind === 'self-ip' && entry.object.path === awaitedSelfIp?.path)
      return [AWAITED_SOURCE];
    return listSources(entry, family).map((source) =>
      isAwaitedAddress(source) ? AWAITED_SOURCE : source,
    );
  };
}

function describeSourceChange(
  oldSources: readonly string[],
  newSources: readonly string[],
): string {
  const [oldText, newText] = [oldSources, newSources].map((sources) =>
    sources.toSorted().join(' and '),
  );
  if (!newText) return 'The source address of monitors and SNAT automap may change.';
  if (!oldText) return `The source address of monitors and SNAT automap will be ${newText}.`;
  if (oldText === newText)
    return `The source address of monitors and SNAT automap stays ${newText}.`;
  return `The source address of monitors and SNAT automap changes from ${oldText} to ${newText}.`;
}

function listDistinct(values: readonly string[]): readonly string[] {
  return [...new Set(values)];
}
