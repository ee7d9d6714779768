// `add` changes flannel's allocation range only as far as needed to exclude the BIG-IP's subnet, or as the user asks.

import { isBigipSubnetInRange } from '../../../core/flannel/allocation.ts';
import { foldKey } from '../../../core/flannel/go-decode.ts';
import { ipv4Subnet, isNodeLease, type Lease } from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import { formatAddress, formatSubnet, type Subnet } from '../../../util/net/address.ts';
import { objectNode, scalarNode } from '../../../util/syntax/ast.ts';
import { parseJsonText } from '../../../util/syntax/json.ts';
import { assessAllocationRange } from '../../init/pure/assess-range.ts';
import { describeEnclosedSubnets } from '../../init/pure/range-advice.ts';
import { liesBetweenNodes, suggestWorkingSubnet } from './check-leases.ts';
import { createRefusal } from './refusal.ts';
import type { AddRequest } from './request.ts';

/** New values for the ends of flannel's IPv4 allocation range. */
export interface RangeBounds {
  readonly SubnetMin?: string;
  readonly SubnetMax?: string;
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
  const { narrowedRange } = assessAllocationRange(range, [subnet], leases);
  if (narrowedRange === null) return {};
  return {
    SubnetMin: formatAddress(4, narrowedRange.subnetMin),
    SubnetMax: formatAddress(4, narrowedRange.subnetMax),
  };
}

/**
 * Reports a BIG-IP's subnet that the final range still includes. That is only a warning for an existing lease between nodes,
 * because such a setup works, and no range can exclude its subnet.
 */
export function checkSubnetIsExcluded(
  subnet: Subnet,
  range: AllocationRange,
  otherLeases: readonly Lease[],
  hasLease: boolean,
): Finding | null {
  if (!isBigipSubnetInRange(subnet, range)) return null;
  const rule = 'range-includes-bigip';

  if (!liesBetweenNodes(subnet, range, otherLeases)) {
    const bounds = `${formatAddress(4, range.subnetMin)} to ${formatAddress(4, range.subnetMax)}`;
    const message = `The requested allocation range is ${bounds}, so flannel could allocate ${formatSubnet(subnet)} to a node.`;
    return createRefusal(rule, message, 'Correct or omit --subnet-min and --subnet-max.');
  }
  if (!hasLease) {
    const message = `The subnet lies between the subnets of nodes. ${describeEnclosedSubnets([subnet])}`;
    return createRefusal(rule, message, suggestWorkingSubnet(range, otherLeases));
  }
  const message = `The allocation range still includes the BIG-IP's subnet. ${describeEnclosedSubnets([subnet])}`;
  const fix = 'Do not delete the lease, because flannel could then allocate its subnet to a node.';
  return liveWarning(rule, undefined, message, fix);
}

/** Warns about each lease without TTL, such as an HA peer's, that the requested range newly includes. */
export function checkWidenedRange(
  oldRange: AllocationRange,
  newRange: AllocationRange,
  otherLeases: readonly Lease[],
): Finding[] {
  return otherLeases
    .filter((lease) => !isNodeLease(lease))
    .flatMap((lease) => {
      const subnet = ipv4Subnet(lease);
      if (subnet === null || isBigipSubnetInRange(subnet, oldRange)) return [];
      if (!isBigipSubnetInRange(subnet, newRange)) return [];
      const message = `The new allocation range includes the lease ${lease.name}, which has no TTL and may belong to another BIG-IP.`;
      const fix = 'If it does, choose --subnet-min and --subnet-max so that they exclude it.';
      return liveWarning('range-includes-bigip', lease.object, message, fix);
    });
}

/**
 * Sets the ends of the allocation range in the JSON text of a network config, after `Network`. All other keys and values
 * stay as they are, also those that flannel ignores.
 */
export function editRangeInConfigText(configText: string, bounds: RangeBounds): string {
  const parsed = parseJsonText(configText);
  if (!parsed.ok || parsed.root.kind !== 'object') return configText;
  const { entries, span } = parsed.root;

  // flannel ignores the case of keys, so `subnetmax` is replaced as well.
  const replacedKeys = Object.keys(bounds).map(foldKey);
  const otherEntries = entries.filter(({ key }) => !replacedKeys.includes(foldKey(key)));
  const newEntries = Object.entries(bounds).map(([key, address]: [string, string]) => ({
    key,
    keySpan: span,
    value: scalarNode(address, span),
  }));
  const networkIndex = otherEntries.findLastIndex(({ key }) => foldKey(key) === foldKey('Network'));
  return objectNode(otherEntries.toSpliced(networkIndex + 1, 0, ...newEntries), span).raw;
}
