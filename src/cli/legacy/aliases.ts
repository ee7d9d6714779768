// Maps the command lines of release 0.1 to current commands, so that existing scripts keep working.
// Help, completion and the manual show only the current commands.

import { usageError } from '../../core/model/errors.ts';
import type { Site } from '../../core/site/site.ts';
import { createNoManagementUrlError, USE_TMSH_DIFF } from '../../engine/connect/bigips.ts';
import { CONNECTION_OPTIONS, SITE_FILE_OPTION, YES_OPTION } from '../../io/command-line/options.ts';

/** Flag values, keyed by the flag's name without the leading dashes. */
export type LegacyFlags = Readonly<
  Record<string, string | boolean | readonly (string | boolean)[] | undefined>
>;

/** A parsed command line in the syntax of release 0.1. */
interface LegacyCommandLine {
  /** The positional arguments that follow the command name. */
  readonly args: readonly string[];
  readonly flags: LegacyFlags;
  /** Reads the selected site file. Returns null if it is missing or invalid. */
  readSite(): Site | null;
  /** Returns whether a flag, the site file or `KUBECONFIG` selects a Kubernetes cluster. */
  hasCluster(): boolean;
}

/** The parts of a legacy command line that an alias replaces. Omitted parts stay as they are. */
export interface LegacyRewrite {
  /** The current command name, followed by its positional arguments. */
  readonly words?: readonly string[];
  readonly flags?: LegacyFlags;
  /** Undocumented flags that reproduce the behaviour of release 0.1. Users are not shown these. */
  readonly hiddenFlags?: LegacyFlags;
  /** A second command, which runs if the first one succeeds. */
  readonly next?: { readonly command: string; readonly flags: LegacyFlags };
  /** A site file setting, such as `cis: false`, that the user needs with the current command. */
  readonly siteFileSetting?: string;
  /** If true, `KUBECONFIG` may select the cluster, as it did in release 0.1. */
  readonly usesNodes?: boolean;
}

interface LegacyAlias {
  /** The command name in release 0.1. */
  readonly from: string;
  /** If set, the alias applies only to command lines that have at least one of these flags. */
  readonly ifAnyFlag?: readonly string[];
  /** The current command name, if the command was renamed. For some flags, `rewrite` selects another command. */
  readonly to?: string;
  /** Flags that release 0.1 accepted but ignored. */
  readonly ignoredFlags?: readonly string[];
  /** Converts the arguments and flags. Throws a `CliError` if they have no current equivalent. */
  readonly rewrite?: (line: LegacyCommandLine) => LegacyRewrite;
}

/** The flags that took no value in the aliased commands of release 0.1. */
export const LEGACY_BOOLEAN_FLAGS = [
  'adopt',
  'check',
  'cutover',
  'disable-configsync',
  'dry-run',
  'force',
  'help',
  'host',
  'insecure',
  'no-annotate',
  'no-pin',
  'prune',
  'remove',
  'replace',
  'rewrite',
  'self',
  'tmsh',
  'use-env-proxy',
  'verbose',
  'yes',
] as const;

/** The etcd connection flags, which every `backup` subcommand accepted in release 0.1. */
const ETCD_FLAGS = [
  'endpoints',
  'cacert',
  'cert',
  'key',
  'user',
  'password-file',
  'prefix',
  'use-env-proxy',
  'etcd-api',
  'timeout',
];

/** Maps the `--bigip-*` flags that `init` still accepts to their keys in the site file. */
const CURRENT_BIGIP_FLAGS = {
  'bigip-name': 'name',
  'bigip-subnet': 'subnet',
  'bigip-public-ip': 'publicIP',
  'bigip-vtep-mac': 'vtepMAC',
  'bigip-self-ip': 'selfIP',
};

/** Maps the `--bigip-*` flags that were removed after release 0.1 to their site file keys. */
const REMOVED_BIGIP_FLAGS = {
  'bigip-ipv6-subnet': 'ipv6Subnet',
  'bigip-public-ipv6': 'publicIPv6',
  'bigip-vtep-mac-v6': 'vtepMACv6',
  'bigip-self-ipv6': 'selfIPv6',
  'bigip-ca': 'ca',
  'bigip-fingerprint': 'fingerprint',
  'bigip-tunnel': 'tunnel',
};

const ALL_BIGIP_FLAGS = { ...CURRENT_BIGIP_FLAGS, ...REMOVED_BIGIP_FLAGS };

/** Creates an alias that removes the given flags. Release 0.1 accepted them but ignored them. */
function ignoreFlags(command: string, ...flagNames: readonly string[]): LegacyAlias {
  return { from: command, ifAnyFlag: flagNames, ignoredFlags: flagNames };
}

/** The rules that translate command lines of release 0.1 into current ones. The first match wins, so subcommands precede their parents. */
export const LEGACY_ALIASES: readonly LegacyAlias[] = [
  { from: 'pin-mac', to: 'node pin-mac' },
  { from: 'service print', to: 'node service print', ignoredFlags: ['output', 'yes'] },
  { from: 'service install', to: 'node service install', ignoredFlags: ['output'] },
  { from: 'service', to: 'node service' },
  { from: 'bigip import', to: 'init fill' },
  ignoreFlags('backup list', 'file', 'force', 'dry-run', 'keep', 'older-than', ...ETCD_FLAGS),
  ignoreFlags('backup prune', 'file', 'force', ...ETCD_FLAGS),
  ignoreFlags('backup', 'keep', 'older-than'),
  { from: 'node repair', ifAnyFlag: ['output'], rewrite: rewriteTextOutput },
  {
    from: 'bigip show',
    to: 'list',
    rewrite: ({ args }) => ({ words: ['list', ...(args.length > 0 ? args : ['bigip'])] }),
  },
  {
    from: 'bigip diff',
    to: 'diff',
    rewrite: (line) => ({ words: ['diff'], flags: addOnlyFlagForManagedBigips(line) }),
  },
  { from: 'bigip apply', to: 'apply', rewrite: rewriteBigipApply },
  { from: 'bigip remove', to: 'remove', rewrite: rewriteBigipRemove },
  { from: 'bigip check', to: 'doctor', rewrite: rewriteBigipCheck },
  { from: 'bigip fdb sync', to: 'apply', rewrite: rewriteFdbSync },
  { from: 'annotate', to: 'node annotate', rewrite: rewriteAnnotate },
  { from: 'doctor', ifAnyFlag: ['scope', 'host', 'subnet-env'], rewrite: rewriteDoctor },
  { from: 'diff', ifAnyFlag: ['from', 'to'], rewrite: rewriteDiffToMigrateDryRun },
  { from: 'diff', ifAnyFlag: ['scope'], rewrite: rewriteScope },
  { from: 'apply', ifAnyFlag: ['scope'], rewrite: rewriteScope },
  { from: 'watch', ifAnyFlag: ['keep'], rewrite: rewriteWatch },
  { from: 'migrate', ifAnyFlag: ['etcd-api'], rewrite: rejectEtcdApiFlag },
  { from: 'init', ifAnyFlag: ['then', ...Object.keys(REMOVED_BIGIP_FLAGS)], rewrite: rewriteInit },
];

/** Converts the removed `--bigip-*` flags to `--bigip`, and `--then` to a second command. */
function rewriteInit({ flags }: LegacyCommandLine): LegacyRewrite {
  const { then, ...otherFlags } = flags;
  const nextCommand = then === 'diff' || then === 'apply' ? then : null;
  if (then !== undefined && nextCommand === null && then !== 'nothing') {
    throw usageError(`Invalid value: --then ${then} is not one of diff, apply, nothing.`);
  }
  if (then !== undefined && flags['file'] === '-') {
    throw usageError(
      '--then cannot be used with --file -, because the next command needs a site file on disk.',
      'Pass a file name to --file.',
    );
  }

  const hasRemovedFlags = Object.keys(REMOVED_BIGIP_FLAGS).some(
    (name) => flags[name] !== undefined,
  );
  const rewrite = {
    flags: hasRemovedFlags ? mergeIntoBigipFlag(otherFlags) : otherFlags,
    hiddenFlags: { 'ask-bigips': hasRemovedFlags },
  };
  if (nextCommand === null) return rewrite;
  return {
    ...rewrite,
    next: { command: nextCommand, flags: selectFlagsForNextCommand(otherFlags, nextCommand) },
  };
}

/** Replaces all `--bigip-*` flags with `KEY=VALUE` pairs in `--bigip`. */
function mergeIntoBigipFlag(flags: LegacyFlags): LegacyFlags {
  const pairs = Object.entries(ALL_BIGIP_FLAGS).flatMap(([name, key]) =>
    flags[name] === undefined ? [] : [`${key}=${flags[name]}`],
  );
  // Release 0.1 supported only VXLAN mode.
  pairs.push('mode=vxlan');

  const entries = [flags['bigip'] ?? []].flat();
  const bigip =
    entries.length > 0 ? entries.map((entry) => [entry, ...pairs].join(',')) : [pairs.join(',')];
  return { ...omitFlags(flags, ...Object.keys(ALL_BIGIP_FLAGS)), bigip };
}

/** Selects the flags of `init` that also apply to the command that runs after it. */
function selectFlagsForNextCommand(flags: LegacyFlags, next: 'diff' | 'apply'): LegacyFlags {
  const acceptedNames = Object.keys({
    ...SITE_FILE_OPTION,
    ...CONNECTION_OPTIONS,
    ...(next === 'apply' ? YES_OPTION : {}),
  });
  return Object.fromEntries(Object.entries(flags).filter(([name]) => acceptedNames.includes(name)));
}

export function omitFlags(flags: LegacyFlags, ...names: readonly string[]): LegacyFlags {
  return Object.fromEntries(Object.entries(flags).filter(([name]) => !names.includes(name)));
}

/** Returns the items of a list flag, which may be comma-separated, repeated, or both. */
function splitListFlag(value: LegacyFlags[string]): string[] {
  return [value ?? []].flat().flatMap((item) => String(item).split(',').filter(Boolean));
}

/** Converts `--output text`, which is what release 0.1 called the table format. */
function rewriteTextOutput({ flags }: LegacyCommandLine): LegacyRewrite {
  return { flags: flags['output'] === 'text' ? { ...flags, output: 'table' } : flags };
}

/** Adds an `--only` flag that selects the BIG-IPs in the arguments, or all BIG-IPs. */
function addOnlyFlagForBigips({ args, flags }: LegacyCommandLine): LegacyFlags {
  return { ...flags, only: args.length > 0 ? args.join(',') : 'bigip' };
}

/**
 * Adds `--only` for the selected BIG-IPs, which must all have a management URL.
 *
 * @throws CliError (exit 3) if a selected BIG-IP has no `management` in the site file
 */
function addOnlyFlagForManagedBigips(line: LegacyCommandLine): LegacyFlags {
  const names = listSelectedBigips(line);
  const unmanagedBigip = line
    .readSite()
    ?.bigips.find(({ name, management }) => names.includes(name) && management === null);
  if (unmanagedBigip) {
    throw createNoManagementUrlError(unmanagedBigip.name, USE_TMSH_DIFF);
  }
  return addOnlyFlagForBigips(line);
}

/** Returns the BIG-IP names in the arguments, or all names in the site file if there are none. */
function listSelectedBigips({ args, readSite }: LegacyCommandLine): readonly string[] {
  return args.length > 0 ? args : (readSite()?.bigips ?? []).map(({ name }) => name);
}

function rewriteBigipApply(line: LegacyCommandLine): LegacyRewrite {
  if (!line.flags['tmsh']) return { words: ['apply'], flags: addOnlyFlagForManagedBigips(line) };

  const ignoredFlags = ['yes', 'dry-run', 'replace', 'save', 'backup-dir', 'output'];
  const flags = omitFlags(addOnlyFlagForBigips(line), ...ignoredFlags);
  return { words: ['diff'], flags, hiddenFlags: { 'from-nothing': true } };
}

function rewriteBigipRemove(line: LegacyCommandLine): LegacyRewrite {
  const flags = addOnlyFlagForManagedBigips(line);
  const names = listSelectedBigips(line);
  return {
    words: ['remove', ...names],
    flags: { ...flags, only: names.join(',') || undefined },
  };
}

function rewriteBigipCheck(line: LegacyCommandLine): LegacyRewrite {
  const { output, only, ...flags } = addOnlyFlagForManagedBigips(line);
  return {
    words: ['doctor'],
    flags: {
      ...flags,
      output: output === 'table' ? 'text' : output,
      only: `${only},etcd-bigip-lease${line.hasCluster() ? ',nodes' : ''}`,
    },
    hiddenFlags: { strict: 'bigip-fdb' },
    usesNodes: true,
  };
}

function rewriteFdbSync(line: LegacyCommandLine): LegacyRewrite {
  const { force, ...flags } = addOnlyFlagForManagedBigips(line);
  const { hiddenFlags, siteFileSetting } = treatBigipsAsWithoutCis(line);
  return {
    words: ['apply'],
    flags,
    hiddenFlags: { entries: true, force, ...hiddenFlags },
    siteFileSetting,
  };
}

/**
 * Treats the selected BIG-IPs as having `cis: false`. Release 0.1 had no such key: a user who ran its FDB sync implied that
 * Container Ingress Services (CIS) does not manage the FDB.
 */
function treatBigipsAsWithoutCis(line: LegacyCommandLine) {
  const names = listSelectedBigips(line).join(',') || undefined;
  return { hiddenFlags: { 'without-cis-on': names }, siteFileSetting: 'cis: false' };
}

function rewriteAnnotate({ args, flags }: LegacyCommandLine): LegacyRewrite {
  const { check, self, remove, node, ...otherFlags } = flags;
  const isLocalNode = self || otherFlags['wait'] !== undefined;
  const nodeNames = [...args, ...splitListFlag(node)];
  const isDryRun = check || flags['dry-run'];

  const onlyNodes = { ...otherFlags, only: 'nodes', ...(remove && { 'dry-run': isDryRun }) };
  if (remove) return { words: ['remove', ...nodeNames], flags: onlyNodes, usesNodes: true };
  if (!isLocalNode && nodeNames.length === 0) {
    return { words: [check ? 'diff' : 'apply'], flags: onlyNodes, usesNodes: true };
  }
  return {
    words: ['node', 'annotate'],
    flags: { ...otherFlags, node: isLocalNode ? undefined : nodeNames, 'dry-run': isDryRun },
    hiddenFlags: { check },
    usesNodes: true,
  };
}

/** Rejects `migrate --etcd-api`, as release 0.1 did. */
function rejectEtcdApiFlag(): never {
  throw usageError(
    '--etcd-api cannot be used with migrate, which uses both the v2 and the v3 API.',
    'Omit --etcd-api.',
  );
}

function rewriteDiffToMigrateDryRun({ flags }: LegacyCommandLine): LegacyRewrite {
  return { words: ['migrate'], flags: { ...omitFlags(flags, 'etcd-api'), 'dry-run': true } };
}

/** Converts `--scope` to `--only`. Without `--scope`, release 0.1 managed only etcd. */
function rewriteScope({ flags: { scope, ...otherFlags } }: LegacyCommandLine): LegacyRewrite {
  const scopes = splitListFlag(scope);
  const usesNodes = scopes.some((item) => ['nodes', 'all'].includes(item));
  const only = scopes.includes('all') ? undefined : scopes.join(',');
  return { flags: { ...otherFlags, only }, usesNodes };
}

/**
 * Converts `--scope`, `--host` and `--subnet-env` of `doctor`. In release 0.1, a node always
 * checked itself, whatever the scope, and `--host` forced those checks on any machine.
 */
function rewriteDoctor(line: LegacyCommandLine): LegacyRewrite {
  const { host, 'subnet-env': subnetFile, ...remainingFlags } = line.flags;
  const flags: LegacyFlags = { ...remainingFlags, 'subnet-file': subnetFile };
  // `doctor --host` becomes `--on-node`. With a subcommand, `--host` was never valid, so it is left for the parser
  // to reject.
  const hiddenFlags = { [line.args.length > 0 ? 'host' : 'on-node']: host };
  if (flags['scope'] === undefined) return { flags, hiddenFlags, usesNodes: host === true };

  const { flags: otherFlags } = rewriteScope({ ...line, flags });
  const only = otherFlags?.['only'] && `${otherFlags['only']},linux`;
  return { flags: { ...otherFlags, only }, hiddenFlags, usesNodes: true };
}

/** Maps the values of `watch --keep` to those of `--only`. */
const PROVIDER_BY_KEEP_VALUE: Readonly<Record<string, string>> = {
  leases: 'etcd',
  annotations: 'nodes',
  fdb: 'bigip',
};

function rewriteWatch(line: LegacyCommandLine): LegacyRewrite {
  const { keep, ...otherFlags } = line.flags;
  const targets = splitListFlag(keep);
  const only = targets.map((target) => PROVIDER_BY_KEEP_VALUE[target] ?? target).join(',');
  return {
    flags: { ...otherFlags, only },
    ...(targets.includes('fdb') ? treatBigipsAsWithoutCis(line) : {}),
  };
}
