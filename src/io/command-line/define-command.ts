import type { InferredOptionTypes, Options } from 'yargs';
import type { FlagOverrides } from '../../core/model/advice.ts';
import { type ExitCode, usageError } from '../../core/model/errors.ts';
import type { Runtime } from '../output/runtime.ts';

/**
 * yargs option definitions, keyed by the long flag name.
 *
 * yargs shows no placeholder for a value. The description of an option that takes one therefore starts with the value's name or its
 * choices, as in `FILE: Site file` or `v2|v3: etcd store`. An optional value is written as `[=NAME]: `.
 */
export type OptionTable = Readonly<Record<string, Options>>;

type CamelCase<S> = S extends `${infer A}-${infer B}` ? `${A}${Capitalize<CamelCase<B>>}` : S;

/** The parsed values of an option table, keyed in camelCase: `dry-run` becomes `dryRun`. */
export type ParsedFlags<O extends OptionTable> = {
  readonly [K in keyof O as CamelCase<K>]: InferredOptionTypes<O>[K];
};

export interface CommandContext {
  readonly runtime: Runtime;
}

/** The context that the CLI passes to the command that the user has invoked. */
export interface InvocationContext extends CommandContext {
  /**
   * Runs another command in this process, with the flags that a suggested command would repeat.
   *
   * @param overrides values that replace those of the current run, keyed in camelCase
   */
  readonly runCommand: (name: string, overrides: FlagOverrides) => Promise<ExitCode>;
}

/** The definition of a command, which drives parsing, `--help` and the generated documentation. */
export interface Command {
  /** The command name and its positional arguments in yargs syntax, such as `remove <what..>`. */
  readonly usage: string;
  readonly describe: string;
  readonly arguments: OptionTable;
  readonly options: OptionTable;
  /** Lists the options that the command would reject or use differently together with these flags, so that advice does not name them. */
  readonly listUnusableOptions?: (flags: never) => readonly string[];
  /** Each line must fit into 80 columns of the help. Continue a longer command with a backslash and a line break. */
  readonly examples: readonly (readonly [command: string, explanation: string])[];
  readonly subcommands: readonly Command[];
  readonly run: (flags: never, context: InvocationContext) => Promise<ExitCode>;
}

/** Defines a command, and infers the type of its flags from `arguments` and `options`. */
export function defineCommand<
  const O extends OptionTable,
  const A extends OptionTable = Record<never, never>,
>(definition: {
  readonly usage: string;
  readonly describe: string;
  readonly arguments?: A;
  readonly options: O;
  readonly listUnusableOptions?: (flags: ParsedFlags<O & A>) => readonly string[];
  readonly examples: Command['examples'];
  readonly subcommands?: readonly Command[];
  /** Runs the command. A command that only groups subcommands omits this function. */
  readonly run?: (flags: ParsedFlags<O & A>, context: InvocationContext) => Promise<ExitCode>;
}): Command {
  return { arguments: {}, subcommands: [], run: throwMissingSubcommand, ...definition };
}

async function throwMissingSubcommand(): Promise<never> {
  throw usageError('This command requires a subcommand.', 'Add --help to list the subcommands.');
}

/** Returns the first word of a command's usage, such as `remove` for `remove <what..>`. */
export function getCommandName({ usage }: Pick<Command, 'usage'>): string {
  return usage.replace(/ .*/, '');
}

/** Finds a command or subcommand by the words of its full name. */
export function findCommand(
  commands: readonly Command[],
  [word, ...rest]: readonly string[],
): Command | undefined {
  const command = commands.find((candidate) => getCommandName(candidate) === word);
  return rest.length === 0 ? command : findCommand(command?.subcommands ?? [], rest);
}
