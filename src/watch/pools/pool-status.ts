/** Summarizes what a diagnosis says about one read of a BIG-IP's pools, for the log and the metrics. Nothing here does I/O. */

import { findUnreadPart } from '../../model/bigip/device-state.ts';
import { createNodeNamer } from '../../plan/nodes/node-names.ts';
import type { Application } from '../../traffic/applications.ts';
import { formatMemberKey, isMarkedDown } from '../../traffic/member-state.ts';
import type { PoolDifference } from '../../traffic/pool-differences.ts';
import type { Member, Pool } from '../../traffic/pools.ts';
import { listDownNodes, type Traffic } from '../../traffic/traffic.ts';
import { groupBy } from '../../util/group-by.ts';
import {
  confirmPoolFailures,
  hasUnconfirmedLoss,
  listPoolFailures,
  type PoolFailure,
} from './pool-failures.ts';

/** A node or pool whose monitored members are all down. */
export interface Outage {
  /** `unready-pool` is a pool that is down because Kubernetes reports that its pods are not ready. */
  readonly kind: 'node' | 'pool' | 'unready-pool';
  /** The name of the node, or the full path of the pool. */
  readonly name: string;
  /** The pool, address and port of each member that is down. */
  readonly members: readonly string[];
  /**
   * The number of `members` that were also down in the previous read. A single read can mistake a starting or stopping pod for a network
   * outage, because a BIG-IP monitor reacts faster than the pod's readiness probe, and EndpointSlices are read later than pools.
   */
  readonly confirmedCount: number;
}

export interface PoolStatus {
  readonly isActive: boolean;
  /** True if the account cannot see the partition of CIS. The other fields then describe the visible pools. */
  readonly hasHiddenPools: boolean;
  /** The pools that serve this cluster, including those that have lost all their members. */
  readonly pools: readonly Pool[];
  /** The names of the nodes on which a member is up. */
  readonly upNodes: ReadonlySet<string>;
  readonly outages: readonly Outage[];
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
  const previousMembers = new Map(
    previous?.outages.map((outage) => [formatOutageKey(outage), new Set(outage.members)]),
  );
  const toOutage = (kind: Outage['kind'], name: string, evidence: readonly Member[]) => {
    const members = evidence.filter(isMarkedDown).map(formatMemberKey);
    const earlierMembers = previousMembers.get(formatOutageKey({ kind, name }));
    const confirmedCount = members.filter((member) => earlierMembers?.has(member)).length;
    return { kind, name, members, confirmedCount };
  };
  const nodeOutages = listDownNodes(traffic).map(({ node, evidence }) =>
    toOutage('node', nameNode(node), evidence.members),
  );
  const poolOutages = traffic.clusterPools
    .filter(({ state }) => state === 'down' || state === 'not-ready')
    .map(({ path, state, clusterMembers }) =>
      toOutage(state === 'down' ? 'pool' : 'unready-pool', path, clusterMembers),
    );

  const failures = listPoolFailures(applications);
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
    isActive: traffic.isActive,
    hasHiddenPools: findUnreadPart(traffic.device, 'pools') !== undefined,
    pools: traffic.ownPools,
    upNodes: new Set(upNodes.map(({ node }) => nameNode(node))),
    outages: [...nodeOutages, ...poolOutages],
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
export function needsConfirmation({ outages, failures, confirmedFailures }: PoolStatus): boolean {
  return (
    outages.some(({ kind, confirmedCount }) => kind !== 'unready-pool' && confirmedCount === 0) ||
    hasUnconfirmedLoss(failures, confirmedFailures)
  );
}

export function formatOutageKey({ kind, name }: Pick<Outage, 'kind' | 'name'>): string {
  return `${kind} ${name}`;
}
