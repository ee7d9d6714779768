import {
  type Check,
  type CheckStatus,
  findFirstFailure,
  isSkippedWithoutCause,
} from '../../doctor/check.ts';
import type { NextStep } from '../../doctor/derived/next-step.ts';
import type { Diagnosis } from '../../doctor/diagnose.ts';
import { buildPoolTable, POOL_TABLE_HEADER } from '../../doctor/pool-table.ts';
import { describeImpact, formatFixHeading } from '../../doctor/remediation.ts';
import { describeScope, formatScopeLines } from '../../doctor/scope-summary.ts';
import { groupChecksForDisplay } from '../../doctor/sections.ts';
import { isVerbatimLine } from '../../model/advice.ts';
import type { BigIp } from '../../site/site.ts';
import { pluralize, withoutFullStop } from '../../util/wording.ts';
import { escapeUnprintable, type Style } from '../terminal/style.ts';
import { formatTable } from '../terminal/table.ts';
import { wrapAfterLabel, wrapLine } from '../terminal/width.ts';
import { listBriefLines } from './brief-checks.ts';
import {
  type DisplayedStatus,
  formatInconclusiveAndSymptomCounts,
  getDisplayedStatus,
  listChecksNotRun,
} from './displayed-status.ts';

const ID_COLUMN_WIDTH = 'linux-packet-filter'.length;

const MAX_POOL_ROWS = 30;

const STATUS_MARKERS: Record<DisplayedStatus, readonly [unicode: string, ascii: string]> = {
  pass: ['✓', 'ok  '],
  warn: ['!', 'warn'],
  fail: ['✗', 'FAIL'],
  inconclusive: ['?', '?   '],
  skip: ['–', '-   '],
};

/**
 * Formats the text output of `doctor`: what was checked, the pools, the checks, and the verdict on the last line. In a terminal, the checks
 * are abridged unless `isVerbose` is set.
 */
export function formatDoctorReport(
  diagnosis: Diagnosis & NextStep,
  style: Style,
  isVerbose = false,
): string {
  const { checks, site, nextStep, verdict } = diagnosis;
  const isBrief = style.width !== null && !isVerbose;
  const { colour } = style;
  const paint = {
    verified: verdict.atRisk ? colour.yellow : colour.green,
    lost: colour.red,
    'not-verified': colour.yellow,
  }[verdict.traffic];
  const verdictLine = paint(wrapLine(escapeUnprintable(verdict.message), style, 2));
  const parts = [
    formatScope(diagnosis, style),
    formatPoolTable(diagnosis, style),
    isBrief
      ? formatBriefChecks(diagnosis, style)
      : formatChecks(checks, style, site.bigips, nextStep),
  ];
  const body = parts.filter((part) => part !== '').join('\n\n');
  return [body, verdictLine].join(isBrief ? '\n\n' : '\n');
}

/** Names the cluster and the BIG-IPs, so that a wrong context is noticed first. */
export function formatScope(diagnosis: Diagnosis, style: Style): string {
  const lines = formatScopeLines(describeScope(diagnosis));
  return lines
    .map(([label, text]) => wrapAfterLabel(`${label}: `.padEnd(9), escapeUnprintable(text), style))
    .join('\n');
}

function formatPoolTable(diagnosis: Diagnosis, style: Style): string {
  const { rows, notes } = buildPoolTable(diagnosis);
  const shownRows = rows.slice(0, MAX_POOL_ROWS).map(({ cells }) => cells);
  const priorities = { keys: ['POOL', 'PROBLEM'], spare: ['VIRTUAL SERVER'] };
  const omittedNote = `${pluralize(rows.length - shownRows.length, 'more pool')} with a problem. Use -o json to list all pools.`;
  const sentences = rows.length > shownRows.length ? [omittedNote, ...notes] : notes;
  return [
    ...(rows.length > 0 ? [formatTable(POOL_TABLE_HEADER, shownRows, style, priorities)] : []),
    ...sentences.map((note) => wrapLine(escapeUnprintable(note), style, 2)),
  ].join('\n');
}

/**
 * Formats a line for each check, details of the first failure, and a summary. If no check failed, the
 * details cover the warnings that have a fix.
 */
export function formatChecks(
  allChecks: readonly Check[],
  style: Style,
  bigips: readonly BigIp[] = [],
  nextStep?: string,
): string {
  const displaySections = groupChecksForDisplay(allChecks, bigips);
  const checks = displaySections.flatMap((section) => section.checks);
  const sections = displaySections.map((section) =>
    [style.colour.bold(section.title), ...formatCheckLines(section.checks, style)].join('\n'),
  );

  const details = selectChecksToExplain(checks).map((check) => formatCheckDetails(check, style));

  if (nextStep !== undefined) details.push(formatNextStep(nextStep, style));

  return [...sections, ...details, formatSummary(checks, style)].join('\n\n');
}

function selectChecksToExplain(checks: readonly Check[]): Check[] {
  const firstFailure = findFirstFailure(checks);
  if (firstFailure) return [firstFailure];
  return checks.filter(
    ({ status, remediation, advice }) => status === 'warn' && (remediation ?? advice),
  );
}

function formatBriefChecks(diagnosis: Diagnosis & NextStep, style: Style): string {
  const { site, nextStep, fixNotes } = diagnosis;
  const checks = groupChecksForDisplay(diagnosis.checks, site.bigips).flatMap(
    (section) => section.checks,
  );
  const explainedChecks = selectChecksToExplain(checks);

  const formatLine = (status: DisplayedStatus, text: string) =>
    wrapLine(`${formatStatusMarker(status, style)} ${text}`, style, 2);
  const explanations = explainedChecks.flatMap((check) => [
    formatLine(check.status, `${style.colour.bold(check.id)}: ${escapeUnprintable(check.message)}`),
    ...formatValues(check, style),
    ...formatFix(check, style),
  ]);
  const otherLines = listBriefLines(checks, explainedChecks).map(({ status, text, isMinor }) => {
    const line = formatLine(status, escapeUnprintable(text));
    return isMinor ? style.colour.dim(line) : line;
  });
  const noteLines = fixNotes?.flatMap((advice) => formatFix({ advice }, style)) ?? [];
  const nextStepLines = nextStep && !fixNotes ? [formatNextStep(nextStep, style)] : [];
  return [...explanations, ...noteLines, ...otherLines, ...nextStepLines].join('\n');
}

function formatNextStep(nextStep: string, style: Style): string {
  const lines = `Next step: ${nextStep}`.split('\n').map(escapeUnprintable);
  return lines.map((line) => (isVerbatimLine(line) ? line : wrapLine(line, style, 2))).join('\n');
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

export function formatStatusMarker(status: DisplayedStatus, { colour, unicode }: Style): string {
  const colours = {
    pass: colour.green,
    warn: colour.yellow,
    fail: colour.red,
    inconclusive: colour.yellow,
    skip: colour.dim,
  };
  return colours[status](STATUS_MARKERS[status][unicode ? 0 : 1]);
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
      : colour.yellow(colour.bold('Warning'));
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

function formatValues({ expected, found: actual }: Check, style: Style): string[] {
  const lines: string[] = [];
  if (expected !== undefined) {
    lines.push(wrapAfterLabel('  expected: ', escapeUnprintable(expected), style));
  }
  if (actual !== undefined) {
    lines.push(wrapAfterLabel('  found:    ', escapeUnprintable(actual), style));
  }
  return lines;
}

function formatFix(
  { remediation, advice }: Pick<Check, 'remediation' | 'advice'>,
  style: Style,
): string[] {
  const lines: string[] = [];
  if (remediation !== undefined) {
    const commands = remediation.commands.map(
      (command) => `    ${style.colour.bold(escapeUnprintable(command))}`,
    );
    const introduction = escapeUnprintable(formatFixHeading(remediation));
    lines.push(wrapLine(`  ${introduction}`, style, 2), ...commands);
    lines.push(
      wrapLine(`  Impact of the fix: ${escapeUnprintable(describeImpact(remediation))}`, style, 2),
    );
  }
  if (advice !== undefined) {
    for (const line of advice.split('\n').map(escapeUnprintable)) {
      lines.push(isVerbatimLine(line) ? `  ${line}` : wrapLine(`  ${line}`, style, 2));
    }
  }
  return lines;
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
  if (!isSkippedWithoutCause(check) || !/^(linux-|packets)/.test(check.id)) return false;

  // On a node, a check can also be skipped for other reasons, such as a missing site file.
  const isOnNode = checks.some(({ id, status }) => id.startsWith('linux-') && status !== 'skip');
  return !isOnNode || check.requiresRoot === true;
}
