// Advice tells the user how to fix a problem. If it contains flannel-bigip commands, those stay data
// until the advice is printed, because their text depends on the context: a plan repeats the user's
// connection flags so that a command can be pasted, and `diff --tmsh` refers to its own output instead.
import { PROGRAM } from '../../util/project.ts';

/** A flannel-bigip command that advice recommends. */
export interface AdvisedCommand {
  readonly name: 'apply' | 'diff' | 'doctor' | 'init' | 'list' | 'migrate' | 'remove' | 'restore';
  /** Flags and arguments, already quoted for the shell. */
  readonly args: readonly string[];
}

/** Turns a command name such as `apply` into a full command line, with the user's flags such as `--file`. */
export type CommandQualifier = (name: string) => string;

export type Advice = string | AdviceWithCommands;

type AdvicePart = string | AdvisedCommand;

class AdviceWithCommands {
  constructor(readonly parts: readonly AdvicePart[]) {}

  /** Renders the advice as text. Its commands do not get the user's flags, such as `--file`. */
  toString(): string {
    return renderAdvice(this, (name) => `${PROGRAM} ${name}`);
  }

  toJSON(): string {
    return this.toString();
  }
}

/** A template tag that builds advice from text, commands and other advice, e.g. advise`Stop CIS, then run ${citeCommand('apply')}.`. */
export function advise(
  texts: TemplateStringsArray,
  ...values: readonly (Advice | AdvisedCommand)[]
): Advice {
  return joinAdvice(texts.flatMap((text, index) => [text, values[index] ?? '']));
}

/** Joins text, commands and other advice. The result is a plain string if it contains no command. */
function joinAdvice(items: readonly (Advice | AdvisedCommand)[], separator = ''): Advice {
  const parts = items.flatMap((item, index) => [
    ...(index > 0 ? [separator] : []),
    ...(item instanceof AdviceWithCommands ? item.parts : [item]),
  ]);
  const isPlainText = parts.every((part) => typeof part === 'string');
  return isPlainText ? parts.join('') : new AdviceWithCommands(parts);
}

/** Creates a flannel-bigip command to recommend in advice. It is printed in backticks, as `flannel-bigip NAME ARGS`. */
export function citeCommand(name: AdvisedCommand['name'], ...args: string[]): AdvisedCommand {
  return { name, args };
}

/** Replaces each command in the advice with text or with another command. */
export function mapCommands(
  advice: Advice,
  replace: (command: AdvisedCommand) => AdvicePart,
): Advice {
  if (typeof advice === 'string') return advice;
  return joinAdvice(advice.parts.map((part) => (typeof part === 'string' ? part : replace(part))));
}

/** Renders advice as text, with each command in backticks. `qualify` adds the user's flags, such as `--file`, to each command. */
export function renderAdvice(advice: Advice, qualify: CommandQualifier): string {
  const renderCommand = ({ name, args }: AdvisedCommand) =>
    `\`${[qualify(name), ...args].join(' ')}\``;
  return mapCommands(advice, renderCommand).toString();
}

/** Returns whether a line of rendered advice is a command or manifest line. Those are indented, and must never be wrapped. */
export function isVerbatimLine(line: string): boolean {
  return line.startsWith('  ');
}
