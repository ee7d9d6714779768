import { BlockList, isIP } from 'node:net';

/** Returns whether a TMOS version is `major.minor` or later. */
export function isTmosAtLeast(version: string, major: number, minor = 0): boolean {
  const [actualMajor = 0, actualMinor = 0] = version.split('.').map(Number);
  return actualMajor > major || (actualMajor === major && actualMinor >= minor);
}

/** A parsed BIG-IP address. */
export interface SimulatorAddress {
  readonly ip: string;
  /** Route domain. */
  readonly domain: number;
  readonly prefix: number | null;
}

/**
 * Parses an address such as `10.1.10.245%1/24`, in which the route domain and prefix length are
 * optional. Returns null if the text is not an address.
 */
export function parseSimulatorAddress(
  text: unknown,
  defaultDomain: number,
): SimulatorAddress | null {
  const parts = /^([0-9a-f.:]+)(?:%(\d+))?(?:\/(\d+))?$/i.exec(String(text));
  const [, ip = '', domain = defaultDomain, prefix] = parts ?? [];
  if (isIP(ip) === 0) return null;
  return { ip, domain: Number(domain), prefix: prefix === undefined ? null : Number(prefix) };
}

/** Returns whether the network of the first address contains the second address. */
export function networkContainsAddress(
  { ip, domain, prefix }: SimulatorAddress,
  other: SimulatorAddress,
): boolean {
  const family = (address: string) => (isIP(address) === 6 ? 'ipv6' : 'ipv4');
  if (family(ip) !== family(other.ip) || domain !== other.domain) return false;
  // A `BlockList` is slow, and the simulator compares a new route with thousands of others.
  if (family(ip) === 'ipv4') {
    const size = 2 ** (32 - (prefix ?? 0));
    const toBlock = (address: string) =>
      Math.floor(address.split('.').reduce((sum, octet) => sum * 256 + Number(octet), 0) / size);
    return toBlock(ip) === toBlock(other.ip);
  }
  const network = new BlockList();
  network.addSubnet(ip, prefix ?? 0, family(ip));
  return network.check(other.ip, family(ip));
}
