import { isVerbatimLine } from '../../../core/model/advice.ts';
import { CliError, EXIT, type ExitCode, usageError } from '../../../core/model/errors.ts';
import { canPrompt, type Runtime } from '../runtime.ts';
import { withProgressHidden } from './progress.ts';
import { detectStyle, escapeUnprintable, escapeUnprintableLines } from './style.ts';
import { displayWidth, wrapLine } from './width.ts';

/** Overrides the symbols of the Inquirer prompt library. */
interface Theme {
  readonly prefix?: { readonly idle: string; readonly done: string };
  readonly icon?: { readonly cursor: string };
}

const ASCII_THEME: Theme = { prefix: { idle: '?', done: '*' }, icon: { cursor: '>' } };

/** The number of columns that a prompt leaves for the input. An IPv4 subnet or a MAC address fits. */
const INPUT_WIDTH = 18;

/** Inquirer puts a symbol and a space before a message, a choice and an error. Continuation lines are indented to match. */
const INDENT = '  ';

interface TextQuestion {
  readonly message: string;
  /** The default value, which is used if the user only presses Enter. */
  readonly initial?: string | undefined;
  /** Returns an error message for the trimmed input, or null if the input is valid. */
  check(text: string): Promise<string | null>;
}

/**
 * The last queued prompt on each terminal. Prompts are queued because etcd and the BIG-IPs are read concurrently, and each may ask for a
 * password. If one prompt is interrupted, all later ones fail too.
 */
const lastTaskByTerminal = new WeakMap<Runtime['stdin'], Promise<unknown>>();

function enqueueTerminalTask<T>({ stdin }: Runtime, work: () => Promise<T>): Promise<T> {
  const previousTask = lastTaskByTerminal.get(stdin);
  const task = withProgressHidden(async () => {
    await previousTask;
    return work();
  });
  lastTaskByTerminal.set(stdin, task);
  return task;
}

/**
 * Holds back prompts and progress output while `work` runs, so that another program can use the
 * terminal. A failure of `work` does not cancel the prompts that are waiting.
 */
export async function withExclusiveTerminal<T>(
  runtime: Runtime,
  work: () => Promise<T>,
): Promise<T> {
  const [result] = await enqueueTerminalTask(runtime, () => Promise.allSettled([work()]));
  if (result.status === 'rejected') throw result.reason;
  return result.value;
}

async function runPrompt<T>(
  runtime: Runtime,
  prompt: (
    prompts: typeof import('./prompts.ts').prompts,
    context: { input: NodeJS.ReadableStream; output: NodeJS.WritableStream; signal: AbortSignal },
    theme: Theme,
  ) => Promise<T>,
): Promise<T> {
  const { prompts } = await import('./prompts.ts');
  const context = { input: runtime.stdin, output: runtime.stderr, signal: runtime.signal };
  try {
    return await enqueueTerminalTask(runtime, () => prompt(prompts, context, chooseTheme(runtime)));
  } catch (error) {
    if (error instanceof Error && ['ExitPromptError', 'AbortPromptError'].includes(error.name)) {
      throw new CliError('Interrupted at the prompt. Nothing was changed.', {
        exit: EXIT.interrupted,
      });
    }
    throw error;
  }
}

function chooseTheme({ stderr, env }: Runtime): Theme {
  return detectStyle(stderr, env).unicode ? {} : ASCII_THEME;
}

/** Wraps a message, a choice or an error between words. Inquirer would break it at the last column, in the middle of a word. */
function wrapPromptText(
  { stderr, env }: Runtime,
  text: string,
  hangingIndent = INDENT.length,
): string {
  const style = detectStyle(stderr, env);
  const lines = text.split('\n').map((line, index) => {
    if (index === 0) return wrapLine(INDENT + line, style, hangingIndent).slice(INDENT.length);
    return isVerbatimLine(line) ? line : wrapLine(line, style, INDENT.length);
  });
  return lines.join('\n');
}

/** Returns whether a space and `answerWidth` more columns fit on the last line of a wrapped message. */
function hasRoomForAnswer({ stderr, env }: Runtime, message: string, answerWidth: number): boolean {
  const lastLine = (INDENT + message).split('\n').at(-1) ?? '';
  return displayWidth(lastLine) + 1 + answerWidth < (detectStyle(stderr, env).width ?? Infinity);
}

/** Wraps the message of a prompt. If the answer would not fit after it, the answer starts on a new line. */
function wrapMessage(runtime: Runtime, message: string, answerWidth = INPUT_WIDTH): string {
  const wrapped = wrapPromptText(runtime, message);
  // Inquirer adds one more space before the answer.
  return hasRoomForAnswer(runtime, wrapped, answerWidth) ? wrapped : `${wrapped}\n `;
}

function throwIfCannotPrompt(runtime: Runtime, reason: string, fix: string): void {
  if (canPrompt(runtime)) return;
  throw usageError(`${reason}, but flannel-bigip cannot prompt without a terminal.`, fix);
}

/**
 * Prompts for a password, masking the input. It asks again after empty input, because a login with
 * an empty password would count towards the lockout of the account.
 *
 * @param target the system that requires the password
 * @param alternatives the flags or environment variables that supply the password non-interactively
 * @param canBeSkipped returns empty input to a caller that can continue without logging in
 * @throws CliError (exit status 64) if there is no terminal
 */
export async function promptForPassword(
  runtime: Runtime,
  user: string,
  target: string,
  alternatives: string,
  { canBeSkipped = false }: { readonly canBeSkipped?: boolean } = {},
): Promise<string> {
  throwIfCannotPrompt(
    runtime,
    `The password for ${user} is required`,
    `Provide the password with ${alternatives}.`,
  );
  const message = wrapMessage(runtime, escapeUnprintable(`Password for ${user} on ${target}:`));
  const validate = (input: string) =>
    input !== '' ||
    canBeSkipped ||
    wrapPromptText(runtime, 'Enter the password, or press Ctrl-C to stop.');
  return runPrompt(runtime, ({ password }, context, theme) =>
    password({ message, mask: true, theme, validate }, context),
  );
}

/**
 * Asks a yes/no question. The default is no.
 *
 * @param nonInteractiveFix tells the user how to confirm without a terminal
 * @throws CliError (exit status 64) if there is no terminal
 */
export async function askConfirmation(
  runtime: Runtime,
  message: string,
  nonInteractiveFix: string,
): Promise<boolean> {
  throwIfCannotPrompt(runtime, 'Confirmation is required', nonInteractiveFix);
  const wrapped = wrapMessage(runtime, escapeUnprintableLines(message), '(y/N) yes'.length);
  return runPrompt(runtime, ({ confirm }, context, theme) =>
    confirm({ message: wrapped, default: false, theme }, context),
  );
}

/**
 * Prints that nothing was changed because the user declined, and returns the exit code.
 *
 * @param pastParticiple the declined action, such as `applied`
 */
export function reportDeclined(pastParticiple: string, { stderr }: Runtime): ExitCode {
  stderr.write(`Cancelled. Nothing was ${pastParticiple}.\n`);
  return EXIT.failed;
}

/**
 * Asks the user to confirm a risky change by typing a name. Empty input or "no" declines, and any
 * other input repeats the prompt.
 *
 * @param nonInteractiveFix tells the user how to confirm without a terminal
 * @throws CliError (exit status 64) if there is no terminal
 */
export async function askTypedConfirmation(
  runtime: Runtime,
  message: string,
  expectedName: string,
  nonInteractiveFix: string,
): Promise<boolean> {
  throwIfCannotPrompt(runtime, 'A disruptive change requires confirmation', nonInteractiveFix);
  const validate = (text: string) => {
    const isRefusal = /^\s*(no?)?\s*$/i.test(text);
    if (text.trim() === expectedName || isRefusal) return true;
    const error = `Type ${escapeUnprintable(expectedName)} to continue, or press Enter to cancel.`;
    return wrapPromptText(runtime, error);
  };
  const wrapped = wrapMessage(runtime, escapeUnprintableLines(message), displayWidth(expectedName));

  const response = await runPrompt(runtime, ({ input }, context, baseTheme) => {
    // By default, Inquirer leaves invalid input in the line.
    const theme = { ...baseTheme, validationFailureMode: 'clear' } as const;
    return input({ message: wrapped, validate, theme }, context);
  });
  return response.trim() === expectedName;
}

/** Prompts until the input is valid, and returns it trimmed. The caller must ensure that there is a terminal. */
export async function askText(runtime: Runtime, question: TextQuestion): Promise<string> {
  const { initial, check } = question;
  const defaultWidth = initial ? displayWidth(`(${initial}) `) : 0;
  const message = wrapMessage(runtime, question.message, Math.max(defaultWidth, INPUT_WIDTH));
  const defaults = initial === undefined ? {} : { default: initial };
  const validate = async (text: string) => {
    const error = await check(text.trim());
    return error === null || wrapPromptText(runtime, error);
  };
  const response = await runPrompt(runtime, ({ input }, context, theme) =>
    input({ theme, message, ...defaults, validate }, context),
  );
  return response.trim();
}

/** Prompts the user to select one of several values. The caller must ensure that there is a terminal. */
export async function askChoice<T extends string>(
  runtime: Runtime,
  message: string,
  choices: readonly { readonly value: T; readonly name: string }[],
  defaultValue: T,
): Promise<T> {
  const wrappedMessage = wrapPromptText(runtime, message);
  const wrappedChoices = choices.map(({ value, name }) => {
    // After the selection, Inquirer prints `short` behind the message.
    const fitsBehindMessage = hasRoomForAnswer(runtime, wrappedMessage, displayWidth(name));
    const short = fitsBehindMessage ? name : `\n${INDENT}${wrapPromptText(runtime, name)}`;
    // The deeper indentation tells a continuation line from the next choice.
    return { value, name: wrapPromptText(runtime, name, 2 * INDENT.length), short };
  });
  // By default, Inquirer shows seven lines, and gives no sign that more choices follow.
  const pageSize = Math.max((runtime.stderr.rows || 24) - 4, 7);
  return runPrompt(runtime, ({ select }, context, theme) =>
    select(
      { message: wrappedMessage, choices: wrappedChoices, default: defaultValue, pageSize, theme },
      context,
    ),
  );
}
