import type { DecodedSnapshot } from '../../core/flannel/snapshot.ts';
import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { advise, citeCommand } from '../../core/model/advice.ts';
import { type CliError, formatErrorWithFix, usageError } from '../../core/model/errors.ts';
import type { ProviderFilter } from '../../core/plan/options.ts';
import {
  hasPodRoutes,
  needsNodeAnnotations,
  RESERVED_PROVIDER_NAMES,
  type Site,
  vxlanBigips,
} from '../../core/site/site.ts';
import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import type { BIGIP_OPTIONS, KUBERNETES_OPTIONS } from '../../io/command-line/options.ts';
import { type Runtime, writeLine } from '../../io/output/runtime.ts';
import {
  EtcdProvider,
  type EtcdProviderOptions,
  type EtcdReadOptions,
} from '../../providers/etcd/provider.ts';
import { escapeUnprintable, escapeUnprintableLines } from '../../util/printable.ts';
import { didYouMean } from '../../util/suggest.ts';
import {
  EXCLUDED_PROVIDER,
  getUnusableKubeconfig,
  NO_PROVIDERS,
  type ProviderAccess,
} from '../providers.ts';
import { type BigipReadOptions, openSiteBigips } from './bigips.ts';
import {
  type EtcdFlags,
  isEtcdSettingOverridden,
  resolveEtcdConnection,
} from './etcd-connection.ts';
import { openNodesAsLeaseSource, openNodesForAnnotations } from './nodes.ts';
import { skipNodesWithoutUsableKubeconfig } from './site-context.ts';
import type { LoadedSite } from './site-file.ts';

export type ConnectionFlags = EtcdFlags &
  Partial<ParsedFlags<typeof KUBERNETES_OPTIONS & typeof BIGIP_OPTIONS>> & {
    readonly only?: string | undefined;
    readonly prune?: boolean | undefined;
  };

/**
 * Builds the etcd provider's options from the flags, the environment and the site file. With
 * `--verbose`, it prints where each setting came from.
 *
 * @throws CliError if the settings are invalid, or the site does not store its leases in etcd
 */
export async function resolveEtcdAccess(
  flags: EtcdFlags,
  loaded: LoadedSite | null,
  runtime: Runtime,
  reads: Partial<EtcdReadOptions> = {},
): Promise<EtcdProviderOptions> {
  if (loaded && storesSubnetsInKubernetes(loaded.site))
    throw createLeasesNotInEtcdError(loaded.site);

  const declared = loaded && { etcd: loaded.site.etcd, folder: loaded.folder };
  const resolved = await resolveEtcdConnection(flags, runtime, declared);
  const { connection, api, apiSource, retryLogin, notice, origins } = resolved;

  if (notice !== null) writeLine(runtime.stderr, escapeUnprintable(notice));
  if (flags.verbose) {
    for (const { option, value, from } of origins) {
      writeLine(runtime.stderr, escapeUnprintable(`${option}: ${value} (${from})`));
    }
  }
  return {
    connection,
    api,
    apiSource,
    retryLogin,
    readOtherStore: hasNoNetworkConfig,
    readTtls: false,
    ...reads,
  };
}

/** Creates the usage error for an etcd-only command on a site whose subnets are in Kubernetes. */
export function createLeasesNotInEtcdError(site: Site): CliError {
  const fix = 'For this site, use diff, apply, watch, list, doctor, or remove with a BIG-IP name.';
  if (site.cni !== 'flannel') {
    return usageError(
      `This operation requires flannel with leases in etcd, but ${site.name} uses cni: ${site.cni} and stores its pod subnets in Kubernetes.`,
      fix,
    );
  }
  return usageError(
    `This operation requires leases in etcd, but ${site.name} stores them in Kubernetes Nodes. In that setup, flanneld maintains the Node annotations and MAC addresses itself.`,
    fix,
  );
}

/**
 * Returns whether an etcd store has no flannel network config. etcd keeps separate stores for its
 * v2 and v3 APIs, so flannel may then be using the other one.
 */
function hasNoNetworkConfig({ snapshot }: DecodedSnapshot): boolean {
  return snapshot.config === null;
}

/** Lets a command such as `doctor` change what is read from etcd, the Nodes, the BIG-IPs and this host. */
interface ProviderOverrides extends BigipReadOptions {
  /** Also makes etcd read-only. */
  readonly etcd?: EtcdReadOptions;
  /** Always tries to read both of etcd's stores, so that the plan can warn about nodes that use the other one. */
  readonly comparesStores?: true;
  readonly host?: ProviderAccess['host'];
  /** Reads all pods. By default, only enough pods are read to detect the CNI plugin. */
  readonly pods?: 'all';
  /** Set by `watch`. */
  readonly isService?: true;
  /** Sets whether the Nodes are written, read, or read only if possible. It applies only if the pod subnets are stored in Kubernetes. */
  readonly nodesRole?: ProviderAccess['nodes']['role'];
}

/**
 * Creates clients for the systems (etcd, Nodes, BIG-IPs) that `only` selects, and for any other system that planning has to read.
 */
export async function openSiteProviders(
  flags: ConnectionFlags,
  loaded: LoadedSite,
  only: ProviderFilter,
  runtime: Runtime,
  overrides: ProviderOverrides = {},
): Promise<ProviderAccess> {
  const { site } = loaded;
  const host = overrides.host ?? NO_PROVIDERS.host;
  const bigips = openSiteBigips(flags, loaded, only, runtime, overrides);

  if (storesSubnetsInKubernetes(site)) {
    if (flags.only?.split(',').includes('etcd')) throw createLeasesNotInEtcdError(site);
    const etcd = { skipped: `${site.name} stores its pod subnets in Kubernetes` };
    // Only BIG-IPs in VXLAN mode have a Node. `--prune` may also need to delete the Node of a
    // BIG-IP that has switched to static routes.
    const writesNodes = only('nodes') && (flags.prune || vxlanBigips(site).length > 0);
    const role = overrides.nodesRole ?? (writesNodes ? 'write' : 'read');
    const nodes = openNodesWithPodSubnets(flags, loaded, role, runtime, overrides);
    return { etcd, nodes, host, bigips, getLeaseSource: () => 'nodes' };
  }

  const hasEndpoints =
    site.etcd.endpoints !== undefined || isEtcdSettingOverridden('endpoints', flags, runtime);
  const chooseRole = (filter: ProviderFilter) =>
    chooseEtcdAccessLevel(site, filter, hasEndpoints, flags.prune);
  const etcdRole = overrides.etcd ? 'read' : chooseRole(only);
  const reads = overrides.comparesStores ? { readOtherStore: () => true } : overrides.etcd;
  const openEtcd = async () =>
    new EtcdProvider(await resolveEtcdAccess(flags, loaded, runtime, reads));
  const etcd: ProviderAccess['etcd'] = etcdRole
    ? { provider: await openEtcd(), role: etcdRole }
    : EXCLUDED_PROVIDER;

  const nodes = await openNodesBesideEtcd(flags, loaded, only, runtime, overrides);
  const getLeaseSource = (providerName: string) =>
    chooseRole((name) => name === providerName) === 'read' ? 'etcd' : null;
  return { etcd, nodes, host, bigips, getLeaseSource };
}

/** Opens the Nodes of a site with leases in etcd, or skips them if no usable kubeconfig has the site's context. */
async function openNodesBesideEtcd(
  flags: ConnectionFlags,
  loaded: LoadedSite,
  only: ProviderFilter,
  runtime: Runtime,
  overrides: ProviderOverrides,
): Promise<ProviderAccess['nodes']> {
  const { isService = false } = overrides;
  const areNodesNeeded = needsNodeAnnotations(loaded.site) && overrides.onMissingAccess !== 'warn';
  const nodes = await skipNodesWithoutUsableKubeconfig(
    openNodesForAnnotations(flags, loaded, chooseNodesAccessLevel(only), runtime),
    flags,
    { isService, areNodesNeeded },
  );
  // `watch` and `doctor` report skipped Nodes themselves, and a run that needs the Nodes ends with an error.
  const isReportedLater = isService || overrides.host !== undefined || areNodesNeeded;
  if (!isReportedLater) warnAboutUnusableKubeconfig(nodes, runtime);
  return nodes;
}

function warnAboutUnusableKubeconfig(
  nodes: ProviderAccess['nodes'],
  { stderr, formatAdvice }: Runtime,
): void {
  const error = getUnusableKubeconfig({ nodes })?.error;
  if (error === undefined) return;
  const warning = advise`warning: Skipping the Node annotations. ${formatErrorWithFix(error)}`;
  writeLine(stderr, escapeUnprintableLines(formatAdvice(warning)));
}

/**
 * Decides how a site with leases in etcd uses the Nodes: `write` to annotate them, `look` for an
 * optional read, or null for not at all.
 */
function chooseNodesAccessLevel(only: ProviderFilter) {
  if (only('nodes')) return 'write';
  // Before writing to etcd, check the Nodes if possible. They reveal whether flannel actually
  // stores its leases in Kubernetes, in which case the site file is wrong.
  return only('etcd') ? 'look' : null;
}

/**
 * Opens the Nodes that hold the pod subnets. If `role` is `look` (best effort), a missing kubeconfig is not an
 * error.
 */
function openNodesWithPodSubnets(
  flags: ConnectionFlags,
  loaded: LoadedSite,
  role: NonNullable<ProviderOverrides['nodesRole']>,
  runtime: Runtime,
  { pods, nodesRole }: ProviderOverrides,
): ProviderAccess['nodes'] {
  const nodeNeeds = { pods: pods ?? 'sample', mustWrite: nodesRole === 'write' } as const;
  return role === 'look' && loaded.site.kubernetes.nodeList === undefined
    ? openNodesForAnnotations(flags, loaded, role, runtime)
    : {
        provider: openNodesAsLeaseSource(flags, loaded, runtime, nodeNeeds),
        role,
      };
}

/**
 * Decides whether etcd is written, read, or read only if it is reachable (`look`). Returns null if
 * the selected providers do not need etcd.
 */
function chooseEtcdAccessLevel(
  { bigips }: Site,
  only: ProviderFilter,
  hasEndpoints: boolean,
  prune = false,
) {
  if (only('etcd')) return 'write';
  const selectedBigips = bigips.filter(({ name }) => only(name));
  // Annotations and routes are derived from the leases in etcd. `--prune` reads etcd to verify that it matches the
  // site file before anything is deleted.
  if (prune || only('nodes') || selectedBigips.some(hasPodRoutes)) return 'read';
  // An optional read of etcd can detect that flannel allocated a BIG-IP's subnet to a node, or uses another port or VNI.
  return hasEndpoints && selectedBigips.length > 0 ? 'look' : null;
}

/** The keywords that `apply --only` accepts. `host` is omitted, because only `node repair` writes to the local host. */
const WRITABLE_PROVIDER_NAMES = RESERVED_PROVIDER_NAMES.filter((word) => word !== 'host');

/**
 * Parses the value of `--only` into a filter for provider names. A keyword such as `etcd` takes
 * precedence over a BIG-IP with the same name, which is selected as `bigip/etcd`.
 *
 * @param keywords the values that are accepted in addition to BIG-IP names
 * @throws CliError (exit 64) for an unknown name
 */
export function parseProviderFilter(
  onlyFlag: string | undefined,
  bigips: readonly { readonly name: string }[],
  keywords: readonly string[] = WRITABLE_PROVIDER_NAMES,
): ProviderFilter {
  if (onlyFlag === undefined) return (providerName) => providerName !== 'host';

  const names = bigips.map(({ name }) => name);
  const selectedNames = new Set<string>();
  for (const word of onlyFlag.split(',').filter(Boolean)) {
    const name = keywords.includes(word)
      ? word
      : names.find((candidate) => candidate === word || candidate === word.replace(/^bigip\//, ''));
    if (name === undefined) throw createUnknownOnlyValueError(word, [...keywords, ...names]);
    for (const candidate of word === 'bigip' ? names : [name]) selectedNames.add(candidate);
  }
  return (providerName) => selectedNames.has(providerName);
}

function createUnknownOnlyValueError(word: string, knownNames: readonly string[]): CliError {
  if (word === 'host') {
    return usageError(
      '--only host is not supported, because this command does not change the local host.',
      advise`Run ${citeCommand('node repair')} on the node.`,
    );
  }

  // A typo such as `bigip-9` must not be corrected to `bigip`, which selects every BIG-IP.
  const candidates = /\d/.test(word)
    ? knownNames.filter((candidate) => candidate !== 'bigip')
    : knownNames;
  return usageError(
    `--only ${word} does not match any target of this site.`,
    didYouMean(word, candidates) ?? `Use one of these targets: ${knownNames.join(', ')}.`,
  );
}
