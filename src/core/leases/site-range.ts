// Assesses flannel's allocation range for the BIG-IPs of a site, once the leases in etcd are known.

import { suggestRangeFix } from '../allocation/range-findings.ts';
import {
  assessAllocationRange,
  type RangeConflict,
  type RangeVerdict,
} from '../allocation/verdict.ts';
import { type AllocationRange, getRangeBoundKeys } from '../flannel/network-config.ts';
import type { StoredLease } from '../flannel/snapshot.ts';
import type { FileFinding } from '../model/finding.ts';
import { listBigipSubnets, type Site } from '../site/site.ts';
import { isBigipLease } from './bigip-lease.ts';

/** Decides whether a range excludes the subnets of the site's BIG-IPs. A BIG-IP's lease that was written with a TTL is not a node's. */
export function assessSiteRange(
  range: AllocationRange,
  site: Site,
  storedLeases: readonly StoredLease[],
): RangeVerdict {
  const leases = storedLeases.map((lease) =>
    lease.stored.expires && site.bigips.some((bigip) => isBigipLease(lease, bigip))
      ? { ...lease, holder: 'reservation' as const }
      : lease,
  );
  return assessAllocationRange(range, listBigipSubnets(site), leases);
}

/**
 * Replaces the fix of a finding that suggests a narrower range, so that every node keeps its subnet.
 *
 * @param leases null if they were not read, in which case every finding stays unchanged
 * @returns the finding, and the verdict behind its new fix. The verdict is null for any other finding, which stays unchanged.
 */
export function adaptRangeFindingToLeases<T extends FileFinding>(
  finding: T,
  site: Site,
  leases: readonly StoredLease[] | null,
): { readonly finding: T; readonly verdict: RangeConflict | null } {
  const unchanged = { finding, verdict: null };
  const { rule, correction } = finding;
  if (rule !== 'range-includes-bigip' || !correction || !('fields' in correction)) return unchanged;

  const { config } = site.network;
  const isIpv6 = getRangeBoundKeys(6).some((key) => key in correction.fields);
  const range = isIpv6 ? config.ipv6 : config.ipv4;
  const verdict = range && leases && assessSiteRange(range, site, leases);
  if (verdict === null || verdict.kind === 'excluded') return unchanged;
  return { finding: { ...finding, correction: undefined, ...suggestRangeFix(verdict) }, verdict };
}
