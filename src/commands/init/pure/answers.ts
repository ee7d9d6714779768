// `init` builds a site file from two inputs: the answers to its questions, and the facts that it has
// discovered in etcd, Kubernetes and the BIG-IPs. The draft is rebuilt from both after every answer.
//
// Questions about a BIG-IP have ids such as `bigips.0.publicIP`. The answer to `bigips.0` itself
// says what to add: a `new` BIG-IP, `none`, the BIG-IP of an existing etcd lease (given as its subnet),
// or the HA peer of an earlier BIG-IP (given as the peer's management URL).

import { formatRangeBounds } from '../../../core/allocation/capacity.ts';
import { assessAllocationRange } from '../../../core/allocation/verdict.ts';
import { DEFAULT_VNI } from '../../../core/flannel/backends.ts';
import { parseLenientSubnet } from '../../../core/flannel/lenient-cidr.ts';
import { getRangeBoundKeys } from '../../../core/flannel/network-config.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import {
  isAddressInSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import type { CniName, KubeNode } from '../../../core/model/kube-node.ts';
import type { NetworkConfigLocation, ObservedState } from '../../../core/model/state.ts';
import type { RoutedSite } from '../../../core/plan/bigip/routes/name-collisions.ts';
import { collectNodeVnis } from '../../../core/plan/nodes/cluster-checks.ts';
import { parseFingerprint, parseManagementUrl } from '../../../core/site/read-management.ts';
import { buildFlannelNetworkSettings } from '../../../core/site/read-network.ts';
import { DEFAULT_DEVICE_NAMES, type DeviceNames, selectsCluster } from '../../../core/site/site.ts';
import type { BigipDocument, EtcdDocument } from '../../../generated/documents.ts';
import {
  formatAddress,
  formatSubnet,
  formatUrlHost,
  parseSubnet,
  type Subnet,
  sameSubnet,
} from '../../../util/net/address.ts';
import { importNetworkConfig, importReservations } from './existing/import-live.ts';
import { parseRangeBounds, RANGE_INPUTS } from './range-input.ts';
import {
  type FlannelDocument,
  type KubernetesDocument,
  type PartialBigip,
  parseDraftNetworkConfig,
  type SiteDraft,
} from './site-draft.ts';

/** The values entered for the questions of `init`, by question id, in the order of the questions. */
export type Answers = ReadonlyMap<string, string>;

/** The information that `init` has read from a BIG-IP's management address. */
export interface DiscoveredBigip {
  /**
   * The SHA-256 fingerprint of the BIG-IP's TLS certificate. Null if the site file needs none, such
   * as when a trusted CA signed the certificate.
   */
  readonly fingerprint: string | null;
  /** The self IPs that are not on a tunnel, with prefix lengths. Null if the device was not read. */
  readonly selfIps: readonly string[] | null;
  readonly tunnels: readonly DiscoveredTunnel[];
  /** The BIG-IP's hostname. Null if the BIG-IP was not read. */
  readonly hostname: string | null;
  /** The other members of the BIG-IP's device group, to which it can fail over. */
  readonly peers: readonly { readonly hostname: string; readonly address?: string }[];
  /** All objects that were read from the BIG-IP. Absent if the BIG-IP was not read. */
  readonly device?: DeviceState;
  /** The site names in the descriptions of the BIG-IP's routes, each with the node addresses that its routes point to. */
  readonly sites: readonly RoutedSite[];
}

/** A tunnel that already exists on a BIG-IP. Its addresses have no prefix length. */
export interface DiscoveredTunnel {
  readonly names: Partial<DeviceNames> & Pick<DeviceNames, 'tunnel'>;
  readonly publicIP: string;
  /** The IPv4 self IPs on the tunnel, with floating ones last. */
  readonly selfIPs: readonly string[];
}

/** A cluster whose pod subnets are stored in Kubernetes instead of etcd. */
export interface DiscoveredCluster {
  readonly cni: CniName;
  /** The value for `clusterId`. Undefined if it could not be read. */
  readonly id?: string | undefined;
  /** The `kubernetes` section to write to the site file. */
  readonly kubernetes: KubernetesDocument;
  readonly nodes: readonly KubeNode[];
  /** flannel's network config without the subnet allocation keys. Null if it could not be read. */
  readonly network: FlannelDocument | null;
  /** The pods and OVN-Kubernetes external gateways (`waysOut`) that were read along with the Nodes. */
  readonly observed?: Pick<ObservedState, 'pods' | 'waysOut'>;
  /** The CIS Deployments, and the objects that show which Nodes run pool members. They are needed only if CIS has a node selector. */
  readonly cisUsage?:
    | Partial<
        Pick<
          ObservedState,
          'cisDeployments' | 'pods' | 'orphanedPods' | 'serviceSlices' | 'services'
        >
      >
    | undefined;
}

/** Everything that `init` knows without prompting: flags, an existing site file, and the live systems. */
export interface InitFacts {
  /** The default name for the site. */
  readonly name: string;
  readonly etcd: EtcdDocument;
  /** flannel's config and leases in etcd. Null if etcd was not read. */
  readonly etcdState: DecodedSnapshot | null;
  /** The network configs under any prefix in etcd. Filled only if the selected prefix is unused. */
  readonly etcdNetworks?: readonly NetworkConfigLocation[];
  /** True if every Node was matched with a lease in etcd, so that no other reservation belongs to a node. */
  readonly areNodeLeasesKnown?: boolean;
  /** The Kubernetes cluster that stores the pod subnets. Null if flannel stores its leases in etcd. */
  readonly cluster: DiscoveredCluster | null;
  /** The names of the Nodes that the new site file will ignore, because CIS does. */
  readonly nodesUnusedByCis?: ReadonlySet<string>;
  /**
   * The cluster whose Nodes `apply` will annotate for CIS, as selected by a flag or at the prompt.
   * Used only if flannel stores its leases in etcd.
   */
  readonly annotatedCluster?: KubernetesDocument | undefined;
  readonly bigipsByUrl: ReadonlyMap<string, DiscoveredBigip>;
  /** The site file to which BIG-IPs are being added. Absent when a new file is created. */
  readonly existing?: SiteDraft | undefined;
  /**
   * The values of command-line flags, keyed by question id, such as `bigips.0.name`. Flags for which `init` has no prompt
   * are included.
   */
  readonly flagAnswers: Answers;
}

/** The fields of a BIG-IP entry that `init` can ask for, in the order in which they are written. */
export const BIGIP_FIELDS = [
  'name',
  'subnet',
  'publicIP',
  'vtepMAC',
  'selfIP',
  'ipv6Subnet',
  'publicIPv6',
  'vtepMACv6',
  'selfIPv6',
] as const;

export type BigipField = (typeof BIGIP_FIELDS)[number];

/** Builds the contents of the site file from the questions that have been answered so far. */
export function buildSiteDraft(answers: Answers, facts: InitFacts): SiteDraft {
  const { etcd, cluster, existing } = facts;
  const { kubernetes, cni = 'flannel' } = cluster ?? {};
  const baseDraft = {
    name: answers.get('other-name') ?? answers.get('name') ?? facts.name,
    etcd,
    kubernetes,
    cni,
    network: buildNetworkSection(answers, facts),
    ...existing,
    annotatedCluster: selectAnnotatedCluster(facts),
    bigips: [],
  };

  const bigips: BigipDocument[] = [...(existing?.bigips ?? [])];
  for (let index = bigips.length; isBigipSelected(index, answers); index++) {
    bigips.push(buildBigipEntry(index, answers, facts, baseDraft) as BigipDocument);
  }

  const draft = { ...baseDraft, bigips };
  if (cni !== 'flannel') return draft;
  return ([4, 6] as const).reduce<SiteDraft>(
    (result, family) => setEnteredRange(setAllocationRange(result, family, facts), family, answers),
    draft,
  );
}

/**
 * Selects the cluster whose Nodes will be annotated for CIS. The cluster in an existing site file
 * takes precedence over one from a flag or prompt.
 */
export function selectAnnotatedCluster(facts: InitFacts): KubernetesDocument | undefined {
  const fromFile = facts.existing?.annotatedCluster;
  const fromUser = facts.annotatedCluster;
  if (fromUser === undefined || selectsCluster(fromFile)) return fromFile;
  return { ...fromUser, ...fromFile };
}

/** Returns whether the user has chosen to add a BIG-IP at this index of the `bigips` list. */
export function isBigipSelected(index: number, answers: Answers): boolean {
  return (answers.get(`bigips.${index}`) ?? 'none') !== 'none';
}

export function isStaticRoutesSelected(index: number, answers: Answers): boolean {
  return answers.get(`bigips.${index}.mode`) === 'static-routes';
}

/**
 * Builds the site file entry of one BIG-IP from the values entered so far. If the user selected a
 * BIG-IP that already has a lease in etcd, that lease provides the missing values.
 */
export function buildBigipEntry(
  index: number,
  answers: Answers,
  facts: InitFacts,
  draft: SiteDraft,
): PartialBigip {
  const reservation = listImportableReservations(draft, facts).find(
    ({ subnet }) => subnet === answers.get(`bigips.${index}`),
  );
  // Clear the name that was generated for the lease, so that `init` still prompts for a name.
  const leaseValues: PartialBigip = { ...reservation, name: '' };
  const fields = BIGIP_FIELDS.map((field) => {
    const answer = answers.get(`bigips.${index}.${field}`);
    const normalized = /subnet/i.test(field) ? normalizeSubnet(answer) : answer;
    return [field, normalized ?? leaseValues[field]];
  });
  const { name, ...addresses } = Object.fromEntries(fields.filter(([, value]) => value));

  const isRouted = isStaticRoutesSelected(index, answers);
  const management = buildManagementSection(index, answers, facts);
  return {
    ...(name ? { name } : {}),
    ...(isRouted ? { mode: 'static-routes' } : {}),
    ...addresses,
    ...(answers.get('cis') === 'no' && !isRouted ? { cis: false } : {}),
    ...(Object.keys(management).length > 0 ? { management } : {}),
  };
}

/** Formats a subnet canonically. Invalid input is returned unchanged, so that validation reports it. */
export function normalizeSubnet(text: string | undefined): string | undefined {
  const subnet = parseLenientSubnet(text ?? '');
  return subnet === null ? text : formatSubnet(subnet);
}

function buildManagementSection(index: number, answers: Answers, facts: InitFacts) {
  const getFlag = (key: string) => facts.flagAnswers.get(`bigips.${index}.${key}`);
  const url = getAnsweredManagementUrl(index, answers);
  const ca = getFlag('ca');
  const fingerprintText = answers.get(`bigips.${index}.fingerprint`);
  const fingerprint = fingerprintText && (parseFingerprint(fingerprintText) ?? fingerprintText);

  // `init` never prompts for object names. They come from flags or from an existing tunnel.
  const tunnelNames = isStaticRoutesSelected(index, answers)
    ? undefined
    : findExistingTunnel(index, answers, facts)?.names;
  const customNames = (['partition', 'tunnel', 'profile'] as const).flatMap((key) => {
    const name = getFlag(key) ?? tunnelNames?.[key];
    return name === undefined || name === DEFAULT_DEVICE_NAMES[key] ? [] : [[key, name]];
  });
  const detectedDomain = tunnelNames?.routeDomain ?? detectRouteDomain(index, answers, facts);

  return {
    ...(url ? { url, ...(ca ? { ca } : {}), ...(fingerprint ? { fingerprint } : {}) } : {}),
    ...Object.fromEntries(customNames),
    ...buildNumericField('routeDomain', getFlag('routeDomain') ?? detectedDomain?.toString()),
  };
}

/** Returns the route domain of the self IP that was entered as `publicIP`, or undefined for domain 0. */
function detectRouteDomain(index: number, answers: Answers, facts: InitFacts): number | undefined {
  const publicIP = answers.get(`bigips.${index}.publicIP`);
  const selfIps = findDiscoveredBigip(index, answers, facts)?.selfIps;
  const selfIp = selfIps?.find((address) => stripRouteDomainAndMask(address) === publicIP);
  return parseRouteDomain(selfIp ?? '') || undefined;
}

/** Looks up what `init` has read from the BIG-IP at this index of the `bigips` list. */
export function findDiscoveredBigip(
  index: number,
  answers: Answers,
  facts: InitFacts,
): DiscoveredBigip | undefined {
  return facts.bigipsByUrl.get(getAnsweredManagementUrl(index, answers));
}

/**
 * Finds the tunnel that already connects a BIG-IP to the cluster. That is the tunnel named by a flag, or else the tunnel
 * with a self IP in the cluster CIDR. Returns undefined unless exactly one tunnel matches.
 */
export function findExistingTunnel(
  index: number,
  answers: Answers,
  facts: InitFacts,
): DiscoveredTunnel | undefined {
  const tunnels = findDiscoveredBigip(index, answers, facts)?.tunnels ?? [];
  const tunnelName = facts.flagAnswers.get(`bigips.${index}.tunnel`);
  // Only flannel has a `Network` key. With another CNI plugin, a tunnel can therefore match only by name.
  const { Network } = buildNetworkSection(answers, facts) as FlannelDocument;
  const clusterCidr = parseSubnet(String(Network));

  const matches = tunnels.filter(({ names, selfIPs }) =>
    tunnelName === undefined
      ? selfIPs.some((address) => isAddressInSubnet(address, clusterCidr))
      : names.tunnel === tunnelName,
  );
  return matches.length === 1 ? matches[0] : undefined;
}

/** Returns a BIG-IP's normalized management URL, the raw input if it is invalid, or '' if there is none. */
export function getAnsweredManagementUrl(index: number, answers: Answers): string {
  const text = answers.get(`bigips.${index}.management`) ?? '';
  return parseManagementUrl(text) ?? text;
}

/**
 * Finds an HA peer that the user has not added yet. It checks the device groups of the first
 * `bigipCount` BIG-IPs.
 *
 * @returns the peer, and the management URL of the BIG-IP that reported it; null if there is none
 */
export function findHaPeerNotYetAdded(
  bigipCount: number,
  answers: Answers,
  facts: InitFacts,
): { readonly reportedBy: string; readonly hostname: string; readonly url: string } | null {
  const urls = Array.from({ length: bigipCount }, (_, i) => getAnsweredManagementUrl(i, answers));
  const hostnames = urls.map((url) => facts.bigipsByUrl.get(url)?.hostname);
  // Without the hostnames of all added BIG-IPs, there is no way to tell whether the peer is already one of them.
  if (hostnames.some((hostname) => !hostname)) return null;

  for (const reportedBy of urls) {
    for (const { hostname, address } of facts.bigipsByUrl.get(reportedBy)?.peers ?? []) {
      if (!address || hostnames.includes(hostname)) continue;
      const peerUrl = new URL(reportedBy);
      peerUrl.hostname = formatUrlHost(address);
      const url = parseManagementUrl(peerUrl.href);
      if (url !== null && !urls.includes(url)) return { reportedBy, hostname, url };
    }
  }
  return null;
}

/**
 * Lists the reservations (leases without a TTL) in etcd that `init` can import as BIG-IP entries.
 */
export function listImportableReservations(
  draft: SiteDraft,
  { etcdState }: InitFacts,
): readonly BigipDocument[] {
  if (etcdState === null) return [];
  return importReservations({ ...draft, bigips: [] }, etcdState).offered;
}

function buildNetworkSection(answers: Answers, facts: InitFacts): SiteDraft['network'] {
  const { existing, cluster } = facts;
  if (existing) return existing.network;
  const isFlannel = (cluster?.cni ?? 'flannel') === 'flannel';
  return isFlannel ? buildFlannelConfig(answers, facts) : buildCidrList(answers, facts);
}

/** Builds the `network` section for a CNI plugin other than flannel. */
function buildCidrList(answers: Answers, { flagAnswers }: InitFacts): readonly string[] {
  const input = [answers.get('network'), flagAnswers.get('ipv6-network')].join(' ');
  const cidrs = input.split(/[\s,]+/).filter((cidr) => cidr !== '');
  return cidrs.map((cidr) => normalizeSubnet(cidr) ?? cidr);
}

/** Builds flannel's network config. Flags override the values of the base config. */
function buildFlannelConfig(answers: Answers, facts: InitFacts): FlannelDocument {
  const { flagAnswers } = facts;
  const baseConfig = selectBaseConfig(normalizeSubnet(answers.get('network')) ?? '', facts);
  const ipv6Cidr = normalizeSubnet(flagAnswers.get('ipv6-network'));
  const overrides = {
    ...buildNumericField(
      'SubnetLen',
      flagAnswers.get('subnet-len') ?? (answers.get('subnet-len') || undefined),
    ),
    ...(ipv6Cidr ? { EnableIPv6: true, IPv6Network: ipv6Cidr } : {}),
    ...buildNumericField('IPv6SubnetLen', flagAnswers.get('ipv6-subnet-len')),
  };
  const backend = {
    ...(baseConfig['Backend'] as object),
    ...buildNumericField('VNI', flagAnswers.get('vni')),
    ...buildNumericField('Port', flagAnswers.get('port') ?? (answers.get('port') || undefined)),
  };
  const config = setKeysAfter(baseConfig, overrides, 'Network');
  // flannel has a default for a missing `Backend`, but it rejects an empty one.
  return Object.keys(backend).length === 0 ? config : { ...config, Backend: backend };
}

/**
 * Returns the flannel config to which flags are applied. That is the cluster's current config,
 * unless the user entered a different cluster CIDR.
 */
function selectBaseConfig(cidrText: string, { etcdState, cluster }: InitFacts): FlannelDocument {
  const liveConfig = cluster
    ? cluster.network
    : etcdState && importNetworkConfig(etcdState)?.network;
  const enteredCidr = parseSubnet(cidrText);
  const liveCidr = parseSubnet(String(liveConfig?.['Network'] ?? liveConfig?.['IPv6Network']));
  const isSameCidr = enteredCidr && liveCidr && sameSubnet(enteredCidr, liveCidr);
  if (liveConfig && (cidrText === '' || isSameCidr)) return liveConfig;

  // The ConfigMap determines the backend and its port, whichever CIDR the user enters.
  const Backend = cluster?.network?.['Backend'] ?? inferBackend(cluster?.nodes ?? []);
  return { ...buildFlannelNetworkSettings(cidrText, cluster?.nodes ?? []), Backend };
}

/** Infers flannel's `Backend` section from the Nodes if flannel's ConfigMap is unreadable. Node annotations show the VNI, but not the port. */
function inferBackend(nodes: readonly KubeNode[]): Readonly<Record<string, unknown>> {
  const [vni = DEFAULT_VNI] = collectNodeVnis(nodes);
  return { Type: 'vxlan', ...(vni === DEFAULT_VNI ? {} : { VNI: vni }) };
}

/** Builds `{ key: number }` from user input. Invalid input stays a string, so that validation reports it. */
function buildNumericField(
  key: string,
  text: string | undefined,
): Readonly<Record<string, unknown>> {
  if (text === undefined) return {};
  return { [key]: /^\d{1,15}$/.test(text) ? Number(text) : text };
}

/** Sets keys directly after `anchorKey`, or at the end if that key is missing. `Backend` stays last. */
function setKeysAfter(
  config: FlannelDocument,
  values: Readonly<Record<string, unknown>>,
  anchorKey: string,
): FlannelDocument {
  const { Backend, ...otherFields } = config;
  const entries = Object.entries(otherFields).filter(([key]) => !(key in values));
  const anchorIndex = entries.findIndex(([key]) => key === anchorKey);
  const insertionIndex = anchorIndex < 0 ? entries.length : anchorIndex + 1;
  const merged = entries.toSpliced(insertionIndex, 0, ...Object.entries(values));
  return { ...Object.fromEntries(merged), ...(Backend === undefined ? {} : { Backend }) };
}

/**
 * Sets flannel's `SubnetMin` and `SubnetMax` from flags. Without flags, it chooses values that exclude the BIG-IPs' subnets
 * but include the subnets of all running nodes.
 */
function setAllocationRange(draft: SiteDraft, family: 4 | 6, facts: InitFacts): SiteDraft {
  const config = parseDraftNetworkConfig(draft);
  const range = family === 4 ? config?.ipv4 : config?.ipv6;
  if (!range) return draft;

  const bigipSubnets = listDraftBigipSubnets(draft, family);
  // With leases in Kubernetes, flannel allocates no subnets, and ignores `SubnetMin` and `SubnetMax`.
  const isAllocatedByFlannel = draft.kubernetes === undefined;
  const verdict = assessAllocationRange(range, bigipSubnets, facts.etcdState?.leases ?? null);
  const narrowed =
    isAllocatedByFlannel && verdict.kind === 'can-narrow' ? verdict.narrowedRange : null;

  const narrowedBounds = narrowed && [narrowed.subnetMin, narrowed.subnetMax];
  const bounds = RANGE_INPUTS[family].flags.map((flag, i) => {
    const proposed = narrowedBounds?.[i];
    return facts.flagAnswers.get(flag) ?? (proposed ? formatAddress(family, proposed) : '');
  });
  return setRangeBounds(draft, family, bounds);
}

/** Sets the range that was entered at the prompt. A draft that has this range already is not changed, so that default bounds stay unset. */
function setEnteredRange(draft: SiteDraft, family: 4 | 6, answers: Answers): SiteDraft {
  const bounds = parseRangeBounds(family, answers.get(RANGE_INPUTS[family].id) ?? '');
  if (bounds === null) return draft;
  const range = parseDraftNetworkConfig(draft)?.[family === 4 ? 'ipv4' : 'ipv6'];
  const isUnchanged = !range || formatRangeBounds(range) === bounds.join(' to ');
  return isUnchanged ? draft : setRangeBounds(draft, family, bounds);
}

/** @param bounds the values of `SubnetMin` and `SubnetMax`; an empty one leaves its key unchanged */
function setRangeBounds(draft: SiteDraft, family: 4 | 6, bounds: readonly string[]): SiteDraft {
  const fields = getRangeBoundKeys(family).flatMap((key, i) =>
    bounds[i] ? [[key, bounds[i]]] : [],
  );
  const anchorKey = family === 4 ? 'Network' : 'IPv6Network';
  const network = draft.network as FlannelDocument;
  return { ...draft, network: setKeysAfter(network, Object.fromEntries(fields), anchorKey) };
}

/** Lists the subnets that a draft reserves for its BIG-IPs in one address family. */
export function listDraftBigipSubnets({ bigips }: SiteDraft, family: 4 | 6): readonly Subnet[] {
  return bigips
    .map(({ subnet, ipv6Subnet }) => parseSubnet((family === 4 ? subnet : ipv6Subnet) ?? ''))
    .filter((subnet) => subnet !== null);
}
