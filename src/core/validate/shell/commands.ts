// Reads a script without running it, and returns the arguments and the input that the shell would pass to each command.

import type { Command, HereDoc } from 'unbash';
import { joinExcerpts } from '../source-map.ts';
import { listEnclosingFunctions, type ParsedScript, parseScript } from './parse-script.ts';
import {
  prepareExpansion,
  readArgument,
  readHereDoc,
  readUnsplit,
  replaceText,
  type Script,
  type ShellWord,
} from './words.ts';

export interface ShellCommand {
  /** The name of the command, and its arguments. */
  readonly words: readonly ShellWord[];
  /** The standard input, if it comes from a here-string, a here-document or `echo`. */
  readonly input: ShellWord | undefined;
  /** True if the command is a function that may or may not remove another level of quotes from its arguments. */
  readonly mayEvaluate: boolean;
}

/** The maximum nesting of scripts, as in `ssh host "sh -c '...'"`. */
const MAX_DEPTH = 4;

/** Matches a command that joins its arguments, and passes them to another shell. */
const REEVALUATING_COMMAND = /(?:^|\/)p?ssh$|^eval$/;

/** Matches an unresolved variable that may hold an ssh command, or its host. */
const SSH_VARIABLE = /^\$\w*ssh\w*$/i;

/** Matches the option of `sudo`, `runuser` or `docker` whose value is a user or a group, which may be named `ssh`. */
const USER_OPTION = /^(?:-[A-Za-z]*[ug]|--user|--group)$/;

/** Matches the option of `sh`, `bash` or `su` whose value is a script, such as `-c` or `-ec`. */
const SCRIPT_OPTION = /^-[a-z]*c$/;

/** Lists the commands of a script, including those of nested scripts, and the expanded text of its here-documents. */
export function listShellCommands(
  parsedScript: ParsedScript,
  depth = 0,
): { readonly commands: ShellCommand[]; readonly hereDocs: ShellWord[] } {
  const script = prepareExpansion(parsedScript);
  const evaluatingFunctions = findEvaluatingFunctions(script);
  const commands: ShellCommand[][] = [];
  const hereDocs: ShellWord[] = [];
  for (const node of script.nodes) {
    if (node.type === 'HereDoc') {
      const hereDoc = readHereDoc(node, script);
      hereDocs.push(hereDoc);
      commands.push(listHereDocCommands(node, hereDoc, depth));
    }
    if (node.type !== 'Command') continue;

    const words = (node.name ? [node.name, ...node.args] : []).map((word) =>
      readArgument(word, script),
    );
    const mayEvaluate = evaluatingFunctions.has(words[0]?.text ?? '');
    const nestedScript = mayEvaluate ? undefined : findNestedScript(words);
    const nestedCommands = nestedScript ? listNestedCommands(nestedScript, depth) : [];
    commands.push(
      nestedCommands.length > 0
        ? nestedCommands
        : [{ words, input: readInput(node, script), mayEvaluate }],
    );
    script.variables.record(node, (value) => readUnsplit([value], script));
  }
  return { commands: commands.flat(), hereDocs };
}

/** A here-document may be a script that is run later. With escapes, it may also be a unit or a usage text, which have other rules. */
function listHereDocCommands(
  { delimiter, body }: HereDoc,
  text: ShellWord,
  depth: number,
): ShellCommand[] {
  const hasEscapes = !delimiter?.quoted && /\\[\\$`]/.test(body.text);
  return hasEscapes ? [] : listNestedCommands(text, depth);
}

/** Lists the commands in a text that another shell reads. Returns none if the text is not a script. */
function listNestedCommands(text: ShellWord, depth: number): ShellCommand[] {
  const script = depth < MAX_DEPTH ? parseScript(text) : null;
  if (script === null || script.unparsed !== null) return [];

  // The outer shell may have left a placeholder for a variable, which then only looks as if it were in single quotes.
  const adapt = (word: ShellWord) => ({
    ...word,
    isUncertain: word.isUncertain || text.isUncertain === true,
    unexpandedValue: undefined,
  });
  return listShellCommands(script, depth + 1).commands.map(({ words, input, mayEvaluate }) => ({
    words: words.map(adapt),
    input: input && adapt(input),
    mayEvaluate,
  }));
}

/** Finds the functions that call `eval` or `ssh`, such as `run() { eval "$@"; }`. */
function findEvaluatingFunctions(script: Script): Set<string> {
  const evaluatingCommands = script.nodes.filter(
    (node) => node.type === 'Command' && REEVALUATING_COMMAND.test(node.name?.text ?? ''),
  );
  return new Set(evaluatingCommands.flatMap((node) => listEnclosingFunctions(node, script)));
}

function readInput(command: Command, script: Script): ShellWord | undefined {
  for (const redirect of command.redirects) {
    if (redirect.type === 'HereString' && redirect.target)
      return readUnsplit([redirect.target], script);
    if (redirect.type === 'HereDoc') return readHereDoc(redirect, script);
  }

  const [parent] = script.listAncestors(command);
  const previous =
    parent?.type === 'Pipeline' ? parent.commands[parent.commands.indexOf(command) - 1] : undefined;
  if (previous?.type !== 'Command') return undefined;
  const isHereDocPiped =
    previous.name?.text === 'cat' && previous.args.length === 0 && previous.redirects.length === 1;
  if (isHereDocPiped) return readInput(previous, script);
  if (previous.name?.text !== 'echo') return undefined;

  // Some implementations of echo interpret backslashes.
  const input = readUnsplit(
    previous.args.filter(({ text }) => text !== '-n'),
    script,
  );
  return input.text.includes('\\') ? undefined : input;
}

/** Returns the script that a command passes to another shell, if any. */
function findNestedScript(words: readonly ShellWord[]): ShellWord | undefined {
  const follows = (option: RegExp, index: number): boolean =>
    option.test(words[index - 1]?.text ?? '');
  const remoteIndex = words.findLastIndex(
    ({ text }, index) =>
      (REEVALUATING_COMMAND.test(text) && !follows(USER_OPTION, index)) ||
      (SSH_VARIABLE.test(text) && !follows(/^--?\w/, index)),
  );
  if (remoteIndex >= 0 && remoteIndex < words.length - 1) {
    const remoteWords = words.slice(remoteIndex + 1);
    const script = joinExcerpts(remoteWords.flatMap((word) => [word, replaceText(word, ' ')]));
    return { isUncertain: remoteWords.some(({ isUncertain }) => isUncertain), ...script };
  }
  // The options of other programs, such as `kubectl exec -c CONTAINER`, have no spaces in their values.
  return words.find(({ text }, index) => /\s/.test(text) && follows(SCRIPT_OPTION, index));
}
