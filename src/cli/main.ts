import type { Argv } from 'yargs';
import { COMPLETION_FLAG } from '../commands/completion.ts';
import { COMMAND_LOADERS, loadCommandsToParse } from '../commands/index.ts';
import { CliError, EXIT, type ExitCode } from '../core/model/errors.ts';
import { expandHomeInFlags } from '../io/files/home-folder.ts';
import { type Runtime, writeLine } from '../io/output/runtime.ts';
import { upgradeInstalledCommandLine } from './installed-command-lines.ts';
import { createKubectlSelection } from './kubectl-selection.ts';
import { createArgumentParser, type MatchedCommand } from './parser.ts';
import { reportError, reportWarning } from './report-error.ts';
import { buildCommandArguments, createAdviceFormatter } from './suggested-command.ts';
import { normalizeSwitches, rejectMistypedDryRun } from './switches.ts';
import {
  createUnknownCommandError,
  GENERAL_HELP_HINT,
  validateCommandLine,
} from './validate-command-line.ts';

/**
 * Runs the CLI and returns its exit code. This function never throws or exits the process.
 *
 * @param typedArgv what the user typed, if one command runs another; it decides how errors are printed
 */
export async function main(
  argv: readonly string[],
  runtime: Runtime,
  typedArgv = argv,
): Promise<ExitCode> {
  let invocation: Invocation | GeneratedText;
  try {
    invocation = await parseCommandLine(argv, runtime);
  } catch (error) {
    return reportError(error, typedArgv, runtime);
  }
  if ('printed' in invocation) {
    const { printed } = invocation;
    if (argv.length === 0) runtime.stderr.write(`${printed}\n`);
    else if (printed !== '') writeLine(runtime.stdout, printed);
    return argv.length === 0 ? EXIT.usage : EXIT.done;
  }

  const { command, flags, warnings } = invocation;
  for (const warning of warnings) await reportWarning(warning, argv, runtime);

  const kubectl = createKubectlSelection(command, flags, runtime);
  const formatAdvice = createAdviceFormatter(command, flags, runtime.cwd, kubectl);
  const commandRuntime = { ...runtime, formatAdvice, kubectl };
  try {
    return await command.run(flags as never, {
      runtime: commandRuntime,
      runCommand: (name, overrides) =>
        main(buildCommandArguments(name, { ...flags, ...overrides }), runtime, typedArgv),
    });
  } catch (error) {
    return reportError(error, typedArgv, commandRuntime);
  }
}

/** A command with its validated flags, ready to run. */
interface Invocation extends Pick<MatchedCommand, 'command' | 'words'> {
  /** The values of the options and positional arguments, keyed by their camelCase names. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly warnings: readonly string[];
}

/** Text that yargs generated instead of selecting a command: help, the version, or completions. */
interface GeneratedText {
  readonly printed: string;
}

/**
 * Resolves a command line to a command or to text to print.
 *
 * @throws CliError (exit 64) if the command line is invalid
 */
export async function parseCommandLine(
  argv: readonly string[],
  runtime: Runtime,
): Promise<Invocation | GeneratedText> {
  const [firstWord, ...remainingWords] = argv;
  if (firstWord === 'help') {
    const [topic] = remainingWords;
    if (topic && !Object.hasOwn(COMMAND_LOADERS, topic)) throw createUnknownCommandError(topic);
    return parseCommandLine([...remainingWords, '--help'], runtime);
  }

  rejectMistypedDryRun(argv);
  return resolveCommand(upgradeInstalledCommandLine(argv), runtime);
}

async function resolveCommand(
  argv: readonly string[],
  runtime: Runtime,
): Promise<Invocation | GeneratedText> {
  const matches: MatchedCommand[] = [];
  const commands = await loadCommandsToParse(argv);
  const parser = await createArgumentParser(argv, commands, runtime, (match) =>
    matches.push(match),
  );
  if (argv.length === 0) return { printed: await parser.getHelp() };

  const { words, printed } = await runParser(parser, argv);
  if (argv[0] === COMPLETION_FLAG) return { printed };

  // The command decides which options are switches, so their values need a second pass.
  const [match] = matches;
  const { argv: normalizedArgv, warnings } = normalizeSwitches(argv, match?.command.options);
  if (normalizedArgv.some((word, index) => word !== argv[index])) {
    const invocation = await resolveCommand(normalizedArgv, runtime);
    return 'printed' in invocation ? invocation : { ...invocation, warnings };
  }

  if (printed !== '') return { printed };
  if (match === undefined) throw createUnknownCommandError(words[0]);
  const flags = expandHomeInFlags(validateCommandLine(match), runtime.env);
  return { command: match.command, words: match.words, flags, warnings };
}

/** Runs yargs, and returns the positional words together with any text that yargs generated. */
async function runParser(parser: Argv, argv: readonly string[]) {
  let printed = '';
  try {
    const { _: words } = await parser.parseAsync([...argv], {}, (_error, _parsed, output) => {
      printed = output;
    });
    return { words: words.map(String), printed };
  } catch (cause) {
    const message = addOptionDashes((cause as Error).message.replace(/\s+/g, ' '));
    throw new CliError(message, { exit: EXIT.usage, fix: GENERAL_HELP_HINT, cause });
  }
}

/** Adds the dashes that yargs omits from the name of an option that has no value. */
function addOptionDashes(message: string): string {
  return message.replace(
    /(?<=^Option )\w\S*/,
    (name) => `${name.length === 1 ? '-' : '--'}${name}`,
  );
}
