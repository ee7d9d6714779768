import { isNodeLease, type Lease } from '../../flannel/lease.ts';
import { filterPodLeases, isBigipLease } from '../../leases/bigip-lease.ts';
import { areLeasesUnknown } from '../../leases/leases.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { EMPTY_PLAN, type Plan } from '../../model/change.ts';
import { type Finding, isBlocking } from '../../model/finding.ts';
import { getKnownPods } from '../../model/pod.ts';
import type { ObservedState } from '../../model/state.ts';
import { type BigIp, hasAddressFamily, type Site } from '../../site/site.ts';
import { getLeasesForReachability } from '../nodes/node-reservations.ts';
import { findNodesWithUnreachablePods } from '../nodes/pods.ts';
import { DEFAULT_APPLY_OPTIONS, type DevicePlanInput, type DevicePlanTask } from '../options.ts';
import { addTmshCommandsToFixes } from './manual-steps.ts';
import { summarizeMonitors } from './monitored-subnets.ts';
import { findPathsProvenByMonitors } from './proven-paths.ts';
import {
  findLostReachability,
  isReached,
  type Reachability,
  traceReachability,
} from './reachability.ts';
import { assessRisks } from './risks.ts';
import { listRouteMoves } from './route-moves.ts';
import { disownRoutesOfSameNamedSite } from './routes/name-collisions.ts';
import { checkDeclarativeOnboarding } from './routes/onboarding.ts';
import { planRoutedBigip } from './routes/routed-bigip.ts';
import { simulateChanges } from './simulate.ts';
import { SourceEvidence } from './source-evidence.ts';
import { type DeviceStep, stepsToChanges } from './step.ts';
import { assessWiderRouteTakeovers } from './takeovers.ts';
import { findUnexplainedUnreachableNodes } from './unexplained-nodes.ts';
import { assessRisksOfUnreadState } from './unknown-risks.ts';
import { planTunnelBigip } from './vxlan/tunnel-bigip.ts';
import { findSubnetsBehindWiderRoutes } from './wider-routes.ts';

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
export function planBigip(observedInput: DevicePlanInput, observed: ObservedState): DevicePlan {
  const { device, findings: nameCollisions } = disownRoutesOfSameNamedSite(observedInput, observed);
  const tracedLeases = getLeasesForReachability(observed, observedInput.site, observedInput.leases);
  const input = { ...observedInput, device, tracedLeases };
  const reachabilityNow = traceAllPodSubnets(device, input);
  const evidence = input.isFromTmsh
    ? undefined
    : new SourceEvidence(observedInput, observed, reachabilityNow);
  const addRisks = (simulation: Simulation) =>
    buildPlanWithRisks(input, reachabilityNow, simulation, evidence);
  const simulate = (leftovers: DevicePlanTask['leftovers']) =>
    planAndSimulate({ ...input, leftovers }, observed, reachabilityNow, nameCollisions);

  const keeping = simulate('stays');
  const leftoverWarning = keeping.findings.find(({ rule }) => rule === 'other-mode-left');
  // A separate plan for --prune is needed only if objects of the previous mode may exist. Its
  // safety can be checked only if the leases were read.
  const needsPruneVariant = input.leases !== null && (leftoverWarning !== undefined || input.prune);
  const pruning = needsPruneVariant ? simulate('goes') : keeping;

  const lostByPruning = findLostReachability(
    filterTracesByBigipAddressFamilies(input, reachabilityNow),
    pruning.reachabilityAfter,
  );
  const isSafeToPrune = lostByPruning.length === 0 && hasReturnPath(input);
  const findings = keeping.findings.map((finding) =>
    finding === leftoverWarning && !isSafeToPrune
      ? explainWhyPruningIsUnsafe(input.bigip, finding, pruning.reachabilityAfter, lostByPruning)
      : finding,
  );

  return {
    keepingLeftovers: addRisks({ ...keeping, findings }),
    pruningLeftovers: isSafeToPrune ? addRisks(pruning) : null,
    isWaitingForPeer: keeping.isWaitingForPeer,
  };
}

function planAndSimulate(
  task: DevicePlanTask,
  observed: ObservedState,
  reachabilityNow: readonly Reachability[],
  nameCollisions: readonly Finding[],
): Simulation {
  const { bigip, device } = task;
  const modePlan =
    bigip.mode === 'vxlan'
      ? planTunnelBigip({ ...task, bigip })
      : planRoutedBigip({ ...task, bigip }, observed);
  const changes = stepsToChanges(bigip.name, modePlan.steps, task.unsaved, task.save);
  const findings = labelFindingsWithBigip(bigip, [
    ...modePlan.findings,
    ...nameCollisions,
    ...checkDeclarativeOnboarding(bigip, device),
  ]);

  // Tracing packets is slow with thousands of routes, so the earlier traces are reused if the plan changes nothing.
  const isUnchanged = modePlan.steps.length === 0;
  const deviceAfter = isUnchanged ? device : simulateChanges(device, changes);
  const reachabilityAfter = isUnchanged ? reachabilityNow : traceAllPodSubnets(deviceAfter, task);
  return {
    changes,
    findings,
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
): DevicePlanInput | null {
  const result = observed.bigips.get(bigip.name);
  if (result?.state !== 'read') return null;
  const pods = getKnownPods(observed.pods);
  return {
    ...DEFAULT_APPLY_OPTIONS,
    ...result.value,
    bigip,
    site,
    leases,
    pods,
    canMoveRoutes: false,
    areLeasesUnknown: areLeasesUnknown(observed, site),
  };
}

/** Turns the steps of `remove` or `restore` into a plan, with the same simulation and risk checks as for `apply`. */
export function buildPlanFromSteps(
  input: DevicePlanInput,
  steps: readonly DeviceStep[],
  findings: readonly Finding[],
): Plan {
  const { bigip, device, unsaved } = input;
  const changes = stepsToChanges(bigip.name, steps, unsaved);
  const deviceAfter = simulateChanges(device, changes);
  return buildPlanWithRisks(input, traceAllPodSubnets(device, input), {
    changes,
    findings: labelFindingsWithBigip(bigip, findings),
    isWaitingForPeer: false,
    deviceAfter,
    reachabilityAfter: traceAllPodSubnets(deviceAfter, input),
  });
}

function labelFindingsWithBigip(bigip: BigIp, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, place: bigip.name }));
}

/**
 * Traces a packet to every node subnet. This includes address families that were removed from the
 * site file, so that deleting their routes is reported as a risk.
 */
function traceAllPodSubnets(device: DeviceState, input: DevicePlanInput): readonly Reachability[] {
  const nodes = listTracedPodLeases(input);
  const subnets = nodes.flatMap((lease) => lease.subnets.map((subnet) => ({ lease, subnet })));
  const { bigip, site, device: observedDevice } = input;
  const provenPaths = findPathsProvenByMonitors(nodes, observedDevice, bigip, site);
  return traceReachability(nodes, device, bigip, site, subnets, provenPaths);
}

function listTracedPodLeases({ tracedLeases, leases, site }: DevicePlanInput): Lease[] {
  return filterPodLeases(tracedLeases ?? leases ?? [], site);
}

function filterTracesByBigipAddressFamilies(
  { bigip }: DevicePlanInput,
  traces: readonly Reachability[],
) {
  return traces.filter(({ subnet }) => hasAddressFamily(bigip, subnet.family));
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
  reachabilityNow: readonly Reachability[],
  { changes, findings, deviceAfter: after, reachabilityAfter }: Simulation,
  evidence?: SourceEvidence,
): Plan {
  const { bigip, site, leases, device: before } = input;
  const nodes = listTracedPodLeases(input);

  const misrouted = findNodesWithUnreachablePods(nodes, site, input.pods ?? []);
  const hasPods = (lease: Lease) => lease.subnets.length > 0 || misrouted.has(lease.object);
  const widerRoutes = [
    ...new Set(reachabilityNow.flatMap(({ widerRoute }) => widerRoute?.path ?? [])),
  ];
  const routingProtocols = reachabilityNow.find(
    (trace) => trace.routingProtocols,
  )?.routingProtocols;
  const tracesNow = filterTracesByBigipAddressFamilies(input, reachabilityNow);
  const monitorResults = summarizeMonitors(tracesNow, before, bigip);
  const isVerified = (trace: Reachability) =>
    isReached(trace) && monitorResults.get(trace) === 'up';
  const verified = countNodesWhoseTracesAllMatch(isVerified, tracesNow, misrouted);
  const tracesAfter = filterTracesByBigipAddressFamilies(input, reachabilityAfter);
  const unexplained = findUnexplainedUnreachableNodes(tracesNow, tracesAfter, findings);
  const reach = {
    bigip: bigip.name,
    nodes: nodes.filter((lease) => isNodeLease(lease) && hasPods(lease)).length,
    now: countNodesWhoseTracesAllMatch(isReached, tracesNow, misrouted),
    afterwards: countNodesWhoseTracesAllMatch(isReached, tracesAfter, misrouted),
    ...(verified > 0 ? { verified } : {}),
    failoverState: before.failoverState,
    ...(isAwaitingCis(bigip, after, reachabilityAfter) ? { awaitsCis: true } : {}),
    ...(unexplained ? { unexplained } : {}),
    ...(widerRoutes.length > 0 ? { widerRoutes } : {}),
    ...(routingProtocols ? { routingProtocols } : {}),
  };

  const lost = findLostReachability(reachabilityNow, reachabilityAfter);
  const coveredSubnets =
    before === after ? [] : findSubnetsBehindWiderRoutes(nodes, before, bigip, site);
  const takeovers = assessWiderRouteTakeovers(bigip, coveredSubnets, before, after);
  const moves = before === after ? [] : listRouteMoves(before, after);
  const context = { bigip, site, nodes, wereLeasesRead: leases !== null, findings, evidence };
  const risks = [
    ...assessRisks({ ...context, lost, coveredSubnets, before, after, moves }),
    ...takeovers.risks,
    ...assessRisksOfUnreadState(input, changes, moves),
  ];
  const findingsWithAdvice = addTmshCommandsToFixes(findings, {
    before,
    // A blocking error means that nothing is written, so the device stays as it is.
    after: findings.some(isBlocking) ? before : after,
    knowsNodes: nodes.length > 0,
    findLost: (from, to) =>
      findLostReachability(traceAllPodSubnets(from, input), traceAllPodSubnets(to, input)),
  });

  return {
    ...EMPTY_PLAN,
    changes,
    findings: [...findingsWithAdvice, ...takeovers.findings],
    risks,
    reach: leases ? [reach] : [],
  };
}

/**
 * Counts the nodes for which the trace of every subnet meets a condition.
 *
 * @param misrouted nodes that run a pod whose IP is outside their subnets; these never count
 */
function countNodesWhoseTracesAllMatch(
  isMet: (trace: Reachability) => boolean,
  traces: readonly Reachability[],
  misrouted: ReadonlySet<string>,
): number {
  const nodeTraces = traces.filter(
    ({ lease }) => isNodeLease(lease) && !misrouted.has(lease.object),
  );
  const failedTraces = nodeTraces.filter((trace) => !isMet(trace));
  return countNodes(nodeTraces) - countNodes(failedTraces);
}

function countNodes(traces: readonly Reachability[]): number {
  return new Set(traces.map(({ lease }) => lease.object)).size;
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
  const message = `${warning.message} Pruning them would make ${nodes} unreachable, because the BIG-IP is missing ${example.missing?.text}.`;
  if (bigip.mode !== 'vxlan' || !bigip.cis) return { ...warning, message };

  const fix = advise`Restart CIS with --flannel-name, so that it writes the missing FDB records and ARP entries. Then run ${citeCommand('apply', '--prune')}.`;
  return { ...warning, message, fix };
}

/** Returns whether the tunnel is in place, and pods are unreachable only because CIS has written no FDB records. */
function isAwaitingCis(
  bigip: BigIp,
  device: DeviceState,
  traces: readonly Reachability[],
): boolean {
  if (bigip.mode !== 'vxlan' || !bigip.cis || device.fdb.length > 0) return false;
  return traces.length > 0 && traces.every(({ missing }) => missing?.target === 'fdb-record');
}
