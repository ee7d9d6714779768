// In a cluster with many applications, a row for each pool and a warning for each resource would bury the outage. The abridged report then
// states each cause once, with the applications that it affects and one fix.

import type { Application } from '../../../../core/traffic/applications.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { type Group, groupBy } from '../../../../util/group-by.ts';
import { withFullStop } from '../../../../util/wording.ts';
import { type Check, POOL_CHECKS } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';
import { addKubectlFlags } from '../fixes/kubectl-command.ts';
import {
  isUnpublished,
  listResourceNames,
  type PublicationResult,
} from '../publications/results.ts';
import { findCauses } from '../trace/causes.ts';
import { isDown } from '../verdict/verdict-evidence.ts';
import {
  classifyServiceOfEmptyPool,
  describePoolProblem,
  nameApplication,
  rankProblem,
} from './application-wording.ts';
import { type AffectedPublication, describeSharedCause, identifyCause } from './resource-causes.ts';

/** What a cause does to an application, worst first. */
const EFFECTS = [
  'Lost',
  'Down',
  'At risk',
  'Not serving',
  'Not published',
  'Needs attention',
] as const;

export interface CauseGroup extends Pick<Check, 'id' | 'status' | 'message' | 'advice' | 'pools'> {
  readonly effect: (typeof EFFECTS)[number];
  /** Orders the groups that have the same effect. */
  readonly rank: number;
  /** The Services, pools or resources that the cause affects. */
  readonly names: readonly string[];
  /** The failure of a pool check whose message and advice the group states. */
  readonly failure?: Check;
}

export interface GroupedReport {
  readonly groups: readonly CauseGroup[];
  /** Returns whether the groups already state what the result of a check says. */
  readonly covers: (check: Check) => boolean;
}

/** Up to this many applications, the table of pools and the checks' own messages are short, and more precise. */
const MAX_UNGROUPED_NAMES = 3;

interface AffectedPool {
  readonly application: Application;
  readonly traffic: Traffic;
}

type AffectedResource = PublicationResult & AffectedPublication;

/** Returns null if so few applications are affected that the report needs no groups. */
export function groupByCause(diagnosis: Diagnosis): GroupedReport | null {
  const pools = listAffectedPools(diagnosis);
  const resources = listAffectedResources(diagnosis, pools);
  const explainedPaths = collectEmptyPoolPaths(resources);
  const unexplainedPools = pools.filter(
    ({ application }) => !explainedPaths.has(application.pool.path),
  );

  const resourceGroups = [...groupBy(resources, identifyCause).values()]
    .flatMap((group) => splitByEffect(group, pools))
    .map((group) => describeResources(group, pools, diagnosis));
  const identifyPoolCause = (pool: AffectedPool) =>
    findPoolFailure(pool, diagnosis) ??
    `${pool.application.problem} ${classifyServiceOfEmptyPool(pool.application, pool.traffic)} ${findEffect(pool)}`;
  const poolGroups = [...groupBy(unexplainedPools, identifyPoolCause).values()].map((group) =>
    describePools(group, diagnosis),
  );
  const groups = [...resourceGroups, ...poolGroups].toSorted(
    (a, b) => EFFECTS.indexOf(a.effect) - EFFECTS.indexOf(b.effect) || a.rank - b.rank,
  );

  const nameCount = new Set(groups.flatMap(({ names }) => names)).size;
  const repeatsCause = resourceGroups.some(({ names }) => names.length > 1);
  if (nameCount <= MAX_UNGROUPED_NAMES && !repeatsCause) return null;

  const groupedPaths = new Set(pools.map(({ application }) => application.pool.path));
  const covers = ({ id, status, pools: paths }: Check) => {
    if (id === 'cis-publications') return status === 'warn';
    // The report may show a copy of a result, which shares the list of pools with the original.
    if (groups.some(({ failure }) => failure && failure.pools === paths)) return true;
    // Any other failure keeps its own message and fix, unless the resources explain it.
    const coveredPaths = status === 'fail' ? explainedPaths : groupedPaths;
    const isProblem = POOL_CHECKS.includes(id) && (status === 'fail' || status === 'warn');
    return isProblem && (paths?.every((path) => coveredPaths.has(path)) ?? false);
  };
  return { groups, covers };
}

function listAffectedResources(
  { checks, publications }: Diagnosis,
  pools: readonly AffectedPool[],
): AffectedResource[] {
  if (!checks.some(({ id }) => id === 'cis-publications')) return [];

  // If the resource shows no cause, the problem of its empty pool is the more precise finding.
  const namesCause = ({ cause }: AffectedResource) => cause.id !== 'log' && cause.id !== 'unknown';
  return publications
    .filter((result): result is AffectedResource => result.isRelevant && result.cause !== null)
    .filter((result) => namesCause(result) || listEmptyPools([result], pools).length === 0);
}

function listAffectedPools({ trafficByBigip, applications }: Diagnosis): AffectedPool[] {
  return [...trafficByBigip].flatMap(([name, traffic]) =>
    (applications.get(name) ?? [])
      .filter(({ problem }) => problem !== null)
      .map((application) => ({ application, traffic })),
  );
}

function findEffect({ application, traffic }: AffectedPool): CauseGroup['effect'] {
  if (application.loss !== null) return traffic.isActive ? 'Lost' : 'At risk';
  if (isDown(application)) return 'Down';
  const { servingCount, problem, hasZeroWeight } = application;
  const isIdle = servingCount === 0 && problem !== 'retired' && !hasZeroWeight;
  return isIdle ? 'Not serving' : 'Needs attention';
}

function collectEmptyPoolPaths(results: readonly AffectedResource[]): Set<string> {
  return new Set(results.flatMap(({ isEmpty, match }) => (isEmpty && match?.pools) || []));
}

function listEmptyPools(
  results: readonly AffectedResource[],
  pools: readonly AffectedPool[],
): AffectedPool[] {
  const paths = collectEmptyPoolPaths(results);
  return paths.size > 0 ? pools.filter(({ application }) => paths.has(application.pool.path)) : [];
}

function findWorstEffect(
  results: readonly AffectedResource[],
  pools: readonly AffectedPool[],
): CauseGroup['effect'] {
  const effects = new Set(listEmptyPools(results, pools).map(findEffect));
  if (results.some(isUnpublished)) effects.add('Not published');
  return EFFECTS.find((effect) => effects.has(effect)) ?? 'Needs attention';
}

/** One cause can affect resources differently. Each resource is listed only with the worst effect that the cause has on it. */
function splitByEffect(
  results: readonly AffectedResource[],
  pools: readonly AffectedPool[],
): Group<AffectedResource>[] {
  const resources = [...groupBy(results, ({ publication }) => publication.resource).values()];
  const groups = groupBy(resources, (resource) => findWorstEffect(resource, pools));
  return [...groups.values()].map(([first, ...others]) => [...first, ...others.flat()]);
}

function describeResources(
  results: Group<AffectedResource>,
  pools: readonly AffectedPool[],
  diagnosis: Diagnosis,
): CauseGroup {
  const { message, advice } = describeSharedCause(results);
  const emptyPools = listEmptyPools(results, pools);
  const losesTraffic = emptyPools.some(({ application }) => application.loss !== null);
  return {
    id: losesTraffic ? 'bigip-pools' : 'cis-publications',
    status: losesTraffic ? 'fail' : 'warn',
    effect: findWorstEffect(results, pools),
    rank: rankProblem(emptyPools[0]?.application.problem ?? null),
    names: listResourceNames(results),
    pools: emptyPools.map(({ application }) => application.pool.path),
    message,
    advice: addKubectlFlags(advice, diagnosis),
  };
}

/** Finds the failure of a pool check that reports a pool's loss, unless a failure of the paths causes the loss. */
function findPoolFailure(
  { application, traffic }: AffectedPool,
  diagnosis: Diagnosis,
): Check | undefined {
  if (application.loss === null) return undefined;
  const checks = findCauses(application, traffic.bigip.name, diagnosis);
  const failure = checks.find(({ status }) => status === 'fail');
  return failure && POOL_CHECKS.includes(failure.id) ? failure : undefined;
}

function describePools(group: Group<AffectedPool>, diagnosis: Diagnosis): CauseGroup {
  const [first] = group;
  const { application, traffic } = first;
  const summary = {
    effect: findEffect(first),
    rank: rankProblem(application.problem),
    names: [...new Set(group.map((pool) => nameApplication(pool.application)))],
    pools: group.map((pool) => pool.application.pool.path),
  };
  const poolFailure = findPoolFailure(first, diagnosis);
  if (poolFailure) {
    const { id, message, advice } = poolFailure;
    return { ...summary, id, status: 'fail', message, advice, failure: poolFailure };
  }

  const applications = group
    .filter((pool) => pool.traffic === traffic)
    .map((pool) => pool.application);
  const combined = {
    ...application,
    members: applications.flatMap(({ members }) => members),
    pods: applications.flatMap(({ pods }) => pods ?? []),
  };

  const checks = findCauses(application, traffic.bigip.name, diagnosis);
  const failure = checks.find(({ status }) => status === 'fail');
  const warning = checks.find(({ status, advice }) => status === 'warn' && advice);
  const pointer = failure ? ` See the failed check ${failure.id}.` : '';
  return {
    ...summary,
    id: warning && !failure ? warning.id : 'bigip-pools',
    status: application.loss === null ? 'warn' : 'fail',
    message: `${withFullStop(describePoolProblem(combined, traffic) ?? '')}${pointer}`,
    advice: warning?.advice,
  };
}
