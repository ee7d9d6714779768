import { formatAddress } from '../../util/net/address.ts';
import { countFreeSubnets } from '../flannel/allocation.ts';
import type { Lease } from '../flannel/lease.ts';
import type { AllocationRange } from '../flannel/network-config.ts';
import { listLeasedSubnets } from './verdict.ts';

/**
 * Describes an allocation range, as in "10.244.1.0 to 10.244.99.0: room for 99 nodes, 2 in use". Every lease inside the
 * range counts as in use, with or without a TTL.
 *
 * @param leases null if etcd was not read
 */
export function describeRangeCapacity(
  range: AllocationRange,
  leases: readonly Lease[] | null,
): string {
  const { free, total } = countFreeSubnets(range, listLeasedSubnets(leases ?? [], range.family));
  const usage = leases === null ? '' : `, ${total - free} in use`;
  return `${formatRangeBounds(range)}: room for ${total} ${total === 1n ? 'node' : 'nodes'}${usage}`;
}

export function formatRangeBounds({ family, subnetMin, subnetMax }: AllocationRange): string {
  return `${formatAddress(family, subnetMin)} to ${formatAddress(family, subnetMax)}`;
}
