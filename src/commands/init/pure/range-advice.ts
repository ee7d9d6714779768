// Validation sees no leases, so the allocation range that it suggests can exclude a running node. `init` and `doctor --bigip` have
// read the leases, and correct that advice.

import type { Lease } from '../../../core/flannel/lease.ts';
import { getRangeBoundKeys } from '../../../core/flannel/network-config.ts';
import type { FileFinding } from '../../../core/model/finding.ts';
import { suggestRangeBounds } from '../../../core/site/rules/bigip-range.ts';
import { type Site, vxlanBigips } from '../../../core/site/site.ts';
import { formatSubnet, type Subnet } from '../../../util/net/address.ts';
import { assessAllocationRange } from './assess-range.ts';

export const MOVE_SUBNET_ADVICE =
  'give the BIG-IP a subnet above or below the subnets of all nodes';

export function describeEnclosedSubnets(subnets: readonly Subnet[]): string {
  const subnetList = subnets.map(formatSubnet).join(' and ');
  return `A range without ${subnetList} would take subnets from running nodes.`;
}

/** Assesses the range that a `range-includes-bigip` finding suggests narrowing. Returns null for any other finding. */
export function assessRangeFinding(
  { rule, correction }: FileFinding,
  site: Site,
  leases: readonly Lease[],
) {
  if (rule !== 'range-includes-bigip') return null;
  if (correction === undefined || !('fields' in correction)) return null;

  const isIpv6 = getRangeBoundKeys(6).some((key) => key in correction.fields);
  const familyKey = isIpv6 ? 'ipv6' : 'ipv4';
  const range = site.network.config[familyKey];
  if (range === null) return null;

  const bigipSubnets = vxlanBigips(site).flatMap((bigip) => bigip[familyKey]?.subnet ?? []);
  const { narrowedRange, ...assessment } = assessAllocationRange(range, bigipSubnets, leases);
  return {
    ...assessment,
    suggestion: narrowedRange && suggestRangeBounds(range.family, narrowedRange),
  };
}

/** Corrects the fix of a finding in a new site file, so that every node keeps its subnet. */
export function correctRangeAdvice<T extends FileFinding>(
  finding: T,
  site: Site,
  leases: readonly Lease[],
): T {
  const assessment = assessRangeFinding(finding, site, leases);
  if (assessment === null) return finding;
  if (assessment.suggestion) return { ...finding, ...assessment.suggestion };

  const fix = `${describeEnclosedSubnets(assessment.includedSubnets)} Instead, ${MOVE_SUBNET_ADVICE}.`;
  return { ...finding, fix, correction: undefined };
}
