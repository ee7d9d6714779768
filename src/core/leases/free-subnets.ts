/** Checks whether flannel can allocate a subnet to a new node. */

import { formatSubnet } from '../../util/net/address.ts';
import { pluralize } from '../../util/wording.ts';
import { countFreeSubnets } from '../flannel/allocation.ts';
import type { Lease } from '../flannel/lease.ts';
import {
  type AllocationRange,
  getDefaultAllocationRange,
  listRanges,
  type NetworkConfig,
} from '../flannel/network-config.ts';
import { type Finding, liveWarning } from '../model/finding.ts';

/** Returns whether less than a tenth of an allocation range is free for new nodes. */
export function isNearlyFull(range: AllocationRange, leases: readonly Lease[]): boolean {
  const { free, total } = countUnleasedSubnets(range, leases);
  return free * 10n < total;
}

/** Warns about each allocation range that is nearly full. */
export function checkFreeSubnetCount(leases: readonly Lease[], config: NetworkConfig): Finding[] {
  return listRanges(config).flatMap((range) => checkFreeSubnets(range, leases));
}

export function checkFreeSubnets(range: AllocationRange, leases: readonly Lease[]): Finding[] {
  if (!isNearlyFull(range, leases)) return [];
  const { free, total } = countUnleasedSubnets(range, leases);
  const message =
    free === 0n
      ? describeFullRange(range)
      : `The IPv${range.family} allocation range is nearly exhausted: ${free} of ${total} subnets are free.`;
  const fix = suggestMoreSubnets(range, leases);
  return [liveWarning('range-nearly-exhausted', undefined, message, fix)];
}

/** Lists the allocation ranges in which every subnet is leased, IPv4 first. */
export function listFullRanges(leases: readonly Lease[], config: NetworkConfig): AllocationRange[] {
  return listRanges(config).filter((range) => {
    const { free, total } = countUnleasedSubnets(range, leases);
    return free === 0n && total > 0n;
  });
}

export function describeFullRange(range: AllocationRange): string {
  const { total } = countFreeSubnets(range, []);
  return `The IPv${range.family} allocation range of ${pluralize(Number(total), 'subnet')} is full, so a new node cannot get a subnet.`;
}

export function canWidenRange(range: AllocationRange, leases: readonly Lease[]): boolean {
  const widestRange = getDefaultAllocationRange(range.network, range.subnetLen);
  return countUnleasedSubnets(widestRange, leases).free > countUnleasedSubnets(range, leases).free;
}

/** Advises a wider allocation range, or a larger network if the network has no free subnet outside the range. */
export function suggestMoreSubnets(range: AllocationRange, leases: readonly Lease[]): string {
  const { family, network, subnetLen } = range;
  const keyPrefix = family === 4 ? '' : 'IPv6';
  const precautions = `If you enlarge ${keyPrefix}Network, every added address must be unused, because the BIG-IP and the pods can lose any host there. A tunnel self IP with the mask /${network.length} then needs the new mask too, or the BIG-IP cannot reach nodes outside ${formatSubnet(network)}.`;
  if (canWidenRange(range, leases))
    return `Widen the allocation range before you add nodes, but keep BIG-IP subnets outside it.${adviseOnWaitingNodes(range, leases)} ${precautions}`;
  return `Enlarge ${keyPrefix}Network, because ${formatSubnet(network)} has no room for a wider range. Keep ${keyPrefix}SubnetLen at ${subnetLen}, so that the nodes keep their subnets. ${precautions}`;
}

/** Says what follows the widening of a full range, after a space. An old flanneld that found no subnet has exited, or keeps the old range. */
export function adviseOnWaitingNodes(range: AllocationRange, leases: readonly Lease[]): string {
  if (countUnleasedSubnets(range, leases).free > 0n) return '';
  return ' With a wider range, only a node that still has no subnet may need its flanneld started again.';
}

export function countUnleasedSubnets(
  range: AllocationRange,
  leases: readonly Lease[],
): ReturnType<typeof countFreeSubnets> {
  const leasedSubnets = leases.flatMap(({ subnets }) => subnets);
  return countFreeSubnets(range, leasedSubnets);
}
