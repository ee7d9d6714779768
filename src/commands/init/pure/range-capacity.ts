import { countFreeSubnets } from '../../../core/flannel/allocation.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import { formatAddress } from '../../../util/net/address.ts';
import { listLeasedSubnets } from './assess-range.ts';

/**
 * Describes an allocation range, as in "10.244.1.0 to 10.244.99.0: room for 99 nodes, 2 in use". Every lease inside the
 * range counts as in use, with or without a TTL.
 */
export function describeRangeCapacity(range: AllocationRange, leases: readonly Lease[]): string {
  const { family, subnetMin, subnetMax } = range;
  const { free, total } = countFreeSubnets(range, listLeasedSubnets(leases, family));
  const bounds = `${formatAddress(family, subnetMin)} to ${formatAddress(family, subnetMax)}`;
  return `${bounds}: room for ${total} ${total === 1n ? 'node' : 'nodes'}, ${total - free} in use`;
}
