/** Advises on pools whose members differ from the cluster. It states what was read: on the other units, in the partition, and in the log of CIS. */

import { CIS_START_WARNING } from '../../../../../core/cis/advice.ts';
import { isUnavailable } from '../../../../../core/cis/deployment.ts';
import { collectLoggedErrors, MAX_QUOTED_LINES } from '../../../../../core/cis/log.ts';
import type { CisDeployment } from '../../../../../core/model/cis.ts';
import type { Application, PoolProblem } from '../../../../../core/traffic/applications.ts';
import { formatMemberKey } from '../../../../../core/traffic/member-state.ts';
import type { Pool } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import type { CheckContext } from '../../check-context.ts';
import { listMaintainingCis, listPossibleCis } from '../../cis-availability.ts';
import {
  LOG_WITHOUT_ERRORS,
  quoteLog,
  recommendReadingLog,
  recommendRestart,
} from '../../fixes/cis-log.ts';
import {
  adviseOnStoppedCis,
  describeContestedPartition,
  findContestedPartition,
} from '../../fixes/cis-start.ts';
import { formatCisLogsCommand } from '../../fixes/remediation.ts';
import type { SiteModel } from '../../site-model.ts';

const OUTDATED_PROBLEMS: readonly (PoolProblem | null)[] = ['other-service', 'not-ready', 'empty'];

export const ROLLOUT_NOTE =
  'That is normal for a moment during a rollout. If it lasts, the pool is outdated.';

export function adviseOnOutdatedPools(
  pools: readonly Pool[],
  traffic: Traffic,
  context: CheckContext,
): string {
  return (
    describeUnitWithRightMembers(pools, traffic, context) ?? adviseOnCis(pools, traffic, context)
  );
}

/** Returns null unless another unit has other members in some of the pools, and those match the cluster. */
export function describeUnitWithRightMembers(
  pools: readonly Pool[],
  traffic: Traffic,
  { trafficByBigip, applications }: CheckContext,
): string | null {
  const listKeys = ({ members }: Pool) => members.map(formatMemberKey).sort().join();
  const keysByPool = new Map(pools.map((pool) => [pool.path, listKeys(pool)]));
  const differs = (pool: Pool) =>
    keysByPool.has(pool.path) && keysByPool.get(pool.path) !== listKeys(pool);
  const hasRightMembers = (unit: Traffic) => {
    const peerApplications = (applications.get(unit.bigip.name) ?? []).filter(({ pool }) =>
      differs(pool),
    );
    const matchesCluster = ({ pool, problem }: Application) =>
      problem === null && unit.poolDifferences?.every((other) => other.pool !== pool.path);
    return peerApplications.length > 0 && peerApplications.every(matchesCluster);
  };
  const peer = trafficByBigip.values().find((unit) => unit !== traffic && hasRightMembers(unit));
  if (peer === undefined) return null;

  const { name } = peer.bigip;
  return `${name}, the ${peer.isActive ? 'active' : 'standby'} unit, has the right members, and ${traffic.bigip.name} does not. CIS writes to only one unit, so check ConfigSync with \`tmsh show cm sync-status\`. If the rest of its configuration is current too, synchronize the device group from ${name}.`;
}

function adviseOnCis(
  pools: readonly Pool[],
  traffic: Traffic,
  { cisLogs, cisVersion }: CheckContext,
): string {
  const instances = listMaintainingCis(pools, traffic);
  const [example] = instances;
  if (example === undefined) {
    const commands = listPossibleCis(traffic).map(formatCisLogsCommand);
    const advice =
      'Correct the members where the pool is declared. If CIS maintains it, check that CIS is running, and look for errors in its log';
    return commands.length > 0 ? [`${advice}:`, ...commands].join('\n') : `${advice}.`;
  }

  const contestedPartition = findContestedPartition(instances, traffic);
  if (contestedPartition !== null) return describeContestedPartition(contestedPartition);
  if (instances.every(isUnavailable))
    return `CIS is not running, so nothing updates the pool. ${CIS_START_WARNING} ${adviseOnStoppedCis(example)}`;

  const { errors, areAllRead } = collectLoggedErrors(instances, cisLogs);
  if (errors.length === 0 && areAllRead)
    return `${LOG_WITHOUT_ERRORS} ${recommendRestart(instances, cisVersion)}\n${CIS_START_WARNING}`;

  const logNote =
    errors.length > 0
      ? quoteLog(errors.slice(-MAX_QUOTED_LINES))
      : 'CIS maintains the pool, and its log was not read.';
  const restart = recommendRestart(
    instances,
    cisVersion,
    'If the log does not explain the problem, restart CIS',
  );
  return `${logNote} ${recommendReadingLog(instances)}\n${restart}\n${CIS_START_WARNING}`;
}

/** Lists the CIS instances whose logs may explain why pools differ from the cluster. */
export function listCisOfOutdatedPools({
  trafficByBigip,
  applications,
}: SiteModel): CisDeployment[] {
  return [...trafficByBigip].flatMap(([name, traffic]) => {
    const differingPaths = new Set(traffic.poolDifferences?.map(({ pool }) => pool));
    const pools = (applications.get(name) ?? [])
      .filter(
        ({ pool, problem }) =>
          differingPaths.has(pool.path) ||
          OUTDATED_PROBLEMS.includes(problem) ||
          pool.members.length > pool.clusterMembers.length + pool.declaredMembers.length,
      )
      .map(({ pool }) => pool);
    return listMaintainingCis(pools, traffic);
  });
}
