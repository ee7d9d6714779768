/** Defines the result of `validate`, and the helpers that all of its output formats share. */

import type { FileFinding, Severity } from '../../../core/model/finding.ts';
import type { CheckedDocument } from '../../../core/validate/document.ts';
import { escapeUnprintable, escapeUnprintableLines } from '../../../util/printable.ts';
import { docsPageUrl } from '../../../util/project.ts';
import type { LineIndex, Span } from '../../../util/syntax/ast.ts';
import { withFullStop } from '../../../util/wording.ts';

/** What is known only about a file that could be read. */
type FileDetail =
  'configs' | 'notes' | 'addCommand' | 'inKubernetes' | 'omittedChecks' | 'isUnchecked';

export interface ValidatedFile
  extends Pick<CheckedDocument, 'kind' | 'findings' | 'ignored'>,
    Partial<Pick<CheckedDocument, FileDetail | 'isStdin'>> {
  /** The file name as the user typed it, or as it was found in a folder. */
  readonly file: string;
  /** The path for CI reports. It is relative to the checkout, or absolute if the file is outside the checkout. */
  readonly path: string;
  /** Null if the file could not be read. */
  readonly lines: LineIndex | null;
}

/** A line at which flannel may get a config that was not checked. It is neither an error nor a warning. */
export interface UncheckedLine {
  readonly file: string;
  readonly line: number;
  readonly reason: string;
}

export interface ValidationResult {
  /** The unchecked lines of the validated and the skipped files. */
  readonly uncheckedLines?: readonly UncheckedLine[];
  readonly files: readonly ValidatedFile[];
  /** Findings about the command line rather than about a file. */
  readonly notices: readonly FileFinding[];
  /** The number of files that `--fix` changed. */
  readonly fixed: number;
  /** The number of files that `--fix` would have changed, in a dry run. */
  readonly fixable: number;
  /** The number of files that were found in folders but not checked. */
  readonly skipped: number;
  /** The number of files that were skipped because nothing in them could be checked, as in a template. */
  readonly templates?: number;
  /** The number of files that were skipped because they are too large to be a config. */
  readonly large?: number;
}

/** A range of text in a file. Lines and columns start at 1, and `endColumn` is exclusive. */
export interface SourceRegion {
  readonly startLine: number;
  readonly startColumn: number;
  readonly endLine: number;
  readonly endColumn: number;
}

/** Counts files and findings. The property names appear in JSON output, and must not change. */
export function summarizeValidation({ files, notices, fixed, fixable, skipped }: ValidationResult) {
  const findings = [...files.flatMap((file) => file.findings), ...notices];
  const count = (severity: Severity) =>
    findings.filter((finding) => finding.severity === severity).length;
  return {
    files: files.length,
    invalid: files.filter((file) => !isFreeOfErrors(file)).length,
    errors: count('error'),
    warnings: count('warning'),
    ignored: files.flatMap(({ ignored }) => ignored).length,
    mended: fixed,
    mendable: fixable,
    skipped,
  };
}

export function isFreeOfErrors(result: { readonly findings: readonly FileFinding[] }): boolean {
  return result.findings.every(({ severity }) => severity !== 'error');
}

export function ruleDocsUrl(rule: string): string {
  return docsPageUrl(`reference/rules.md#${rule}`);
}

/** Returns the lines and columns of a finding, or null if it has no position in a file. */
export function findFindingRegion(
  { span }: FileFinding,
  lines: LineIndex | null,
): SourceRegion | null {
  return lines === null || span === undefined ? null : spanToRegion(span, lines);
}

/** Converts character offsets to lines and columns. */
export function spanToRegion(span: Span, lines: LineIndex): SourceRegion {
  const start = lines.at(span.start);
  const end = lines.at(span.end);
  return {
    startLine: start.line,
    startColumn: start.column,
    endLine: end.line,
    endColumn: end.column,
  };
}

/** Joins the message and the fix of a finding into consecutive sentences. */
export function formatMessageWithFix({ message, fix }: FileFinding): string {
  return fix === undefined ? message : `${withFullStop(message)} ${fix}`;
}

/** Like `formatMessageWithFix`, but escapes control characters. Only the line breaks of the fix remain. */
export function formatPrintableMessageWithFix(finding: FileFinding): string {
  const message = escapeUnprintable(finding.message);
  return escapeUnprintableLines(formatMessageWithFix({ ...finding, message }));
}

/** Moves errors before warnings, because GitHub shows only a limited number of annotations and code scanning results. */
export function sortErrorsFirst<T>(items: readonly T[], getSeverity: (item: T) => Severity): T[] {
  const isError = (item: T) => getSeverity(item) === 'error';
  return [...items.filter(isError), ...items.filter((item) => !isError(item))];
}
