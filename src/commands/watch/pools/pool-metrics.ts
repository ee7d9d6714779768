import { getMonitorState, type MonitorState } from '../../../core/traffic/member-state.ts';
import { groupBy } from '../../../util/group-by.ts';
import type { PoolRow } from '../../doctor/pure/report/pool-table.ts';
import type { WatchMetrics } from '../status/metrics.ts';
import type { PoolStatus } from './pool-status.ts';

type PoolGauges = WatchMetrics['pools'];

const MEMBER_STATES: readonly MonitorState[] = [
  'up',
  'down',
  'checking',
  'forced-offline',
  'unmonitored',
];

/** Replaces all Prometheus series about pools and nodes, so that no series remains for a deleted pool or from an expired read. */
export function publishPoolMetrics(
  gauges: PoolGauges,
  statusByBigip: ReadonlyMap<string, PoolStatus>,
): void {
  for (const gauge of Object.values(gauges)) gauge.reset();
  for (const [bigip, status] of statusByBigip) {
    publishMemberCounts(gauges, bigip, status);
    publishOutages(gauges, bigip, status);
    publishFailures(gauges, bigip, status);
    if (status.hasHiddenPools) gauges.areHidden.set({ bigip }, 1);
  }
}

function publishMemberCounts(
  gauges: PoolGauges,
  bigip: string,
  { pools, differences }: PoolStatus,
): void {
  for (const { path: pool, clusterMembers, isRetired } of pools) {
    if (isRetired) gauges.isRetired.set({ bigip, pool }, 1);
    const membersByState = groupBy(clusterMembers, getMonitorState);
    for (const state of MEMBER_STATES)
      gauges.members.set({ bigip, pool, state }, membersByState.get(state)?.length ?? 0);

    if (differences === null) continue;
    gauges.staleMembers.set({ bigip, pool }, 0);
    gauges.missingMembers.set({ bigip, pool }, 0);
  }

  // A dual-stack pool is compared with its Service once for each address family, so the counts are added up.
  for (const { pool, stale, missing } of differences ?? []) {
    gauges.staleMembers.inc({ bigip, pool }, stale.length);
    gauges.missingMembers.inc({ bigip, pool }, missing.length);
  }
}

/** Sets the gauges for nodes and pools that are down. An outage counts only after a second read confirms it. */
function publishOutages(gauges: PoolGauges, bigip: string, status: PoolStatus): void {
  const { pools, confirmedDownPools, confirmedDownNodes, lostMemberCounts } = status;
  for (const { path: pool } of pools)
    gauges.isPoolDown.set({ bigip, pool }, Number(confirmedDownPools.has(pool)));

  gauges.downNodes.set({ bigip }, confirmedDownNodes.size);
  for (const [node, memberCount] of confirmedDownNodes) {
    gauges.downNodeMembers.set({ bigip, node }, memberCount);
    // A single member does not condemn its node, because the pod itself may be broken.
    const state = getState((lostMemberCounts.get(node) ?? 0) > 1, status);
    gauges.nodeOutage.set({ bigip, node, state }, memberCount);
  }
}

function publishFailures(gauges: PoolGauges, bigip: string, status: PoolStatus): void {
  for (const failure of status.confirmedFailures) {
    const { pool, service, problem, servesNobody, losesTraffic, lostMembers } = failure;
    const labels = { bigip, pool, service, problem, state: getState(losesTraffic, status) };
    if (servesNobody) gauges.isUnserved.set(labels, 1);
    else gauges.lostMembers.set(labels, lostMembers.size);
  }

  for (const { pool, problem, loss } of status.applications) {
    if (problem === 'node-not-ready' && loss === null)
      gauges.selectsNotReadyNode.set({ bigip, pool: pool.path }, 1);
  }
}

/** The states are those of `applications` in the JSON output of `doctor`. */
function getState(losesTraffic: boolean, { isActive }: PoolStatus): PoolRow['state'] {
  if (!losesTraffic) return 'warning';
  return isActive ? 'lost' : 'at-risk';
}
