import {
  findByFamily,
  rangesOverlap,
  type Subnet,
  subnetRange,
  subnetSize,
} from '../../util/net/address.ts';
import { toAddressSet } from '../../util/net/cidr.ts';
import { isNodeLease, type Lease } from './lease.ts';
import {
  type AllocationRange,
  countAllocatableSubnets,
  getAllocatableAddresses,
  listRanges,
  type NetworkConfig,
  rangeAddresses,
} from './network-config.ts';

/**
 * Returns whether a node keeps its subnets when flanneld restarts with the given network config. This mirrors
 * flannel's `isSubnetConfigCompat`.
 */
export function keepsSubnetOnRestart({ subnets }: Lease, { ipv4, ipv6 }: NetworkConfig): boolean {
  return [ipv4, ipv6].every(
    (range) => range === null || isAllocatableSubnet(findByFamily(range.family, subnets), range),
  );
}

/** Lists the nodes that do not fit a config. Its address families count too, because a node loses its IPv4 subnet if IPv6 is turned off. */
export function listMisfits(
  nodes: readonly Lease[],
  config: NetworkConfig,
  fits = isAllocatableSubnet,
): Lease[] {
  const ranges = listRanges(config);
  const fitsConfig = ({ subnets }: Lease) =>
    subnets.length === ranges.length &&
    ranges.every((range) => fits(findByFamily(range.family, subnets), range));
  return nodes.filter((lease) => !fitsConfig(lease));
}

/** Returns whether flannel could allocate this subnet: its prefix length matches and it lies within the range. */
export function isAllocatableSubnet(subnet: Subnet | null, range: AllocationRange): boolean {
  return (
    subnet !== null &&
    subnet.length === range.subnetLen &&
    subnet.base >= range.subnetMin &&
    subnet.base <= range.subnetMax
  );
}

/** Returns whether flannel's allocation range includes any address of a BIG-IP's subnet. */
export function isBigipSubnetInRange(subnet: Subnet, range: AllocationRange): boolean {
  if (subnet.family !== range.family) return false;
  return getAllocatableAddresses(range)?.isOverlapping(toAddressSet(subnet)) ?? false;
}

/** Returns whether a lease's subnet shares any address with the allocation range. It avoids ip-num, because it runs for every node. */
export function overlapsAllocationRange(subnet: Subnet, range: AllocationRange): boolean {
  if (subnet.family !== range.family || range.subnetMin > range.subnetMax) return false;
  return rangesOverlap(subnetRange(subnet), rangeAddresses(range));
}

/** Returns whether a lease has no TTL, and overlaps the allocation range of a network config. */
export function isReservationInRange(lease: Lease, config: NetworkConfig | null): boolean {
  const overlaps = (range: AllocationRange | null | undefined) =>
    range && lease.subnets.some((subnet) => overlapsAllocationRange(subnet, range));
  return !isNodeLease(lease) && [config?.ipv4, config?.ipv6].some(overlaps);
}

/** Returns whether a lease without TTL is outside the allocation range of `before`, and inside that of `after`. */
export function isNewlyInRange(
  lease: Lease,
  before: NetworkConfig | null,
  after: NetworkConfig | null,
): boolean {
  return !isReservationInRange(lease, before) && isReservationInRange(lease, after);
}

/** Counts the subnets in flannel's allocation range, and those among them that overlap none of `leasedSubnets`. */
export function countFreeSubnets(
  range: AllocationRange,
  leasedSubnets: readonly Subnet[],
): { readonly free: bigint; readonly total: bigint } {
  const total = countAllocatableSubnets(range);
  const size = subnetSize(range.family, range.subnetLen);
  const { first, last } = rangeAddresses(range);
  const leasedRanges = leasedSubnets
    .filter((subnet) => overlapsAllocationRange(subnet, range))
    .map(subnetRange)
    .sort((a, b) => (a.first < b.first ? -1 : 1));

  // Leases can overlap and differ in size. Count each allocatable subnet once, at the first lease that overlaps it.
  let usedCount = 0n;
  let firstUncounted = first;
  for (const leased of leasedRanges) {
    const firstBase =
      leased.first > firstUncounted ? leased.first - (leased.first % size) : firstUncounted;
    const endsInsideRange = leased.last < last;
    const lastAddress = endsInsideRange ? leased.last : last;
    const lastBase = lastAddress - (lastAddress % size);
    if (lastBase < firstBase) continue;
    usedCount += (lastBase - firstBase) / size + 1n;
    firstUncounted = lastBase + size;
  }
  return { free: total - usedCount, total };
}
