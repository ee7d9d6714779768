/**
 * Reproduces how Go's encoding/json decodes an object into one of flannel's structs: which key sets which field,
 * and which values each type accepts. This predicts what flannel does with unusual input.
 */

import {
  clearHostBits,
  parseAddress,
  parseSubnet,
  type Subnet,
  toIpv4,
  toIpv6,
} from '../../util/net/address.ts';
import type { ObjectEntry, SourceNode } from '../../util/syntax/ast.ts';

/** The Go types of the fields in flannel's structs. `any` accepts every JSON value. */
export type GoType =
  'uint' | 'int' | 'bool' | 'string' | 'ipv4' | 'ipv6' | 'ipv4net' | 'ipv6net' | 'any';

/** The decoded representation of each Go type. Addresses are integers, and networks have their host bits cleared. */
export interface GoValues {
  uint: bigint;
  int: bigint;
  bool: boolean;
  string: string;
  ipv4: bigint;
  ipv6: bigint;
  ipv4net: Subnet;
  ipv6net: Subnet;
  any: SourceNode;
}

/**
 * Normalizes a JSON key for Go's case-insensitive matching: converts it to lower case, and the long s (U+017F) to
 * `s`.
 */
export function foldKey(key: string): string {
  const lowerCaseKey = key.toLowerCase();
  return lowerCaseKey.includes('\u017f') ? lowerCaseKey.replaceAll('\u017f', 's') : lowerCaseKey;
}

/** The result of decoding one JSON value: the value, no change (`null` leaves a field as it is), or an error. */
type DecodeResult<T extends GoType> =
  | { readonly value: GoValues[T] }
  | { readonly unchanged: true }
  | { readonly decodeError: string; readonly crash?: true };

type Decoders = { [T in GoType]: (node: SourceNode) => DecodeResult<T> };

const UNCHANGED = { unchanged: true } as const;

/** Returns a JSON value without its quotes, and with its escapes undecoded. flannel parses IP addresses from this form. */
function stripQuotes(node: SourceNode): string {
  return node.raw.replace(/^"+|"+$/g, '');
}

/** The maximum number of characters in a 64-bit integer, including its sign. */
const MAX_INTEGER_LENGTH = 21;

function decodeInteger(
  node: SourceNode,
  pattern: RegExp,
  min: bigint,
  max: bigint,
): DecodeResult<'int'> {
  if (node.kind === 'null') return UNCHANGED;
  if (node.kind !== 'number' || !pattern.test(node.raw)) {
    return { decodeError: `must be an integer in plain digits, not ${truncateValue(node.raw)}` };
  }
  // Parsing a very long number as a BigInt is slow, so check the length first.
  const value = node.raw.length > MAX_INTEGER_LENGTH ? null : BigInt(node.raw);
  return value === null || value < min || value > max
    ? { decodeError: `must be a 64-bit integer, not ${truncateValue(node.raw)}` }
    : { value };
}

function truncateValue(text: string): string {
  return text.length > 40 ? `${text.slice(0, 37)}...` : text;
}

const invalidAddress = (node: SourceNode) => ({
  decodeError: `must be an IP address, not ${truncateValue(node.raw)}`,
});
const invalidNetwork = (node: SourceNode) => ({
  decodeError: `must be a network in CIDR notation, not ${truncateValue(node.raw)}`,
});

const DECODERS: Decoders = {
  uint: (node) => decodeInteger(node, /^\d+$/, 0n, 2n ** 64n - 1n),
  int: (node) => decodeInteger(node, /^-?\d+$/, -(2n ** 63n), 2n ** 63n - 1n),
  bool: (node) => {
    if (node.kind === 'null') return UNCHANGED;
    if (node.kind === 'boolean') return { value: node.value === true };
    return { decodeError: `must be true or false, not ${truncateValue(node.raw)}` };
  },
  string: (node) => {
    if (node.kind === 'null') return UNCHANGED;
    if (node.kind === 'string') return { value: String(node.value) };
    return { decodeError: `must be a string, not ${truncateValue(node.raw)}` };
  },
  ipv4: (node) => {
    const address = parseAddress(stripQuotes(node));
    if (address === null) return invalidAddress(node);
    const value = toIpv4(address);
    return value === null
      ? { decodeError: `must be an IPv4 address, not the IPv6 address ${node.raw}`, crash: true }
      : { value };
  },
  ipv6: (node) => {
    // flannel declares its IPv6 addresses as Go pointers, so JSON `null` is the same as omitting the key.
    if (node.kind === 'null') return UNCHANGED;
    const address = parseAddress(stripQuotes(node));
    return address === null ? invalidAddress(node) : { value: toIpv6(address) };
  },
  ipv4net: (node) => {
    const subnet = parseSubnet(stripQuotes(node));
    if (subnet === null) return invalidNetwork(node);
    if (subnet.family === 4) return { value: clearHostBits(subnet) };
    const mappedIpv4 = toIpv4({ family: 6, value: clearHostBits(subnet).base });
    return mappedIpv4 === null
      ? { decodeError: `must be an IPv4 network, not the IPv6 network ${node.raw}`, crash: true }
      : {
          decodeError: `must be in IPv4 notation, because flannel reads the prefix length of ${node.raw} as an IPv4 length, which makes the network too small`,
        };
  },
  ipv6net: (node) => {
    const subnet = parseSubnet(stripQuotes(node));
    if (subnet === null) return invalidNetwork(node);
    if (subnet.family === 6) return { value: clearHostBits(subnet) };
    // flannel converts an IPv4 network to ::ffff:a.b.c.d and keeps its IPv4 prefix length. Validation reports this.
    const { base, length } = clearHostBits(subnet);
    return { value: { family: 6, base: toIpv6({ family: 4, value: base }), length } };
  },
  any: (node) => ({ value: node }),
};

/** One key of a JSON object that matches a struct field, with the result of decoding its value. */
export interface FieldEntry<T extends GoType = GoType> {
  readonly entry: ObjectEntry;
  readonly value: GoValues[T] | undefined;
  /** Why Go rejects the value, as a phrase that follows the key's name: "must be true or false, not 1". */
  readonly decodeError: string | undefined;
  /** True if flannel panics on the value instead of rejecting it. */
  readonly crashesFlannel: boolean;
}

/** The JSON entries that match each field of a struct, in source order. Duplicate keys yield several entries. */
export type DecodedStruct<S extends Record<string, GoType>> = {
  readonly [K in keyof S]: readonly FieldEntry<S[K]>[];
};

/** Builds a map for case-insensitive lookups, from each key as `foldKey` normalizes it to its original spelling. */
export function indexByFoldedKey(
  knownKeys: readonly string[] | Readonly<Record<string, unknown>>,
): ReadonlyMap<string, string> {
  const names: readonly string[] = Array.isArray(knownKeys) ? knownKeys : Object.keys(knownKeys);
  return new Map(names.map((name) => [foldKey(name), name]));
}

/** Decodes the entries of a JSON object into the fields of a Go struct. Unknown keys are ignored. */
export function decodeStruct<const S extends Record<string, GoType>>(
  entries: readonly ObjectEntry[],
  struct: S,
): DecodedStruct<S> {
  const names = indexByFoldedKey(struct);
  const fields: Record<string, FieldEntry[]> = Object.fromEntries(
    Object.keys(struct).map((name) => [name, []]),
  );

  for (const entry of entries) {
    const name = names.get(foldKey(entry.key));
    const type = name === undefined ? undefined : struct[name];
    if (name === undefined || type === undefined) continue;
    const decoded = DECODERS[type](entry.value);
    fields[name]?.push({
      entry,
      value: 'value' in decoded ? decoded.value : undefined,
      decodeError: 'decodeError' in decoded ? decoded.decodeError : undefined,
      crashesFlannel: 'crash' in decoded,
    });
  }
  return fields as unknown as DecodedStruct<S>;
}

/** Returns the value that Go assigns to a struct field: the last valid one among duplicate JSON keys. A JSON `null` sets no value. */
export function getEffectiveValue<T extends GoType>(
  entries: readonly FieldEntry<T>[],
): GoValues[T] | undefined {
  return entries.findLast((entry) => entry.value !== undefined)?.value;
}
