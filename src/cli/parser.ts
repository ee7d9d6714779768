import yargs, { type Argv, type Options } from 'yargs';
import { COMPLETION_FLAG } from '../commands/completion.ts';
import {
  type Command,
  getCommandName,
  type OptionTable,
} from '../io/command-line/define-command.ts';
import { GLOBAL_OPTIONS, sortOptionsByGroup } from '../io/command-line/options.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { JS_RUNTIME_VERSION } from '../io/process/runtime.ts';
import { PROGRAM, START_PAGE_URL, VERSION } from '../util/project.ts';

declare module 'yargs' {
  interface Argv<T> {
    /** yargs has this method, but its type definitions omit it. */
    usageConfiguration(options: { readonly 'hide-types': boolean }): Argv<T>;
  }
}

const HEADLINE = [
  'Connects F5 BIG-IPs to Kubernetes pods, and finds out why pool members are down.',
  "Adds a BIG-IP to flannel's network, or syncs static routes for flannel, Calico, Cilium or OpenShift.",
].join('\n');

/** The command that yargs matched, with its options and arguments not yet validated. */
export interface MatchedCommand {
  readonly command: Command;
  /** The full command name, such as `node pin-mac`. */
  readonly words: string;
  /** The option values, keyed by their camelCase names. `_` holds all positional words. */
  readonly parsed: Readonly<Record<string, unknown>> & { readonly _: readonly (string | number)[] };
}

/**
 * Creates a yargs parser for the given commands.
 *
 * @param onMatch called during parsing if the command line selects a command
 */
export async function createArgumentParser(
  argv: readonly string[],
  commands: readonly Command[],
  runtime: Runtime,
  onMatch: (match: MatchedCommand) => void,
): Promise<Argv> {
  const purpose = detectParsePurpose(argv);
  const parser = yargs([...argv])
    // An empty script name keeps the program name out of the command list in the help text.
    .scriptName('')
    .usage(`Usage: ${PROGRAM} COMMAND [options]\n\n${HEADLINE}`)
    .locale('en')
    .updateStrings(YARGS_MESSAGES)
    .usageConfiguration({ 'hide-types': true })
    .parserConfiguration({
      'boolean-negation': false,
      'dot-notation': false,
      'greedy-arrays': false,
      'parse-numbers': false,
      // The ID of a run, such as 123456e1, can look like a number.
      'parse-positional-numbers': false,
      'strip-aliased': true,
      // yargs recognizes `--show-hidden` only under its dashed name.
      'strip-dashed': purpose !== 'help',
    })
    .options(GLOBAL_OPTIONS)
    .help()
    .alias('help', 'h')
    .version(`${PROGRAM} ${VERSION} (${JS_RUNTIME_VERSION})`)
    .exitProcess(false)
    .fail(false)
    .wrap(purpose === 'help' ? Math.min(runtime.stdout.columns || 100, 100) : null)
    .epilogue(
      `Exit codes: 0 success, 1 failure, 2 drift or failed check, 3 invalid input, 64 usage error\nManual: ${START_PAGE_URL}`,
    );

  if (purpose === 'run') parser.hide('help').hide('version').hide('verbose');
  if (purpose === 'completion') {
    // The completer is imported lazily, because it needs the site file's parsers and validators.
    const { createNameCompleter } = await import('./complete.ts');
    parser.completion(COMPLETION_FLAG, false, createNameCompleter(argv, runtime));
  }
  return addCommands(parser, commands, '', purpose, onMatch);
}

/** Why the command line is parsed: to show help, to complete a word, or to run a command. */
type Purpose = 'help' | 'completion' | 'run';

function detectParsePurpose(argv: readonly string[]): Purpose {
  const [first] = argv;
  if (first === COMPLETION_FLAG) return 'completion';
  const wantsHelp = argv.some((word) => /^(help|--help(=.*)?|-\w*h\w*)$/.test(word));
  return first === undefined || wantsHelp ? 'help' : 'run';
}

/** Selects the options that help and completion show. Options without a description are never shown. */
function prepareOptions(purpose: Purpose, options: OptionTable): OptionTable {
  const entries = Object.entries(options);
  // Hiding all options makes yargs render the unused help text faster.
  if (purpose === 'run') return setHidden(true, entries);

  const described = entries.filter(([, { describe }]) => describe !== undefined);
  return purpose === 'help' ? Object.fromEntries(described) : setHidden(false, described);
}

function setHidden(hidden: boolean, options: readonly (readonly [string, Options])[]) {
  return Object.fromEntries(options.map(([name, option]) => [name, { ...option, hidden }]));
}

/** Replacements for the built-in messages of yargs. */
const YARGS_MESSAGES = {
  'Invalid values:': 'Invalid value:',
  'Argument: %s, Given: %s, Choices: %s': '--%s %s is not one of %s.',
  'Not enough arguments following: %s': 'Option %s requires a value.',
  'Arguments %s and %s are mutually exclusive': '--%s cannot be used with --%s.',
  'Show help': 'Show this help',
  'Show hidden options': 'Show advanced options (with --help)',
  'Show version number': 'Show the version',
};

function addCommands(
  parser: Argv,
  commands: readonly Command[],
  parentPrefix: string,
  purpose: Purpose,
  onMatch: (match: MatchedCommand) => void,
): Argv {
  for (const command of commands) {
    const words = `${parentPrefix}${getCommandName(command)}`;
    // Positional arguments are not declared, because yargs would drop a lone `-` (standard input).
    parser.command(
      getCommandName(command),
      command.describe,
      (subparser) => {
        // yargs renders the help text on every run, even if it is not shown.
        if (purpose !== 'run') {
          const usage = `Usage: ${PROGRAM} ${parentPrefix}${command.usage} [options]`;
          subparser
            .usage(`${usage}\n\n${formatDescription(command)}`)
            .epilogue(formatExamples(command));
        }

        const options = Object.entries(
          sortOptionsByGroup(prepareOptions(purpose, command.options)),
        );
        for (const [name, option] of options) {
          const requiresArg = option.type === 'string';
          // `doctor` redefines `--verbose` for its help, but its subcommands must still parse that option as a switch.
          const global = purpose === 'run' && name in GLOBAL_OPTIONS;
          subparser.option(name, { group: 'Options:', global, requiresArg, ...option });
        }
        if (options.some(([, { hidden }]) => hidden)) subparser.showHidden();
        return addCommands(subparser, command.subcommands, `${words} `, purpose, onMatch);
      },
      (parsed) => onMatch({ command, words, parsed }),
    );
  }
  return parser;
}

function formatDescription({ describe, arguments: positionals }: Command): string {
  const argumentLines = Object.entries(positionals).map(
    ([name, argument]) => `\n${name}: ${argument.describe}`,
  );
  return `${describe}.${argumentLines.join('')}`;
}

function formatExamples({ examples }: Command): string {
  const entries = examples.map(
    ([commandLine, explanation]) => `  # ${explanation}\n  ${commandLine.replaceAll('\n', '\n  ')}`,
  );
  return ['Examples:', ...entries].join('\n');
}
