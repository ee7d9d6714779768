// Lists the pools that serve no client or lose some traffic. A single read can mistake a rollout for either, because CIS and the monitors
// follow the pods with a delay. A failure is therefore confirmed only as far as the previous read has shown it too.

import type { Application, PoolProblem } from '../../../core/traffic/applications.ts';
import { formatMemberKey } from '../../../core/traffic/member-state.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import { describePoolProblem } from '../../doctor/pure/report/application-wording.ts';

export interface PoolFailure {
  readonly pool: string;
  /** The pool's Service as `NAMESPACE/NAME`, or an empty string if it is unknown. */
  readonly service: string;
  readonly problem: PoolProblem;
  /** The problem in the words of the table of pools. */
  readonly description: string;
  readonly servesNobody: boolean;
  /** False if the application itself or its administrator is the reason why the pool serves no client. */
  readonly losesTraffic: boolean;
  /** Maps the pool, address and port of each member that loses traffic to its node, by the name of the lease. */
  readonly lostMembers: ReadonlyMap<string, string | null>;
}

export function listPoolFailures(
  applications: readonly Application[],
  traffic: Traffic,
): PoolFailure[] {
  return applications.flatMap((application) => {
    const { pool, members, servingCount, problem, loss } = application;
    const isInUse = problem !== 'retired' && problem !== 'virtual-server-disabled';
    if (problem === null || !isInUse || (servingCount > 0 && loss === null)) return [];

    const lostMembers = members.filter(({ losesTraffic }) => losesTraffic);
    return {
      pool: pool.path,
      service: pool.service?.name ?? '',
      problem,
      description: describePoolProblem(application, traffic) ?? problem,
      servesNobody: servingCount === 0,
      losesTraffic: loss !== null,
      lostMembers: new Map(lostMembers.map(({ member }) => [formatMemberKey(member), member.node])),
    };
  });
}

/** Returns what two consecutive reads agree on. If a failure has become worse, its earlier extent counts. */
export function confirmPoolFailures(
  failures: readonly PoolFailure[],
  previousFailures: readonly PoolFailure[],
): PoolFailure[] {
  const previousByPool = new Map(previousFailures.map((failure) => [failure.pool, failure]));
  return failures.flatMap((failure) => {
    const previous = previousByPool.get(failure.pool);
    if (previous === undefined) return [];

    const lostMembers = new Map(
      [...failure.lostMembers].filter(([member]) => previous.lostMembers.has(member)),
    );
    const servesNobody = failure.servesNobody && previous.servesNobody;
    if (!servesNobody && lostMembers.size === 0) return [];

    const losesTraffic = failure.losesTraffic && previous.losesTraffic;
    const problem = failure.losesTraffic && !losesTraffic ? previous.problem : failure.problem;
    return { ...failure, problem, servesNobody, losesTraffic, lostMembers };
  });
}

/** Returns whether a read shows a loss of traffic that is not confirmed yet, so that the next read should follow soon. */
export function hasUnconfirmedLoss(
  failures: readonly PoolFailure[],
  confirmedFailures: readonly PoolFailure[],
): boolean {
  const confirmedByPool = new Map(confirmedFailures.map((failure) => [failure.pool, failure]));
  return failures.some(({ pool, losesTraffic, servesNobody }) => {
    const confirmed = confirmedByPool.get(pool);
    return losesTraffic && !(confirmed?.losesTraffic && confirmed.servesNobody === servesNobody);
  });
}
