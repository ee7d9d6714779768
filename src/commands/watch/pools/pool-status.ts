/** Summarizes what a diagnosis says about one read of a BIG-IP's pools, for the log and the metrics. Nothing here does I/O. */

import { findUnreadPart } from '../../../core/model/bigip/device-state.ts';
import { createNodeNamer } from '../../../core/plan/nodes/node-names.ts';
import type { Application } from '../../../core/traffic/applications.ts';
import { formatMemberKey, isMarkedDown } from '../../../core/traffic/member-state.ts';
import type { PoolDifference } from '../../../core/traffic/pools/pool-differences.ts';
import type { Member, Pool } from '../../../core/traffic/pools/pools.ts';
import { listDownNodes, type Traffic } from '../../../core/traffic/traffic.ts';
import { groupBy } from '../../../util/group-by.ts';
import {
  confirmPoolFailures,
  hasUnconfirmedLoss,
  listPoolFailures,
  type PoolFailure,
} from './pool-failures.ts';

/** The members that a monitor marks as down, by node or pool. */
type DownMembers = ReadonlyMap<string, ReadonlySet<string>>;

export interface PoolStatus {
  readonly bigip: string;
  readonly isActive: boolean;
  /** True if the account cannot see the partition of CIS. The other fields then describe the visible pools. */
  readonly hasHiddenPools: boolean;
  /** The pools that serve this cluster, including those that have lost all their members. */
  readonly pools: readonly Pool[];
  readonly applications: readonly Application[];
  /** The names of the nodes on which a member is up. */
  readonly upNodes: ReadonlySet<string>;
  /** The nodes and pools whose monitored members are all down. Only `failures` says whether clients are affected. */
  readonly downNodes: DownMembers;
  readonly downPools: DownMembers;
  readonly confirmedDownNodes: ReadonlyMap<string, number>;
  readonly confirmedDownPools: ReadonlyMap<string, number>;
  readonly failures: readonly PoolFailure[];
  readonly confirmedFailures: readonly PoolFailure[];
  /** The number of members on each node that lose traffic in `confirmedFailures`, by the node's name. */
  readonly lostMemberCounts: ReadonlyMap<string, number>;
  /** How each pool's members differ from the pods of its Service. Null if the EndpointSlices were not read. */
  readonly differences: readonly PoolDifference[] | null;
}

/** @param previous the result of the previous read */
export function summarizePools(
  traffic: Traffic,
  applications: readonly Application[],
  previous: PoolStatus | null,
): PoolStatus {
  const nameNode = createNodeNamer(traffic.cluster);
  const selectDown = (members: readonly Member[]) =>
    new Set(members.filter(isMarkedDown).map(formatMemberKey));
  const downNodes = new Map(
    listDownNodes(traffic).map(({ node, evidence }) => [
      nameNode(node),
      selectDown(evidence.members),
    ]),
  );
  const downPools = new Map(
    traffic.clusterPools
      .filter(({ state }) => state === 'down')
      .map(({ path, clusterMembers }) => [path, selectDown(clusterMembers)]),
  );

  const failures = listPoolFailures(applications, traffic);
  const confirmedFailures = confirmPoolFailures(failures, previous?.failures ?? []);
  const nodesOfLostMembers = confirmedFailures.flatMap(({ lostMembers }) => [
    ...lostMembers.values(),
  ]);
  const lostMembersByNode = groupBy(
    nodesOfLostMembers.filter((node) => node !== null),
    nameNode,
  );

  const upNodes = [...traffic.nodes.values()].filter(({ evidence }) => evidence.monitor === 'up');
  const { poolDifferences } = traffic;
  return {
    bigip: traffic.bigip.name,
    applications,
    isActive: traffic.isActive,
    hasHiddenPools: findUnreadPart(traffic.device, 'pools') !== undefined,
    pools: traffic.ownPools,
    upNodes: new Set(upNodes.map(({ node }) => nameNode(node))),
    downNodes,
    downPools,
    confirmedDownNodes: countMembersStillDown(downNodes, previous?.downNodes),
    confirmedDownPools: countMembersStillDown(downPools, previous?.downPools),
    failures,
    confirmedFailures,
    lostMemberCounts: new Map([...lostMembersByNode].map(([node, { length }]) => [node, length])),
    differences: poolDifferences && [...poolDifferences, ...applications.flatMap(compareEmptyPool)],
  };
}

/** Every ready pod of its Service is missing from an empty pool. */
function compareEmptyPool({ pool, pods, problem }: Application): PoolDifference[] {
  if (problem !== 'empty') return [];
  const missing = (pods ?? []).filter(({ isReady }) => isReady).map(({ ip }) => ip);
  const service = pool.service?.name ?? null;
  return [{ pool: pool.path, service, stale: [], missing, wrongPort: null }];
}

/** Returns whether the next read should follow soon, to confirm an outage. */
export function needsConfirmation(status: PoolStatus): boolean {
  return (
    status.confirmedDownNodes.size < status.downNodes.size ||
    status.confirmedDownPools.size < status.downPools.size ||
    hasUnconfirmedLoss(status.failures, status.confirmedFailures)
  );
}

/** A single read can mistake a starting or stopping pod for an outage, because a monitor reacts faster than the pod's readiness probe. */
function countMembersStillDown(current: DownMembers, previous?: DownMembers): Map<string, number> {
  const counts = new Map<string, number>();
  for (const [name, members] of current) {
    const count = [...members].filter((member) => previous?.get(name)?.has(member)).length;
    if (count > 0) counts.set(name, count);
  }
  return counts;
}
