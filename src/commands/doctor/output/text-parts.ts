/** Formats the parts that the full report and the abridged report share. */

import { isVerbatimLine } from '../../../core/model/advice.ts';
import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapAfterLabel, wrapLine } from '../../../io/output/terminal/width.ts';
import { type Check, findFirstFailure } from '../pure/check.ts';
import { describeImpact, formatFixHeading } from '../pure/fixes/remediation.ts';
import type { DisplayedStatus } from './displayed-status.ts';

const STATUS_MARKERS: Record<DisplayedStatus, readonly [unicode: string, ascii: string]> = {
  pass: ['✓', 'ok  '],
  warn: ['!', 'warn'],
  fail: ['✗', 'FAIL'],
  inconclusive: ['?', '?   '],
  skip: ['–', '-   '],
};

export function selectChecksToExplain(checks: readonly Check[]): Check[] {
  const firstFailure = findFirstFailure(checks);
  if (firstFailure) return [firstFailure];
  return checks.filter(
    ({ status, outcome, remediation, advice }) =>
      (status === 'warn' || (status === 'skip' && !outcome)) && (remediation ?? advice),
  );
}

export function formatNextStep(nextStep: string, style: Style): string {
  const lines = `Next step: ${nextStep}`.split('\n').map(escapeUnprintable);
  return lines.map((line) => (isVerbatimLine(line) ? line : wrapLine(line, style, 2))).join('\n');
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

export function formatValues({ expected, found: actual }: Check, style: Style): string[] {
  const lines: string[] = [];
  if (expected !== undefined) {
    lines.push(wrapAfterLabel('  expected: ', escapeUnprintable(expected), style));
  }
  if (actual !== undefined) {
    lines.push(wrapAfterLabel('  found:    ', escapeUnprintable(actual), style));
  }
  return lines;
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
  if (advice !== undefined) {
    for (const line of advice.split('\n').map(escapeUnprintable)) {
      lines.push(isVerbatimLine(line) ? `  ${line}` : wrapLine(`  ${line}`, style, 2));
    }
  }
  return lines;
}
