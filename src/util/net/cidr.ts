// Converts parsed addresses to the types of ip-num, which does the arithmetic on allocation ranges and the BIG-IPs' subnets.
// ip-num builds a string for every address, which is too slow for loops over nodes or pods. Such loops use address.ts and overlap.ts.

import {
  type AbstractIPNum,
  IPv4,
  IPv4CidrRange,
  IPv4Prefix,
  IPv6,
  IPv6CidrRange,
  IPv6Prefix,
  RangedSet,
} from 'ip-num';
import type { Subnet } from './address.ts';

/** Consecutive addresses, which need not form a subnet. ip-num compares them by value, so callers must not mix address families. */
export type AddressSet = RangedSet<AbstractIPNum>;

function toCidrRange({ family, base, length }: Subnet): IPv4CidrRange | IPv6CidrRange {
  return family === 4
    ? new IPv4CidrRange(new IPv4(base), new IPv4Prefix(BigInt(length)))
    : new IPv6CidrRange(new IPv6(base), new IPv6Prefix(BigInt(length)));
}

/** `init` validates its draft for every question, and so converts the same few subnets thousands of times. */
const addressSetCache = new Map<string, AddressSet>();
const MAX_CACHED_SETS = 1_000;

/** Returns the addresses of a subnet, whose host bits are ignored. */
export function toAddressSet(subnet: Subnet): AddressSet {
  const key = `${subnet.family} ${subnet.base}/${subnet.length}`;
  const addresses = addressSetCache.get(key) ?? toCidrRange(subnet).toRangeSet();
  if (addressSetCache.size >= MAX_CACHED_SETS) addressSetCache.clear();
  addressSetCache.set(key, addresses);
  return addresses;
}

/** Returns all addresses from the start of one subnet to the end of another, which must not be lower. */
export function spanSubnets(lowest: Subnet, highest: Subnet): AddressSet {
  return new RangedSet(toAddressSet(lowest).getFirst(), toAddressSet(highest).getLast());
}

/**
 * Returns the parts of `addresses` below and above `removed`. Both must consist of whole node subnets, because ip-num does not
 * detect an overlap in which one set ends at the very address where the other begins.
 */
export function subtractAddresses(addresses: AddressSet, removed: AddressSet): AddressSet[] {
  if (!addresses.isOverlapping(removed)) return [addresses];
  // ip-num subtracts only a set that lies completely inside the other.
  return addresses.union(removed).difference(removed);
}

/** Divides a network into subnets with the given prefix length, and returns the base address of the last one. */
export function getLastSubnetBase(network: Subnet, length: number): bigint {
  const base = toAddressSet(network).getLast().getValue();
  const lastSubnet = toAddressSet({ family: network.family, base, length });
  return lastSubnet.getFirst().getValue();
}
