// `add` changes flannel's allocation range only as far as needed to exclude the BIG-IP's subnet, or as the user asks.

import { formatRangeBounds } from '../../../core/allocation/capacity.ts';
import { describeEnclosedSubnets } from '../../../core/allocation/range-findings.ts';
import { assessAllocationRange } from '../../../core/allocation/verdict.ts';
import { isBetweenNodes, widenRangeToNodes } from '../../../core/allocation/widen-range.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import type { RangeBounds } from '../../../core/flannel/range-text.ts';
import type { StoreApi } from '../../../core/flannel/snapshot.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import { formatAddress, formatSubnet, type Subnet } from '../../../util/net/address.ts';
import { NEW_SELF_IP_ADVICE, suggestWorkingSubnet } from './choose-subnet.ts';
import { createRefusal } from './refusal.ts';
import type { AddRequest } from './request.ts';

const RULE = 'range-includes-bigip';

export function getRequestedBounds({ subnetMin, subnetMax }: AddRequest): RangeBounds {
  return { ...(subnetMin && { SubnetMin: subnetMin }), ...(subnetMax && { SubnetMax: subnetMax }) };
}

/** Proposes ends for a range without the subnet. Returns none if the range already excludes the subnet, or cannot exclude it. */
export function proposeBounds(
  subnet: Subnet,
  range: AllocationRange,
  leases: readonly Lease[],
): RangeBounds {
  const verdict = assessAllocationRange(range, [subnet], leases);
  if (verdict.kind !== 'can-narrow') return {};
  return {
    SubnetMin: formatAddress(4, verdict.narrowedRange.subnetMin),
    SubnetMax: formatAddress(4, verdict.narrowedRange.subnetMax),
  };
}

/**
 * Reports a BIG-IP's subnet that the final range still includes. Such a setup works while the lease exists. It is therefore only a
 * warning with `--keep-range`, or if the BIG-IP already has the lease and no range can exclude its subnet.
 */
export function checkSubnetIsExcluded(
  subnet: Subnet,
  range: AllocationRange,
  otherLeases: readonly Lease[],
  {
    hasLease,
    keepRange,
    api,
  }: { readonly hasLease: boolean; readonly keepRange: boolean; readonly api: StoreApi },
): Finding | null {
  const { kind } = assessAllocationRange(range, [subnet], otherLeases);
  if (kind === 'excluded') return null;

  if (keepRange || (hasLease && kind !== 'can-narrow')) {
    const reason =
      kind === 'between-nodes'
        ? ' Nodes lie on both sides of that subnet, so excluding it would cut off some nodes.'
        : '';
    const message = `The allocation range includes ${formatSubnet(subnet)}, so a node could take that subnet if the BIG-IP's lease is ever deleted.${reason}`;
    // `tryAcquireLease` in flannel's `subnet/etcdv2/local_manager.go` reuses any lease of the node's previous subnet.
    const v2Exception =
      api === 'v2'
        ? ' flannel v0.8 to v0.17 also overwrites the lease if a node still has that subnet in its subnet.env. Check /run/flannel/subnet.env on stopped nodes before they start flanneld.'
        : '';
    const fix = `Do not delete the lease while the BIG-IP is in use.${v2Exception}`;
    return liveWarning(RULE, undefined, message, fix);
  }
  if (kind === 'between-nodes') {
    const message = `The subnet lies between the subnets of nodes. ${describeEnclosedSubnets([subnet])}`;
    const fix = `${suggestWorkingSubnet(range, otherLeases)} ${NEW_SELF_IP_ADVICE} To keep ${formatSubnet(subnet)}, pass --keep-range, which writes only the lease. If you also need --subnet-min or --subnet-max, write the lease first, and pass those in a second run.`;
    return createRefusal(RULE, message, fix);
  }
  const message = `The allocation range would be ${formatRangeBounds(range)}, so flannel could allocate ${formatSubnet(subnet)} to a node.`;
  return createRefusal(
    RULE,
    message,
    'Choose another subnet, or other values for --subnet-min and --subnet-max.',
  );
}

/** Names the flags with which the range includes every node. Returns null if a wider range would include no further node. */
export function adviseOnWidening(
  subnet: Subnet,
  range: AllocationRange,
  otherLeases: readonly Lease[],
  hasLease: boolean,
): string | null {
  const { subnetMin, subnetMax } = widenRangeToNodes(range, otherLeases);
  const flags = [
    ...(subnetMin < range.subnetMin ? [`--subnet-min ${formatAddress(4, subnetMin)}`] : []),
    ...(subnetMax > range.subnetMax ? [`--subnet-max ${formatAddress(4, subnetMax)}`] : []),
  ];
  if (flags.length === 0) return null;

  const widening = `run add with ${flags.join(' ')}, and without --keep-range.`;
  if (hasLease || !isBetweenNodes(subnet, range, otherLeases))
    return `To widen the range, ${widening}`;
  return `A range with every node includes ${formatSubnet(subnet)}, so write the lease first, in a run with --keep-range. Once the lease exists, ${widening}`;
}
