import { existsSync } from 'node:fs';
import path from 'node:path';
import { Parser } from 'yargs/helpers';
import { loadCommandsToParse } from '../../commands/index.ts';
import { type Site, selectsCluster } from '../../core/site/site.ts';
import { getKubeconfigFromEnvironment } from '../../engine/connect/nodes.ts';
import { findCommand, type OptionTable } from '../../io/command-line/define-command.ts';
import { ETCD_OPTIONS, YES_OPTION } from '../../io/command-line/options.ts';
import { expandHomeInFlags, getHomeFolder } from '../../io/files/home-folder.ts';
import { tryReadSiteFile } from '../../io/files/read-site-file.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { resolveKubeconfigList } from '../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import { quoteShellWord } from '../../util/shell-quote.ts';
import { stripPasswordFromFlag } from '../suggested-command.ts';
import { normalizeSwitches } from '../switches.ts';
import { GENERAL_HELP_HINT, requireOptionValue } from '../validate-command-line.ts';
import {
  LEGACY_ALIASES,
  LEGACY_BOOLEAN_FLAGS,
  type LegacyFlags,
  type LegacyRewrite,
  omitFlags,
} from './aliases.ts';

/** The current equivalent of a command line from an earlier release. */
export interface TranslatedCommandLine extends Pick<LegacyRewrite, 'siteFileSetting'> {
  readonly argv: readonly string[];
  /** The arguments to recommend to the user, which omit the undocumented compatibility flags. */
  readonly recommendedArgv: readonly string[];
  /** The arguments of a second command, which runs if the first one succeeds. */
  readonly next: readonly string[] | null;
  readonly warnings: readonly string[];
}

/**
 * Translates a command line of an earlier release. Returns null if no alias matches.
 *
 * @throws CliError (exit 64) if the command line has no current equivalent
 */
export async function translateLegacyCommandLine(
  argv: readonly string[],
  runtime: Runtime,
): Promise<TranslatedCommandLine | null> {
  const parsed = parseLegacyArguments(argv);
  const alias = LEGACY_ALIASES.find(
    ({ from, ifAnyFlag }) =>
      from.split(' ').every((word, i) => parsed.words[i] === word) &&
      (ifAnyFlag?.some((name) => parsed.flags[name] !== undefined) ?? true),
  );
  if (alias === undefined || parsed.flags['help']) return null;

  const commandWords = (alias.to ?? alias.from).split(' ');
  const options = await loadLegacyOptions(commandWords);
  const normalized = normalizeSwitches(argv, options);
  const { words, flags: allFlags } = parseLegacyArguments(normalized.argv, options);
  for (const [name, value] of Object.entries(allFlags)) {
    requireOptionValue(`--${name}`, value, GENERAL_HELP_HINT);
  }

  const args = words.slice(alias.from.split(' ').length);
  const flags = omitFlags(expandHomeInFlags(allFlags, runtime.env), ...(alias.ignoredFlags ?? []));
  const readSite = () => readSelectedSite(flags, runtime);
  const hasCluster = () =>
    Boolean(
      flags['kubeconfig'] ??
        (selectsCluster(readSite()?.kubernetes) || getKubeconfigFromEnvironment(runtime)),
    );
  const rewritten = {
    words: [...commandWords, ...args],
    flags,
    ...alias.rewrite?.({ args, flags, readSite, hasCluster }),
  };

  const { next, hiddenFlags = {}, siteFileSetting } = rewritten;
  const visibleFlags = rewritten.usesNodes
    ? addLegacyKubeconfig(rewritten, flags, runtime)
    : rewritten.flags;
  const recommendedArgv = [...rewritten.words, ...formatFlags(visibleFlags)];
  const unchanged =
    visibleFlags['output'] === 'json' &&
    COMMANDS_WITH_RENAMED_OUTCOME.test(rewritten.words.join(' '));
  return {
    argv: [...recommendedArgv, ...formatFlags({ ...hiddenFlags, unchanged })],
    recommendedArgv,
    next: next ? [next.command, ...formatFlags(next.flags)] : null,
    warnings: normalized.warnings,
    ...(siteFileSetting && { siteFileSetting }),
  };
}

/** Returns the switches of release 0.1 and the options of the current command, which a legacy command line may mix. */
async function loadLegacyOptions(commandWords: readonly string[]): Promise<OptionTable> {
  const command = findCommand(await loadCommandsToParse(commandWords), commandWords);
  const legacySwitches = LEGACY_BOOLEAN_FLAGS.map((name) => [name, { type: 'boolean' }]);
  return { ...Object.fromEntries(legacySwitches), ...YES_OPTION, ...command?.options };
}

/** Matches the commands whose JSON outcome `in-sync` was called `unchanged` in release 0.1. */
const COMMANDS_WITH_RENAMED_OUTCOME = /^(diff|apply|remove|node annotate)\b/;

/** Splits a command line of release 0.1 into positional words and flags. */
function parseLegacyArguments(argv: readonly string[], options: OptionTable = {}) {
  const switches = Object.keys(options).filter((name) => options[name]?.type === 'boolean');
  const booleanFlags = [...LEGACY_BOOLEAN_FLAGS, ...switches];
  const takesValue = (flag = '') =>
    /^-/.test(flag) && !booleanFlags.includes(flag.replace(/^--/, ''));

  // The parser treats a lone `-` as a positional argument, so `--file -` must become `--file=-`.
  const normalizedArgv = argv.flatMap((word, i) => {
    if (argv[i + 1] === '-' && takesValue(word)) return [`${word}=-`];
    return word === '-' && takesValue(argv[i - 1]) ? [] : [word];
  });

  const { _: words, ...flags } = Parser(normalizedArgv, {
    boolean: booleanFlags,
    alias: {
      file: ['f'],
      output: ['o'],
      yes: ['y'],
      cacert: [ETCD_OPTIONS.cacert.alias],
      cert: [ETCD_OPTIONS.cert.alias],
      key: [ETCD_OPTIONS.key.alias],
    },
    configuration: {
      'boolean-negation': false,
      'camel-case-expansion': false,
      'dot-notation': false,
      'parse-numbers': false,
      'parse-positional-numbers': false,
      'strip-aliased': true,
    },
  });
  return { words: words.map(String), flags: flags as LegacyFlags };
}

function readSelectedSite({ file }: LegacyFlags, { cwd }: Runtime): Site | null {
  const name = typeof file === 'string' ? file : findDefaultSiteFile(cwd);
  return name === null ? null : tryReadSiteFile(name, cwd);
}

/**
 * Adds the kubeconfig that release 0.1 would have used. If neither a flag nor the site file set
 * one, that release fell back to `KUBECONFIG` and then to `~/.kube/config`.
 */
function addLegacyKubeconfig(
  { words, flags }: Required<Pick<LegacyRewrite, 'words' | 'flags'>>,
  originalFlags: LegacyFlags,
  runtime: Runtime,
): LegacyFlags {
  if (flags['kubeconfig']) return flags;

  // `node` commands ignore the kubeconfig in the site file, so it must be passed as a flag.
  const isNodeCommand = words[0] === 'node';
  const { kubeconfig: siteKubeconfig, context } =
    readSelectedSite(originalFlags, runtime)?.kubernetes ?? {};
  const isSelectedBySite = selectsCluster({ kubeconfig: siteKubeconfig, context });
  if (isSelectedBySite && !isNodeCommand) return flags;
  if (siteKubeconfig) {
    const folder = path.dirname(path.resolve(runtime.cwd, String(originalFlags['file'] ?? '')));
    const kubeconfig = resolveKubeconfigList(siteKubeconfig, folder, runtime.env);
    return { context, ...flags, kubeconfig };
  }

  // `~/.kube/config` applies only to commands that cannot work without a cluster. In a pod, the service account is used instead.
  const { KUBERNETES_SERVICE_HOST } = runtime.env;
  const mayUseHomeKubeconfig =
    KUBERNETES_SERVICE_HOST === undefined && (isNodeCommand || flags['only'] === 'nodes');
  const homeKubeconfig = path.join(getHomeFolder(runtime.env), '.kube/config');
  const kubeconfig =
    getKubeconfigFromEnvironment(runtime) ??
    (mayUseHomeKubeconfig && existsSync(homeKubeconfig) ? homeKubeconfig : undefined);
  return kubeconfig === undefined ? flags : { context, ...flags, kubeconfig };
}

/** Converts flag values back to command-line arguments. */
function formatFlags(flags: LegacyFlags): string[] {
  return Object.entries(flags).flatMap(([name, values]) => {
    const flag = name.length === 1 ? `-${name}` : `--${name}`;
    return [values].flat().flatMap((value) => {
      if (value === undefined || value === false) return [];
      return value === true ? [flag] : [flag, String(value)];
    });
  });
}

/** Formats a one-line notice that tells the user the current form of a legacy command line. */
export function formatTranslationNotice(
  { recommendedArgv, next, siteFileSetting }: TranslatedCommandLine,
  program: string,
): string {
  const formatCommand = (argv: readonly string[]) => {
    const redacted = argv.map((word, i) =>
      stripPasswordFromFlag(argv[i - 1]?.slice(2) ?? '', word),
    );
    return [program, ...redacted.map(quoteShellWord)].join(' ');
  };
  const commands = next ? [recommendedArgv, next] : [recommendedArgv];
  const commandLine = commands.map(formatCommand).join(' && ');
  const condition = siteFileSetting ? `With ${siteFileSetting} in the site file, the` : 'The';
  return `This syntax is from an earlier release. ${condition} current equivalent is: ${commandLine}`;
}
