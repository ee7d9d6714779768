import { advise, citeCommand, renderAdviceIn } from '../../../core/model/advice.ts';
import { CliError, EXIT, type ExitCode, formatErrorWithFix } from '../../../core/model/errors.ts';
import { checkDocument } from '../../../core/validate/document.ts';
import { replaceFileIfUnchanged } from '../../../io/files/replace-file.ts';
import { readTextInput, VERBATIM_CONFIG_FILE } from '../../../io/files/text-file.ts';
import { formatFileFinding } from '../../../io/output/file-findings.ts';
import { writeDocument } from '../../../io/output/formats/json-yaml.ts';
import { formatUnifiedDiff } from '../../../io/output/formats/unified-diff.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { askConfirmation, reportDeclined } from '../../../io/output/terminal/ask.ts';
import {
  detectAdviceStyle,
  detectStyle,
  escapeUnprintable,
} from '../../../io/output/terminal/style.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import { applyFieldUpdates } from '../pure/fill.ts';
import {
  type BigipFillResult,
  type FillProviders,
  readFieldUpdates,
} from './read-field-updates.ts';

interface FillOptions {
  readonly file: string;
  /** The names of the BIG-IPs to fill in. The default is all of them. */
  readonly bigips?: readonly string[] | undefined;
  /** A file with tmsh output, to use instead of connecting to the BIG-IP. */
  readonly tmshOutput?: string | undefined;
  readonly yes?: boolean | undefined;
  readonly output: 'table' | 'json';
}

/**
 * Runs `init fill`: copies the addresses and MACs of the BIG-IPs' tunnels into the site file. Missing
 * values are added without confirmation, but replacing a value requires it.
 */
export async function fillSiteFile(
  flags: FillOptions,
  runtime: Runtime,
  providers: FillProviders,
): Promise<ExitCode> {
  const { file, bigips = [], tmshOutput } = flags;
  const text = await readTextInput(file, runtime, VERBATIM_CONFIG_FILE);
  const results = await readFieldUpdates(text, file, bigips, tmshOutput, runtime, providers);
  const newText = results.reduce(
    (edited, result) => applyUpdatesToSiteText(result, edited, file),
    text,
  );

  const stream = flags.output === 'json' ? runtime.stderr : runtime.stdout;
  const hasFailures = results.some(({ error }) => error !== null);
  const exitCode = hasFailures ? EXIT.failed : EXIT.done;
  if (newText === text) {
    if (!hasFailures)
      writeLine(stream, escapeUnprintable(`No changes. ${file} already matches the BIG-IPs.`));
    await reportOutcome(hasFailures ? 'failed' : 'in-sync', results, flags, runtime);
    return exitCode;
  }

  stream.write(formatUnifiedDiff(file, text, newText, detectStyle(stream, runtime.env)));
  const replacesValues = results.some(({ fills }) => fills.some(({ before }) => before !== null));
  const needsConfirmation = replacesValues && !flags.yes;
  if (
    needsConfirmation &&
    !(await askConfirmation(runtime, `Replace these values in ${file}?`, 'Pass --yes to confirm.'))
  ) {
    await reportOutcome('declined', results, flags, runtime);
    return reportDeclined('replaced', runtime);
  }

  await runtime.whileWriting(() => replaceFileIfUnchanged(file, runtime.cwd, text, newText));
  writeLine(stream, escapeUnprintable(`Wrote ${file}`));
  await reportOutcome(hasFailures ? 'partial' : 'applied', results, flags, runtime);
  validateWrittenFile(newText, file, runtime);
  const nextCommand = citeCommand('diff', formatShellOption('file', file));
  printNextStep(runtime, flags.output, nextCommand, 'preview the changes');
  return exitCode;
}

function applyUpdatesToSiteText(result: BigipFillResult, text: string, file: string): string {
  const { name, index, fills: updates } = result;
  const newText = applyFieldUpdates(text, file, index, updates);
  if (newText !== null) return newText;

  const fields = updates.map(({ key, after }) => `${key}: ${after}`).join(', ');
  throw new CliError(`Cannot edit ${file} automatically because of its formatting.`, {
    fix: `Set ${fields} for ${name} in the site file.`,
  });
}

/** Prints an error for each BIG-IP that could not be read, and the JSON document if it was requested. */
async function reportOutcome(
  outcome: string,
  results: readonly BigipFillResult[],
  { file, output }: FillOptions,
  runtime: Runtime,
): Promise<void> {
  for (const { name, error } of results) {
    if (error === null) continue;
    const message = escapeUnprintable(`${name}: ${error.message}`);
    writeAdvice(
      runtime.stderr,
      advise`error: ${formatErrorWithFix({ message, fix: error.fix })}`,
      runtime,
    );
  }
  if (output !== 'json') return;

  const units = results.map(({ name, error, fills }) => ({
    name,
    ...(error === null ? {} : { error: formatErrorWithFix(error) }),
    changes: fills,
  }));
  const document = renderAdviceIn({ outcome, file, units }, runtime.formatAdvice);
  await writeDocument(runtime.stdout, 'json', document);
}

/** Prints the findings for the updated site file, and throws if the file is still invalid. */
function validateWrittenFile(text: string, file: string, runtime: Runtime): void {
  const { stderr } = runtime;
  const { site, findings, lines } = checkDocument(text, file);
  const style = detectAdviceStyle(stderr, runtime);
  for (const finding of findings) writeLine(stderr, formatFileFinding(file, finding, lines, style));
  if (site === null) {
    throw new CliError(`${file} was updated, but it is still invalid.`, { exit: EXIT.invalid });
  }
}
