// Advice tells the user what to do. The flannel-bigip commands in it stay data until `Runtime.formatAdvice` prints them, because their
// text depends on the context: a command repeats the user's flags such as `--file`, and `diff --tmsh` refers to its own output instead.
import { PROGRAM } from '../../util/project.ts';

export type CommandName =
  | 'add'
  | 'apply'
  | `backup${'' | ' list' | ' prune'}`
  | 'diff'
  | `doctor${'' | ' bundle' | ' ping' | ' trace'}`
  | `init${'' | ' fill'}`
  | 'list'
  | 'migrate'
  | `node ${'annotate' | 'pin-mac' | 'repair' | 'service install' | 'service print'}`
  | 'remove'
  | 'restore'
  | 'show'
  | 'validate'
  | 'watch';

/** Values that replace the flags of the current run, keyed in camelCase. Undefined omits a flag. */
export type FlagOverrides = Readonly<Record<string, string | undefined>>;

/** A flannel-bigip command that advice recommends. */
export interface AdvisedCommand {
  readonly name: CommandName;
  /** Flags and arguments, already quoted for the shell. */
  readonly args: readonly string[];
  readonly overrides?: FlagOverrides;
  /** True if the command must not use etcd, and so repeats none of the flags for it. */
  readonly omitsEtcdFlags?: true;
  /** True if the command is printed without backticks. */
  readonly isBare?: true;
}

export type Advice = string | StructuredAdvice;

export type AdviceFormatter = (advice: Advice) => string;

/** Marks advice that asks for an edit of the site file. It prints nothing. */
const SITE_EDIT = Symbol('site edit');

/**
 * What some advice needs: a site file, the unabridged report of `doctor`, more than a node's credentials, or a flag that not every command
 * has.
 */
export type Prerequisite = 'site file' | 'full report' | 'cluster access' | `--${string}`;

interface ConditionalPart {
  readonly prerequisite: Prerequisite;
  readonly advice: Advice;
  readonly fallback: Advice;
}

/** Writes text that depends on the name of flanneld's systemd unit, without `.service`. The name is null if no unit may be used. */
type UnitText = (unitName: string | null) => string;

type ResolvedPart = string | AdvisedCommand | typeof SITE_EDIT;
type AdvicePart = ResolvedPart | ConditionalPart | UnitText;

class StructuredAdvice {
  readonly parts: readonly AdvicePart[];

  constructor(parts: readonly AdvicePart[]) {
    this.parts = parts;
  }

  /** Renders the advice as text. Its commands do not get the user's flags, such as `--file`. */
  toString(): string {
    return renderAdvice(this);
  }

  toJSON(): string {
    return this.toString();
  }
}

/** A template tag that builds advice from text, commands and other advice, e.g. advise`Stop CIS, then run ${citeCommand('apply')}.`. */
export function advise(
  texts: TemplateStringsArray,
  ...values: readonly (Advice | AdvisedCommand | number)[]
): Advice {
  const items = values.map((value) => (typeof value === 'number' ? String(value) : value));
  return joinAdvice(texts.flatMap((text, index) => [text, items[index] ?? '']));
}

/** Joins text, commands and other advice. The result is a plain string if all items are. */
export function joinAdvice(items: readonly (Advice | AdvicePart)[], separator = ''): Advice {
  const parts = items.flatMap((item, index): AdvicePart[] => [
    ...(index > 0 ? [separator] : []),
    ...(item instanceof StructuredAdvice ? item.parts : ([item] as const)),
  ]);
  const isPlainText = parts.every((part) => typeof part === 'string');
  return isPlainText ? parts.join('') : new StructuredAdvice(parts);
}

/** Joins the distinct pieces of advice. If a piece has several lines, each piece starts on a new line. */
export function joinDistinctAdvice(pieces: readonly Advice[]): Advice {
  const piecesByText = new Map(pieces.map((piece) => [renderAdvice(piece), piece]));
  const hasSeveralLines = piecesByText.keys().some((text) => text.includes('\n'));
  return joinAdvice([...piecesByText.values()], hasSeveralLines ? '\n' : ' ');
}

/** Creates a flannel-bigip command to recommend in advice. It is printed in backticks, as `flannel-bigip NAME ARGS`. */
export function citeCommand(name: CommandName, ...args: string[]): AdvisedCommand {
  return { name, args };
}

/** Cites a command that the user runs on a node. It finds its connections there, so it repeats none of the user's flags for them. */
export function citeNodeCommand(name: CommandName, ...args: string[]): AdvisedCommand {
  const overrides = { file: undefined, kubeconfig: undefined, context: undefined };
  return { name, args, omitsEtcdFlags: true, overrides };
}

/** Returns a command in backticks without the user's flags, for text that only mentions it, or if those flags do not apply to it. */
export function nameCommand(name: CommandName, ...args: string[]): string {
  return renderAdvice(joinAdvice([citeCommand(name, ...args)]));
}

/** Returns advice that consists of the command without backticks, for a list of commands or a field. */
export function asCommandLine(command: AdvisedCommand): Advice {
  return joinAdvice([{ ...command, isBare: true }]);
}

/** Returns a line break, followed by the command on an indented line without backticks. */
export function onOwnLine(command: AdvisedCommand): Advice {
  return advise`\n  ${asCommandLine(command)}`;
}

/** Creates advice for code that several commands share. A run that does not have the prerequisite prints the fallback instead. */
export function ifAvailable(
  prerequisite: Prerequisite,
  advice: Advice | AdvisedCommand,
  fallback: Advice | AdvisedCommand = '',
): Advice {
  return joinAdvice([{ prerequisite, advice: advise`${advice}`, fallback: advise`${fallback}` }]);
}

/** Creates advice that refers to the site file, with what a run without one prints instead. */
export function ifSiteFile(
  advice: Advice | AdvisedCommand,
  fallback: Advice | AdvisedCommand = '',
): Advice {
  return ifAvailable('site file', advice, fallback);
}

/** Creates advice that the abridged report of `doctor` omits, or replaces with a shorter text. */
export function inFullReport(advice: Advice, abridged: Advice = ''): Advice {
  return ifAvailable('full report', advice, abridged);
}

/** Creates advice that names flanneld's unit. The name is `flanneld`, unless `withFlanneldUnit` supplies another. */
export function forFlanneldUnit(write: (unitName: string) => string, withoutUnit = ''): Advice {
  return joinAdvice([(unitName) => (unitName === null ? withoutUnit : write(unitName))]);
}

export function withFlanneldUnit(advice: Advice, unitName: string | null): Advice {
  return mapParts(advice, (part) => (typeof part === 'function' ? part(unitName) : part));
}

/** Cites a command that needs a site file. A run without one is told to create it first. */
export function citeWithSiteFile(name: CommandName, ...args: string[]): Advice {
  const command = citeCommand(name, ...args);
  const init = citeCommand('init', '--from-live');
  return ifSiteFile(command, advise`${init} and then ${command}`);
}

/** The command that shows the live state after a write has failed. */
export const SHOW_STATE_COMMAND = ifSiteFile(citeCommand('diff'), citeCommand('list'));

/** Lists the parts of advice, with one alternative of each `ifAvailable`. By default, every prerequisite counts as available. */
export function resolveAdviceParts(
  advice: Advice,
  isAvailable: (prerequisite: Prerequisite) => boolean = () => true,
): ResolvedPart[] {
  if (typeof advice === 'string') return [advice];
  return advice.parts.flatMap((part) =>
    isConditional(part)
      ? resolveAdviceParts(
          isAvailable(part.prerequisite) ? part.advice : part.fallback,
          isAvailable,
        )
      : [typeof part === 'function' ? part('flanneld') : part],
  );
}

/** Replaces each `ifAvailable` that needs this prerequisite with its fallback, and keeps the others. */
export function withoutPrerequisite(advice: Advice, prerequisite: Prerequisite): Advice {
  return mapParts(advice, (part) =>
    isConditional(part) && part.prerequisite === prerequisite ? part.fallback : part,
  );
}

/** Marks advice as an instruction to edit the site file. */
export function asSiteEdit(advice: Advice): Advice {
  return joinAdvice([SITE_EDIT, advice]);
}

/** Returns whether any part of the advice was marked with `asSiteEdit`. */
export function asksForSiteEdit(advice: Advice): boolean {
  return resolveAdviceParts(advice).includes(SITE_EDIT);
}

export function listCommands(advice: Advice): readonly AdvisedCommand[] {
  return resolveAdviceParts(advice).filter((part) => typeof part === 'object');
}

/** Replaces each command in the advice with other advice or with another command. */
export function mapCommands(
  advice: Advice,
  replace: (command: AdvisedCommand) => Advice | AdvisedCommand,
): Advice {
  return mapParts(advice, (part) =>
    typeof part === 'object' && !isConditional(part) ? replace(part) : part,
  );
}

/** Replaces each piece of text in the advice, but not its flannel-bigip commands. */
export function mapTexts(advice: Advice, replace: (text: string) => string): Advice {
  return mapParts(advice, (part) => (typeof part === 'string' ? replace(part) : part));
}

/** Replaces each part of the advice, also in both alternatives of each `ifAvailable`. */
function mapParts(advice: Advice, replace: (part: AdvicePart) => Advice | AdvicePart): Advice {
  const parts = typeof advice === 'string' ? [advice] : advice.parts;
  const mapAlternatives = (part: ConditionalPart): ConditionalPart => ({
    ...part,
    advice: mapParts(part.advice, replace),
    fallback: mapParts(part.fallback, replace),
  });
  return joinAdvice(
    parts.map((part) => replace(isConditional(part) ? mapAlternatives(part) : part)),
  );
}

function isConditional(part: AdvicePart): part is ConditionalPart {
  return typeof part === 'object' && 'prerequisite' in part;
}

/**
 * Renders advice as text. Code that prints advice calls `Runtime.formatAdvice` instead, which adds the user's flags.
 *
 * @param listFlags returns the flags to append to a command, quoted for the shell
 */
export function renderAdvice(
  advice: Advice,
  listFlags: (command: AdvisedCommand) => readonly string[] = () => [],
): string {
  const renderPart = (part: ResolvedPart): string => {
    if (typeof part !== 'object') return part === SITE_EDIT ? '' : part;
    const line = [PROGRAM, part.name, ...part.args, ...listFlags(part)].join(' ');
    return part.isBare ? line : `\`${line}\``;
  };
  return typeof advice === 'string' ? advice : resolveAdviceParts(advice).map(renderPart).join('');
}

/** Returns a copy of a JSON document in which all advice is rendered as text. */
export function renderAdviceIn(document: unknown, formatAdvice: AdviceFormatter): unknown {
  // `JSON.stringify` passes the result of `toJSON` as the value, so the advice is taken from the parent.
  function renderProperty(this: Record<string, unknown>, key: string, value: unknown): unknown {
    const original = this[key];
    // A fix that is plain text can contain kubectl commands.
    const isPlainFix = key === 'fix' && typeof original === 'string';
    return original instanceof StructuredAdvice || isPlainFix ? formatAdvice(original) : value;
  }
  return JSON.parse(JSON.stringify(document, renderProperty));
}

/** Returns whether a line of rendered advice is a command or manifest line. Those are indented, and must never be wrapped. */
export function isVerbatimLine(line: string): boolean {
  return line.startsWith('  ');
}
