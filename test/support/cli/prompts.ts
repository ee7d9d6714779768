import { TUNED_CLI_COMMAND } from './process.ts';
import { openTerminalWithCommand, type TerminalOptions } from './terminal.ts';

/** The text of a prompt, and the keystrokes to send in response. */
export type PromptResponse = readonly [question: string, keys: string];

export const ENTER = '\r';
export const INTERRUPT = '\u0003';
export const UP = '\u001b[A';
export const DOWN = '\u001b[B';

/** Accepts the allocation range that `init` proposes. */
export const ACCEPT_RANGE: PromptResponse = ['Allocation range for nodes:', ENTER];

/** Accepts the default at the last prompt of `init`. */
export const DECLINE_APPLY: PromptResponse = ['Continue with apply?', ENTER];

/** Runs the CLI in a pseudo-terminal and responds to each prompt when it appears. */
export function runWithPrompts(
  args: readonly string[],
  folder: string,
  exchanges: readonly PromptResponse[],
  options?: TerminalOptions,
): ReturnType<typeof runCommandWithPrompts> {
  return runCommandWithPrompts([...TUNED_CLI_COMMAND, ...args], folder, exchanges, options);
}

/** Like `runWithPrompts`, for any command. */
export async function runCommandWithPrompts(
  words: readonly string[],
  folder: string,
  exchanges: readonly PromptResponse[],
  options?: TerminalOptions,
): Promise<{ readonly code: number | null; readonly screen: string }> {
  const terminal = openTerminalWithCommand(words, folder, options);
  let screenOffset = 0;
  for (const [prompt, keys] of exchanges) {
    screenOffset = await terminal.waitForText(prompt, screenOffset);
    terminal.sendKeys(keys);
  }
  return terminal.ended;
}
