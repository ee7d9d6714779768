/** Decides which stale routes, FDB records and ARP entries `watch --prune-after` may delete. */

import { filterNodeLeases, filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { StaticRoute } from '../../../core/model/bigip/objects.ts';
import { filterDeviceChanges, type Plan } from '../../../core/model/change.ts';
import { isRiskCoveredBy, type Risk } from '../../../core/model/risk.ts';
import {
  getObservedDevice,
  isStateUnknown,
  type ObservedState,
} from '../../../core/model/state.ts';
import { listObservedHaPeers } from '../../../core/plan/bigip/ha-pair.ts';
import type { SubnetFact } from '../../../core/plan/gate/approval.ts';
import {
  type ApprovedChanges,
  decideWrites,
  NO_CHANGES,
  type WriteDecision,
} from '../../../core/plan/gate/gate.ts';
import type { Site } from '../../../core/site/site.ts';
import { mayCarryTraffic } from '../../../core/traffic/member-state.ts';
import { groupMembersByNetwork } from '../../../core/traffic/members-by-subnet.ts';
import { explainHiddenPools } from '../../../core/traffic/pools/hidden-partitions.ts';
import { getResolver } from '../../../core/traffic/routing/resolver.ts';
import { truncatedList } from '../../../util/wording.ts';
import { planBigips } from './route-decision.ts';
import { listRoutesOfDepartedNodes } from './stale-routes.ts';

export interface PruneInput {
  readonly site: Site;
  /** The Nodes, leases, BIG-IPs and pool members, freshly read. Cached state could miss a node that has returned. */
  readonly observed: ObservedState;
  /** The pod subnets that have had no node for the duration of `--prune-after`. */
  readonly dueSubnets: ReadonlySet<string>;
}

/** The reason why stale routes on a BIG-IP are not deleted, although `--prune-after` has elapsed. */
export interface PruneObjection {
  readonly bigip: string;
  readonly reason: string;
  /** Set if the routes are retained because of a risk. `objects` lists their pod subnets. */
  readonly withheld?: { readonly risk: Risk['id']; readonly objects: readonly string[] };
}

export interface PruneDecision {
  readonly plan: Plan;
  /** The deletions that may be written, in order. */
  readonly changes: ApprovedChanges;
  readonly objections: readonly PruneObjection[];
}

/** Selects the stale objects to delete from the BIG-IPs of one HA group. */
export function decidePruning(bigipNames: readonly string[], input: PruneInput): PruneDecision {
  const { site, observed } = input;
  const applyPlan = planBigips(bigipNames, site, observed);
  const obstacle =
    describeReadFailure(bigipNames, observed) ?? describeEmptyCluster(site, observed);
  if (obstacle !== null) {
    const objections = bigipNames.map((bigip) => ({ bigip, reason: obstacle }));
    return { plan: applyPlan, changes: NO_CHANGES, objections };
  }

  // Pruning runs unattended, so it checks for more risks than `apply` does.
  const pruningRisks = bigipNames.flatMap((name) => [
    ...assessRoutesInUse(name, input),
    ...assessUnknownPeers(name, bigipNames, observed),
  ]);
  const risks = [...pruningRisks, ...applyPlan.risks];
  const subnetsToPrune = new Set(
    bigipNames.flatMap((name) => listRoutesDueForPruning(name, input)).map(getRouteSubnet),
  );
  const decision = decideWrites({ ...applyPlan, risks }, observed, {
    level: 'unattended',
    facts: bigipNames.flatMap((name) => listDeparturesWithoutMembers(name, input)),
    subnetsToPrune,
  });
  const objections = bigipNames.flatMap((name) => explainRetainedRoutes(name, decision, input));
  return { plan: decision.plan, changes: decision.changes, objections };
}

function getRouteSubnet({ network }: StaticRoute): string {
  return stripRouteDomain(network);
}

function listRoutesDueForPruning(bigipName: string, { site, observed, dueSubnets }: PruneInput) {
  return listRoutesOfDepartedNodes(bigipName, site, observed).filter((route) =>
    dueSubnets.has(getRouteSubnet(route)),
  );
}

/**
 * Finds the routes that are stale because the cluster has shrunk. A full list of the nodes cannot show that, because it may come from
 * another cluster. Even a member that is down counts, because its pod may be restarting on a node that was deleted by mistake.
 */
function listDeparturesWithoutMembers(place: string, input: PruneInput): SubnetFact[] {
  const { site, observed } = input;
  const bigip = site.bigips.find(({ name }) => name === place);
  const device = getObservedDevice(observed, place);
  if (!bigip || !device || explainHiddenPools(bigip, device, site, observed) !== null) return [];

  const routes = listRoutesDueForPruning(place, input);
  const networks = routes.map(({ network }) => network);
  const networksWithMembers = groupMembersByNetwork(device.members, networks);
  const resolver = getResolver(device);
  const leadsToDepartedNode = (route: StaticRoute) => {
    const formerAddresses = observed.watchHistory?.leaseEvents?.formerAddresses.get(
      getRouteSubnet(route),
    );
    return formerAddresses?.has(resolver.identifyNode(route));
  };
  return routes
    .filter((route) => leadsToDepartedNode(route) && !networksWithMembers.has(route.network))
    .map((route) => ({ kind: 'left-without-members', place, subnet: getRouteSubnet(route) }));
}

function describeReadFailure(
  bigipNames: readonly string[],
  observed: ObservedState,
): string | null {
  const results = [
    ['Kubernetes', observed.nodes] as const,
    ['etcd', observed.etcd] as const,
    ...bigipNames.map((name) => [name, observed.bigips.get(name)] as const),
  ];
  const failures = results.flatMap(([source, result]) =>
    result?.state === 'failed' ? [`Failed to read from ${source}. ${result.why.message}`] : [],
  );
  return failures.join(' ') || null;
}

/** Returns a reason not to prune if the cluster has no nodes at all, and otherwise null. The leases and Nodes of BIG-IPs do not count. */
function describeEmptyCluster(site: Site, observed: ObservedState): string | null {
  const { nodes } = observed;
  const podLeases = filterPodLeases(getObservedLeases(observed, site) ?? [], site);
  const hasNoNodes = nodes.state === 'read' && nodes.value.length === 0;
  const hasNoLeases = filterNodeLeases(podLeases, site.bigips).length === 0;
  return hasNoNodes || hasNoLeases ? 'The cluster has no nodes left.' : null;
}

/**
 * Returns a risk if a route that is due for pruning leads to a pool member that no monitor has marked as down. `apply` retains some of
 * these routes silently, but only a reported risk also stops their deletion on the HA peer.
 */
function assessRoutesInUse(bigipName: string, input: PruneInput): Risk[] {
  const members = getObservedDevice(input.observed, bigipName)?.members ?? [];
  const routes = listRoutesDueForPruning(bigipName, input);
  const networksInUse = groupMembersByNetwork(
    members.filter(mayCarryTraffic),
    routes.map(({ network }) => network),
  );
  const objects = routes.filter(({ network }) => networksInUse.has(network)).map(getRouteSubnet);
  if (objects.length === 0) return [];

  const message = `Pool members in ${truncatedList(objects)} may still get traffic, because no monitor has marked them down.`;
  return [{ id: 'route-in-use', place: bigipName, objects, message }];
}

/**
 * Returns a risk if the pools of a BIG-IP's HA peer are unknown, because ConfigSync may copy a deletion to that peer. A peer that the user
 * skipped on purpose, for example with `--only`, adds no risk.
 */
function assessUnknownPeers(
  bigipName: string,
  groupNames: readonly string[],
  observed: ObservedState,
): Risk[] {
  const peers = getObservedDevice(observed, bigipName)?.peers ?? [];
  const assessedPeers = listObservedHaPeers(bigipName, observed).filter((name) =>
    groupNames.includes(name),
  );
  const unknownPeerCount = peers.length - assessedPeers.length;
  if (unknownPeerCount === 0) return [];

  const risk = { id: 'peer-unknown', place: bigipName, objects: [] } as const;
  const results = [...observed.bigips];
  const unreadNames = results.filter(([, result]) => isStateUnknown(result)).map(([name]) => name);
  if (unreadNames.length > 0) {
    const message = `Failed to read from ${unreadNames.join(', ')}, which may be the HA peer of ${bigipName} and may still need the stale routes.`;
    return [{ ...risk, message }];
  }

  const skippedCount = results.filter(([, { state }]) => state === 'skipped').length;
  const message = `An HA peer of ${bigipName} is not in the site file, so it is unknown whether that peer still needs the stale routes.`;
  return unknownPeerCount > skippedCount ? [{ ...risk, message }] : [];
}

/** Explains why routes on a BIG-IP that are due for pruning are not deleted. */
function explainRetainedRoutes(
  bigip: string,
  decision: WriteDecision,
  input: PruneInput,
): PruneObjection[] {
  const deletedPaths = new Set(
    filterDeviceChanges(decision.changes, bigip).map(({ object }) => object),
  );
  const retained = listRoutesDueForPruning(bigip, input)
    .filter(({ path }) => !deletedPaths.has(path))
    .map(getRouteSubnet);

  const risks = new Set([
    ...decision.withheld
      .filter(({ changes }) => changes.some(({ place }) => place === bigip))
      .map(({ risk }) => risk),
    // Some routes in use have no planned deletion, so their risk is missing from `decision.withheld`.
    ...decision.plan.risks.filter(({ id, place }) => id === 'route-in-use' && place === bigip),
  ]);
  const reportedRisks: Risk[] = [];
  for (const risk of risks) {
    const { objects } = risk;
    const subnets = retained.filter((subnet) => objects.length === 0 || objects.includes(subnet));
    const dueRisk = { ...risk, objects: subnets };
    // Both `planBigips` and `assessRoutesInUse` report routes in use. Omit duplicates, and risks for routes that are not due yet.
    const addsNothing = subnets.length === 0 || isRiskCoveredBy(dueRisk, reportedRisks);
    if (risk.id !== 'route-in-use' || !addsNothing) reportedRisks.push(dueRisk);
  }
  const explained = reportedRisks.map(({ id, objects, message }) => ({
    bigip,
    reason: message,
    withheld: { risk: id, objects },
  }));

  const unexplained = retained.filter(
    (subnet) => !explained.some(({ withheld }) => withheld.objects.includes(subnet)),
  );
  if (unexplained.length === 0) return explained;
  const reason = `The routes to ${truncatedList(unexplained)} cannot be deleted until the other differences from the site file are corrected.`;
  return [...explained, { bigip, reason }];
}
