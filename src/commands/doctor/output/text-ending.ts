// The last screen of a report in a terminal is enough to act: it says what is down, why, and what to type.

import { isVerbatimLine } from '../../../core/model/advice.ts';
import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { displayWidth, wrapLine } from '../../../io/output/terminal/width.ts';
import { withFullStop } from '../../../util/wording.ts';
import type { Check } from '../pure/check.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { describeImpact, formatFixHeading } from '../pure/fixes/remediation.ts';
import type { Explanation } from '../pure/report/explanations.ts';
import { listDownApplications } from '../pure/verdict/verdict-evidence.ts';
import { formatExplanation, formatValues } from './text-parts.ts';

/** A screen has 24 rows, of which the shell's prompt takes one. */
const MAX_ROWS = 23;

/** Formats the verdict, the leading cause with its fix, and the next step. A fix that is too long for the screen comes first. */
export function formatEnding(
  diagnosis: Diagnosis,
  cause: Explanation | undefined,
  style: Style,
): string {
  const { verdict } = diagnosis;
  const nextStep = diagnosis.nextStep?.trim();
  const nextStepLines = nextStep ? formatText(nextStep, style) : [];
  if (cause === undefined)
    return joinParagraphs([formatVerdict(verdict.fullStatement, diagnosis, style)], nextStepLines);

  const statement = [formatVerdict(verdict.statement, diagnosis, style)];
  const ending = joinParagraphs(statement, formatCause(cause, style), nextStepLines);
  if (countRows(ending, style) <= MAX_ROWS) return ending;

  const pointer = `${withFullStop(escapeUnprintable(cause.message))} What to do is printed directly above.`;
  return joinParagraphs(
    [...formatExplanation(cause, style), ...nextStepLines],
    statement,
    formatText(pointer, style),
  );
}

export function formatVerdict(text: string, diagnosis: Diagnosis, style: Style): string {
  const { colour } = style;
  const { traffic, atRisk } = diagnosis.verdict;
  const needsAttention = atRisk || listDownApplications(diagnosis).length > 0;
  const paint = {
    verified: needsAttention ? colour.yellow : colour.green,
    lost: colour.red,
    'not-verified': colour.yellow,
  }[traffic];
  return paint(wrapLine(escapeUnprintable(text), style, 2));
}

/** The fix continues the paragraph of the message, unless values stand between them. */
function formatCause(cause: Explanation, style: Style): string[] {
  const message = withFullStop(escapeUnprintable(cause.message));
  const values = formatValues(cause, style);
  const fix = describeFix(cause);
  if (values.length === 0) return formatText(`${message} ${fix}`.trim(), style);
  return [...formatText(message, style), ...values, ...(fix ? formatText(fix, style) : [])];
}

/** Only commands are indented, so that they stand out from wrapped prose. */
function formatText(text: string, style: Style): string[] {
  return text
    .split('\n')
    .map(escapeUnprintable)
    .map((line) => (isVerbatimLine(line) ? style.colour.bold(line) : wrapLine(line, style, 0)));
}

function describeFix({ remediation, advice }: Pick<Check, 'remediation' | 'advice'>): string {
  if (remediation === undefined) return advice ?? '';
  const isDisruptive = remediation.interrupts !== 'nothing';
  const lines = [
    formatFixHeading(remediation),
    ...remediation.commands.map((command) => `  ${command}`),
    ...(isDisruptive ? [`Impact of the fix: ${describeImpact(remediation)}`] : []),
  ];
  return [...lines.map(escapeUnprintable), ...(advice ? [advice] : [])].join('\n');
}

function joinParagraphs(...paragraphs: readonly (readonly string[])[]): string {
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

/** Commands are never wrapped, so a long one takes several rows. */
function countRows(text: string, { width }: Style): number {
  const countRowsOfLine = (line: string) =>
    Math.ceil(displayWidth(line) / (width ?? Infinity)) || 1;
  return text.split('\n').reduce((sum, line) => sum + countRowsOfLine(line), 0);
}
