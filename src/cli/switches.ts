// A switch is an option that is on or off, such as `--yes`. yargs reads every value but `true` as off, so `--dry-run=client` would
// write. This module rewrites each value to `true` or `false` for yargs.

import { Parser } from 'yargs/helpers';
import { usageError } from '../core/model/errors.ts';
import type { OptionTable } from '../io/command-line/define-command.ts';
import { GLOBAL_OPTIONS } from '../io/command-line/options.ts';

const ON_VALUES = ['true', 't', '1', 'yes', 'y', 'on'];
const OFF_VALUES = ['false', 'f', '0', 'no', 'n', 'off', 'none', 'never', 'null'];
const KUBECTL_DRY_RUN_VALUES = ['client', 'server'];

const YARGS_SWITCHES: OptionTable = {
  help: { type: 'boolean', alias: 'h' },
  version: { type: 'boolean' },
  'show-hidden': { type: 'boolean' },
};

/**
 * Rewrites the value of each `--switch=VALUE` to `true` or `false`, and returns a warning for each unknown value.
 *
 * @throws CliError (exit 64) if the value of `--dry-run` is empty or unknown
 */
export function normalizeSwitches(
  argv: readonly string[],
  commandOptions: OptionTable = {},
): { readonly argv: readonly string[]; readonly warnings: readonly string[] } {
  const options = { ...YARGS_SWITCHES, ...GLOBAL_OPTIONS, ...commandOptions };
  const endOfOptions = findEndOfOptions(argv);
  const warnings = new Set<string>();

  const normalizedArgv = argv.map((word, index) => {
    const [, flag, value = ''] = /^(--[^=]+|-\w)=(.*)$/s.exec(word) ?? [];
    const name = flag && findSwitchName(flag, options);
    if (!name || index > endOfOptions) return word;

    const isOn = parseSwitchValue(name, value);
    if (isOn === null)
      warnings.add(`--${name} has the unknown value "${value}", which counts as false.`);
    return `--${name}=${isOn ?? false}`;
  });
  return { argv: normalizedArgv, warnings: [...warnings] };
}

/** Finds a switch by any spelling that yargs accepts, such as `-y` or `--dryRun`. */
function findSwitchName(flag: string, options: OptionTable): string | undefined {
  const spelling = flag.replace(/^--?/, '');
  const key = spelling.includes('-') ? Parser.camelCase(spelling) : spelling;
  const isSameName = (name: string) => Parser.camelCase(name) === key;
  const entry = Object.entries(options).find(
    ([name, { type, alias = [] }]) => type === 'boolean' && [name, alias].flat().some(isSameName),
  );
  return entry?.[0];
}

/** Returns null if the value is unknown. */
function parseSwitchValue(name: string, value: string): boolean | null {
  // yargs accepts quotes that no shell has removed, as in a container's `args`.
  const unquoted = value.trim().replace(/^(["'])(.*)\1$/s, '$2');
  const word = unquoted.toLowerCase();
  if (ON_VALUES.includes(word)) return true;
  if (OFF_VALUES.includes(word)) return false;
  if (name !== 'dry-run') return word === '' ? false : null;

  if (KUBECTL_DRY_RUN_VALUES.includes(word)) return true;
  throw usageError(
    word === '' ? '--dry-run has an empty value.' : `--dry-run has the unknown value "${value}".`,
    'For a dry run, pass --dry-run without a value. To make the changes, omit the flag or pass --dry-run=false.',
  );
}

/** @throws CliError (exit 64) if a word is meant as `--dry-run`, but yargs would read it as something else */
export function rejectMistypedDryRun(argv: readonly string[]): void {
  const endOfOptions = findEndOfOptions(argv);
  for (const [index, word] of argv.entries()) {
    const isLongOption = word.startsWith('--') && index < endOfOptions;
    if (isLongOption || !/^\p{Dash}+dry\p{Dash}run(=|$)/iu.test(word.trim())) continue;
    throw usageError(
      `The argument "${word}" is not read as an option, so the command was not run.`,
      index > endOfOptions ? 'Put --dry-run before "--".' : 'Type --dry-run with two hyphens.',
    );
  }
}

function findEndOfOptions(argv: readonly string[]): number {
  return argv.includes('--') ? argv.indexOf('--') : argv.length;
}
