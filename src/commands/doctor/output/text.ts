import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { formatTable } from '../../../io/output/terminal/table.ts';
import { wrapAfterLabel, wrapLine } from '../../../io/output/terminal/width.ts';
import { pluralize } from '../../../util/wording.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { groupByCause } from '../pure/report/cause-groups.ts';
import { findLeadingCause } from '../pure/report/explanations.ts';
import { buildPoolTable, POOL_TABLE_HEADER } from '../pure/report/pool-table.ts';
import { describeScope, formatScopeLines } from '../pure/report/scope-summary.ts';
import { listDisplaySections } from '../pure/report/sections.ts';
import { formatBriefChecks } from './text-brief.ts';
import { formatEnding, formatVerdict } from './text-ending.ts';
import { formatSections } from './text-full.ts';

const MAX_POOL_ROWS = 30;

/**
 * Formats the text output of `doctor`: what was checked, the pools, the checks, and the verdict. In a pipe, the verdict is the last line.
 * In a terminal, the leading cause follows it, and the checks are abridged unless `isVerbose` is set.
 */
export function formatDoctorReport(diagnosis: Diagnosis, style: Style, isVerbose = false): string {
  const { nextStep, verdict } = diagnosis;
  const sections = listDisplaySections(diagnosis);
  const checks = sections.flatMap((section) => section.checks);
  const isBrief = isBriefReport(style, isVerbose);
  const grouped = isBrief ? groupByCause(diagnosis) : null;
  const joinWithHead = (...parts: readonly string[]) =>
    [
      formatScope(diagnosis, style),
      formatPoolTable(diagnosis, style, { omitsRows: grouped !== null }),
      ...parts,
    ]
      .filter((part) => part !== '')
      .join('\n\n');

  if (style.width === null) {
    const verdictLine = formatVerdict(verdict.message, diagnosis, style);
    return `${joinWithHead(formatSections(sections, style, { nextStep }))}\n${verdictLine}`;
  }

  const leadingCause = findLeadingCause(diagnosis, checks, grouped);
  return joinWithHead(
    isBrief
      ? formatBriefChecks(checks, grouped, leadingCause, style)
      : formatSections(sections, style, { leadingCause }),
    formatEnding(diagnosis, leadingCause, style),
  );
}

export function isBriefReport({ width }: Style, isVerbose: boolean): boolean {
  return width !== null && !isVerbose;
}

/** Names the cluster and the BIG-IPs, so that a wrong context is noticed first. */
export function formatScope(diagnosis: Diagnosis, style: Style): string {
  const lines = formatScopeLines(describeScope(diagnosis));
  return lines
    .map(([label, text]) => wrapAfterLabel(`${label}: `.padEnd(9), escapeUnprintable(text), style))
    .join('\n');
}

function formatPoolTable(
  diagnosis: Diagnosis,
  style: Style,
  { omitsRows }: { readonly omitsRows: boolean },
): string {
  const { rows: allRows, notes } = buildPoolTable(diagnosis);
  const rows = omitsRows ? [] : allRows;
  const shownRows = rows.slice(0, MAX_POOL_ROWS).map(({ cells }) => cells);
  const priorities = { keys: ['POOL', 'PROBLEM'], spare: ['VIRTUAL SERVER'] };
  const omittedNote = `${pluralize(rows.length - shownRows.length, 'more pool')} with a problem. Use -o json to list all pools.`;
  const sentences = rows.length > shownRows.length ? [omittedNote, ...notes] : notes;
  return [
    ...(rows.length > 0 ? [formatTable(POOL_TABLE_HEADER, shownRows, style, priorities)] : []),
    ...sentences.map((note) => wrapLine(escapeUnprintable(note), style, 2)),
  ].join('\n');
}
