/** Parses IP addresses and subnets exactly like Go's `net.ParseIP` and `net.ParseCIDR`, which flannel uses. */

/** The IP version. */
export type Family = 4 | 6;

/** An IP address. `value` is an unsigned integer of 32 (IPv4) or 128 bits (IPv6). */
export interface Address {
  readonly family: Family;
  readonly value: bigint;
}

/** A subnet as its base address and prefix length. The base address may have host bits set. */
export interface Subnet {
  readonly family: Family;
  readonly base: bigint;
  readonly length: number;
}

/** Returns the first address or subnet of the given address family, or null if there is none. */
export function findByFamily<T extends { readonly family: Family }>(
  family: Family,
  items: readonly T[],
): T | null {
  return items.find((item) => item.family === family) ?? null;
}

/** An inclusive range of addresses of one family. */
export interface AddressRange {
  readonly first: bigint;
  readonly last: bigint;
}

export function addressBitLength(family: Family): number {
  return family === 4 ? 32 : 128;
}

/** Parses an IPv4 address. Returns null for text that Go's `net.ParseIP` rejects, such as octets with leading zeros. */
export function parseIpv4(text: string): bigint | null {
  if (!DOTTED_QUAD.test(text)) return null;

  // A large cluster has so many addresses that splitting each into strings would take most of the planning time.
  let value = 0;
  let octet = 0;
  for (let index = 0; index < text.length; index++) {
    if (text[index] === '.') {
      value = value * 256 + octet;
      octet = 0;
    } else octet = octet * 10 + text.charCodeAt(index) - CHAR_CODE_OF_ZERO;
  }
  return BigInt(value * 256 + octet);
}

const CHAR_CODE_OF_ZERO = '0'.charCodeAt(0);
const OCTET = String.raw`(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`;
const DOTTED_QUAD = new RegExp(`^${OCTET}(?:\\.${OCTET}){3}$`);

/** Parses an IPv6 address (RFC 4291) without a zone. Returns null for text that Go's `net.ParseIP` rejects. */
export function parseIpv6(text: string): bigint | null {
  const url = `http://[${text}]`;
  if (!/^[\da-f:.]+$/i.test(text) || !URL.canParse(url)) return null;

  // The URL parser canonicalizes the address to hexadecimal groups with at most one "::".
  const [head = [], tail = []] = new URL(url).hostname
    .slice(1, -1)
    .split('::')
    .map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array<string>(8 - head.length - tail.length).fill('0');
  const groups = [...head, ...zeros, ...tail].map((group) => group.padStart(4, '0'));
  return BigInt(`0x${groups.join('')}`);
}

/** Formats a host for use in a URL, by enclosing an IPv6 address in brackets. */
export function formatUrlHost(text: string): string {
  return parseIpv6(text) === null ? text : `[${text}]`;
}

/** Parses an IPv4 or IPv6 address. Returns null if the text is neither. */
export function parseAddress(text: string): Address | null {
  const v4 = parseIpv4(text);
  if (v4 !== null) return { family: 4, value: v4 };
  const v6 = parseIpv6(text);
  return v6 === null ? null : { family: 6, value: v6 };
}

/** Parses CIDR notation like Go's `net.ParseCIDR`, but preserves host bits. Returns null for invalid text. */
export function parseSubnet(text: string): Subnet | null {
  const slash = text.indexOf('/');
  if (slash < 0) return null;
  const address = parseAddress(text.slice(0, slash));
  const lengthText = text.slice(slash + 1);
  if (address === null || !/^\d{1,7}$/.test(lengthText)) return null;
  const length = Number(lengthText);
  if (length > addressBitLength(address.family)) return null;
  return { family: address.family, base: address.value, length };
}

const IPV4_MAPPED_PREFIX = 0xffffn << 32n;

/** Converts an IPv4 or IPv4-mapped IPv6 address to IPv4, like Go's `IP.To4`. Returns null for other IPv6 addresses. */
export function toIpv4(address: Address): bigint | null {
  if (address.family === 4) return address.value;
  return address.value >> 32n === IPV4_MAPPED_PREFIX >> 32n ? address.value & 0xffff_ffffn : null;
}

/** Converts an address to IPv6, like Go's `IP.To16`. An IPv4 address becomes an IPv4-mapped address. */
export function toIpv6(address: Address): bigint {
  return address.family === 6 ? address.value : IPV4_MAPPED_PREFIX | address.value;
}

function formatIpv4(value: bigint): string {
  const bits = Number(value);
  return `${bits >>> 24}.${(bits >>> 16) & 255}.${(bits >>> 8) & 255}.${bits & 255}`;
}

/** Formats an IPv6 address. The URL parser compresses its zeros as RFC 5952, section 4.2, requires. */
function formatIpv6(value: bigint): string {
  const groups = value.toString(16).padStart(32, '0').match(/.{4}/g) ?? [];
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}

/** Formats an IP address in canonical form: dotted decimal for IPv4, and RFC 5952 for IPv6. */
export function formatAddress(family: Family, value: bigint): string {
  return family === 4 ? formatIpv4(value) : formatIpv6(value);
}

/** Formats an `Address` in canonical form: dotted decimal for IPv4, and RFC 5952 for IPv6. */
export function addressToString({ family, value }: Address): string {
  return formatAddress(family, value);
}

/** Formats a subnet in canonical CIDR notation, without clearing its host bits. */
export function formatSubnet(subnet: Subnet): string {
  return `${formatAddress(subnet.family, subnet.base)}/${subnet.length}`;
}

/** Returns the number of addresses in a subnet with the given prefix length. */
export function subnetSize(family: Family, length: number): bigint {
  return 1n << BigInt(addressBitLength(family) - length);
}

/** Returns the subnet with its network address as the base: `10.0.0.1/24` becomes `10.0.0.0/24`. */
export function clearHostBits(subnet: Subnet): Subnet {
  const size = subnetSize(subnet.family, subnet.length);
  return { ...subnet, base: subnet.base - (subnet.base % size) };
}

/** Returns whether the base address of a subnet has bits set beyond the prefix, as in `10.0.0.1/24`. */
export function hasHostBits(subnet: Subnet): boolean {
  return subnet.base % subnetSize(subnet.family, subnet.length) !== 0n;
}

/** Returns the first and last address of a subnet. */
export function subnetRange(subnet: Subnet): AddressRange {
  const size = subnetSize(subnet.family, subnet.length);
  const first = subnet.base - (subnet.base % size);
  return { first, last: first + size - 1n };
}

/** Returns whether a subnet contains an address. The caller must ensure that both have the same address family. */
export function containsAddress(subnet: Subnet, value: bigint): boolean {
  const { first, last } = subnetRange(subnet);
  return value >= first && value <= last;
}

/** Returns whether an address is in a subnet. Null, or an address of the other family, never is. */
export function isInSubnet(address: Address | null, subnet: Subnet): boolean {
  return address?.family === subnet.family && containsAddress(subnet, address.value);
}

export function rangesOverlap(a: AddressRange, b: AddressRange): boolean {
  return a.first <= b.last && b.first <= a.last;
}

/** Returns whether two subnets share an address. Subnets of different address families never do. */
export function subnetsOverlap(a: Subnet, b: Subnet): boolean {
  return a.family === b.family && rangesOverlap(subnetRange(a), subnetRange(b));
}

/** Returns whether every address of `inner` is also in `outer`. */
export function subnetContains(outer: Subnet, inner: Subnet): boolean {
  if (outer.family !== inner.family) return false;
  const outerRange = subnetRange(outer);
  const innerRange = subnetRange(inner);
  return outerRange.first <= innerRange.first && innerRange.last <= outerRange.last;
}

export function sameAddress(a: Address, b: Address): boolean {
  return a.family === b.family && a.value === b.value;
}

/** Returns whether two subnets have the same address family, base address and prefix length. */
export function sameSubnet(a: Subnet, b: Subnet): boolean {
  return a.family === b.family && a.base === b.base && a.length === b.length;
}

/** Compares two subnets for sorting: by address family, then base address, then prefix length. */
export function compareSubnets(a: Subnet, b: Subnet): number {
  if (a.family !== b.family) return a.family - b.family;
  if (a.base !== b.base) return a.base < b.base ? -1 : 1;
  return a.length - b.length;
}
