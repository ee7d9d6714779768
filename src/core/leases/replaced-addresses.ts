// When `add`, `apply` or `restore` replaces an IP or MAC in a BIG-IP's lease, the same write adds the old address to a list. That list tells
// a command with an outdated site file that the change was no mistake of a script. flanneld ignores the list.

import { parseJsonObject } from '../../util/json-object.ts';
import { addressToString, parseAddress } from '../../util/net/address.ts';
import { parseMac } from '../../util/net/mac.ts';
import { PUBLIC_IP, REPLACED_ANNOTATION, readMacLikeFlanneld } from '../flannel/annotations.ts';
import {
  isReadableLeaseValue,
  listLeaseAddresses,
  parseLeaseDocument,
  parseLeaseValue,
} from '../flannel/lease.ts';
import type { Change } from '../model/change.ts';

/** The top-level field that holds the list in a lease in etcd. */
export const REPLACED_FIELD = 'Replaced';

const MAX_LISTED_ADDRESSES = 8;

/** The IPs and MACs of a BIG-IP's lease or Node, as lower-case text. */
export interface AddressHistory {
  readonly current: readonly string[];
  /** The oldest address comes first. */
  readonly replaced: readonly string[];
}

const NO_ADDRESSES: AddressHistory = { current: [], replaced: [] };

/** Reads the addresses in the value of a lease in etcd. */
export function readLeaseHistory(text: string | null | undefined): AddressHistory {
  const value = parseLeaseValue(text ?? '');
  if (!isReadableLeaseValue(value)) return NO_ADDRESSES;

  return {
    current: listLeaseAddresses({ value }),
    replaced: normalizeAddresses(parseJsonObject(text ?? '')?.[REPLACED_FIELD]),
  };
}

/** Reads the addresses in the annotations of a BIG-IP's Node. The list is a JSON array there too. */
export function readNodeHistory(
  annotations: Readonly<Record<string, string | null>> | null,
): AddressHistory {
  const list = parseLeaseDocument(annotations?.[REPLACED_ANNOTATION] ?? '');
  return {
    current: normalizeAddresses([annotations?.[PUBLIC_IP], readMacLikeFlanneld(annotations)]),
    replaced: normalizeAddresses(list),
  };
}

/** Reads the addresses before and after a change. For a Node, only the annotations that the change writes are known. */
export function readChangeHistory(change: Change): Record<'before' | 'after', AddressHistory> {
  if (change.kind === 'lease') {
    return { before: readLeaseHistory(change.liveValue), after: readLeaseHistory(change.value) };
  }
  if (change.kind === 'node') {
    return { before: readNodeHistory(change.before), after: readNodeHistory(change.after) };
  }
  return { before: NO_ADDRESSES, after: NO_ADDRESSES };
}

/** Any client can write the list, so an item that is no IP or MAC is dropped. */
function normalizeAddresses(list: unknown): string[] {
  const texts = Array.isArray(list) ? list.filter((item) => typeof item === 'string') : [];
  return texts.flatMap((text) => {
    const ip = parseAddress(text);
    return ip ? addressToString(ip) : (parseMac(text) ?? []);
  });
}

/**
 * Returns the list for a lease that gets new addresses. The list never has a current address.
 *
 * @param recordsReplacement false to add nothing, because the write only repairs the lease
 */
export function updateReplacedList(
  { current, replaced }: AddressHistory,
  newAddresses: readonly string[],
  recordsReplacement: boolean,
): string[] {
  const added = recordsReplacement ? current : [];
  return [...replaced.filter((address) => !added.includes(address)), ...added]
    .filter((address) => !newAddresses.includes(address))
    .slice(-MAX_LISTED_ADDRESSES);
}

/** Returns whether a change adds an address to the list of a lease or Node. */
export function listsOldAddress(change: Change): boolean {
  const { before, after } = readChangeHistory(change);
  return after.replaced.some((address) => before.current.includes(address));
}

/** Removes the list from the value of a lease that flannel-bigip wrote, for a comparison in which the list does not count. */
export function omitReplacedField(text: string): string {
  return text.replace(/,"Replaced":\[[^\]]*\]/, '');
}

/** Returns whether two values of a lease have the same text, apart from the list. A missing lease equals only another missing one. */
export function isSameExceptForList(
  a: string | null | undefined,
  b: string | null | undefined,
): boolean {
  if (typeof a !== 'string' || typeof b !== 'string') return (a ?? null) === (b ?? null);
  return omitReplacedField(a) === omitReplacedField(b);
}

/** Gives the value of a lease another list, and keeps the rest of its text. The value must be a JSON object with at least one field. */
export function setReplacedField(text: string, list: readonly string[]): string {
  const field = list.length === 0 ? '' : `,"${REPLACED_FIELD}":${JSON.stringify(list)}`;
  const otherText = omitReplacedField(text);
  const end = otherText.lastIndexOf('}');
  return `${otherText.slice(0, end)}${field}${otherText.slice(end)}`;
}
