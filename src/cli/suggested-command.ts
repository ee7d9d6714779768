import { Parser } from 'yargs/helpers';
import { type Command, getCommandName } from '../io/command-line/define-command.ts';
import { CONNECTION_OPTIONS, SITE_FILE_OPTION } from '../io/command-line/options.ts';
import { PROGRAM } from '../util/project.ts';
import { formatShellOption } from '../util/shell-quote.ts';

/** The flags that select the site file, etcd, the cluster and the BIG-IPs. */
const TARGET_FLAGS = Object.keys({ ...SITE_FILE_OPTION, ...CONNECTION_OPTIONS });

/**
 * Formats a command for the user to run next. Flags of the current run such as `--file` and
 * `--kubeconfig` are appended, if the help of the suggested command lists them.
 *
 * @param words the suggested command without the program name, such as `apply --prune`
 */
export function formatSuggestedCommand(
  words: string,
  flags: Readonly<Record<string, unknown>>,
  commands: readonly Command[],
): string {
  const command = findCommand(words.split(' '), commands);
  const repeatedFlags = TARGET_FLAGS.filter(
    (flag) => command?.options[flag]?.describe && !words.includes(`--${flag}`),
  )
    .map((flag) => [flag, flags[Parser.camelCase(flag)]] as const)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([flag, value]) =>
      value === true
        ? `--${flag}`
        : formatShellOption(flag, stripPasswordFromFlag(flag, String(value))),
    );
  return [PROGRAM, words, ...repeatedFlags].join(' ');
}

/**
 * Removes any password from a flag's value, because suggested commands end up in reports and logs.
 */
export function stripPasswordFromFlag(flag: string, value: string): string {
  if (flag === 'user') return value.replace(/:.*/s, '');
  return value.replace(/\/\/[^/,]*@/g, '//');
}

/** Finds the most specific command or subcommand that the words select, such as `node repair`. */
function findCommand(
  [word, ...rest]: readonly string[],
  commands: readonly Command[],
): Command | undefined {
  const command = commands.find((candidate) => getCommandName(candidate) === word);
  return command && (findCommand(rest, command.subcommands) ?? command);
}
