import { renderAdviceIn } from '../../../core/model/advice.ts';
import { formatErrorWithFix } from '../../../core/model/errors.ts';
import { writeDocument } from '../../../io/output/formats/json-yaml.ts';
import { describeReadError, mergeReadFailures } from '../../../io/output/plan/read-errors.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';
import { escapeUnprintable, escapeUnprintableLines } from '../../../util/printable.ts';
import { type BigipListEntry, bigipListToJson, formatBigipList } from './bigips.ts';

/** Prints the state of each BIG-IP. Errors for BIG-IPs that could not be read go to standard error. */
export async function printBigipList(
  bigips: readonly BigipListEntry[],
  format: 'table' | 'json' | 'yaml',
  { stdout, stderr, env, formatAdvice }: Runtime,
): Promise<void> {
  if (format === 'table') {
    const text = formatBigipList(bigips, detectStyle(stdout, env));
    if (text !== '') writeLine(stdout, text);
  } else {
    await writeDocument(stdout, format, renderAdviceIn(bigipListToJson(bigips), formatAdvice));
  }

  const failures = bigips.flatMap((bigip) =>
    'error' in bigip ? [{ providerName: bigip.name, location: bigip.url, error: bigip.error }] : [],
  );
  for (const readError of mergeReadFailures(failures)) {
    const message = escapeUnprintable(describeReadError(readError));
    const text = formatErrorWithFix({ message, fix: readError.error.fix });
    writeLine(stderr, `error: ${escapeUnprintableLines(formatAdvice(text))}`);
  }
}
