/** Formats the parts that the full report and the abridged report share. */

import { isVerbatimLine } from '../../../core/model/advice.ts';
import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapAfterLabel, wrapLine } from '../../../io/output/terminal/width.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { Check } from '../pure/check.ts';
import { describeImpact, formatFixHeading } from '../pure/fixes/remediation.ts';
import type { Explanation } from '../pure/report/explanations.ts';
import type { DisplayedStatus } from './displayed-status.ts';

const MAX_NAMES = 30;

const STATUS_MARKERS: Record<DisplayedStatus, readonly [unicode: string, ascii: string]> = {
  pass: ['✓', 'ok  '],
  warn: ['!', 'warn'],
  fail: ['✗', 'FAIL'],
  inconclusive: ['?', '?   '],
  skip: ['–', '-   '],
};

/** Wraps the prose of a text, but not its commands. */
export function formatAdviceLines(advice: string, style: Style, indent = ''): string[] {
  return advice
    .split('\n')
    .map(escapeUnprintable)
    .map((line) => (isVerbatimLine(line) ? indent + line : wrapLine(indent + line, style, 2)));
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

/** Formats the applications that a cause affects, or the values that a check has compared. */
export function formatValues(explanation: Explanation, style: Style): string[] {
  if ('names' in explanation) {
    const names = escapeUnprintable(truncatedList(explanation.names, MAX_NAMES));
    return [wrapLine(`  ${explanation.effect}: ${names}`, style, 2)];
  }

  const formatValue = (label: string, value: string | undefined) =>
    value === undefined ? [] : [wrapAfterLabel(label, escapeUnprintable(value), style)];
  const { expected, found } = explanation;
  return [...formatValue('  expected: ', expected), ...formatValue('  found:    ', found)];
}

/** Formats a problem with its fix, as an item of the abridged report. */
export function formatExplanation(explanation: Explanation, style: Style): string[] {
  const { id, status, message } = explanation;
  const heading = `${formatStatusMarker(status, style)} ${style.colour.bold(id)}: ${escapeUnprintable(message)}`;
  return [
    wrapLine(heading, style, 2),
    ...formatValues(explanation, style),
    ...formatFix(explanation, style),
  ];
}

export function formatFix(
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
  return advice === undefined ? lines : [...lines, ...formatAdviceLines(advice, style, '  ')];
}
