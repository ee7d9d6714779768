// flannel may allocate a BIG-IP's subnet to a node if the allocation range includes that subnet. A narrower range prevents that,
// but a node outside the range loses its subnet when flanneld restarts. Every command gets its answer from `assessAllocationRange`.

import { findByFamily, type Subnet, sameSubnet, subnetsOverlap } from '../../util/net/address.ts';
import { isBigipSubnetInRange, overlapsAllocationRange } from '../flannel/allocation.ts';
import { isNodeLease, type Lease } from '../flannel/lease.ts';
import type { AllocationRange } from '../flannel/network-config.ts';
import { proposeAllocationRange } from './narrow-range.ts';

interface IncludedSubnets {
  /** The BIG-IP subnets that the range includes. */
  readonly includedSubnets: readonly Subnet[];
  /** The included subnets without a lease, which flannel can allocate to the next node. */
  readonly unleasedSubnets: readonly Subnet[];
}

/**
 * The verdict on a range that includes at least one BIG-IP subnet:
 * - `can-narrow`: `narrowedRange` has the subnets of all known nodes, and of no BIG-IP.
 * - `between-nodes`: every range without the BIG-IPs' subnets would exclude a node.
 * - `held-by-node`: flannel has already allocated a BIG-IP's subnet to a node.
 * - `no-room`: the BIG-IPs' subnets cover the whole range.
 */
export type RangeConflict = IncludedSubnets &
  (
    | { readonly kind: 'can-narrow'; readonly narrowedRange: AllocationRange }
    | { readonly kind: 'between-nodes' | 'held-by-node' | 'no-room' }
  );

export type RangeVerdict = { readonly kind: 'excluded' } | RangeConflict;

/**
 * Decides whether an allocation range excludes the BIG-IPs' subnets, and what can be done if it does not.
 *
 * @param bigipSubnets those of another address family are ignored
 * @param leases null if etcd was not read
 */
export function assessAllocationRange(
  range: AllocationRange,
  bigipSubnets: readonly Subnet[],
  leases: readonly Lease[] | null,
): RangeVerdict {
  const includedSubnets = bigipSubnets.filter((subnet) => isBigipSubnetInRange(subnet, range));
  if (includedSubnets.length === 0) return { kind: 'excluded' };

  const leasedSubnets = listLeasedSubnets(leases ?? [], range.family);
  const unleasedSubnets = includedSubnets.filter(
    (subnet) => !includesSubnet(leasedSubnets, subnet),
  );
  const subnets = { includedSubnets, unleasedSubnets };

  const nodeSubnets = listLeasedSubnets((leases ?? []).filter(isNodeLease), range.family);
  // A lease without TTL may be a node's too, so the range keeps such leases if it can.
  const otherSubnets = leasedSubnets.filter((subnet) => !includesSubnet(bigipSubnets, subnet));
  const narrowedEnds =
    proposeAllocationRange(range, bigipSubnets, [...nodeSubnets, ...otherSubnets]) ??
    proposeAllocationRange(range, bigipSubnets, nodeSubnets);
  if (narrowedEnds !== null) {
    return { kind: 'can-narrow', narrowedRange: { ...range, ...narrowedEnds }, ...subnets };
  }

  const isHeldByNode = (subnet: Subnet) => nodeSubnets.some((held) => subnetsOverlap(held, subnet));
  if (includedSubnets.some(isHeldByNode)) return { kind: 'held-by-node', ...subnets };
  const hasRoom = proposeAllocationRange(range, bigipSubnets, []) !== null;
  return { kind: hasRoom ? 'between-nodes' : 'no-room', ...subnets };
}

/** Lists the leases without TTL that are inside one range, and outside another. Such a lease may be another BIG-IP's. */
export function listReservations<L extends Lease>(
  leases: readonly L[],
  { inside, outside }: Record<'inside' | 'outside', AllocationRange>,
): L[] {
  const isIncludedBy = (range: AllocationRange, { subnets }: Lease) =>
    subnets.some((subnet) => overlapsAllocationRange(subnet, range));
  return leases.filter(
    (lease) => !isNodeLease(lease) && isIncludedBy(inside, lease) && !isIncludedBy(outside, lease),
  );
}

/** Lists the subnets that flannel leases hold in one address family. */
export function listLeasedSubnets(leases: readonly Lease[], family: 4 | 6): readonly Subnet[] {
  return leases
    .map(({ subnets }) => findByFamily(family, subnets))
    .filter((subnet) => subnet !== null);
}

export function includesSubnet(subnets: readonly Subnet[], subnet: Subnet): boolean {
  return subnets.some((candidate) => sameSubnet(candidate, subnet));
}
