import { formatAddress, parseIpv4, parseIpv6, type Subnet } from '../../util/net/address.ts';
import type { FlannelVersion } from './network-config.ts';

/**
 * Matches the same text as flannel's `\d+\.\d+.\d+.\d+`, whose unescaped dots match any character.
 *
 * Go matches that pattern in linear time, but JavaScript would backtrack excessively on a key with a thousand
 * digits. This version lists each combination of digit and non-digit separators in Go's order of preference, and
 * only starts matching at the first digit of a number.
 */
const IPV4_KEY_PATTERN = String.raw`(?<!\d)(\d+\.(?:\d+[^\d\n]\d+[^\d\n]\d+|\d+[^\d\n]\d{3,}|\d{3,}[^\d\n]\d+|\d{5,}))-(\d+)`;

/**
 * The lease key patterns from flannel's `subnet` package. v0.12 accepts a match anywhere in the key. v0.20 requires
 * it at the end, and allows an IPv6 part.
 */
const KEY_PATTERN_BY_VERSION: Record<FlannelVersion, RegExp> = {
  'v0.12.0': new RegExp(IPV4_KEY_PATTERN),
  'v0.20.0': new RegExp(`${IPV4_KEY_PATTERN}(?:&([\\da-f:]+)-(\\d+))?$`),
};

/** Mirrors Go's `ParseUint(text, 10, bits)`. Returns null if the number does not fit. */
function parseUint(text: string, bits: number): number | null {
  const value = Number(text);
  return value < 2 ** bits ? value : null;
}

/**
 * Parses the subnets in a lease key, or in a path that ends with one, as the given flannel version does. Host bits
 * are preserved. flannel parses prefix lengths into 5 bits for IPv4 and 7 bits for IPv6, so /32 and /128 are
 * invalid.
 *
 * @returns null if that version cannot parse the key
 */
export function parseLeaseKey(key: string, version: FlannelVersion): readonly Subnet[] | null {
  const match = KEY_PATTERN_BY_VERSION[version].exec(key);
  if (match === null) return null;

  const [, v4Text = '', v4Length = '', v6Text, v6Length = ''] = match;
  const subnet = buildSubnet(4, parseIpv4(v4Text), parseUint(v4Length, 5));
  if (subnet === null) return null;
  if (v6Text === undefined) return [subnet];

  const ipv6Subnet = buildSubnet(6, parseIpv6(v6Text), parseUint(v6Length, 7));
  return ipv6Subnet === null ? null : [subnet, ipv6Subnet];
}

/**
 * Returns whether every flannel release can parse a key with this name under `subnets/`. No release reads
 * subfolders.
 */
export function isSubnetKey(name: string): boolean {
  return !name.includes('/') && parseLeaseKey(name, 'v0.20.0') !== null;
}

function buildSubnet(family: 4 | 6, base: bigint | null, length: number | null): Subnet | null {
  return base === null || length === null ? null : { family, base, length };
}

/**
 * Formats subnets as the name of a flannel lease key, e.g. `10.244.100.0-24`. Dual-stack keys append
 * `&ADDRESS-LENGTH`.
 */
export function formatLeaseKey(subnets: readonly Subnet[]): string {
  return subnets
    .map(({ family, base, length }) => `${formatAddress(family, base)}-${length}`)
    .join('&');
}

/** flanneld keeps its network config and leases under this key, unless `--etcd-prefix` names another. */
export const DEFAULT_ETCD_PREFIX = '/coreos.com/network';
