// In a terminal, the report should fit on one screen. It therefore counts passed checks, only names the symptoms of a failure, and states
// each problem once. Whatever was not checked stays visible.

import { groupBy } from '../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { type Check, isHealthy } from '../pure/check.ts';
import { type DisplayedStatus, getDisplayedStatus } from './displayed-status.ts';

interface BriefLine {
  readonly status: DisplayedStatus;
  readonly text: string;
  /** True if the line should not draw attention away from the problems. */
  readonly isMinor: boolean;
}

/** If more checks share a prefix such as `linux-`, they are counted instead of named. */
const MAX_NAMED_CHECKS = 3;

/** @param explainedChecks the checks that get no line, because the report shows their details */
export function listBriefLines(
  checks: readonly Check[],
  explainedChecks: readonly Check[],
): BriefLine[] {
  // Without a failure, the reader relies on the connectivity test, whose message says what it did not cover.
  const hasFailure = !isHealthy(checks);
  const isFolded = ({ id, status }: Check) =>
    status === 'pass' && (hasFailure || id !== 'bigip-to-pods');

  const listedChecks = checks.filter(
    (check) => !isFolded(check) && !explainedChecks.includes(check),
  );
  const checkedIds = new Set(checks.filter(({ status }) => status !== 'skip').map(({ id }) => id));
  const describe = (check: Check) => describeResult(check, hasFailure, checkedIds.has(check.id));
  const checksByStatus = groupBy(listedChecks, getDisplayedStatus);
  const statusOrder = ['fail', 'warn', 'inconclusive', 'skip', 'pass'] as const;
  const lines = statusOrder.flatMap((status) => {
    // Checks share a line if the rest of their lines would be identical.
    const checksByResult = groupBy(checksByStatus.get(status) ?? [], describe);
    return [...checksByResult].map(([result, group]) => ({
      status,
      text: `${nameChecks(group)}: ${result}`,
      isMinor: status === 'skip' || group.every(({ because }) => because),
    }));
  });
  return [...lines, ...countPassedChecks(checks.filter(isFolded))];
}

function countPassedChecks(checks: readonly Check[]): BriefLine[] {
  if (checks.length === 0) return [];
  const text = `${pluralize(checks.length, 'check')} passed. Use --verbose for every check's result.`;
  return [{ status: 'pass', text, isMinor: false }];
}

function nameChecks(checks: readonly Check[]): string {
  const ids = [...new Set(checks.map(({ id }) => id))];
  const idsByPattern = groupBy(ids, (id) => id.replace(/-.*/, '-*'));
  const names = [...idsByPattern].flatMap(([pattern, group]): readonly string[] =>
    group.length > MAX_NAMED_CHECKS ? [`${group.length} ${pattern} checks`] : group,
  );
  return names.join(', ');
}

/** While a check fails, the reasons for unrelated skips are omitted, to leave room for the fix. */
function describeResult(check: Check, hasFailure: boolean, hasOtherResult: boolean): string {
  const { because, message, subjects } = check;
  if (getDisplayedStatus(check) !== 'skip') return because ? `caused by ${because}` : message;
  if (because === undefined && !hasFailure) return `not checked. ${message}`;
  if (because === undefined) return hasOtherResult ? 'only partly checked' : 'not checked';

  // A check may have been skipped on only one unit of an HA pair.
  const scope = subjects.length > 0 ? ` for ${truncatedList(subjects)}` : '';
  return `not checked${scope}, because ${because} failed`;
}
