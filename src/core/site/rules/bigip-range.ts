import {
  type Family,
  formatAddress,
  formatSubnet,
  type Subnet,
} from '../../../util/net/address.ts';
import { subtractAddresses, toAddressSet } from '../../../util/net/cidr.ts';
import { isBigipSubnetInRange } from '../../flannel/allocation.ts';
import type { ConfigField } from '../../flannel/config-fields.ts';
import {
  type AllocationRange,
  getAllocatableAddresses,
  getRangeBoundKeys,
} from '../../flannel/network-config.ts';
import { type FileFinding, fileError } from '../../model/finding.ts';
import type { NamedSubnet } from './bigip-subnet.ts';

/** The JSON pointers of flannel's network config and of its fields, at which findings are reported. */
export interface ConfigLocation {
  /** The JSON pointer of the config: `/network` in a site file, and empty for a standalone config. */
  readonly base: string;
  /** Returns the JSON pointer of a field, or null if the config does not set that field. */
  findFieldPath(field: ConfigField): string | null;
}

/** The first and last subnet of an allocation range, or of a part of one. */
export type RangeEnds = Pick<AllocationRange, 'subnetMin' | 'subnetMax'>;

/** Reports each BIG-IP subnet that flannel could allocate to a node, and suggests an allocation range that avoids them. */
export function checkRangeExcludesBigips(
  reservations: readonly Omit<NamedSubnet, 'path'>[],
  range: AllocationRange,
  location: ConfigLocation,
): FileFinding[] {
  const conflicts = reservations.filter(({ subnet }) => isBigipSubnetInRange(subnet, range));
  if (conflicts.length === 0) return [];

  const [minField, maxField] = getRangeBoundKeys(range.family);
  const path =
    location.findFieldPath(maxField) ?? location.findFieldPath(minField) ?? location.base;
  const format = (address: bigint) => formatAddress(range.family, address);
  const reservedSubnets = reservations.map(({ subnet }) => subnet);
  const suggestedRange = chooseRangeExcluding(reservedSubnets, range);

  const findings = conflicts.map(({ name, subnet }) => {
    const message = `flannel could allocate ${formatSubnet(subnet)} to a node, but that subnet is reserved for ${name}. The allocation range is ${minField} ${format(range.subnetMin)} to ${maxField} ${format(range.subnetMax)}.`;
    if (suggestedRange === null) {
      const fix =
        'Choose other subnets for the BIG-IPs. The current ones leave no room for node subnets.';
      // All flannel versions can allocate any subnet in the range that has no lease.
      return fileError('range-includes-bigip', path, message, fix);
    }
    const finding = fileError('range-includes-bigip', path, message);
    return { ...finding, ...suggestRangeBounds(range.family, suggestedRange) };
  });
  if (suggestedRange !== null) return findings;

  const message =
    "The BIG-IPs' subnets cover flannel's whole allocation range, so no subnet is left for nodes.";
  return [...findings, fileError('range-empty', path, message)];
}

/** Returns the fix of a finding that sets new bounds for the allocation range, as text and as an edit. */
export function suggestRangeBounds(
  family: Family,
  { subnetMin, subnetMax }: RangeEnds,
): Pick<FileFinding, 'fix' | 'correction'> {
  const [minField, maxField] = getRangeBoundKeys(family);
  const min = formatAddress(family, subnetMin);
  const max = formatAddress(family, subnetMax);
  return {
    fix: `Set ${minField}: ${min} and ${maxField}: ${max}.`,
    correction: { fields: { [minField]: min, [maxField]: max } },
  };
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
