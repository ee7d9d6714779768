import { formatFileFinding } from '../../../io/output/file-findings.ts';
import type { AdviceStyle, Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { MAX_CONFIG_MIB } from '../../../util/syntax/ast.ts';
import { pluralize } from '../../../util/wording.ts';
import { describeOmittedChecks, describeUncheckedLines } from './omitted-checks.ts';
import { summarizeValidation, type ValidationResult } from './report.ts';

/** Formats the text output of `validate`: each finding with its source line, followed by a summary. */
export function formatTextReport(validation: ValidationResult, style: AdviceStyle): string {
  const { files, notices } = validation;
  const notes = describeUncheckedLines(validation).map((note) => wrapLine(note, style, 4));
  const summaryLines = formatValidationSummary(validation, style).split('\n');
  return [
    ...files.flatMap(({ file, findings, lines }) =>
      findings.map((finding) => formatFileFinding(file, finding, lines, style)),
    ),
    ...notes,
    ...notices.map((notice) => formatFileFinding(null, notice, null, style)),
    ...summaryLines.map((line) => wrapLine(line, style, 2)),
    '',
  ].join('\n');
}

/** Formats the summary, which counts the files and findings, and says what was not checked. `--live` adds lines about etcd. */
export function formatValidationSummary(validation: ValidationResult, style: Style): string {
  const counts = formatCounts(validation, style);
  const omissions = describeOmittedChecks(validation);
  const summary = omissions.length === 0 ? counts : `${counts}. ${omissions.join(' ')}`;
  const etcdNotes = validation.files.flatMap(({ notes = [] }) => notes);
  return [summary, ...etcdNotes.map(escapeUnprintable)].join('\n');
}

/** Says how many errors `--fix` cannot correct. Returns null if there are none. */
export function describeUnfixedErrors({ files }: ValidationResult, isLive = false): string | null {
  const count = files
    .flatMap(({ findings }) => findings)
    .filter(({ severity, edits }) => severity === 'error' && edits === undefined).length;
  if (count === 0) return null;
  // A range that `--live` has declined to write is no safer if the user copies it.
  const action = isLive ? 'Follow the advice' : 'Make the changes manually';
  return `--fix cannot correct ${pluralize(count, 'error')} above. ${action}, and run the command again.`;
}

function formatCounts(validation: ValidationResult, style: Style): string {
  const counts = summarizeValidation(validation);
  const { files, warnings, ignored, skipped } = counts;
  const { fixed, fixable } = validation;
  const result = [
    formatVerdict(counts, style),
    pluralize(warnings, 'warning'),
    ...(ignored > 0 ? [`${ignored} ignored`] : []),
    ...(fixed > 0 ? [`${fixed} fixed`] : []),
    ...(fixable > 0 ? [`${fixable} can be fixed`] : []),
  ].join(', ');

  if (skipped === 0) return `${pluralize(files, 'file')} checked, ${result}`;
  return `${pluralize(files + skipped, 'file')} found, ${describeSkippedFiles(validation)}, ${files} checked, ${result}`;
}

function formatVerdict(
  { files, invalid, errors }: ReturnType<typeof summarizeValidation>,
  { colour }: Style,
): string {
  if (files === 0) return colour.red('nothing to check');
  if (invalid > 0) return `${colour.red(`${invalid} invalid`)}: ${pluralize(errors, 'error')}`;
  return `${colour.green('all valid')}${errors > 0 ? `, ${pluralize(errors, 'error')}` : ''}`;
}

function describeSkippedFiles({ skipped, templates = 0, large = 0 }: ValidationResult): string {
  const reasons = [
    ...(templates > 0 ? [`${templates} not checked`] : []),
    ...(large > 0 ? [`${large} larger than ${MAX_CONFIG_MIB} MiB`] : []),
  ];
  return `${skipped} skipped${reasons.length > 0 ? ` (${reasons.join(', ')})` : ''}`;
}
