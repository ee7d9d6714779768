// `add` changes flannel's allocation range only as far as needed to exclude the BIG-IP's subnet, or as the user asks.
// It never adjusts the range of a file, so its advice is then to correct that file.

import { formatRangeBounds } from '../../../core/allocation/capacity.ts';
import {
  describeEnclosedSubnets,
  formatRangeEdit,
} from '../../../core/allocation/range-findings.ts';
import { assessAllocationRange } from '../../../core/allocation/verdict.ts';
import { isBetweenNodes, widenRangeToNodes } from '../../../core/allocation/widen-range.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import type { RangeBounds } from '../../../core/flannel/range-text.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import { formatAddress, formatSubnet, type Subnet } from '../../../util/net/address.ts';
import { formatFileArgument } from '../../../util/shell-quote.ts';
import { NEW_SELF_IP_ADVICE, suggestWorkingSubnet } from './choose-subnet.ts';
import { createRefusal } from './refusal.ts';
import type { AddRequest } from './request.ts';

const RULE = 'range-includes-bigip';

interface RangeOptions {
  readonly request: AddRequest;
  readonly keys: DecodedSnapshot;
  readonly hasLease: boolean;
}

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
  { request, keys, hasLease }: RangeOptions,
): Finding | null {
  const { kind } = assessAllocationRange(range, [subnet], otherLeases);
  if (kind === 'excluded') return null;

  if (request.keepRange || (hasLease && kind !== 'can-narrow')) {
    const reason =
      kind === 'between-nodes'
        ? ' Nodes lie on both sides of that subnet, so excluding it would cut off some nodes.'
        : '';
    const message = `The allocation range includes ${formatSubnet(subnet)}, so a node could take that subnet if the BIG-IP's lease is ever deleted.${reason}`;
    // `tryAcquireLease` in flannel's `subnet/etcdv2/local_manager.go` reuses any lease of the node's previous subnet.
    const v2Exception =
      keys.snapshot.api === 'v2'
        ? ' flannel v0.8 to v0.17 also overwrites the lease if a node still has that subnet in its subnet.env. Check /run/flannel/subnet.env on stopped nodes before they start flanneld.'
        : '';
    const fix = `Do not delete the lease while the BIG-IP is in use.${v2Exception}`;
    return liveWarning(RULE, undefined, message, fix);
  }
  if (kind === 'between-nodes') {
    const message = `The subnet lies between the subnets of nodes. ${describeEnclosedSubnets([subnet])}`;
    const effect = request.configFile
      ? "writes the file's range and the lease."
      : 'writes only the lease. If you also need --subnet-min or --subnet-max, write the lease first, and pass those in a second run.';
    const fix = `${suggestWorkingSubnet(range, otherLeases, request)} ${NEW_SELF_IP_ADVICE} To keep ${formatSubnet(subnet)}, pass --keep-range, which ${effect}`;
    return createRefusal(RULE, message, fix);
  }
  const message = `The allocation range would be ${formatRangeBounds(range)}, so flannel could allocate ${formatSubnet(subnet)} to a node.`;
  const fix = request.configFile
    ? adviseFixingFile(request.configFile.name, subnet, keys)
    : 'Choose another subnet, or other values for --subnet-min and --subnet-max.';
  return createRefusal(RULE, message, fix);
}

/** `validate --live` finds a range only if etcd has a config and a node. */
function adviseFixingFile(file: string, subnet: Subnet, keys: DecodedSnapshot): Advice {
  const isLive = keys.config !== null && keys.leases.some(({ stored }) => stored.expires);
  const args = ['--fix', formatFileArgument(file), `--bigip-subnet ${formatSubnet(subnet)}`];
  const validate = citeCommand('validate', ...(isLive ? ['--live'] : []), ...args);
  return advise`To correct the range in the file, run:${onOwnLine(validate)}`;
}

/** Names the values with which the range includes every node. Returns null if a wider range would include no further node. */
export function adviseOnWidening(
  subnet: Subnet,
  range: AllocationRange,
  otherLeases: readonly Lease[],
  { request, hasLease }: RangeOptions,
): string | null {
  const widenedRange = widenRangeToNodes(range, otherLeases);
  const { subnetMin, subnetMax } = widenedRange;
  const flags = [
    ...(subnetMin < range.subnetMin ? [`--subnet-min ${formatAddress(4, subnetMin)}`] : []),
    ...(subnetMax > range.subnetMax ? [`--subnet-max ${formatAddress(4, subnetMax)}`] : []),
  ];
  if (flags.length === 0) return null;
  if (request.configFile) {
    const verdict = assessAllocationRange(widenedRange, [subnet], otherLeases);
    const newRange = verdict.kind === 'can-narrow' ? verdict.narrowedRange : widenedRange;
    const flag = verdict.kind === 'between-nodes' && !hasLease ? ', and pass --keep-range' : '';
    return `Set ${formatRangeEdit(newRange).settings} in the file${flag}.`;
  }

  const widening = `run add with ${flags.join(' ')}, and without --keep-range.`;
  if (hasLease || !isBetweenNodes(subnet, range, otherLeases))
    return `To widen the range, ${widening}`;
  return `A range with every node includes ${formatSubnet(subnet)}, so write the lease first, in a run with --keep-range. Once the lease exists, ${widening}`;
}
