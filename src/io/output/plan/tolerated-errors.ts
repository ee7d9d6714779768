import type { Finding } from '../../../core/model/finding.ts';
import { pluralize } from '../../../util/wording.ts';
import { type Runtime, writeLine } from '../runtime.ts';

/**
 * Ends the output of a run that continued although its plan had errors. The line is never wrapped, so that `tail -1` shows all of it.
 * It goes to stderr if stdout holds a document.
 */
export function printToleratedErrors(
  findings: readonly Finding[],
  outputFormat: string,
  { stdout, stderr }: Runtime,
): void {
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length === 0) return;

  const rules = [...new Set(errors.map(({ rule }) => rule))].join(', ');
  const line = `The run continued despite ${pluralize(errors.length, 'error')} in the plan (${rules}).`;
  if (outputFormat === 'json') writeLine(stderr, line);
  else writeLine(stdout, `\n${line}`);
}
