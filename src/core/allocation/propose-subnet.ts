// Proposes a BIG-IP's subnet and its overlay self IP. The subnet should be one that the allocation range can exclude.

import {
  type Address,
  type AddressRange,
  rangesOverlap,
  type Subnet,
  subnetRange,
  subnetSize,
} from '../../util/net/address.ts';
import { isNodeLease, type Lease } from '../flannel/lease.ts';
import { type AllocationRange, getDefaultAllocationRange } from '../flannel/network-config.ts';
import { listLeasedSubnets } from './verdict.ts';

/**
 * Proposes a free subnet for a BIG-IP. The first choice is the highest subnet above flannel's `SubnetMax`. The second is a
 * subnet above or below those of all nodes, because `SubnetMin` or `SubnetMax` can then exclude that subnet without
 * excluding a node. The last resort is the highest free subnet.
 *
 * @param usedSubnets the subnets of all leases and of the other BIG-IPs
 * @param nodeSubnets the subnets of the running nodes
 * @returns null if the cluster CIDR is full
 */
export function proposeBigipSubnet(
  range: AllocationRange,
  usedSubnets: readonly Subnet[],
  nodeSubnets: readonly Subnet[],
): Subnet | null {
  const { family, subnetLen } = range;
  const size = subnetSize(family, subnetLen);
  // The default range skips the first subnet, whose address is also the address of the cluster CIDR.
  const { subnetMin: lowest, subnetMax: highest } = getDefaultAllocationRange(
    range.network,
    subnetLen,
  );

  const nodeRanges = nodeSubnets.map(subnetRange);
  const aboveNodes = nodeRanges.reduce(
    (base, node) => max(base, getAlignedAddressAbove(node, size)),
    lowest,
  );
  const belowNodes = nodeRanges.reduce(
    (base, node) => min(base, getAlignedAddressBelow(node, size)),
    highest,
  );

  const usedRanges = usedSubnets.map(subnetRange);
  const search = (from: bigint, to: bigint) =>
    findHighestFreeSubnetAddress(from, to, size, usedRanges);
  const base =
    search(max(range.subnetMax + size, lowest), highest) ??
    search(aboveNodes, highest) ??
    search(lowest, belowNodes) ??
    search(lowest, highest);
  return base === null ? null : { family, base, length: subnetLen };
}

export function proposeFreeSubnet(range: AllocationRange, leases: readonly Lease[]): Subnet | null {
  const nodeSubnets = listLeasedSubnets(leases.filter(isNodeLease), range.family);
  return proposeBigipSubnet(range, listLeasedSubnets(leases, range.family), nodeSubnets);
}

/** Proposes the highest free subnet that the allocation range already excludes. Returns null if there is none. */
export function proposeSubnetOutsideRange(
  range: AllocationRange,
  leases: readonly Lease[],
): Subnet | null {
  const { family, subnetLen } = range;
  const { subnetMin, subnetMax } = getDefaultAllocationRange(range.network, subnetLen);
  const allocatable = { first: range.subnetMin, last: range.subnetMax };
  const usedRanges = [allocatable, ...listLeasedSubnets(leases, family).map(subnetRange)];
  const size = subnetSize(family, subnetLen);
  const base = findHighestFreeSubnetAddress(subnetMin, subnetMax, size, usedRanges);
  return base === null ? null : { family, base, length: subnetLen };
}

/** Finds the highest base address from `from` to `to` at which a subnet is free, or null if none is. */
function findHighestFreeSubnetAddress(
  from: bigint,
  to: bigint,
  size: bigint,
  usedRanges: readonly AddressRange[],
): bigint | null {
  let base = to;
  for (const used of usedRanges.toSorted((a, b) => (a.last > b.last ? -1 : 1))) {
    const overlaps = rangesOverlap(used, { first: base, last: base + size - 1n });
    if (overlaps) base = getAlignedAddressBelow(used, size);
  }
  return base >= from ? base : null;
}

/** Returns the base address of the first aligned block of `size` addresses above a range. */
function getAlignedAddressAbove({ last }: AddressRange, size: bigint): bigint {
  return last - (last % size) + size;
}

/** Returns the base address of the last aligned block of `size` addresses below a range. */
function getAlignedAddressBelow({ first }: AddressRange, size: bigint): bigint {
  return first - (first % size) - size;
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}

function min(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

/**
 * Proposes an overlay self IP in a BIG-IP's subnet, at the same offset as the previous BIG-IP uses.
 * The fallback is the subnet's second address, because flannel uses the first one for the VTEP.
 *
 * @returns null if the subnet is too small
 */
export function proposeSelfIP(
  subnet: Subnet,
  previous: { readonly subnet: Subnet; readonly selfIP: Address } | null,
): Address | null {
  const { first, last } = subnetRange(subnet);
  // The last address of an IPv4 subnet is its broadcast address.
  const lastUsable = subnet.family === 4 ? last - 1n : last;
  if (first + 1n > lastUsable) return null;

  const offset = previous ? previous.selfIP.value - subnetRange(previous.subnet).first : 0n;
  const isOffsetUsable = offset > 0n && first + offset <= lastUsable;
  return { family: subnet.family, value: first + (isOffsetUsable ? offset : 1n) };
}
