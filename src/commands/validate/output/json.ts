import type { FileFinding } from '../../../core/model/finding.ts';
import { formatJson } from '../../../io/output/formats/json-yaml.ts';
import type { LineIndex } from '../../../util/syntax/ast.ts';
import {
  findFindingRegion,
  isFreeOfErrors,
  ruleDocsUrl,
  summarizeValidation,
  type ValidationResult,
} from './report.ts';

/** Formats the results of `validate` as one JSON document that covers all files. */
export function formatJsonReport(validation: ValidationResult): string {
  const { files, notices } = validation;
  const document = {
    files: files.map((file) => ({
      file: file.file,
      kind: file.kind,
      valid: isFreeOfErrors(file),
      problems: file.findings.map((finding) => findingToJson(finding, file.lines)),
      ignored: file.ignored.map(({ finding, reason }) => ({
        ...findingToJson(finding, file.lines),
        reason,
      })),
    })),
    valid: files.every(isFreeOfErrors) && isFreeOfErrors({ findings: notices }),
    summary: summarizeValidation(validation),
    problems: notices.map((notice) => findingToJson(notice, null)),
    unchecked: validation.uncheckedLines ?? [],
    live: files[0]?.notes,
  };
  return `${formatJson(document, 2)}\n`;
}

function findingToJson(finding: FileFinding, lines: LineIndex | null) {
  const region = findFindingRegion(finding, lines);
  return {
    rule: finding.rule,
    severity: finding.severity,
    message: finding.message,
    path: finding.path,
    line: region?.startLine ?? null,
    column: region?.startColumn ?? null,
    endLine: region?.endLine ?? null,
    endColumn: region?.endColumn ?? null,
    fix: finding.fix ?? null,
    help: ruleDocsUrl(finding.rule),
  };
}
