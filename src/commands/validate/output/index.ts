import type { AdviceStyle } from '../../../io/output/terminal/style.ts';
import { formatGithubReport } from './github.ts';
import { formatJsonReport } from './json.ts';
import { formatJunitReport } from './junit.ts';
import type { ValidationResult } from './report.ts';
import { formatTextReport } from './text.ts';

type ReportFormatter = (
  validation: ValidationResult,
  style: AdviceStyle,
) => string | Promise<string>;

/** Maps each output format of `validate` to its formatter. */
export const REPORT_FORMATTERS = {
  text: formatTextReport,
  json: formatJsonReport,
  // The SARIF module is loaded on demand because it contains the help text of every rule.
  sarif: async (validation) => (await import('./sarif.ts')).formatSarifReport(validation),
  junit: formatJunitReport,
  github: formatGithubReport,
} as const satisfies Readonly<Record<string, ReportFormatter>>;
