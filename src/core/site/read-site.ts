import type { BigipDocument, SiteDocument } from '../../generated/documents.ts';
import type { Subnet } from '../../util/net/address.ts';
import {
  findLastEntry,
  findStringValue,
  type ObjectEntry,
  type SourceNode,
  toPlainValue,
} from '../../util/syntax/ast.ts';
import type { FlannelRelease } from '../flannel/flannel-release.ts';
import { normalizeConfigNetworks } from '../flannel/lenient-cidr.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import type { EtcdApi } from '../flannel/snapshot.ts';
import { type FileFinding, fileWarning } from '../model/finding.ts';
import { getRuleTraits } from '../model/rule-traits.ts';
import { createConfigLocation } from './check-network.ts';
import { checkSiteSchema } from './check-schema.ts';
import {
  addSourceSpan,
  type IgnoredFinding,
  type IgnoreEntry,
  readIgnoreEntries,
  selectReportedFindings,
} from './ignore.ts';
import { BigipEntryReader } from './read-bigip.ts';
import { readNetworkSection } from './read-network.ts';
import { checkBigipsCanBeNodes } from './rules/bigip-nodes.ts';
import { checkBigipsAreDistinct, checkVxlanBigips } from './rules/bigips.ts';
import { checkKubernetesSection } from './rules/kubernetes.ts';
import { checkRoutedSelfIps, checkTunnelOnDualStackNetwork } from './rules/routed.ts';
import { checkSettingsMatchSubnetManager } from './rules/subnet-manager.ts';
import { checkTypography } from './rules/typographic.ts';
import {
  isTunnelEntry,
  type LocatedRoutedBigip,
  type LocatedTunnelBigip,
  type Site,
} from './site.ts';

export interface SiteReadResult {
  /** Null if validation found an error. */
  readonly site: Site | null;
  /** The parts of the site that could be parsed despite errors. Only read-only commands may use it. */
  readonly parsedSite: Site | null;
  readonly findings: readonly FileFinding[];
  /** The findings that the document's `ignore` list suppresses. */
  readonly ignored: readonly IgnoredFinding[];
}

interface ReadOptions {
  /** Overrides `etcd.api` of the document. */
  readonly api?: EtcdApi | undefined;
  /** Restricts flannel's own checks to those of one release. */
  readonly release?: FlannelRelease | undefined;
  /** The source text from which the document was parsed. */
  readonly text?: string;
}

/** The properties of a site that determine which of the network rules apply to it. */
interface RuleScope {
  readonly hasLeasesInKubernetes: boolean;
  readonly hasOnlyRoutedBigips: boolean;
}

/**
 * Validates a parsed site file and converts it to a `Site`. It checks the structure against the JSON
 * Schema, the network config with flannel's own checks, and the rest with the rules in `rules/`.
 */
export function readSiteDocument(
  source: SourceNode,
  { api, release, text = '' }: ReadOptions = {},
): SiteReadResult {
  const root = dropEmptyBigipList(source);
  const document = toPlainValue(root) as Partial<SiteDocument>;
  const structureFindings = [...checkSiteSchema(root, document), ...checkTypography(root, text)];
  const declaredNetwork = findLastEntry(root, 'network')?.value;
  if (declaredNetwork === undefined) {
    const { findings } = selectReportedFindings(structureFindings, [], root);
    return { site: null, parsedSite: null, findings, ignored: [] };
  }

  const bigipList = findLastEntry(root, 'bigips')?.value;
  const bigipNodes = bigipList?.kind === 'array' ? bigipList.items : [];
  const vxlanNodes = bigipNodes.filter((node) => findStringValue(node, 'mode') !== 'static-routes');
  const cni = document.cni ?? 'flannel';
  const hasLeasesInKubernetes = cni !== 'flannel' || document.subnetManager === 'kubernetes';
  const hasOnlyRoutedBigips = bigipNodes.length > 0 && vxlanNodes.length === 0;
  const scope = { hasLeasesInKubernetes, hasOnlyRoutedBigips };

  const namedVxlanNodes = vxlanNodes.filter((node) => findStringValue(node, 'name') !== null);
  const networkNode = normalizeConfigNetworks(declaredNetwork);
  const network = readNetworkSection(networkNode, cni, {
    api: api ?? parseEtcdApi(document.etcd?.api),
    release,
    withBigip: vxlanNodes.length > 0,
    tunnelled: namedVxlanNodes.map((node) => toPlainValue(node) as BigipDocument),
    base: '/network',
  });
  const { config, pods } = network;
  const reader = new BigipEntryReader(config, hasLeasesInKubernetes);
  const entries = bigipNodes.flatMap((node, index) => reader.read(node, `/bigips/${index}`) ?? []);

  const allFindings = [
    ...structureFindings,
    ...reader.findings,
    // Keep `range-empty` for every site, because flannel cannot start without subnets, wherever it stores its leases.
    ...network.findings.filter(
      (finding) => finding.rule === 'range-empty' || doesFindingApplyToSite(finding, scope),
    ),
    ...checkSettingsMatchSubnetManager(document, networkNode),
    ...checkKubernetesSection(document.kubernetes, hasLeasesInKubernetes),
    ...(config ? checkBigipEntries(entries, config, pods, networkNode, scope) : []),
  ];
  const { findings, ignored } = applyIgnoreList(allFindings, entries, root);
  if (hasError(structureFindings) || config === null) {
    return { site: null, parsedSite: null, findings, ignored };
  }

  const parsedSite: Site = {
    name: document.name ?? '',
    subnetManager: hasLeasesInKubernetes ? 'kubernetes' : 'etcd',
    cni,
    etcd: { ...document.etcd },
    network: { text: JSON.stringify(toPlainValue(networkNode)), config, pods },
    bigips: entries.map(({ bigip }) => bigip),
    kubernetes: { ...document.kubernetes },
    ...(document.clusterId ? { clusterId: document.clusterId } : {}),
    ...(document.ignorePools ? { ignorePools: document.ignorePools } : {}),
  };
  return { site: hasError(findings) ? null : parsedSite, parsedSite, findings, ignored };
}

/** Removes a `bigips:` key without a value, which remains after the last BIG-IP is deleted. */
function dropEmptyBigipList(root: SourceNode): SourceNode {
  if (root.kind !== 'object') return root;
  const isEmptyList = ({ key, value }: ObjectEntry) => key === 'bigips' && value.kind === 'null';
  return { ...root, entries: root.entries.filter((entry) => !isEmptyList(entry)) };
}

function doesFindingApplyToSite({ rule, severity }: FileFinding, scope: RuleScope): boolean {
  // Static routes work with every flannel backend.
  if (scope.hasOnlyRoutedBigips && rule === 'backend-not-vxlan') return false;

  // With leases in Kubernetes, flannel ignores `SubnetMin` and `SubnetMax`. Such a flannel also needs no `Network` key in an
  // IPv6-only cluster, because it is a recent version.
  const appliesOnlyToEtcd =
    getRuleTraits(rule).topic === 'allocation-range' ||
    (rule === 'network-missing' && severity === 'warning');
  return !(scope.hasLeasesInKubernetes && appliesOnlyToEtcd);
}

/** Checks the BIG-IP entries against each other and against the site's network. */
function checkBigipEntries(
  entries: readonly (LocatedTunnelBigip | LocatedRoutedBigip)[],
  config: NetworkConfig,
  clusterCidrs: readonly Subnet[],
  networkNode: SourceNode,
  scope: RuleScope,
): FileFinding[] {
  const tunnelEntries = entries.filter(isTunnelEntry);
  const routedEntries = entries.filter(
    (entry): entry is LocatedRoutedBigip => !isTunnelEntry(entry),
  );

  // Dual-stack tunnels are unsupported if leases are in Kubernetes. Do not advise the user to add
  // `ipv6Subnet` and the other IPv6 settings in that case.
  const isTunnelUnsupported = scope.hasLeasesInKubernetes && config.ipv6 !== null;
  const isRelevant = (finding: FileFinding) =>
    doesFindingApplyToSite(finding, scope) &&
    !(isTunnelUnsupported && finding.rule === 'family-mismatch');

  const configLocation = createConfigLocation(networkNode, '/network');
  return [
    ...checkBigipsAreDistinct(entries),
    ...checkVxlanBigips(tunnelEntries, config, configLocation).filter(isRelevant),
    ...(scope.hasLeasesInKubernetes ? checkBigipsCanBeNodes(tunnelEntries, config) : []),
    ...tunnelEntries.flatMap((entry) => checkTunnelOnDualStackNetwork(entry, config)),
    ...routedEntries.flatMap((entry) => checkRoutedSelfIps(entry, clusterCidrs)),
  ];
}

/** Filters findings through the document's `ignore` list, and adds findings about that list itself. */
function applyIgnoreList(
  allFindings: readonly FileFinding[],
  entries: readonly (LocatedTunnelBigip | LocatedRoutedBigip)[],
  root: SourceNode,
): Pick<SiteReadResult, 'findings' | 'ignored'> {
  const { ignores, findings: invalidIgnores } = readIgnoreEntries(root);
  const selection = selectReportedFindings([...allFindings, ...invalidIgnores], ignores, root);
  const unusedIgnores = selection.unused.map((ignore) =>
    addSourceSpan(reportUnusedIgnore(ignore), root),
  );

  // Drop the `vxlan-port` warning if every BIG-IP has a management URL, because `apply` then sets the port. Dropping it any
  // earlier would make an `ignore` entry for it appear unused.
  const isPortManaged = entries
    .filter(isTunnelEntry)
    .every(({ bigip }) => bigip.management !== null);
  const relevant = selection.findings.filter(
    ({ rule }) => !(isPortManaged && rule === 'vxlan-port'),
  );
  return { findings: [...relevant, ...unusedIgnores], ignored: selection.ignored };
}

function reportUnusedIgnore({ rule, place: scope, path }: IgnoreEntry): FileFinding {
  const location = scope === null ? 'in this file' : `at ${scope}`;
  const message = `This ignore entry is unused, because the rule ${rule} reports nothing ${location}.`;
  return fileWarning('unused-ignore', path, message, 'Remove the entry.');
}

function hasError(findings: readonly FileFinding[]): boolean {
  return findings.some(({ severity }) => severity === 'error');
}

function parseEtcdApi(value: unknown): EtcdApi {
  return value === 'v2' || value === 'v3' ? value : 'auto';
}
