import { isIPv6 } from 'node:net';
import type { Options } from 'yargs';
import { Parser } from 'yargs/helpers';
import { COMMAND_LOADERS } from '../commands/index.ts';
import { advise, citeCommand, nameCommand, onOwnLine } from '../core/model/advice.ts';
import type { CliError } from '../core/model/errors.ts';
import { usageError } from '../core/model/errors.ts';
import {
  type Command,
  getCommandName,
  type OptionTable,
} from '../io/command-line/define-command.ts';
import { ETCD_OPTIONS, GLOBAL_OPTIONS } from '../io/command-line/options.ts';
import { ownValue } from '../util/json-object.ts';
import { PROGRAM } from '../util/project.ts';
import { maskPasswordInAddress } from '../util/redact.ts';
import { formatShellOption, quoteShellWord } from '../util/shell-quote.ts';
import { didYouMean, findClosestWord } from '../util/suggest.ts';
import type { MatchedCommand } from './parser.ts';
import { formatAdviceWithFlags } from './suggested-command.ts';

/** The fix for a usage error that is not specific to one command. */
export const GENERAL_HELP_HINT = `Run \`${PROGRAM} --help\` for usage.`;

const NETWORK_CONFIG_HINT = `To write flannel's network config from a JSON file, run ${nameCommand('add', '--network-config FILE')}.`;

/**
 * Validates the options and positional arguments of a command, and returns their values by name.
 *
 * @throws CliError (exit 64) if an option or argument is unknown, missing or invalid
 */
export function validateCommandLine({
  command,
  words,
  parsed,
}: MatchedCommand): Readonly<Record<string, unknown>> {
  const helpHint = `Run \`${PROGRAM} ${words} --help\` for usage.`;
  const { _: positionals, $0: _program, ...options } = parsed;
  const remainingArgs = positionals.slice(words.split(' ').length).map(String);

  if (words === 'apply') rejectFlagsOfAdd(options);
  if (words === 'validate') rejectEtcdFlagsWithoutLive(options);
  if (words === 'add' || words === 'diff') rejectSubnetFlag(options, words);
  if (words === 'add' || words === 'diff') rejectSelfIpFlag(options);
  if (words === 'add') rejectFileFlag(options);
  if (words === 'backup') rejectGuessedBackupSubcommand(remainingArgs);

  // A misspelled subcommand is reported first, because its options would all look unknown.
  const takesNoArguments = Object.keys(command.arguments).length === 0;
  if (takesNoArguments && remainingArgs[0]) {
    throw createUnexpectedArgumentError(remainingArgs[0], command, words, helpHint);
  }
  if (words === 'diff' && remainingArgs[0] && !isMeantAsSubnet(remainingArgs[0], options)) {
    const siteFileForm = { ...command, usage: words, arguments: {} };
    throw createUnexpectedArgumentError(remainingArgs[0], siteFileForm, words, helpHint);
  }

  const knownOptions = { ...command.options, ...GLOBAL_OPTIONS, help: {}, version: {} };
  validateOptions(options, knownOptions, helpHint);

  if (remainingArgs.includes('')) throw usageError('One of the arguments is empty.', helpHint);
  const argumentEntries = Object.entries(command.arguments).map(([name, argument]) => {
    const value = argument.array ? remainingArgs.splice(0) : remainingArgs.shift();
    if (argument.demandOption && !value?.length) {
      throw usageError(`Missing required argument <${name}>.`, helpHint);
    }
    if (argument.choices && !argument.choices.includes(String(value))) {
      throw usageError(
        `Invalid value: ${value} is not one of ${argument.choices.join(', ')}.`,
        helpHint,
      );
    }
    return [name, value];
  });

  const [surplus] = remainingArgs;
  if (surplus !== undefined) throw createUnexpectedArgumentError(surplus, command, words, helpHint);
  return { ...options, ...Object.fromEntries(argumentEntries) };
}

/** The flags with which `add` and `init` describe a BIG-IP or its network, in camelCase. */
const BIGIP_VALUE_FLAG =
  /^(publicIp|vtepMac|networkConfig|bigip(Subnet|PublicIp|VtepMac|SelfIp|Name))$/;

function rejectFlagsOfAdd(flags: Readonly<Record<string, unknown>>): void {
  const name = Object.keys(flags).find((candidate) => BIGIP_VALUE_FLAG.test(candidate));
  if (name === undefined) return;
  throw usageError(
    `Unknown option --${Parser.decamelize(name)}. apply takes its BIG-IPs from a site file.`,
    `To add a BIG-IP without a site file, run ${nameCommand('add')} with these flags.`,
  );
}

function rejectEtcdFlagsWithoutLive(flags: Readonly<Record<string, unknown>>): void {
  const name = Object.keys(ETCD_OPTIONS).find(
    (flag) => flags[Parser.camelCase(flag)] !== undefined,
  );
  if (name === undefined || flags['live']) return;
  const doctor = onOwnLine(citeCommand('doctor', '--only', 'etcd'));
  const fix = advise`Add --live to compare a file with the leases in etcd. To check the network config in etcd itself, run:${doctor}`;
  throw usageError(`--${name} requires --live.`, formatAdviceWithFlags(fix, flags));
}

function rejectSubnetFlag(
  { subnet }: Readonly<Record<string, unknown>>,
  command: 'add' | 'diff',
): void {
  if (subnet === undefined) return;
  const argument = typeof subnet === 'string' && subnet !== '' ? quoteShellWord(subnet) : 'SUBNET';
  throw usageError(
    `Unknown option --subnet. ${command} takes the subnet as an argument.`,
    `Run ${nameCommand(command, argument)} with the other flags.`,
  );
}

/** The argument of `backup` is a file to write, so a guessed subcommand would otherwise create a file. */
function rejectGuessedBackupSubcommand([word = '', argument]: readonly string[]): void {
  if (!['ls', 'show', 'get', 'rm', 'delete', 'restore'].includes(word)) return;
  const show = nameCommand('show', argument ? quoteShellWord(argument) : 'RUN');
  const showHint = ['show', 'get'].includes(word)
    ? `To see what a run or backup contains, run ${show}. `
    : '';
  throw usageError(
    `Unknown command backup ${word}.`,
    `${showHint}To see the backups, run ${nameCommand('backup list')}. To write a backup to a file of that name, pass ./${word}.`,
  );
}

function rejectSelfIpFlag({ selfIp }: Readonly<Record<string, unknown>>): void {
  if (selfIp === undefined) return;
  throw usageError(
    'Unknown option --self-ip.',
    "Did you mean --public-ip? That is the BIG-IP's self IP on the nodes' network, not the tunnel's self IP.\nFor the tunnel's self IP, which is in the pod network, use --bigip-self-ip.",
  );
}

function rejectFileFlag({ file }: Readonly<Record<string, unknown>>): void {
  if (file === undefined) return;
  throw usageError(
    'Unknown option --file. add takes no site file.',
    `To apply a site file, run ${nameCommand('apply', '--file FILE')}. ${NETWORK_CONFIG_HINT}`,
  );
}

function validateOptions(
  flags: Readonly<Record<string, unknown>>,
  knownOptions: OptionTable,
  helpHint: string,
): void {
  for (const [name, value] of Object.entries(flags)) {
    const option = Parser.decamelize(name);
    const flag = option.length === 1 ? `-${option}` : `--${option}`;
    const definition = ownValue(knownOptions, option);
    if (definition === undefined)
      throw createUnknownOptionError(flag, flags, knownOptions, helpHint);

    if (definition.requiresArg !== false) requireOptionValue(flag, value, helpHint);
    // With `strip-dashed`, yargs does not check the choices of options whose names contain a dash.
    if (!isAllowedValue(value, definition)) {
      throw usageError(
        `Invalid value: ${flag} ${value} is not one of ${definition.choices?.join(', ')}.`,
        helpHint,
      );
    }
    if (Array.isArray(value) && !definition.array) {
      throw usageError(`Option ${flag} can be specified only once.`, helpHint);
    }
  }
}

/** Matches a value with only separators, such as `--only "$A,$B"` when both variables are empty. */
const EMPTY_LIST = /^[\s,:]*$/;

/**
 * Rejects an empty flag value, which could otherwise select nothing or everything by accident.
 *
 * @throws CliError (exit 64) if the value is empty or consists only of separators
 */
function requireOptionValue(flag: string, value: unknown, helpHint: string): void {
  const emptyValue = [value]
    .flat()
    .find((item) => typeof item === 'string' && EMPTY_LIST.test(item));
  if (emptyValue === undefined) return;
  const detail = emptyValue === '' ? '' : `, but ${JSON.stringify(emptyValue)} is an empty list`;
  throw usageError(`Option ${flag} requires a value${detail}.`, helpHint);
}

/** Maps flanneld's options, which users copy from its settings, to their flannel-bigip equivalents. */
const OPTION_SYNONYMS: Readonly<Record<string, string>> = {
  'etcd-endpoints': 'endpoints',
  'etcd-prefix': 'prefix',
  'etcd-cafile': 'cacert',
  'etcd-certfile': 'cert',
  'etcd-keyfile': 'key',
  'etcd-username': 'user',
};

function createUnknownOptionError(
  flag: string,
  givenFlags: Readonly<Record<string, unknown>>,
  knownOptions: OptionTable,
  helpHint: string,
): CliError {
  // Suggesting the closest option would mislead, because `--user` and `--password-file` are for etcd.
  const isCredential = /^--(bigip-)?(pass|passwd|password|user|username)$/.test(flag);
  const isForBigip = givenFlags['bigip'] !== undefined || flag.startsWith('--bigip-');
  if (isCredential && isForBigip && 'bigip-password-file' in knownOptions) {
    return usageError(
      `Unknown option ${flag}.`,
      'To log in to the BIG-IP, set the environment variables BIGIP_USERNAME and BIGIP_PASSWORD. For the password, --bigip-password-file works too.',
    );
  }

  const suggestions = suggestOptions(flag.replace(/^-+/, ''), knownOptions);
  return usageError(
    `Unknown option ${flag}.`,
    suggestions.length > 0
      ? `Did you mean ${suggestions.map((option) => `--${option}`).join(' or ')}?`
      : helpHint,
  );
}

/** Lists the options that an unknown name may stand for, without their dashes. */
function suggestOptions(name: string, knownOptions: OptionTable): string[] {
  const synonym = ownValue(OPTION_SYNONYMS, name);
  if (synonym && synonym in knownOptions) return [synonym];
  if (knownOptions['output']?.choices?.includes(name)) return [`output ${name}`];

  const options = Object.keys(knownOptions);
  const optionsWithWord = options.filter(
    (option) => knownOptions[option]?.describe !== undefined && option.split('-').includes(name),
  );
  return optionsWithWord.length > 0
    ? optionsWithWord
    : [findClosestWord(name, options) ?? []].flat();
}

function isAllowedValue(value: unknown, { choices }: Options): boolean {
  return choices === undefined || [value].flat().every((item) => choices.includes(String(item)));
}

function createUnexpectedArgumentError(
  argument: string,
  { subcommands, usage, options, arguments: argumentTable }: Command,
  words: string,
  helpHint: string,
): CliError {
  const word = maskPasswordInAddress(argument);
  const takesFile = options['file'] !== undefined && Object.keys(argumentTable).length === 0;
  const isSiteFile = takesFile && SITE_FILE_NAME.test(word);
  if (words === 'doctor' && !isSiteFile && looksLikeAddress(word)) {
    return usageError(
      `Unexpected argument ${word} after \`${usage}\`.`,
      `To use it as the BIG-IP's management address, pass ${formatShellOption('bigip', toManagementUrl(word))}.`,
    );
  }
  if (subcommands.length > 0 && !isSiteFile) {
    return createMisspelledCommandError(
      `${words} ${word}`,
      subcommands.map(getCommandName),
      helpHint,
    );
  }
  const fixes = [`To use it as the site file, pass ${formatShellOption('file', word)}.`];
  if (words === 'apply' && /\.json$/i.test(word)) fixes.push(NETWORK_CONFIG_HINT);
  return usageError(
    `Unexpected argument ${word} after \`${usage}\`.`,
    isSiteFile ? fixes.join(' ') : helpHint,
  );
}

const SITE_FILE_NAME = /\.(ya?ml|json)$/i;

/** A mistyped subnet counts too, so that the command can say what is wrong with it. */
function isMeantAsSubnet(word: string, flags: Readonly<Record<string, unknown>>): boolean {
  if (SITE_FILE_NAME.test(word)) return false;
  return /^\d+\./.test(word) || Object.keys(flags).some((name) => BIGIP_VALUE_FLAG.test(name));
}

/** Returns whether a word is a URL, an IP address or a domain name. The last two may have a port. */
function looksLikeAddress(word: string): boolean {
  const hostAndPort = /^([\w-]+(\.[\w-]+)+|\[[\da-f:]+\])(:\d+)?$/i;
  const isSupportBundle = /\.t?gz$/.test(word);
  return /^https?:\/\//.test(word) || isIPv6(word) || (hostAndPort.test(word) && !isSupportBundle);
}

function toManagementUrl(address: string): string {
  return `https://${isIPv6(address) ? `[${address}]` : address.replace(/^https?:\/\//, '')}`;
}

export function createUnknownCommandError(word: string | undefined): CliError {
  if (word === undefined) return usageError('No command was specified.', GENERAL_HELP_HINT);
  return createMisspelledCommandError(word, Object.keys(COMMAND_LOADERS), GENERAL_HELP_HINT);
}

/** Maps command names from other tools, and likely guesses, to their flannel-bigip equivalents. */
const COMMAND_SYNONYMS: Readonly<Record<string, string>> = {
  status: 'doctor',
  check: 'doctor',
  plan: 'diff',
  lint: 'validate',
  ls: 'list',
  leases: 'list',
  delete: 'remove',
  rm: 'remove',
  rollback: 'restore',
  undo: 'restore',
  wizard: 'add (for a lease in etcd) or init (for a site file)',
  version: '--version',
  uninstall: 'remove (for a BIG-IP) or node service uninstall (for a node)',
  trace: 'doctor trace',
  ping: 'doctor ping',
  bundle: 'doctor bundle',
  'doctor cis': 'doctor --only cis',
  'doctor etcd': 'doctor --only etcd',
  'doctor host': 'doctor --only host',
  'doctor nodes': 'doctor --only nodes',
  'doctor bigip': 'doctor --only bigip',
};

/** Creates the error for an unknown command or subcommand, with a suggestion if there is one. */
function createMisspelledCommandError(
  words: string,
  commands: readonly string[],
  helpHint: string,
): CliError {
  const word = words.replace(/^.* /, '');
  const suggestion = ownValue(COMMAND_SYNONYMS, words);
  const fix = suggestion ? `Did you mean ${suggestion}?` : didYouMean(word, commands);
  return usageError(`Unknown command ${words}.`, fix ?? helpHint);
}
