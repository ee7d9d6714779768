// Records the history of the pod subnets on each BIG-IP, and derives facts from it. The safety gate normally withholds risky changes from
// `watch`, but allows a few if these facts explain them (`core/plan/gate/exceptions.ts`).

import { filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listNodeIps } from '../../../core/leases/node-addresses.ts';
import { resolveSite } from '../../../core/leases/resolve-site.ts';
import {
  isAddressInSubnet,
  parseRouteDestination,
  stripRouteDomain,
} from '../../../core/model/bigip/addresses.ts';
import type { StaticRoute } from '../../../core/model/bigip/objects.ts';
import { type KubeNode, parsePodSubnets } from '../../../core/model/kube-node.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import type { SubnetFact } from '../../../core/plan/gate/approval.ts';
import { scopeToSite } from '../../../core/site/route-domain.ts';
import type { Site } from '../../../core/site/site.ts';
import { groupMembersByNetwork } from '../../../core/traffic/members-by-subnet.ts';
import { findSubnetsBehindWiderRoutes } from '../../../core/traffic/paths/wider-routes.ts';
import { findPodSubnet } from '../../../core/traffic/route-subnets.ts';
import { getResolver } from '../../../core/traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../../core/traffic/site-objects.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { createOverlapTest, parseRange } from '../../../util/net/overlap.ts';
import { omitSubnetsWithMembers } from '../pools/pool-cache.ts';
import type { RoutePlanning } from '../routes/route-planner.ts';
import { READY_CONFIRMATION_MS } from '../timing.ts';
import type { Ledger } from './ledger.ts';

/** Records which subnets have had a route on a BIG-IP since startup. Call this after every change of the observed state. */
export function recordRoutes(ledger: Ledger, place: string, observed: ObservedState): void {
  const bigip = ledger.getBigip(place);
  const device = getObservedDevice(observed, place);
  if (device === bigip.lastDevice && bigip.unroutedSinceStart?.size === 0) return;
  bigip.lastDevice = device;

  const routes = device === null ? [] : listOwnedRoutes(device, ledger.site);
  const networks = routes.map(({ network }) => network);
  for (const network of networks.map(stripRouteDomain))
    bigip.routedEarlier.getOrInsertComputed(network, parseRange);
  if (device !== null) {
    bigip.lastRoutes = routes;
    bigip.routedAtStart ??= new Set(networks);
  }
  if (bigip.unroutedSinceStart?.size === 0) return;

  const subnets = listPodSubnets(ledger.site, observed);
  if (subnets === null) return;
  bigip.unroutedSinceStart ??= new Set(subnets);
  for (const network of networks) bigip.unroutedSinceStart.delete(findPodSubnet(network, subnets));
}

/**
 * Records a round of a BIG-IP's reconciler, and returns the pod subnets that have appeared since the previous one. Returns `unknown` after
 * a reconnect to etcd or Kubernetes, because a node may have left and returned unnoticed.
 */
export function recordRound(
  ledger: Ledger,
  place: string,
  { plannedState, isPartial }: RoutePlanning,
  lastRelistAt: number,
): readonly string[] | 'unknown' {
  const bigip = ledger.getBigip(place);
  const { plannedSubnets, plannedRelistAt } = bigip;
  const current = listPodSubnets(ledger.site, plannedState);
  const newSubnets = [...(current ?? [])].filter((subnet) => !plannedSubnets?.has(subnet));

  if (isPartial) for (const subnet of newSubnets) plannedSubnets?.add(subnet);
  else bigip.plannedSubnets = current;
  bigip.plannedRelistAt = lastRelistAt;

  if (plannedSubnets === null) return [];
  if (plannedRelistAt !== lastRelistAt) return 'unknown';
  for (const subnet of newSubnets) bigip.joinedAt.set(subnet, ledger.clock.monotonicMs());
  return newSubnets;
}

/** Records that a round did not look at the subnets, so that the next round does not mistake earlier ones for new. */
export function recordSkippedRound(ledger: Ledger, place: string): void {
  delete ledger.getBigip(place).plannedRelistAt;
}

export function getTimeSinceJoinMs(ledger: Ledger, place: string, subnet: string): number {
  const joinedAt = ledger.getBigip(place).joinedAt.get(subnet) ?? Number.NEGATIVE_INFINITY;
  return ledger.clock.monotonicMs() - joinedAt;
}

export function listFacts(ledger: Ledger, place: string, observed: ObservedState): SubnetFact[] {
  const device = getObservedDevice(observed, place);
  const { unroutedSinceStart, routedEarlier: routedNetworks, lastPools } = ledger.getBigip(place);
  if (device === null || unroutedSinceStart === undefined) return [];

  const podSubnets = listPodSubnets(ledger.site, observed) ?? new Set<string>();
  const overlapsPodSubnet = createOverlapTest([...podSubnets].map(parseRange));
  // A route may cover half of a pod subnet, and the gate looks up the facts of the whole subnet.
  const overlapping = [...routedNetworks].filter(([, range]) => overlapsPodSubnet(range));
  const routedEarlier = new Set(overlapping.map(([network]) => findPodSubnet(network, podSubnets)));
  const newOrRouted = [...podSubnets].filter((subnet) => !unroutedSinceStart.has(subnet));
  const newSubnets = newOrRouted.filter((subnet) => !routedEarlier.has(subnet));
  const wereAllRouted = routedNetworks.size > 0 && unroutedSinceStart.size === 0;
  const unusedSubnets = lastPools ? omitSubnetsWithMembers(newSubnets, lastPools) : newSubnets;
  const besideRouted =
    unroutedSinceStart.size > 0 ? findSubnetsBesideRoutedOnes(ledger, place, observed) : [];

  const createFacts = (kind: SubnetFact['kind'], subnets: Iterable<string>) =>
    [...subnets].map((subnet) => ({ kind, place, subnet }));
  return [
    ...createFacts('new-or-routed-earlier', newOrRouted),
    ...createFacts('routed-earlier', routedEarlier),
    ...(wereAllRouted ? createFacts('new-on-routed-bigip', unusedSubnets) : []),
    ...createFacts('beside-routed-subnet', besideRouted),
    ...explainOutdatedRoutes(ledger, place, observed),
  ];
}

/**
 * Finds the subnets behind a wider route under which the site already routes pool members directly. Only routes that existed at
 * startup count, so that the route of one new node does not take all other nodes off the wider route.
 */
function findSubnetsBesideRoutedOnes(ledger: Ledger, place: string, observed: ObservedState) {
  const device = getObservedDevice(observed, place);
  const site = resolveSite(ledger.site, observed);
  const bigip = site.bigips.find(({ name }) => name === place);
  const leases = filterPodLeases(getObservedLeases(observed, site) ?? [], site);
  if (bigip === undefined || device === null) return [];

  const networks = listOwnedRoutes(device, site)
    .map(({ network }) => network)
    .filter((network) => ledger.getBigip(place).routedAtStart?.has(network));
  const { members } = scopeToSite(device, site, place);
  const networksWithMembers = [...groupMembersByNetwork(members, networks).keys()];
  const coversRoutedMembers = ({ network: destination }: StaticRoute) =>
    networksWithMembers.some((network) =>
      isAddressInSubnet(network, parseRouteDestination(destination)),
    );
  return findSubnetsBehindWiderRoutes(leases, device, bigip, site)
    .filter(({ route }) => coversRoutedMembers(route))
    .map(({ subnet }) => formatSubnet(subnet));
}

/** Finds the routes that are outdated for a reason that `watch` has observed: the Node changed its address, or the subnet moved to another Ready Node. */
function explainOutdatedRoutes(ledger: Ledger, place: string, observed: ObservedState) {
  const device = getObservedDevice(observed, place);
  if (device === null || !storesSubnetsInKubernetes(ledger.site)) return [];

  const nodes = observed.nodes.state === 'read' ? observed.nodes.value : [];
  const resolver = getResolver(device);
  // Only the addresses that Nodes report count, because no event shows a change of a declared next hop.
  const listReportedIps = (node: KubeNode) => listNodeIps(node, { includesAnnotations: true });
  const readyAddresses = new Set(nodes.filter(({ isReady }) => isReady).flatMap(listReportedIps));
  const nodeBySubnet = new Map(
    nodes.flatMap((node) => parsePodSubnets(node).map((subnet) => [formatSubnet(subnet), node])),
  );

  return listOwnedRoutes(device, ledger.site).flatMap((route): SubnetFact[] => {
    const subnet = findPodSubnet(route.network, nodeBySubnet);
    const node = nodeBySubnet.get(subnet);
    const { target, vtepMac } = resolver.resolveRoute(route);
    if (node === undefined || target === null) return [];

    const isReportedByNode = listReportedIps(node).includes(target);
    const outdatedAddress = isReportedByNode ? vtepMac : target;
    if (outdatedAddress !== null && ledger.origins.wasFormerAddress(node.name, outdatedAddress))
      return [{ kind: 'node-readdressed', place, subnet }];
    if (isReportedByNode) return [];

    const isReadyStatusCurrent =
      ledger.origins.getTimeSinceListedMs(subnet) >= READY_CONFIRMATION_MS;
    const areBothReady = node.isReady && readyAddresses.has(target) && isReadyStatusCurrent;
    return areBothReady ? [{ kind: 'moved-between-ready-nodes', place, subnet }] : [];
  });
}

/** Lists the subnets of the nodes in plain CIDR notation. Returns null if the leases were not read. */
function listPodSubnets(site: Site, observed: ObservedState): Set<string> | null {
  const leases = getObservedLeases(observed, site);
  if (leases === null) return null;
  return new Set(filterPodLeases(leases, site).flatMap(({ subnets }) => subnets.map(formatSubnet)));
}
