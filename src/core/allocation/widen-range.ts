import { type Subnet, subnetContains } from '../../util/net/address.ts';
import { isNodeLease, type Lease } from '../flannel/lease.ts';
import type { AllocationRange } from '../flannel/network-config.ts';
import { assessAllocationRange, listLeasedSubnets } from './verdict.ts';

/** Returns whether a subnet fits `Network` and `SubnetLen`, so that some allocation range can include it. */
export function fitsNetwork(subnet: Subnet | null, range: AllocationRange): boolean {
  return subnet?.length === range.subnetLen && subnetContains(range.network, subnet);
}

/** Moves each end of a range just far enough to include those of the subnets that fit its network. */
export function widenRange(range: AllocationRange, subnets: readonly Subnet[]): AllocationRange {
  let { subnetMin, subnetMax } = range;
  for (const subnet of subnets) {
    if (subnet.base < subnetMin && fitsNetwork(subnet, range)) subnetMin = subnet.base;
    if (subnet.base > subnetMax && fitsNetwork(subnet, range)) subnetMax = subnet.base;
  }
  return { ...range, subnetMin, subnetMax };
}

export function widenRangeToNodes(range: AllocationRange, leases: readonly Lease[]) {
  return widenRange(range, listLeasedSubnets(leases.filter(isNodeLease), range.family));
}

/** Returns whether nodes lie on both sides of a subnet. Nodes outside the range count too. */
export function isBetweenNodes(subnet: Subnet, range: AllocationRange, leases: readonly Lease[]) {
  const widenedRange = widenRangeToNodes(range, leases);
  return assessAllocationRange(widenedRange, [subnet], leases).kind === 'between-nodes';
}
