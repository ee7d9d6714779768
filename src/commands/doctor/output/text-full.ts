/** Formats the checks of the full report. */

import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapAfterLabel, wrapLine } from '../../../io/output/terminal/width.ts';
import { pluralize, withoutFullStop } from '../../../util/wording.ts';
import {
  type Check,
  type CheckStatus,
  getCheckTraits,
  isSkippedWithoutCause,
} from '../pure/check.ts';
import { type Explanation, selectChecksToExplain } from '../pure/report/explanations.ts';
import { type DisplaySection, groupChecksForDisplay } from '../pure/report/sections.ts';
import {
  formatInconclusiveAndSymptomCounts,
  getDisplayedStatus,
  listChecksNotRun,
} from './displayed-status.ts';
import { formatAdviceLines, formatFix, formatStatusMarker, formatValues } from './text-parts.ts';

interface Extras {
  readonly nextStep?: string | undefined;
  /** Gets no details, because the end of the report explains it. */
  readonly leadingCause?: Explanation | undefined;
  /** These get details even beside a failure. */
  readonly alwaysExplained?: readonly Check[];
}

const ID_COLUMN_WIDTH = 'linux-packet-filter'.length;

export function formatChecks(checks: readonly Check[], style: Style, extras: Extras = {}): string {
  return formatSections(groupChecksForDisplay(checks, []), style, extras);
}

/**
 * Formats a line for each check, details of the first failure, and a summary. If no check failed, the
 * details cover the warnings that have a fix.
 */
export function formatSections(
  displaySections: readonly DisplaySection[],
  style: Style,
  { nextStep, leadingCause, alwaysExplained = [] }: Extras = {},
): string {
  const checks = displaySections.flatMap((section) => section.checks);
  const sections = displaySections.map((section) =>
    [style.colour.bold(section.title), ...formatCheckLines(section.checks, style)].join('\n'),
  );

  const details = [...new Set([...selectChecksToExplain(checks), ...alwaysExplained])]
    .filter((check) => check !== leadingCause)
    .map((check) => formatCheckDetails(check, style));
  if (nextStep !== undefined)
    details.push(formatAdviceLines(`Next step: ${nextStep}`, style).join('\n'));

  return [...sections, ...details, formatSummary(checks, style)].join('\n\n');
}

/** Formats a line for each check. Consecutive checks that were skipped for the same reason share a line. */
function formatCheckLines(checks: readonly Check[], style: Style): string[] {
  return checks.flatMap((check, index) => {
    const reason = getSkipReason(check);
    if (reason === null) return [formatCheckLine(check, check.id, style)];

    const previous = checks[index - 1];
    if (previous && getSkipReason(previous) === reason) return [];

    const end = checks.findIndex(
      (other, otherIndex) => otherIndex > index && getSkipReason(other) !== reason,
    );
    const count = (end < 0 ? checks.length : end) - index;
    return [formatCheckLine(check, count > 1 ? `${count} checks` : check.id, style)];
  });
}

function getSkipReason({ status, outcome, message, because }: Check): string | null {
  return status === 'skip' ? `${outcome} ${message} ${because}` : null;
}

function formatCheckLine(check: Check, name: string, style: Style): string {
  const { message, because } = check;
  const status = getDisplayedStatus(check);
  const label = `  ${formatStatusMarker(status, style)} ${name.padEnd(ID_COLUMN_WIDTH)} `;
  const text = because ? `${withoutFullStop(message)} (caused by ${because})` : message;
  const line = wrapAfterLabel(label, escapeUnprintable(text), style);
  // Checks that only show a symptom of another failure are dimmed too, so that the root cause stands out.
  return status === 'skip' || because ? style.colour.dim(line) : line;
}

/** Formats a failure or warning with its expected value, its actual value and its fix. */
export function formatCheckDetails(
  check: Check,
  style: Style,
  failureTitle = 'First failure',
): string {
  const { colour } = style;
  const { id, status, message, remediation } = check;
  const heading =
    status === 'fail'
      ? colour.red(colour.bold(failureTitle))
      : colour.yellow(colour.bold(status === 'skip' ? 'Not checked' : 'Warning'));
  const asksToRunAgain = remediation && status === 'fail';
  return [
    `${heading}: ${id}`,
    wrapLine(`  ${escapeUnprintable(message)}`, style, 2),
    ...formatValues(check, style),
    ...(remediation ? [''] : []),
    ...formatFix(check, style),
    ...(asksToRunAgain ? ['  Then run doctor again to check for remaining problems.'] : []),
  ].join('\n');
}

function formatSummary(checks: readonly Check[], style: Style): string {
  const count = (status: CheckStatus) => checks.filter((check) => check.status === status).length;
  const failureCount = count('fail');
  const skippedChecks = listChecksNotRun(checks);
  const counts = [
    pluralize(failureCount, 'failure'),
    pluralize(count('warn'), 'warning'),
    `${count('pass')} passed`,
    ...formatInconclusiveAndSymptomCounts(checks),
    ...(skippedChecks.length > 0 ? [describeSkippedChecks(skippedChecks, checks)] : []),
  ];

  const line = wrapLine(counts.join(', '), style, 2);
  if (failureCount > 0) return style.colour.red(line);
  return count('skip') > 0 ? style.colour.yellow(line) : style.colour.green(line);
}

function describeSkippedChecks(skipped: readonly Check[], checks: readonly Check[]): string {
  const nodeOnlyCount = skipped.filter((check) =>
    wasSkippedForLackOfRootOnNode(check, checks),
  ).length;
  const partialHint =
    nodeOnlyCount > 0 ? ` (${nodeOnlyCount} of them can run only as root on a node)` : '';
  const hint = nodeOnlyCount === skipped.length ? ' (run doctor as root on a node)' : partialHint;
  return `${skipped.length} not checked${hint}`;
}

/** Returns whether a check was skipped only because `doctor` did not run as root on a node. */
function wasSkippedForLackOfRootOnNode(check: Check, checks: readonly Check[]): boolean {
  if (!isSkippedWithoutCause(check) || getCheckTraits(check.id).provider !== 'host') return false;
  if (check.isNotApplicable) return false;

  // On a node, a check can also be skipped for other reasons, such as a missing site file.
  const isOnNode = checks.some(
    ({ id, status }) => getCheckTraits(id).provider === 'host' && status !== 'skip',
  );
  return !isOnNode || check.requiresRoot === true;
}
