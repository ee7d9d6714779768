// A draft is the site file that `init` is building. Drafts are validated by converting them to a
// document and running the same rules as for a real site file.

import type { NetworkConfig } from '../../../core/flannel/network-config.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { checkNodeConflictsWithBigips } from '../../../core/leases/rules.ts';
import { renderAdvice } from '../../../core/model/advice.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { CniName } from '../../../core/model/kube-node.ts';
import { BigipEntryReader } from '../../../core/site/read-bigip.ts';
import { readNetworkSection } from '../../../core/site/read-network.ts';
import { readSiteDocument, type SiteReadResult } from '../../../core/site/read-site.ts';
import { isTunnelEntry, type TunnelBigIp } from '../../../core/site/site.ts';
import type { BigipDocument, EtcdDocument, SiteDocument } from '../../../generated/documents.ts';
import type { SourceNode } from '../../../util/syntax/ast.ts';
import { parseJsonText } from '../../../util/syntax/json.ts';

export type KubernetesDocument = NonNullable<SiteDocument['kubernetes']>;

/** flannel's network config, with its keys in the order in which they are written to the site file. */
export type FlannelDocument = Readonly<Record<string, unknown>>;

/**
 * The contents of the site file that `init` is building. They may still be incomplete or invalid.
 */
export interface SiteDraft {
  readonly name: string;
  readonly clusterId?: string;
  readonly etcd: EtcdDocument;
  /** The cluster that stores the pod subnets. Absent if flannel stores its leases in etcd. */
  readonly kubernetes?: KubernetesDocument | undefined;
  /**
   * The cluster whose Nodes `apply` annotates for CIS. Used only if flannel stores its leases in
   * etcd.
   */
  readonly annotatedCluster?: KubernetesDocument | undefined;
  /** The cluster's CNI plugin. The default is flannel. */
  readonly cni?: CniName | undefined;
  /** flannel's network config, or a list of cluster CIDRs for other CNI plugins. */
  readonly network: FlannelDocument | readonly string[];
  readonly bigips: readonly BigipDocument[];
  readonly ignore?: SiteDocument['ignore'];
}

/** A BIG-IP entry with only the fields that have been entered so far. */
export type PartialBigip = { readonly [K in keyof BigipDocument]?: BigipDocument[K] };

/**
 * Placeholders for the missing fields of a BIG-IP entry, so that the other fields can be validated.
 * The values are reserved for documentation (RFC 5737, 3849, 7042), so they cannot cause conflicts.
 */
const PLACEHOLDERS = {
  subnet: '192.0.2.0/24',
  publicIP: '192.0.2.1',
  vtepMAC: '00:00:5e:00:53:01',
};
const IPV6_PLACEHOLDERS = { publicIPv6: '2001:db8::1', vtepMACv6: '00:00:5e:00:53:02' };

/** For each BIG-IP key in the site file, the id of the rule that detects a conflict with a running node. */
const NODE_CONFLICT_RULES: Partial<Record<keyof BigipDocument, string>> = {
  subnet: 'subnet-held-by-node',
  ipv6Subnet: 'subnet-held-by-node',
  publicIP: 'public-ip-of-node',
  publicIPv6: 'public-ip-of-node',
  vtepMAC: 'vtep-mac-of-node',
  vtepMACv6: 'vtep-mac-of-node',
};

/** Converts a draft into the plain object that is serialized as the site file, with keys in file order. */
export function draftToDocument(draft: SiteDraft): object {
  const { name, etcd, kubernetes, annotatedCluster, cni = 'flannel', network, bigips } = draft;
  const cniKey = cni === 'flannel' ? { subnetManager: 'kubernetes' } : { cni };
  const connectionSections = kubernetes
    ? { ...cniKey, kubernetes }
    : { etcd, ...(annotatedCluster && { kubernetes: annotatedCluster }) };
  return {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name,
    ...(draft.clusterId && { clusterId: draft.clusterId }),
    ...connectionSections,
    network,
    ...(bigips.length > 0 ? { bigips } : {}),
    ...(draft.ignore && { ignore: draft.ignore }),
  };
}

/** Validates the unwritten site file that `init` is building, with the same rules as `validate`. */
export function validateDraft(draft: SiteDraft): SiteReadResult {
  return readSiteDocument(toSourceNode(draftToDocument(draft)));
}

/** Returns the values that flannel would use for a draft's network, or null if flannel would reject it. */
export function parseDraftNetworkConfig(draft: SiteDraft): NetworkConfig | null {
  const { network, etcd, cni = 'flannel' } = draft;
  const options = { api: etcd.api ?? 'auto', withBigip: false, base: '/network' } as const;
  return readNetworkSection(toSourceNode(network), cni, options).config;
}

function toSourceNode(document: object): SourceNode {
  const parsed = parseJsonText(JSON.stringify(document));
  if (!parsed.ok) throw new Error('Failed to parse the generated JSON.');
  return parsed.root;
}

/**
 * Validates the site file that `init` is building. Returns the first error in one of the given
 * fields (JSON pointers), or null if there is none.
 */
export function findDraftErrorAt(draft: SiteDraft, ...pointers: readonly string[]): string | null {
  const error = validateDraft(draft).findings.find(
    ({ severity, path }) => severity === 'error' && pointers.includes(path),
  );
  return error === undefined ? null : formatFindingWithFix(error);
}

export function formatFindingWithFix({ message, fix }: Pick<Finding, 'message' | 'fix'>): string {
  return fix === undefined ? message : `${message} ${renderAdvice(fix)}`;
}

/**
 * Validates one field of a BIG-IP that is about to be appended to a draft, against the site file
 * rules and against the leases of running nodes.
 *
 * @returns the error message, or null if the field is valid
 */
export function validateDraftBigipField(
  draft: SiteDraft,
  newBigip: PartialBigip,
  field: Exclude<keyof BigipDocument, 'management'>,
  etcdState: DecodedSnapshot | null,
): string | null {
  const entryPath = `/bigips/${draft.bigips.length}`;
  const extendedDraft = { ...draft, bigips: [...draft.bigips, addPlaceholders(newBigip)] };
  const error = findDraftErrorAt(extendedDraft, `${entryPath}/${field}`);
  if (error !== null || etcdState === null) return error;

  const bigip = parsePartialVxlanBigip(newBigip);
  const conflict = checkNodeConflictsWithBigips({ bigips: bigip ? [bigip] : [] }, etcdState).find(
    ({ rule }) => rule === NODE_CONFLICT_RULES[field],
  );
  return conflict === undefined ? null : formatFindingWithFix(conflict);
}

/**
 * Parses an incomplete BIG-IP entry, using placeholders for its missing fields.
 *
 * @returns null if a value is invalid, or if the BIG-IP is not in VXLAN mode
 */
export function parsePartialVxlanBigip(partial: PartialBigip): TunnelBigIp | null {
  const entry = new BigipEntryReader().read(toSourceNode(addPlaceholders(partial)), '');
  return entry && isTunnelEntry(entry) ? entry.bigip : null;
}

function addPlaceholders(partial: PartialBigip): BigipDocument {
  const ipv6Placeholders = partial.ipv6Subnet === undefined ? {} : IPV6_PLACEHOLDERS;
  return { name: 'this BIG-IP', ...PLACEHOLDERS, ...ipv6Placeholders, ...partial };
}
