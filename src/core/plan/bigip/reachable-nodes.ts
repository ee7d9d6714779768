import { isNodeLease, type Lease } from '../../flannel/lease.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { ReachabilityCount } from '../../model/change.ts';
import { type Finding, isBlocking } from '../../model/finding.ts';
import type { BigIp } from '../../site/site.ts';
import type { SubnetPath } from '../../traffic/paths/paths.ts';
import {
  isReached,
  type Reachability,
  selectServedFamilies,
} from '../../traffic/routing/reachability.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { findNodesWithUnreachablePods } from '../nodes/pods.ts';
import type { DevicePlanInput } from '../options.ts';
import { describeMissingObject } from './path-wording.ts';
import { hasDeadTunnel } from './vxlan/dead-tunnel.ts';

/** Counts the nodes that a BIG-IP reaches before and after a plan. Only this cluster's pool members count as evidence. */
export function countReachableNodes(
  { bigip, site, pods, cluster }: DevicePlanInput,
  traffic: Traffic,
  after: { readonly device: DeviceState; readonly traces: readonly Reachability[] },
  findings: readonly Finding[],
): ReachabilityCount {
  const misrouted = findNodesWithUnreachablePods(cluster.leases, site, pods ?? []);
  const hasPods = (lease: Lease) => lease.subnets.length > 0 || misrouted.has(lease.object);

  const allTraces = traffic.trace('cluster');
  const widerRoutes = [...new Set(allTraces.flatMap(({ widerRoute }) => widerRoute?.path ?? []))];
  const routingProtocols = allTraces.find((trace) => trace.routingProtocols)?.routingProtocols;

  const paths = traffic.device.members.length > 0 ? traffic.paths : [];
  const isVerified = (path: SubnetPath) => isReached(path) && path.state === 'verified';
  const verified = countNodesWhoseTracesAllMatch(isVerified, paths, misrouted);

  const tracesNow = selectServedFamilies(bigip, allTraces);
  const tracesAfter = selectServedFamilies(bigip, after.traces);
  const unexplained = findUnexplainedUnreachableNodes(tracesNow, tracesAfter, findings);

  const countedNow = markOutages(tracesNow, traffic.device, findings);
  const countedAfter = markOutages(tracesAfter, after.device, findings);
  const viaTunnel = {
    now: countNodesBehindTunnel(countedNow, misrouted),
    afterwards: countNodesBehindTunnel(countedAfter, misrouted),
  };
  return {
    bigip: bigip.name,
    nodes: cluster.leases.filter((lease) => isNodeLease(lease) && hasPods(lease)).length,
    now: countNodesWhoseTracesAllMatch(isReached, countedNow, misrouted),
    afterwards: countNodesWhoseTracesAllMatch(isReached, countedAfter, misrouted),
    ...(verified > 0 ? { verified } : {}),
    ...(viaTunnel.now + viaTunnel.afterwards > 0 ? { viaTunnel } : {}),
    failoverState: traffic.device.failoverState,
    ...(isAwaitingCis(bigip, after.device, after.traces) ? { awaitsCis: true } : {}),
    ...(unexplained ? { unexplained } : {}),
    ...(widerRoutes.length > 0 ? { widerRoutes } : {}),
    ...(routingProtocols ? { routingProtocols } : {}),
  };
}

/** Marks the subnets as unreachable whose packets an outage loses, although the configuration leads to them. */
function markOutages(
  traces: readonly Reachability[],
  device: DeviceState,
  findings: readonly Finding[],
): readonly Reachability[] {
  const outages = findings.filter(({ isOutage }) => isOutage);
  if (outages.length === 0) return traces;

  const lostNodes = new Set(outages.flatMap(({ nodes = [] }) => nodes));
  const isTunnelDead = hasDeadTunnel(device, outages);
  const isLost = ({ lease, usesTunnel }: Reachability) =>
    lostNodes.has(lease.name) || (isTunnelDead && usesTunnel);
  return traces.map((trace) => (isLost(trace) ? { ...trace, reaches: 'none' } : trace));
}

/**
 * Counts the nodes for which the trace of every subnet meets a condition.
 *
 * @param misrouted nodes that run a pod whose IP is outside their subnets; these never count
 */
function countNodesWhoseTracesAllMatch<T extends Reachability>(
  isMet: (trace: T) => boolean,
  traces: readonly T[],
  misrouted: ReadonlySet<string>,
): number {
  const nodeTraces = traces.filter(
    ({ lease }) => isNodeLease(lease) && !misrouted.has(lease.object),
  );
  const failedTraces = nodeTraces.filter((trace) => !isMet(trace));
  return countNodes(nodeTraces) - countNodes(failedTraces);
}

/** Counts the reached nodes that need the tunnel for at least one subnet. */
function countNodesBehindTunnel(
  traces: readonly Reachability[],
  misrouted: ReadonlySet<string>,
): number {
  if (!traces.some(({ usesTunnel }) => usesTunnel)) return 0;
  const isReachedWithoutTunnel = (trace: Reachability) => isReached(trace) && !trace.usesTunnel;
  const reachedCount = countNodesWhoseTracesAllMatch(isReached, traces, misrouted);
  return reachedCount - countNodesWhoseTracesAllMatch(isReachedWithoutTunnel, traces, misrouted);
}

function countNodes(traces: readonly Reachability[]): number {
  return new Set(traces.map(({ lease }) => lease.object)).size;
}

/**
 * Finds the nodes that a plan leaves unreachable without saying why, for example because CIS has not written their new MAC yet. A
 * node that the plan itself cuts off is omitted, because a risk reports it.
 */
function findUnexplainedUnreachableNodes(
  tracesBefore: readonly Reachability[],
  tracesAfter: readonly Reachability[],
  findings: readonly Finding[],
): ReachabilityCount['unexplained'] {
  if (findings.some(isBlocking)) return undefined;

  // The warning about the wait for CIS speaks only of routes, and does not say that the nodes are unreachable.
  const explanations = findings.filter(({ rule }) => rule !== 'next-hop-waits');
  const explainedNames = new Set(explanations.flatMap(({ nodes = [] }) => nodes));
  const unreachedNames = new Set(
    tracesBefore.filter((trace) => !isReached(trace)).map(({ lease }) => lease.name),
  );
  const traces = tracesAfter
    .filter((trace) => !isReached(trace) && isNodeLease(trace.lease))
    .filter(({ lease: { name } }) => unreachedNames.has(name) && !explainedNames.has(name));
  const [example] = traces;
  if (!example) return undefined;
  return {
    nodes: [...new Set(traces.map(({ lease }) => lease.name))],
    missing: describeMissingObject(example),
  };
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
