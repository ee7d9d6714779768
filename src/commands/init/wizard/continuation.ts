import { asCommandLine, citeCommand } from '../../../core/model/advice.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { parseManagementUrl } from '../../../core/site/read-management.ts';
import { writeLine } from '../../../io/output/runtime.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { SECRET_MASK } from '../../../util/redact.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import type { Answers } from '../pure/answers.ts';
import { convertFlagsToAnswers, type InitOptions, shiftBigipIndex } from '../pure/options.ts';
import { parseRangeBounds, RANGE_INPUTS } from '../pure/range-input.ts';
import type { WizardContext } from './context.ts';
import type { Interview } from './interview.ts';

/**
 * Runs the prompts of `init`. If the user presses Ctrl-C, it prints a command line that resumes with
 * the values entered so far, and rethrows the interruption.
 *
 * @param existingCount the number of BIG-IPs that the site file already has
 */
export async function runResumableInterview(
  interview: Interview,
  flags: InitOptions,
  existingCount: number,
  { runtime, optionNames }: WizardContext,
): Promise<Answers> {
  try {
    return await interview.run();
  } catch (error) {
    const isInterrupted = error instanceof CliError && error.exit === EXIT.interrupted;
    const { promptedAnswers } = interview;
    if (isInterrupted && promptedAnswers.size > 0) {
      const args = formatResumeArguments(promptedAnswers, flags, existingCount, optionNames);
      const command = runtime.formatAdvice(asCommandLine(citeCommand('init', ...args)));
      writeLine(
        runtime.stderr,
        `To resume with the values entered so far, run:\n  ${escapeUnprintable(command)}`,
      );
    }
    throw error;
  }
}

function formatResumeArguments(
  promptedAnswers: Answers,
  flags: InitOptions,
  existingCount: number,
  optionNames: readonly string[],
): string[] {
  // In flags, index 0 is the first new BIG-IP. In prompts, it is the first BIG-IP in the site file.
  const answers = convertFlagsToAnswers(flags);
  for (const [id, value] of promptedAnswers)
    answers.set(shiftBigipIndex(id, -existingCount), value);
  const correctedName = answers.get('other-name');
  if (correctedName) answers.set('name', correctedName);
  // Only a new site has a name among its answers. For an existing file, a range flag would make the resumed run replace that file.
  if (answers.has('name')) convertRangesToFlags(answers);

  const siteFlags = [...answers]
    .filter(([id, value]) => optionNames.includes(id) && value !== '')
    .map(([id, value]) => formatShellOption(id, value));
  if (answers.get('cis') === 'no') siteFlags.push('--without-cis');
  if (answers.get('bigips.0') === 'none') siteFlags.push('--without-bigip');
  return [...siteFlags, ...formatBigipFlags(answers)];
}

function convertRangesToFlags(answers: Map<string, string>): void {
  for (const family of [4, 6] as const) {
    const { id, flags } = RANGE_INPUTS[family];
    const [first, last] = parseRangeBounds(family, answers.get(id) ?? '') ?? [];
    if (first && last) answers.set(flags[0], first).set(flags[1], last);
  }
}

function formatBigipFlags(answers: Answers): readonly string[] {
  const bigipFlags: string[] = [];
  for (let index = 0; ; index++) {
    // `init` does not ask which BIG-IP to add first if only a new one is possible.
    const selection = answers.get(`bigips.${index}`) ?? (index === 0 ? 'new' : '');
    const isHaPeer = selection.startsWith('https:');
    // No flag can select a BIG-IP by its existing lease in etcd, so the resumed run prompts for that BIG-IP again.
    if (selection !== 'new' && !isHaPeer) return bigipFlags;

    const fields = [...answers].flatMap(([id, value]) => {
      const [, idIndex, key] = id.split('.');
      const isOfThisBigip = idIndex === String(index) && key !== undefined;
      return isOfThisBigip && value !== '' ? [[key, value] as const] : [];
    });
    const { management, ...otherFields } = Object.fromEntries(fields);
    const url = management ?? (isHaPeer ? selection : undefined);
    const pairs = Object.entries(otherFields).map(([key, value]) => `${key}=${value}`);
    const parts = url === undefined ? pairs : [maskInvalidAddress(url), ...pairs];
    if (parts.length > 0) bigipFlags.push(formatShellOption('bigip', parts.join(',')));
  }
}

/** Masks an invalid management address, because it may contain a password. A flag's address is not validated until its question comes up. */
function maskInvalidAddress(address: string): string {
  return parseManagementUrl(address) === null ? `url=${SECRET_MASK}` : address;
}
