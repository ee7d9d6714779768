// `init fill` copies the addresses and the MAC of a BIG-IP's existing tunnel into the site file.

import { isAddressInSubnet, stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../core/model/bigip/device-state.ts';
import { getTunnelAddress } from '../../../core/model/bigip/objects.ts';
import { MAC_FROM_DEVICE } from '../../../core/site/site.ts';
import {
  applyTextEdits,
  editStringValue,
  insertFieldsAfter,
  type TextEdit,
} from '../../../core/site/text-edits.ts';
import { findSiteRoot } from '../../../core/validate/document.ts';
import { addressToString, parseAddress, parseSubnet } from '../../../util/net/address.ts';
import { parseMac } from '../../../util/net/mac.ts';
import {
  findLastEntry,
  findStringValue,
  type ObjectEntry,
  type SourceNode,
} from '../../../util/syntax/ast.ts';

/** The keys of a BIG-IP entry that `init fill` can read from the device, in site file order. */
export const FILLABLE_KEYS = ['publicIP', 'vtepMAC', 'selfIP'] as const;

type FillableKey = (typeof FILLABLE_KEYS)[number];

/** The site file key that `init fill` adds once the user has accepted a BIG-IP's untrusted certificate. */
export const FINGERPRINT_KEY = 'management.fingerprint';

const KEY_ORDER = ['name', 'subnet', ...FILLABLE_KEYS];

/** A change to one key of a BIG-IP entry in the site file. */
export interface FieldUpdate {
  readonly key: FillableKey | typeof FINGERPRINT_KEY;
  /** The current value in the site file. Null if the key is missing. */
  readonly before: string | null;
  readonly after: string;
}

/** Computes the updates that make a BIG-IP's site file entry match the tunnel on the device. */
export function computeFieldUpdates(
  entry: SourceNode,
  device: DeviceState,
  source: 'account' | 'listing',
): FieldUpdate[] {
  const deviceValues = {
    publicIP: device.tunnel && getTunnelAddress(device.tunnel),
    vtepMAC: device.mac,
    selfIP: chooseSelfIP(device, findStringValue(entry, 'subnet'), source),
  };
  return FILLABLE_KEYS.flatMap((key): FieldUpdate[] => {
    const after = deviceValues[key];
    if (!after) return [];
    const node = findLastEntry(entry, key)?.value;
    if (node === undefined) return [{ key, before: null, after }];

    const before = String(node.kind === 'string' ? node.value : node.raw);
    return matchesDeviceValue(before, after) ? [] : [{ key, before, after }];
  });
}

/**
 * Chooses among the self IPs of a BIG-IP's tunnel, and prefers the one in the BIG-IP's pod subnet.
 *
 * @param subnetText null if Kubernetes allocates the subnet. `selfIP` then selects the subnet, so it must be unambiguous, and is
 *   needed only if `apply` has no account with which to read it.
 */
function chooseSelfIP(
  device: DeviceState,
  subnetText: string | null,
  source: 'account' | 'listing',
): string | undefined {
  const selfIPs = listTunnelSelfIps(device)
    .map(({ address }) => stripRouteDomainAndMask(address))
    .filter((address) => parseAddress(address)?.family === 4);
  if (subnetText === null)
    return source === 'listing' && selfIPs.length === 1 ? selfIPs[0] : undefined;
  const subnet = parseSubnet(subnetText);
  return selfIPs.find((address) => isAddressInSubnet(address, subnet)) ?? selfIPs[0];
}

function matchesDeviceValue(declared: string, deviceValue: string): boolean {
  if (declared === MAC_FROM_DEVICE) return true;
  const address = parseAddress(declared);
  const normalized = address ? addressToString(address) : parseMac(declared);
  return normalized === deviceValue;
}

/** Parses a site file and returns its BIG-IP entries, unvalidated. Returns null if it is not a site file. */
export function parseBigipEntries(text: string, fileName: string): readonly SourceNode[] | null {
  const root = findSiteRoot(text, fileName);
  if (root === null) return null;
  const list = findLastEntry(root, 'bigips')?.value;
  return list?.kind === 'array' ? list.items : [];
}

/**
 * Applies updates to one BIG-IP entry in the text of a site file, preserving comments and key order.
 *
 * @returns null if the file's formatting prevents a safe automatic edit
 */
export function applyFieldUpdates(
  text: string,
  fileName: string,
  bigipIndex: number,
  updates: readonly FieldUpdate[],
): string | null {
  let editedText = text;
  for (const update of updates) {
    // Parse again for each update, because the previous edit has shifted the offsets.
    const entry = parseBigipEntries(editedText, fileName)?.[bigipIndex];
    const edits = entry === undefined ? [] : computeEdits(update, entry, editedText);
    if (edits.length === 0) return null;
    editedText = applyTextEdits(editedText, edits);
  }
  return editedText;
}

function computeEdits({ key, after }: FieldUpdate, entry: SourceNode, text: string): TextEdit[] {
  if (key === FINGERPRINT_KEY) return insertFingerprint(after, entry, text);

  const existingField = findFieldIgnoringYamlMerges(entry, key);
  if (existingField !== undefined) return editStringValue(text, existingField.value, after);

  const anchor = KEY_ORDER.slice(0, KEY_ORDER.indexOf(key))
    .map((precedingKey) => findFieldIgnoringYamlMerges(entry, precedingKey))
    .findLast((field) => field !== undefined);
  return anchor === undefined ? [] : insertFieldsAfter(anchor, [[key, after]], entry, text);
}

function insertFingerprint(fingerprint: string, entry: SourceNode, text: string): TextEdit[] {
  const management = findFieldIgnoringYamlMerges(entry, 'management')?.value;
  const url = management && findFieldIgnoringYamlMerges(management, 'url');
  return url ? insertFieldsAfter(url, [['fingerprint', fingerprint]], management, text) : [];
}

/**
 * Finds a field that is written in the BIG-IP entry itself. Fields from a YAML merge key (`<<`)
 * must not be edited, because other BIG-IPs may share them.
 */
function findFieldIgnoringYamlMerges(entry: SourceNode, key: string): ObjectEntry | undefined {
  const field = findLastEntry(entry, key);
  const { start, end } = entry.span;
  return field && field.keySpan.start >= start && field.keySpan.end <= end ? field : undefined;
}
