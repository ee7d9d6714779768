/**
 * When the user presses Tab or `?`, tmsh prints the possible next words under headings, and then repeats the prompt with the
 * unfinished command. The command above the headings never ran. If it were read as a `list` command without output, the objects that it
 * names would seem to be missing on the BIG-IP.
 */

import { escapeUnprintable } from '../../../util/printable.ts';
import { isTerminalNoise, parseTerminalCommandLine } from './command.ts';
import { InvalidListingError } from './object.ts';

export const COMPLETION_HEADING =
  /^\s*(Modules|Components|Commands|Options|Properties|Identifier|Configuration Items):$/;

/** Matches a tmsh prompt up to the typed command. */
const PROMPT = /^[^{}]*\(tmos[^()]*\)#/;

/** Matches the lines that the terminal adds to long output: a blank line, a question answered with yes, or a pager prompt. */
const FILLER = /^(|Display all .* y(es)?|---\(less.*\)---|--More--.*|\(END\))$/;

/** Matches the braces of a listed object. It does not match the `{` that a tab completion offers in a column of its own. */
const OBJECT_SYNTAX = /\S \{|\}/;

interface TabCompletion {
  /** The unfinished command, without a final `?`. */
  readonly command: string;
  /** True if tmsh offered the names of existing objects. */
  readonly offersObjects: boolean;
}

/**
 * Removes each tab completion from the lines of a tmsh session, together with the command that was being typed. tmsh
 * shows that command again at the next prompt. If no output follows there, that line is removed too, because the user
 * may have pressed Ctrl-C.
 *
 * @throws InvalidListingError if such a line may instead be a `list` that found that earlier objects no longer exist
 */
export function removeTabCompletions(lines: readonly string[]): string[] {
  const keptLines: string[] = [];
  const commandsWithOutput = new Set<string>();
  let completion: TabCompletion | null = null;
  for (let index = 0; index < lines.length; index++) {
    const line = lines[index] ?? '';
    const [prompt] = PROMPT.exec(line) ?? [];
    if (prompt === undefined) {
      keptLines.push(line);
      continue;
    }

    const command = line.slice(prompt.length).trim();
    const outputStart = findFirstUnskippedLine(lines, index + 1, (next) => FILLER.test(next));
    const completionEnd = findCompletionEnd(lines, outputStart);
    if (completionEnd !== null) {
      completion = parseCompletion(command, lines.slice(outputStart, completionEnd));
      index = completionEnd - 1;
      continue;
    }

    const hasOutput = hasOutputBeforeNextCommand(lines, outputStart);
    if (!hasOutput && completion !== null && mayBeCommandFromTabCompletion(command, completion)) {
      if (commandsWithOutput.has(command)) assertListCommandWasCancelled(line, command, completion);
      keptLines.push(prompt);
      continue;
    }

    if (hasOutput) commandsWithOutput.add(command);
    keptLines.push(line);
    completion = null;
  }
  return keptLines;
}

function parseCompletion(command: string, outputLines: readonly string[]): TabCompletion {
  return {
    command: command.replace(/\?$/, '').trimEnd(),
    offersObjects: outputLines.some((line) => line.trim() === 'Configuration Items:'),
  };
}

function hasOutputBeforeNextCommand(lines: readonly string[], start: number): boolean {
  const isNotOutput = (line: string) => FILLER.test(line) || isTerminalNoise(line.trim());
  const nextLine = lines[findFirstUnskippedLine(lines, start, isNotOutput)];
  return nextLine !== undefined && parseTerminalCommandLine(nextLine.trim()) === null;
}

/**
 * Returns whether a command may be the one that tmsh showed again after a tab completion. tmsh may have extended its
 * last word, or the user may have erased characters.
 */
function mayBeCommandFromTabCompletion(command: string, completion: TabCompletion): boolean {
  if (command === '') return false;
  if (completion.command.startsWith(command)) return true;
  const addedText = command.slice(completion.command.length);
  return command.startsWith(completion.command) && !addedText.includes(' ');
}

/**
 * Throws if a `list` command without output may have run and found nothing. It was certainly cancelled only if the
 * preceding tab completion offered objects that it would have printed.
 */
function assertListCommandWasCancelled(
  line: string,
  command: string,
  completion: TabCompletion,
): void {
  const isList = (parseTerminalCommandLine(line.trim())?.lists.length ?? 0) > 0;
  const coversOfferedObjects =
    completion.offersObjects && `${completion.command} `.startsWith(`${command} `);
  if (!isList || coversOfferedObjects) return;
  throw new InvalidListingError(
    `after a tab completion, it is unclear whether "${escapeUnprintable(command)}" was cancelled or found no objects`,
  );
}

/** Returns the index of the line after the tab completion that begins at `start`, or null if none begins there. */
function findCompletionEnd(lines: readonly string[], start: number): number | null {
  if (!COMPLETION_HEADING.test(lines[start] ?? '')) return null;
  const end = findFirstUnskippedLine(lines, start, isCompletionLine);
  return end === lines.length || PROMPT.test(lines[end] ?? '') ? end : null;
}

function isCompletionLine(line: string): boolean {
  if (PROMPT.test(line) || OBJECT_SYNTAX.test(line)) return false;
  return line.startsWith(' ') || COMPLETION_HEADING.test(line) || FILLER.test(line);
}

function findFirstUnskippedLine(
  lines: readonly string[],
  start: number,
  isSkipped: (line: string) => boolean,
): number {
  let index = start;
  while (index < lines.length && isSkipped(lines[index] ?? '')) index++;
  return index;
}
