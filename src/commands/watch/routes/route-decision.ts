/** Plans the routes, FDB records and ARP entries of an HA group for `watch`, and interprets the gate's decision. Nothing here does I/O. */

import { resolveRouteDomain, resolveSite } from '../../../core/leases/resolve-site.ts';
import {
  isAddressInSubnet,
  parseRouteDestination,
  stripRouteDomain,
} from '../../../core/model/bigip/addresses.ts';
import { mayRunRoutingProtocol } from '../../../core/model/bigip/device-state.ts';
import {
  isCisRoute,
  type Named,
  type PoolMember,
  type StaticRoute,
} from '../../../core/model/bigip/objects.ts';
import {
  type Change,
  filterDeviceChanges,
  isDeviceChange,
  type Plan,
} from '../../../core/model/change.ts';
import type { Risk, RiskId } from '../../../core/model/risk.ts';
import { isCausedByUnreadPools } from '../../../core/model/risk-traits.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { mapChangesToSubnets } from '../../../core/plan/gate/change-subnets.ts';
import type { WriteDecision } from '../../../core/plan/gate/gate.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../core/plan/options.ts';
import { resolveDeviceNames, scopeToSite } from '../../../core/site/route-domain.ts';
import { type BigIp, routedBigips, type Site } from '../../../core/site/site.ts';
import { groupMembersBySubnet } from '../../../core/traffic/members-by-subnet.ts';
import { findPodSubnet } from '../../../core/traffic/route-subnets.ts';
import { listOwnedRoutes } from '../../../core/traffic/site-objects.ts';
import { needsRecheck } from '../../../engine/recheck.ts';
import { parseSubnet } from '../../../util/net/address.ts';
import {
  createOverlapTest,
  type FamilyRange,
  parseRange,
  subnetToRange,
} from '../../../util/net/overlap.ts';
import { oncePerObject } from '../../../util/once-per-object.ts';

/** Plans the changes for the named BIG-IPs. Unlike `apply`, it does not move routes between folders on an HA pair, or save the configuration. */
export function planBigips(
  bigipNames: readonly string[],
  site: Site,
  observed: ObservedState,
): Plan {
  const options = { ...DEFAULT_APPLY_OPTIONS, writesPeersTogether: false };
  const plan = planApply(site, observed, (name) => bigipNames.includes(name), options);
  const changes = plan.changes.filter((change) => !isDeviceChange(change, 'saved-config'));
  return { ...plan, changes };
}

/** Returns whether an HA group has static routes to this cluster's pods that CIS created, and none that flannel-bigip manages for this site. */
export function areRoutesMaintainedByCis(
  units: readonly { readonly name: string }[],
  site: Site,
  observed: ObservedState,
): boolean {
  const devices = routedBigips(site)
    .filter((bigip) => units.some(({ name }) => name === bigip.name))
    .flatMap(({ name }) => getObservedDevice(observed, name) ?? []);
  const isInCluster = (network: string) =>
    site.network.pods.some((cidr) => isAddressInSubnet(network, cidr));
  const hasCisRoute = devices.some(({ routes }) =>
    routes.some((route) => isCisRoute(route) && isInCluster(route.network)),
  );
  return hasCisRoute && devices.every((device) => listOwnedRoutes(device, site).length === 0);
}

/**
 * Returns whether a change on a BIG-IP would stay withheld if the read that it awaits failed.
 *
 * @param exemptSubnets the subnets whose routes may be created without the pools
 */
export function requiresSuccessfulRead(
  { withheld }: WriteDecision,
  bigipName: string,
  exemptSubnets: ReadonlySet<string>,
): boolean {
  const onBigip = withheld.filter(({ risk }) => risk.place === bigipName);
  return onBigip.some(({ risk, objects }) =>
    isCausedByUnreadPools(risk)
      ? objects.some((subnet) => !exemptSubnets.has(subnet))
      : endsOnlyWithSuccessfulRead(risk),
  );
}

function endsOnlyWithSuccessfulRead(risk: Risk): boolean {
  return isCausedByUnreadPools(risk) || risk.suspicion?.reason === 'not-read';
}

/** Lists the pod subnets whose route changes are withheld until the BIG-IP's pools or the EndpointSlices have been read. */
export function listSubnetsAwaitingPoolRead(decision: WriteDecision): string[] {
  const awaitingRead = decision.withheld.filter(
    ({ risk }) => risk.awaitsPoolRead || endsOnlyWithSuccessfulRead(risk),
  );
  return [...new Set(awaitingRead.flatMap(({ objects }) => objects))];
}

/** Lists the destinations of all routes but the default route. They are unknown if the BIG-IP may run a routing protocol. */
export function listOtherPaths(bigip: BigIp, observed: ObservedState): FamilyRange[] | 'unknown' {
  const device = getObservedDevice(observed, bigip.name);
  if (device === null) return 'unknown';
  const { routeDomain } = resolveDeviceNames(resolveRouteDomain(bigip, device));
  if (mayRunRoutingProtocol(device, routeDomain)) return 'unknown';
  return device.routes.flatMap(parseUnlessDefaultRoute);
}

/** Every new node is compared with all routes, of which there may be thousands. */
const parseUnlessDefaultRoute = oncePerObject(({ network }: StaticRoute) => {
  const destination = parseRouteDestination(network);
  return destination === null || destination.length === 0 ? [] : [subnetToRange(destination)];
});

/** Lists the suspicions of the risks that withhold changes, each with its risk and BIG-IP. */
export function listSuspicions({ withheld }: WriteDecision) {
  return withheld.flatMap(({ risk: { id, place, suspicion } }) =>
    suspicion ? { ...suspicion, riskId: id, place } : [],
  );
}

/** Lists the pod subnets whose changes are withheld by these risks, and by no other. */
export function listSubnetsWithheldOnlyBy(
  decision: WriteDecision,
  riskIds: readonly RiskId[],
): string[] {
  const otherHolds = decision.withheld.filter(({ risk }) => !riskIds.includes(risk.id));
  const heldOtherwise = new Set(otherHolds.flatMap(({ objects }) => objects));
  return listWithheldSubnets(decision, riskIds).filter((subnet) => !heldOtherwise.has(subnet));
}

/** Lists the pod subnets whose changes are withheld by one of these risks. */
export function listWithheldSubnets(
  { withheld }: WriteDecision,
  riskIds: readonly RiskId[],
): string[] {
  const relevant = withheld.filter(({ risk }) => riskIds.includes(risk.id));
  return [...new Set(relevant.flatMap(({ objects }) => objects))];
}

/** Lists the pod subnets for which the approved changes update or delete a route, ARP entry or FDB record. */
export function listSubnetsWithAlteredObjects(
  { plan, changes }: WriteDecision,
  observed: ObservedState,
): ReadonlySet<string> {
  const alterations = changes.filter(needsRecheck);
  if (alterations.length === 0) return new Set();
  const subnetsByChange = mapChangesToSubnets(plan.changes, observed);
  return new Set(alterations.flatMap((change) => subnetsByChange.get(change) ?? []));
}

/** Returns whether the changes only create objects, and create the same routes on every BIG-IP. That is the case when a node joins. */
export function onlyAddsSameRoutesToEachBigip(
  { changes, withheld }: WriteDecision,
  bigipNames: readonly string[],
): boolean {
  const awaitingPools = withheld.filter(({ risk }) => isCausedByUnreadPools(risk));
  const requested = [...changes, ...awaitingPools.flatMap((withholding) => withholding.changes)];
  const routesByBigip = bigipNames.map((name) =>
    filterDeviceChanges(requested, name)
      .filter(({ target }) => target === 'route')
      .map(({ after }) => stripRouteDomain(String(after?.['network'])))
      .toSorted()
      .join(),
  );
  const addsSameRoutes = new Set(routesByBigip).size === 1 && routesByBigip[0] !== '';
  return addsSameRoutes && requested.every(({ action }) => action === 'create');
}

/** Finds a BIG-IP's pool members in each of the subnets. Only the site's route domain counts, because another may use the same addresses. */
export function groupSiteMembersBySubnet(
  bigipName: string,
  site: Site,
  observed: ObservedState,
  subnets: readonly string[],
): ReadonlyMap<string, readonly PoolMember[]> {
  const device = getObservedDevice(observed, bigipName);
  if (device === null || subnets.length === 0) return new Map();

  const { members } = scopeToSite(device, resolveSite(site, observed), bigipName);
  return groupMembersBySubnet(members, subnets, parseSubnet);
}

/** Lists the routes to some pod subnets, or to parts of them, that a BIG-IP had in a planned state and that no write has replaced since. */
export function listUnchangedRoutesInSubnets(
  bigipName: string,
  subnets: readonly string[],
  plannedState: ObservedState,
  currentState: ObservedState,
): Named<StaticRoute>[] {
  const candidates = new Set(subnets);
  const overlapsSubnets = createOverlapTest(subnets.map(parseRange));
  const currentRoutes = getObservedDevice(currentState, bigipName)?.routes ?? [];
  return (getObservedDevice(plannedState, bigipName)?.routes ?? []).filter(
    (route) =>
      overlapsSubnets(parseRange(stripRouteDomain(route.network))) &&
      candidates.has(findPodSubnet(route.network, candidates)) &&
      currentRoutes.includes(route),
  );
}

/** Lists the destinations of the routes that the changes create on a BIG-IP, in BIG-IP notation. */
export function listCreatedRouteNetworks(changes: readonly Change[], bigipName: string): string[] {
  return filterDeviceChanges(changes, bigipName)
    .filter(({ target, action }) => target === 'route' && action === 'create')
    .map(({ after }) => String(after?.['network']));
}
