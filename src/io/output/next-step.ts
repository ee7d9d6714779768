import { type AdvisedCommand, asCommandLine } from '../../core/model/advice.ts';
import { type Runtime, writeLine } from './runtime.ts';
import { escapeUnprintable } from './terminal/style.ts';

/**
 * Prints a "Next:" hint as the last line of a command's output, if the output is a table on a terminal.
 *
 * @param explanation appended to the step as a shell comment
 */
export function printNextStep(
  runtime: Runtime,
  outputFormat: string,
  step: string | AdvisedCommand,
  explanation = '',
): void {
  if (!runtime.stdout.isTTY || outputFormat !== 'table') return;

  const text = typeof step === 'string' ? step : runtime.formatAdvice(asCommandLine(step));
  const comment = explanation === '' ? '' : `   # ${explanation}`;
  writeLine(runtime.stdout, `\n${escapeUnprintable(`Next: ${text}`)}${comment}`);
}
