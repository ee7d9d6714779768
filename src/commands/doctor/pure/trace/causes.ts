// Selects the results of `doctor` that concern one application.

import type { Application } from '../../../../core/traffic/applications.ts';
import type { MemberProblem } from '../../../../core/traffic/pools/member-service.ts';
import { type Check, POOL_CHECKS } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';

/** A check of the paths, and not of the pools, reports the cause of these problems of a pod. */
const PATH_PROBLEMS: readonly (MemberProblem | null)[] = ['no-path', 'obstructed', 'node-silent'];

/** Returns failures and warnings in report order. A symptom is replaced by the failure that causes it. */
export function findCauses(
  application: Application,
  bigipName: string,
  { checks, site }: Pick<Diagnosis, 'checks' | 'site'>,
): Check[] {
  const isAboutOtherBigip = ({ subjects }: Check) =>
    !subjects.includes(bigipName) && site.bigips.some(({ name }) => subjects.includes(name));
  // A trace reports the problems of resources itself, and only those of its target.
  const results = checks.filter(
    (check) => check.id !== 'cis-publications' && !isAboutOtherBigip(check),
  );
  const poolResults = results.filter(({ pools }) => pools?.includes(application.pool.path));
  const pathFailures = findPathFailures(application, results);

  const unexplainedIds = poolResults
    .map(({ because }) => because)
    .filter((id) => !pathFailures.some((failure) => failure.id === id));
  return results.filter(
    (check) =>
      pathFailures.includes(check) ||
      (poolResults.includes(check) && check.because === undefined) ||
      (check.status === 'fail' && unexplainedIds.includes(check.id)),
  );
}

/** For each node with a member that is cut off, finds the failures that name the node, or else those that affect every node. */
function findPathFailures({ members }: Application, results: readonly Check[]): Check[] {
  const failures = results.filter(
    ({ status, effect }) => status === 'fail' && (effect === 'lost' || effect === 'broken'),
  );
  const generalFailures = failures.filter(({ id, nodes }) => !nodes && !POOL_CHECKS.includes(id));
  const losingFailures = generalFailures.filter(({ effect }) => effect === 'lost');

  const cutOffMembers = members.filter(({ member, problem }) =>
    member.kind === 'pod' ? PATH_PROBLEMS.includes(problem) : problem === 'obstructed',
  );
  return [...new Set(cutOffMembers.map(({ member }) => member.node))].flatMap((node) => {
    const nodeFailures = failures.filter(({ nodes }) => node !== null && nodes?.includes(node));
    return nodeFailures.length > 0 ? nodeFailures : losingFailures;
  });
}
