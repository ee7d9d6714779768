import type { Subnet } from '../../util/net/address.ts';
import { subtractAddresses, toAddressSet } from '../../util/net/cidr.ts';
import { isAllocatableSubnet } from '../flannel/allocation.ts';
import { type AllocationRange, getAllocatableAddresses } from '../flannel/network-config.ts';

/** The first and last subnet of an allocation range, or of a part of one. */
type RangeEnds = Pick<AllocationRange, 'subnetMin' | 'subnetMax'>;

/**
 * Proposes new values for flannel's `SubnetMin` and `SubnetMax`. The narrower range excludes the
 * BIG-IPs' subnets, but still includes the subnets of the running nodes.
 *
 * @returns null if no contiguous range meets both conditions
 */
export function proposeAllocationRange(
  range: AllocationRange,
  bigipSubnets: readonly Subnet[],
  nodeSubnets: readonly Subnet[],
): RangeEnds | null {
  const nodesInRange = nodeSubnets.filter((subnet) => isAllocatableSubnet(subnet, range));
  if (nodesInRange.length === 0) return chooseRangeExcluding(bigipSubnets, range);

  const includesAllNodes = (gap: RangeEnds) =>
    nodesInRange.every(({ base }) => base >= gap.subnetMin && base <= gap.subnetMax);
  return findRangeGaps(bigipSubnets, range).find(includesAllNodes) ?? null;
}

/**
 * Chooses a new `SubnetMin` and `SubnetMax` that exclude the given subnets. The lowest free part of the allocation range is
 * preferred, because most nodes have their subnets there. If that part is less than a quarter of the range, the largest is chosen.
 *
 * @returns null if the subnets cover the entire range
 */
export function chooseRangeExcluding(
  subnets: readonly Subnet[],
  range: AllocationRange,
): RangeEnds | null {
  const gaps = findRangeGaps(subnets, range);
  const [lowestGap] = gaps;
  if (lowestGap === undefined) return null;

  const size = ({ subnetMin, subnetMax }: RangeEnds) => subnetMax - subnetMin;
  if (size(lowestGap) * 4n >= size(range)) return lowestGap;
  return gaps.reduce((largest, gap) => (size(gap) > size(largest) ? gap : largest));
}

/** Returns the parts of the allocation range that overlap none of the subnets, in ascending order. */
export function findRangeGaps(subnets: readonly Subnet[], range: AllocationRange): RangeEnds[] {
  const { family, subnetLen } = range;
  const allocatable = getAllocatableAddresses(range);
  if (allocatable === null) return [];

  let gaps = [allocatable];
  for (const subnet of subnets.filter((candidate) => candidate.family === family)) {
    // A gap must consist of whole node subnets, so a smaller subnet occupies the node subnet around it.
    const occupied = toAddressSet({ ...subnet, length: Math.min(subnet.length, subnetLen) });
    gaps = gaps.flatMap((gap) => subtractAddresses(gap, occupied));
  }

  return gaps.map((gap) => {
    const lastSubnet = toAddressSet({ family, base: gap.getLast().getValue(), length: subnetLen });
    return { subnetMin: gap.getFirst().getValue(), subnetMax: lastSubnet.getFirst().getValue() };
  });
}
