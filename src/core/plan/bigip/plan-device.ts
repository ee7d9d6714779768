import { CIS_START_WARNING } from '../../cis/advice.ts';
import { describeRestartPrice, UNKNOWN_CIS } from '../../cis/restart.ts';
import { findUnexpectedClusterId } from '../../cluster/cluster-id.ts';
import type { Lease } from '../../flannel/lease.ts';
import { filterPodLeases, isBigipLease } from '../../leases/bigip-lease.ts';
import { areLeasesUnknown } from '../../leases/leases.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { EMPTY_PLAN, filterDeviceChanges, type Plan } from '../../model/change.ts';
import { type Finding, isBlocking } from '../../model/finding.ts';
import { listReadItems } from '../../model/reading.ts';
import type { ObservedState } from '../../model/state.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { findSubnetsBehindWiderRoutes } from '../../traffic/paths/wider-routes.ts';
import type { HiddenPoolOptions } from '../../traffic/pools/hidden-partitions.ts';
import {
  findLostReachability,
  isReached,
  type Reachability,
  selectServedFamilies,
} from '../../traffic/routing/reachability.ts';
import { Traffic } from '../../traffic/traffic.ts';
import { viewCluster } from '../nodes/node-reservations.ts';
import { DEFAULT_APPLY_OPTIONS, type DevicePlanInput, type DevicePlanTask } from '../options.ts';
import { assessOtherClusterId } from './cluster-id-risk.ts';
import { assessFirstRoutes } from './first-route-risks.ts';
import { assessMembersOfLeftoverNodes } from './leftover-node-risks.ts';
import { addTmshCommandsToFixes } from './manual-steps.ts';
import { describeMissingObject } from './path-wording.ts';
import { countReachableNodes } from './reachable-nodes.ts';
import { checkUnreadParts, markHiddenPools } from './restricted-access.ts';
import { assessRisks } from './risks.ts';
import { listRouteMoves } from './route-moves.ts';
import { disownRoutesOfSameNamedSite } from './routes/name-collisions.ts';
import { checkDeclarativeOnboarding } from './routes/onboarding.ts';
import { planRoutedBigip } from './routes/routed-bigip.ts';
import { simulateChanges } from './simulate.ts';
import { SourceEvidence } from './source-evidence.ts';
import { type DeviceStep, stepsToChanges } from './step.ts';
import { assessWiderRouteTakeovers } from './takeovers.ts';
import { assessUnknownPaths } from './unknown-path-risks.ts';
import { assessRisksOfUnreadState } from './unknown-risks.ts';
import { orderArpEntriesAroundSelfIps } from './vxlan/arp-entry-order.ts';
import { reportDeadTunnel } from './vxlan/dead-tunnel.ts';
import {
  findConflictsWithPlan,
  findConflictsWithSiteFile,
  findForeignTunnelsForPlan,
  reportTunnelConflict,
} from './vxlan/foreign-tunnel-risks.ts';
import { omitAdviceOnForeignTunnel } from './vxlan/foreign-tunnel-wording.ts';
import { assessMemberPaths } from './vxlan/member-path-risks.ts';
import { planTunnelBigip } from './vxlan/tunnel-bigip.ts';
import type { TunnelConflict } from './vxlan/tunnel-conflict.ts';

/**
 * The plan for one BIG-IP, in two variants.
 *
 * A BIG-IP that was switched between VXLAN and static routes still holds the objects of its
 * previous mode ("leftovers"). `apply` keeps them, and `apply --prune` deletes them.
 */
export interface DevicePlan {
  readonly keepingLeftovers: Plan;
  /** Null if pruning is unsafe because traffic may still depend on the leftovers. */
  readonly pruningLeftovers: Plan | null;
  /** True if routes cannot leave a folder that ConfigSync copies yet, because this run does not include the HA peer. */
  readonly isWaitingForPeer: boolean;
}

/** A list of changes, with the result of applying them to an in-memory copy of the BIG-IP's state. */
interface Simulation extends Pick<Plan, 'changes' | 'findings'> {
  readonly isWaitingForPeer: boolean;
  readonly deviceAfter: DeviceState;
  readonly reachabilityAfter: readonly Reachability[];
}

/** Plans the changes for one BIG-IP, and simulates them to find any nodes that would become unreachable. */
export function planBigip(givenInput: DevicePlanInput, observed: ObservedState): DevicePlan {
  const observedInput = markHiddenPools(givenInput);
  const { device, findings: nameCollisions } = disownRoutesOfSameNamedSite(observedInput, observed);
  const input = { ...observedInput, device };
  const traffic = new Traffic(input.bigip, device, input.cluster);
  const reachabilityNow = traffic.trace('anyone');
  const evidence = input.isFromTmsh
    ? undefined
    : new SourceEvidence(observedInput, observed, reachabilityNow);
  const foreignTunnels = findForeignTunnelsForPlan(input);
  const siteConflicts = findConflictsWithSiteFile(input, foreignTunnels);
  const addRisks = (simulation: Simulation) => {
    const planConflicts = findConflictsWithPlan(input, foreignTunnels, simulation.deviceAfter);
    const conflicts = siteConflicts.length > 0 ? siteConflicts : planConflicts;
    return buildPlanWithRisks(input, traffic, simulation, conflicts, evidence);
  };
  const simulate = (leftovers: DevicePlanTask['leftovers']) =>
    planAndSimulate({ ...input, leftovers, foreignTunnels }, observed, traffic, nameCollisions);

  const keeping = simulate('stays');
  const leftoverWarning = keeping.findings.find(({ rule }) => rule === 'other-mode-left');
  // A separate plan for --prune is needed only if objects of the previous mode may exist. Its
  // safety can be checked only if the leases were read.
  const needsPruneVariant = input.leases !== null && (leftoverWarning !== undefined || input.prune);
  const pruning = needsPruneVariant ? simulate('goes') : keeping;

  const lostByPruning = findLostReachability(
    selectServedFamilies(input.bigip, reachabilityNow),
    pruning.reachabilityAfter,
  );
  const isSafeToPrune = lostByPruning.length === 0 && hasReturnPath(input);
  const findings = keeping.findings.map((finding) =>
    finding === leftoverWarning && !isSafeToPrune
      ? explainWhyPruningIsUnsafe(input.bigip, finding, pruning.reachabilityAfter, lostByPruning)
      : finding,
  );

  const keepingLeftovers = addRisks({ ...keeping, findings });
  const planPruning = () => (needsPruneVariant ? addRisks(pruning) : keepingLeftovers);
  return {
    keepingLeftovers,
    pruningLeftovers: isSafeToPrune ? planPruning() : null,
    isWaitingForPeer: keeping.isWaitingForPeer,
  };
}

function planAndSimulate(
  task: DevicePlanTask,
  observed: ObservedState,
  traffic: Traffic,
  nameCollisions: readonly Finding[],
): Simulation {
  const { bigip, device } = task;
  const modePlan =
    bigip.mode === 'vxlan'
      ? planTunnelBigip({ ...task, bigip })
      : planRoutedBigip({ ...task, bigip }, observed);
  const ordered = orderArpEntriesAroundSelfIps(modePlan, device, task.site);
  const changes = stepsToChanges(bigip.name, ordered.steps, task.unsaved, task.save);
  const findings = labelFindingsWithBigip(bigip, [
    ...ordered.findings,
    ...nameCollisions,
    ...checkDeclarativeOnboarding(bigip, device, task.site),
  ]);

  // Tracing packets is slow with thousands of routes. The model reuses its traces for the same device.
  const deviceAfter = modePlan.steps.length === 0 ? device : simulateChanges(device, changes);
  const reachabilityAfter = traffic.trace('anyone', deviceAfter);
  return {
    changes,
    findings: reportDeadTunnel(findings, task, deviceAfter),
    isWaitingForPeer: modePlan.isWaitingForPeer,
    deviceAfter,
    reachabilityAfter,
  };
}

/** Builds the planner's input for `remove` and `restore`. Returns null if the BIG-IP was not read. */
export function buildDevicePlanInput(
  observed: ObservedState,
  bigip: BigIp,
  site: Site,
  leases: readonly Lease[] | null,
  options: HiddenPoolOptions = {},
): DevicePlanInput | null {
  const result = observed.bigips.get(bigip.name);
  if (result?.state !== 'read') return null;
  const pods = listReadItems(observed.pods);
  const input = {
    ...DEFAULT_APPLY_OPTIONS,
    ...result.value,
    bigip,
    site,
    leases,
    cluster: viewCluster(observed, site, leases),
    pods,
    canMoveRoutes: false,
    areLeasesUnknown: areLeasesUnknown(observed, site),
    otherClusterId: findUnexpectedClusterId(site, observed),
  };
  return markHiddenPools(input, options);
}

/**
 * Turns the steps of `remove`, `restore` or a saved plan into a plan, with the same simulation and risk checks as for `apply`.
 *
 * @param observed given only if the steps follow the leases, so that evidence about the leases can end the guards that count routes
 */
export function buildPlanFromSteps(
  input: DevicePlanInput,
  steps: readonly DeviceStep[],
  findings: readonly Finding[],
  observed?: ObservedState,
): Plan {
  const { bigip, device, unsaved } = input;
  const ordered = orderArpEntriesAroundSelfIps({ steps, findings }, device, input.site);
  const changes = stepsToChanges(bigip.name, ordered.steps, unsaved);
  const deviceAfter = simulateChanges(device, changes);
  const traffic = new Traffic(bigip, device, input.cluster);
  const evidence = observed && new SourceEvidence(input, observed, traffic.trace('anyone'));
  const simulation = {
    changes,
    findings: labelFindingsWithBigip(bigip, ordered.findings),
    isWaitingForPeer: false,
    deviceAfter,
    reachabilityAfter: traffic.trace('anyone', deviceAfter),
  };
  const conflicts = findConflictsWithPlan(input, findForeignTunnelsForPlan(input), deviceAfter);
  return buildPlanWithRisks(input, traffic, simulation, conflicts, evidence);
}

function labelFindingsWithBigip(bigip: BigIp, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, place: bigip.name }));
}

/**
 * Returns whether nodes are known to be able to reply to the BIG-IP. In VXLAN mode that requires
 * the BIG-IP's own lease, which is lost if flannel allocates the same subnet to a node.
 */
function hasReturnPath({ leases, bigip, site }: DevicePlanInput): boolean {
  if (leases === null || filterPodLeases(leases, site).length === 0) return false;
  return bigip.mode === 'static-routes' || leases.some((lease) => isBigipLease(lease, bigip));
}

/** Completes a simulated list of changes with its risks, the counts of reachable nodes, and advice on manual steps. */
function buildPlanWithRisks(
  input: DevicePlanInput,
  traffic: Traffic,
  { changes, findings, deviceAfter: after, reachabilityAfter }: Simulation,
  conflicts: readonly TunnelConflict[],
  evidence?: SourceEvidence,
): Plan {
  const { bigip, site, leases, device: before } = input;
  const { leases: nodes } = input.cluster;
  const reachabilityNow = traffic.trace('anyone');
  const countNodes = () => {
    const traces = traffic.hasDisregardedMembers
      ? traffic.trace('cluster', after)
      : reachabilityAfter;
    return countReachableNodes(input, traffic, { device: after, traces }, findings);
  };

  const lost = findLostReachability(reachabilityNow, reachabilityAfter);
  const coveredSubnets =
    before === after ? [] : findSubnetsBehindWiderRoutes(nodes, before, bigip, site);
  const takeovers = assessWiderRouteTakeovers(traffic, coveredSubnets, after);
  const moves = before === after ? [] : listRouteMoves(before, after);
  const context = { bigip, site, nodes, wereLeasesRead: leases !== null, findings, evidence };
  const impact = { ...context, lost, coveredSubnets, before, after, moves };
  const conflictReports = conflicts.map((conflict) => reportTunnelConflict(conflict, input));
  const risks = [
    ...conflictReports.map(({ risk }) => risk),
    // In a wrong cluster, the site's routes seem to belong to another site of the same name. `input` omits such routes, and the
    // evidence keeps them.
    ...assessOtherClusterId(evidence?.input ?? input, changes),
    ...assessRisks(impact),
    ...assessMemberPaths(impact, filterDeviceChanges(changes, bigip.name)),
    ...takeovers.risks,
    ...assessMembersOfLeftoverNodes(traffic, after),
    ...assessUnknownPaths(input, moves),
    ...assessFirstRoutes(input, moves),
    ...assessRisksOfUnreadState(input, changes, moves),
  ];
  const findingsWithAdvice = addTmshCommandsToFixes(
    omitAdviceOnForeignTunnel(findings, conflicts),
    {
      before,
      // A blocking error means that nothing is written, so the device stays as it is.
      after: findings.some(isBlocking) ? before : after,
      knowsNodes: nodes.length > 0,
      findLost: (from, to) =>
        findLostReachability(traffic.trace('anyone', from), traffic.trace('anyone', to)),
    },
  );

  return {
    ...EMPTY_PLAN,
    changes,
    findings: [
      ...conflictReports.map(({ finding }) => finding),
      ...findingsWithAdvice,
      ...takeovers.findings,
      ...checkUnreadParts(input, changes),
    ],
    risks,
    reach: leases && input.countsReachableNodes ? [countNodes()] : [],
  };
}

/** Adds the nodes that `--prune` would make unreachable to the warning about objects left from a BIG-IP's previous mode. */
function explainWhyPruningIsUnsafe(
  bigip: BigIp,
  warning: Finding,
  reachabilityAfter: readonly Reachability[],
  lost: readonly Reachability[],
): Finding {
  const lostNodes = new Set(lost.map(({ lease }) => lease.name));
  const example = reachabilityAfter.find(
    (trace) => !isReached(trace) && lostNodes.has(trace.lease.name),
  );
  if (example === undefined) return warning;

  const nodes = lostNodes.size > 1 ? `${lostNodes.size} nodes` : example.lease.name;
  const message = `${warning.message} Pruning them would make ${nodes} unreachable, because the BIG-IP is missing ${describeMissingObject(example)}.`;
  if (bigip.mode !== 'vxlan' || !bigip.cis) return { ...warning, message };

  const fix = advise`Restart CIS with --flannel-name, so that it writes the missing FDB records and ARP entries. ${describeRestartPrice(UNKNOWN_CIS)} ${CIS_START_WARNING} Afterwards, run ${citeCommand('apply', '--prune')}.`;
  return { ...warning, message, fix };
}
