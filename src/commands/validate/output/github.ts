import type { FileFinding } from '../../../core/model/finding.ts';
import { type AdviceStyle, escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { describeUncheckedLines } from './omitted-checks.ts';
import {
  findFindingRegion,
  formatPrintableMessageWithFix,
  sortErrorsFirst,
  type ValidatedFile,
  type ValidationResult,
} from './report.ts';
import { formatValidationSummary } from './text.ts';

/** Formats the results of `validate` as GitHub Actions workflow commands, which GitHub shows as annotations. */
export function formatGithubReport(validation: ValidationResult, style: AdviceStyle): string {
  const { files, notices } = validation;
  const fileFindings = files.flatMap((file) => file.findings.map((finding) => ({ finding, file })));
  const sortedFindings = sortErrorsFirst(fileFindings, ({ finding }) => finding.severity);
  return [
    ...sortedFindings.map(({ finding, file }) => formatWorkflowCommand(finding, file)),
    ...notices.map((notice) => formatWorkflowCommand(notice, null)),
    ...describeUncheckedLines(validation).map((note) => `::notice::${escapeData(note)}`),
    formatValidationSummary(validation, style),
    '',
  ].join('\n');
}

function formatWorkflowCommand(finding: FileFinding, file: ValidatedFile | null): string {
  const region = file && findFindingRegion(finding, file.lines);
  const isSingleLine = region?.startLine === region?.endLine;
  const properties: Record<string, string | number> = {
    ...(file ? { file: file.path } : {}),
    ...(region ? { line: region.startLine, endLine: region.endLine } : {}),
    // GitHub accepts columns only for an annotation on a single line.
    ...(region && isSingleLine ? { col: region.startColumn, endColumn: region.endColumn } : {}),
    title: finding.rule,
  };

  const assignments = Object.entries(properties).map(
    ([name, value]) => `${name}=${escapeProperty(value)}`,
  );
  const message = escapeData(formatPrintableMessageWithFix(finding));
  return `::${finding.severity} ${assignments.join(',')}::${message}`;
}

function escapeData(text: string): string {
  return text.replaceAll('%', '%25').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
}

/** In a property value, the separators of the workflow command must also be escaped. */
function escapeProperty(value: string | number): string {
  return escapeUnprintable(escapeData(String(value)))
    .replaceAll(':', '%3A')
    .replaceAll(',', '%2C');
}
