// flannel may allocate a BIG-IP's subnet to a node if the allocation range includes that subnet. `init` and `doctor --bigip` both
// decide from this assessment: narrow the range if no node loses its subnet, and otherwise keep it if the BIG-IPs already use their subnets.

import { isBigipSubnetInRange } from '../../../core/flannel/allocation.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import { filterNodeLeases } from '../../../core/leases/bigip-lease.ts';
import type { RangeEnds } from '../../../core/site/rules/bigip-range.ts';
import { findByFamily, type Subnet, sameSubnet } from '../../../util/net/address.ts';
import { proposeAllocationRange } from './questions/suggest-subnets.ts';

interface RangeAssessment {
  /** The BIG-IP subnets that the range includes. */
  readonly includedSubnets: readonly Subnet[];
  /** A range with the subnets of all nodes and of no BIG-IP. Null if none is needed, or if none exists. */
  readonly narrowedRange: RangeEnds | null;
  /** The included subnets without a lease, which flannel can allocate to the next node. */
  readonly unleasedSubnets: readonly Subnet[];
}

/** Assesses an allocation range, given the BIG-IPs' subnets and the leases in etcd. */
export function assessAllocationRange(
  range: AllocationRange,
  bigipSubnets: readonly Subnet[],
  leases: readonly Lease[],
): RangeAssessment {
  const includedSubnets = bigipSubnets.filter((subnet) => isBigipSubnetInRange(subnet, range));
  if (includedSubnets.length === 0)
    return { includedSubnets, narrowedRange: null, unleasedSubnets: [] };

  const leasedSubnets = listLeasedSubnets(leases, range.family);
  const isLeased = (subnet: Subnet) => leasedSubnets.some((leased) => sameSubnet(leased, subnet));
  return {
    includedSubnets,
    narrowedRange: narrowAllocationRange(range, bigipSubnets, leases),
    unleasedSubnets: includedSubnets.filter((subnet) => !isLeased(subnet)),
  };
}

/** Proposes a range without the BIG-IPs' subnets. If possible, it also includes other reservations, because they may belong to nodes. */
function narrowAllocationRange(
  range: AllocationRange,
  bigipSubnets: readonly Subnet[],
  leases: readonly Lease[],
): RangeEnds | null {
  const nodeSubnets = listLeasedSubnets(filterNodeLeases(leases, []), range.family);
  const otherSubnets = listLeasedSubnets(leases, range.family).filter(
    (subnet) => !bigipSubnets.some((bigipSubnet) => sameSubnet(subnet, bigipSubnet)),
  );
  return (
    proposeAllocationRange(range, bigipSubnets, [...nodeSubnets, ...otherSubnets]) ??
    proposeAllocationRange(range, bigipSubnets, nodeSubnets)
  );
}

/** Lists the subnets that flannel leases hold in one address family. */
export function listLeasedSubnets(leases: readonly Lease[], family: 4 | 6): readonly Subnet[] {
  return leases
    .map(({ subnets }) => findByFamily(family, subnets))
    .filter((subnet) => subnet !== null);
}
