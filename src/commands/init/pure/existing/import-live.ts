// Converts flannel's network config and reservations (leases without a TTL) in etcd into the sections of a site file.

import { ALL_BACKEND_KEYS } from '../../../../core/flannel/backends.ts';
import { CONFIG_FIELDS } from '../../../../core/flannel/config-fields.ts';
import { foldKey, indexByFoldedKey } from '../../../../core/flannel/go-decode.ts';
import { ipv4Subnet, isNodeLease, isReadableLeaseValue } from '../../../../core/flannel/lease.ts';
import { formatLeaseKey } from '../../../../core/flannel/lease-key.ts';
import type { DecodedSnapshot, StoredLease } from '../../../../core/flannel/snapshot.ts';
import { checkLeases } from '../../../../core/leases/rules.ts';
import { nameCommand } from '../../../../core/model/advice.ts';
import type { BigipDocument } from '../../../../generated/documents.ts';
import {
  addressToString,
  clearHostBits,
  compareSubnets,
  findByFamily,
  formatAddress,
  formatSubnet,
  hasHostBits,
  parseIpv4,
  parseSubnet,
} from '../../../../util/net/address.ts';
import { parseMac } from '../../../../util/net/mac.ts';
import { once } from '../../../../util/once.ts';
import { type SourceNode, toPlainValue } from '../../../../util/syntax/ast.ts';
import { parseJsonText } from '../../../../util/syntax/json.ts';
import type { SiteNotes } from '../render-site.ts';
import { formatFindingWithFix, type SiteDraft, validateDraft } from '../site-draft.ts';

export interface ImportedNetworkConfig {
  readonly network: Readonly<Record<string, unknown>>;
  /**
   * Describes what was normalized or dropped when the config was copied from etcd. These edits do not change flannel's behavior.
   */
  readonly notes: readonly string[];
}

/**
 * Converts the network config in etcd into the `network` section of a site file. It preserves the
 * key order, normalizes the spelling of keys, and drops keys that flannel ignores.
 *
 * @returns null if etcd has no config that flannel accepts
 */
export function importNetworkConfig(etcdState: DecodedSnapshot): ImportedNetworkConfig | null {
  const text = etcdState.snapshot.config?.value;
  return text === undefined || etcdState.config === null ? null : importConfigText(text);
}

/** Converts the text of a network config as `importNetworkConfig` does. Returns null if the text is not JSON. */
export function importConfigText(text: string): ImportedNetworkConfig | null {
  const parsed = parseJsonText(text);
  if (!parsed.ok) return null;

  const notes: string[] = [];
  const fields = pickFlannelKeys(parsed.root, CONFIG_FIELDS, '', notes);
  const network = Object.fromEntries(
    [...fields].map(([key, node]) => {
      if (key !== 'Backend' || node.kind !== 'object') return [key, toPlainValue(node)];
      const backendFields = pickFlannelKeys(node, ALL_BACKEND_KEYS, 'Backend.', notes);
      const backend = [...backendFields].map(([name, value]) => [name, toPlainValue(value)]);
      return [key, Object.fromEntries(backend)];
    }),
  );
  return { network: normalizeClusterCidrs(network, notes), notes };
}

/** Returns an object's fields under flannel's spelling of their keys. Adds a note for each unknown key. */
function pickFlannelKeys(
  node: SourceNode,
  flannelKeys: readonly string[] | Readonly<Record<string, unknown>>,
  keyPrefix: string,
  notes: string[],
): Map<string, SourceNode> {
  const canonicalKeys = indexByFoldedKey(flannelKeys);
  const fields = new Map<string, SourceNode>();
  for (const { key, value } of node.kind === 'object' ? node.entries : []) {
    const canonicalKey = canonicalKeys.get(foldKey(key));
    if (canonicalKey === undefined) {
      const quotedKey = JSON.stringify(keyPrefix + key);
      notes.push(`Omitted ${quotedKey} from the config in etcd, because flannel ignores that key.`);
    } else if (value.kind !== 'null' || canonicalKey === 'Backend') {
      // Null values are dropped, because flannel ignores them. `Backend: null` is kept, because it means an empty
      // backend.
      fields.set(canonicalKey, value);
    }
  }
  return fields;
}

/** Clears host bits in the cluster CIDRs. flannel does so silently, but a site file must not have any. */
function normalizeClusterCidrs(
  network: Record<string, unknown>,
  notes: string[],
): Record<string, unknown> {
  const normalized = { ...network };
  for (const field of ['Network', 'IPv6Network']) {
    const cidr = parseSubnet(String(network[field]));
    if (cidr === null || !hasHostBits(cidr)) continue;
    const effectiveCidr = formatSubnet(clearHostBits(cidr));
    normalized[field] = effectiveCidr;
    notes.push(
      `The config in etcd has ${field} ${formatSubnet(cidr)}, which flannel reads as ${effectiveCidr}.`,
    );
  }
  return normalized;
}

/**
 * Converts the reservations (leases without a TTL) in etcd into BIG-IP entries, sorted by subnet.
 *
 * @returns the valid entries in `offered`, and the other reservations in `refused`, each with the
 *   reason why it cannot be imported
 */
export function importReservations(draft: SiteDraft, etcdState: DecodedSnapshot) {
  const offered: BigipDocument[] = [];
  const rejected: { name: string; reason: string }[] = [];
  const getLeaseFindings = once(() => checkLeases(etcdState));

  for (const lease of listSortedReservations(etcdState)) {
    const preceding = [...draft.bigips, ...offered];
    const entry = convertLeaseToEntry(lease, generateBigipName(preceding));
    if (typeof entry === 'string') {
      const reason = getLeaseFindings().get(lease.stored.key)?.[0]?.message ?? entry;
      rejected.push({ name: lease.name, reason });
      continue;
    }

    const reason = findBigipError({ ...draft, bigips: [...preceding, entry] }, preceding.length);
    if (reason === null) offered.push(entry);
    else rejected.push({ name: lease.name, reason });
  }
  return { offered, refused: rejected };
}

/**
 * Builds comments for a new site file. They list the settings and leases in etcd that `init` had to
 * change or omit.
 */
export function buildImportNotes(draft: SiteDraft, etcdState: DecodedSnapshot | null): SiteNotes {
  if (etcdState === null) return { network: [], bigips: [] };
  const { refused: rejected } = importReservations({ ...draft, bigips: [] }, etcdState);
  const reasons = rejected.map(({ name, reason }) => `${name}: ${reason}`);
  const heading = `These reservations in etcd could not be imported. ${nameCommand('diff')} reports them.`;
  return {
    network: importNetworkConfig(etcdState)?.notes ?? [],
    bigips: reasons.length > 0 ? [heading, ...reasons] : [],
  };
}

/** Finds the permanent lease in etcd that has the same `publicIP` or `vtepMAC` as the BIG-IP that is being added. */
export function findMatchingReservation(
  draft: SiteDraft,
  etcdState: DecodedSnapshot,
  bigip: Partial<BigipDocument>,
): BigipDocument | undefined {
  const address = parseIpv4(bigip.publicIP ?? '');
  const publicIP = address === null ? null : formatAddress(4, address);
  const vtepMAC = parseMac(bigip.vtepMAC ?? '');
  if (publicIP === null && vtepMAC === null) return undefined;

  return importReservations(draft, etcdState).offered.find(
    (reservation) => reservation.publicIP === publicIP || reservation.vtepMAC === vtepMAC,
  );
}

/** Returns an unused default name, such as `bigip-2`, for a BIG-IP that is appended to a list. */
export function generateBigipName(bigips: readonly { readonly name?: string }[]): string {
  const usedNames = new Set(bigips.map(({ name }) => name));
  let suffix = bigips.length + 1;
  while (usedNames.has(`bigip-${suffix}`)) suffix++;
  return `bigip-${suffix}`;
}

/** Lists the leases without a TTL, sorted by subnet. Leases whose key cannot be parsed come last. */
function listSortedReservations(etcdState: DecodedSnapshot): StoredLease[] {
  return etcdState.leases
    .filter((lease) => !isNodeLease(lease))
    .sort((a, b) => {
      const [first, second] = [ipv4Subnet(a), ipv4Subnet(b)];
      if (first !== null && second !== null) return compareSubnets(first, second);
      return Number(first === null) - Number(second === null);
    });
}

/** Converts a lease without a TTL into an item for `bigips` in the site file. If that is impossible, it returns the reason as a string. */
function convertLeaseToEntry({ name: leaseKey, subnets, value }: StoredLease, name: string) {
  const [subnet, ipv6Subnet] = subnets;
  if (subnet === undefined) return 'The lease key contains no subnet.';
  if (!isReadableLeaseValue(value)) return value;
  const canonicalKey = formatLeaseKey(subnets);
  if (leaseKey !== canonicalKey)
    return `The lease key is not in flannel's format, which would be ${canonicalKey}.`;
  if (value.backendType !== 'vxlan') return "The lease's BackendType is not vxlan.";

  const { publicIPs, vtepMAC, vtepMACv6 } = value;
  const publicIP = findByFamily(4, publicIPs);
  if (publicIP === null || vtepMAC === null) return 'The lease is missing PublicIP or VtepMAC.';
  const entry = {
    name,
    subnet: formatSubnet(subnet),
    publicIP: addressToString(publicIP),
    vtepMAC,
  };

  const publicIPv6 = findByFamily(6, publicIPs);
  if (ipv6Subnet === undefined) {
    const hasIpv6Values = publicIPv6 !== null || vtepMACv6 !== null;
    return hasIpv6Values ? 'The lease has IPv6 values but no IPv6 subnet.' : entry;
  }
  if (publicIPv6 === null || vtepMACv6 === null) return "The lease's IPv6 values are incomplete.";
  return {
    ...entry,
    ipv6Subnet: formatSubnet(ipv6Subnet),
    publicIPv6: addressToString(publicIPv6),
    vtepMACv6,
  };
}

/** Returns the first validation error in one BIG-IP entry of a draft, or null if the entry is valid. */
function findBigipError(draft: SiteDraft, index: number): string | null {
  const entryPath = `/bigips/${index}`;
  const error = validateDraft(draft).findings.find(
    ({ severity, path }) =>
      severity === 'error' && (path === entryPath || path.startsWith(`${entryPath}/`)),
  );
  return error === undefined ? null : formatFindingWithFix(error);
}
