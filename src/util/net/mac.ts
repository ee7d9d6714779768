/**
 * Parses a 48-bit MAC address in any format that Go's `net.ParseMAC` accepts: with colons, dashes or dots.
 *
 * @returns the address in lower case with colons, or null if the text is invalid
 */
export function parseMac(text: string): string | null {
  if (/^[\da-f]{2}([:-])[\da-f]{2}(?:\1[\da-f]{2}){4}$/i.test(text)) {
    return text.toLowerCase().replaceAll('-', ':');
  }
  if (!/^[\da-f]{4}(?:\.[\da-f]{4}){2}$/i.test(text)) return null;
  return text
    .toLowerCase()
    .replaceAll('.', '')
    .replace(/..(?!$)/g, '$&:');
}

/** Returns whether a MAC is a multicast or broadcast address, which have the IEEE 802 group bit set. */
export function isMulticastMac(mac: string): boolean {
  return (Number.parseInt(mac.slice(0, 2), 16) & 1) === 1;
}

/** Returns whether a MAC has the IEEE 802 local bit set, and so does not come from a vendor's block. */
export function isLocallyAdministeredMac(mac: string): boolean {
  return (Number.parseInt(mac.slice(0, 2), 16) & 2) === 2;
}

export function isZeroMac(mac: string): boolean {
  return /^[0:]+$/.test(mac);
}

/** Returns whether a MAC can be assigned to a network device: it is neither multicast nor all zeros. */
export function isAssignableMac(mac: string): boolean {
  return !isMulticastMac(mac) && !isZeroMac(mac);
}

/** Builds a locally administered unicast MAC that ends with five bytes. */
export function buildLocalMac(bytes: Iterable<number>): string {
  return ['0a', ...Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))].join(':');
}
