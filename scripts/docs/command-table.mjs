// Loads the command definitions that drive argument parsing and `--help`, so that the command
// reference and the man pages are generated from the same source.
import '../build/generate.mjs';

/** yargs adds these options to every command, so the command definitions do not list them. */
const YARGS_OPTIONS = {
  help: { alias: 'h', type: 'boolean', describe: 'Show this help' },
  version: { type: 'boolean', describe: 'Show the version' },
};

/** Converts definitions, keyed by flag or argument name, to a list. Those without a description are left out. */
function listDefinitions(definitions) {
  return Object.entries(definitions)
    .filter(([, { describe }]) => describe !== undefined)
    .map(([flag, definition]) => ({ flag, ...definition }));
}

/** Lists options, and moves the name of each option's value from the start of `describe` to `valueName`. */
function listOptions(definitions, environmentVariablesByFlag = {}) {
  return listDefinitions(definitions).map((option) => {
    const env = environmentVariablesByFlag[option.flag] ?? [];
    if (option.type === 'boolean') return { ...option, env };

    const [, valueName, describe = option.describe] = /^(\S+): (.*)/.exec(option.describe) ?? [];
    return { ...option, env, valueName, describe };
  });
}

/**
 * Flattens the command tree, in the order of `--help`. Each `name` includes the parent commands.
 *
 * Commands that only group subcommands are left out.
 */
function flattenCommands(commands, definitions, parentWords = []) {
  // All commands that define no `run` function share the same default.
  const defaultRun = definitions.defineCommand({}).run;
  return commands.flatMap((command) => {
    const usage = [...parentWords, command.usage].join(' ');
    const name = usage.replace(/ [[<].*/, '');
    const subcommands = flattenCommands(command.subcommands, definitions, name.split(' '));
    if (command.run === defaultRun) return subcommands;

    const positionals = listDefinitions(command.arguments);
    const options = listOptions(definitions.sortOptionsByGroup(command.options));
    return [{ ...command, arguments: positionals, options, name, usage }, ...subcommands];
  });
}

/**
 * Returns all runnable commands and the options that they share. `globalOptions` apply to every
 * command. `commonOptions` and the titled `optionGroups` apply to many.
 */
export async function loadCommandTable() {
  // These modules import src/generated, which may not exist until generate.mjs has run.
  const definitions = {
    ...(await import('../../src/commands/index.ts')),
    ...(await import('../../src/io/command-line/define-command.ts')),
    ...(await import('../../src/io/command-line/options.ts')),
  };
  const { timeout, ...etcdOptions } = definitions.ETCD_OPTIONS;
  return {
    commands: flattenCommands(await definitions.loadCommands(), definitions),
    globalOptions: listOptions({ ...definitions.GLOBAL_OPTIONS, ...YARGS_OPTIONS }),
    commonOptions: listOptions({
      ...definitions.SITE_FILE_OPTION,
      ...definitions.WRITE_OPTIONS,
      ...definitions.defineOutputOption('table', 'json'),
      timeout,
    }),
    optionGroups: [
      [
        'Kubernetes options',
        listOptions({ ...definitions.KUBERNETES_OPTIONS, ...definitions.NODE_LIST_OPTION }),
      ],
      ['BIG-IP options', listOptions(definitions.BIGIP_OPTIONS)],
      ['etcd options', listOptions(etcdOptions, definitions.ETCD_ENVIRONMENT_VARIABLES)],
    ],
  };
}

/** Formats an option for the manual, such as `-f, --file FILE`, `--from v2|v3` or `--adopt[=NAME]`. */
export function formatOptionSignature({ flag, alias, valueName = '' }) {
  const shortAlias = alias?.length === 1 ? `-${alias}, ` : '';
  const longAlias = alias?.length > 1 ? `, --${alias}` : '';
  const separator = valueName === '' || valueName.startsWith('[=') ? '' : ' ';
  return `${shortAlias}--${flag}${longAlias}${separator}${valueName}`;
}

export const EXIT_CODES = [
  [0, 'Success, or no differences'],
  [1, 'The command failed, was blocked by a safety check, or was declined at the prompt'],
  [2, 'diff or migrate --dry-run found differences, or a check, trace or ping of doctor failed'],
  [3, 'Invalid input'],
  [64, 'Usage error, or input is required in non-interactive mode'],
  [130, 'Interrupted'],
];
