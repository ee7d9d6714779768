// Logs the nodes and pools that have failed or recovered between two reads of a BIG-IP's pools. Each message names only a few of them, and
// the log field `nodes` or `pools` lists them all.

import { advise, citeCommand } from '../../../core/model/advice.ts';
import { groupBy } from '../../../util/group-by.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { WatchLogger } from '../log.ts';
import type { PoolFailure } from './pool-failures.ts';
import type { PoolStatus } from './pool-status.ts';

export const RUN_DOCTOR = advise`Run ${citeCommand('doctor')} to find the cause.`;

export function logNodeChanges(
  log: WatchLogger,
  status: PoolStatus,
  previous: PoolStatus | null,
): void {
  const { bigip: source, downNodes, upNodes } = status;
  const failedNodes = [...downNodes.keys()].filter((node) => !previous?.downNodes.has(node)).sort();
  if (failedNodes.length > 0) {
    const message = `All monitored pool members on ${truncatedList(failedNodes)} are down`;
    log('error', message, { source, nodes: failedNodes.join(), fix: RUN_DOCTOR });
  }

  const formerNodes = [...(previous?.downNodes.keys() ?? [])].filter(
    (node) => !downNodes.has(node),
  );
  for (const [isUp, nodes] of groupBy(formerNodes.sort(), (node) => upNodes.has(node))) {
    const members = `pool members on ${truncatedList(nodes)}`;
    const message = isUp
      ? `Recovered: ${members} are up again`
      : `The ${members} are no longer reported as down`;
    const reason = isUp ? undefined : 'This is not a recovery, because no member is up.';
    log('info', message, { source, nodes: nodes.join(), reason });
  }
}

export function logPoolChanges(
  log: WatchLogger,
  status: PoolStatus,
  previous: PoolStatus | null,
): void {
  const { bigip: source, failures, applications } = status;
  const previousKinds = new Map(
    previous?.failures.map((failure) => [failure.pool, getKind(failure)]),
  );
  const newFailures = failures.filter(
    (failure) => previousKinds.get(failure.pool) !== getKind(failure),
  );
  for (const group of groupBy(newFailures, getKind).values()) {
    const { servesNobody, losesTraffic, problem } = group[0] as PoolFailure;
    const pools = group.map(({ pool }) => pool).sort();
    const message = servesNobody
      ? `No members of ${truncatedList(pools)} can serve clients`
      : `Some members of ${truncatedList(pools)} cannot serve clients`;
    const reason = `${truncatedList([...new Set(group.map(({ description }) => description))])}.`;
    const fields = { source, pools: pools.join(), problem, reason, fix: RUN_DOCTOR };
    log(servesNobody && losesTraffic ? 'error' : 'warn', message, fields);
  }

  const failingPools = new Set(failures.map(({ pool }) => pool));
  const servingPools = new Set(
    applications.flatMap(({ pool, servingCount }) => (servingCount > 0 ? pool.path : [])),
  );
  const formerPools = [...previousKinds.keys()].filter((pool) => !failingPools.has(pool)).sort();
  for (const [isServing, pools] of groupBy(formerPools, (pool) => servingPools.has(pool))) {
    const message = isServing
      ? `Recovered: members of ${truncatedList(pools)} can serve clients again`
      : `No longer in use by this cluster: ${truncatedList(pools)}`;
    log('info', message, { source, pools: pools.join() });
  }
}

/** Failures of one kind share a log record, and a failure is logged again when its kind changes. */
function getKind({ problem, servesNobody, losesTraffic }: PoolFailure): string {
  return [problem, servesNobody, losesTraffic].join();
}
