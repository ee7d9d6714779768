// A script that writes a network config often writes the BIG-IP's lease too. That lease shows which subnet the range must exclude.

import type { Subnet } from '../../util/net/address.ts';
import type { SourceNode } from '../../util/syntax/ast.ts';
import { checkRangeExcludesBigips } from '../allocation/range-findings.ts';
import { parseLeaseKey } from '../flannel/lease-key.ts';
import { listRanges, type NetworkConfig } from '../flannel/network-config.ts';
import type { FileFinding } from '../model/finding.ts';
import { createConfigLocation } from '../site/check-network.ts';
import type { EtcdWrite } from './shell/etcd-writes.ts';

/**
 * Lists the subnets of the leases under a prefix that look like a BIG-IP's: they have a `VtepMAC` and no TTL. A node's reservation
 * needs no MAC. Returns none if several configs are written under the prefix, because it is unknown which one applies.
 */
export function listBigipLeaseSubnets(writes: readonly EtcdWrite[], prefix: string): Subnet[] {
  const prefixWrites = writes.filter((write) => write.prefix === prefix);
  if (prefixWrites.filter(({ leaseName }) => leaseName === null).length !== 1) return [];
  return prefixWrites.flatMap(({ leaseName, value, mayExpire }) => {
    if (leaseName === null || mayExpire || !/\bVtepMAC\b/i.test(value?.text ?? '')) return [];
    return parseLeaseKey(leaseName, 'v0.20.0') ?? [];
  });
}

/** Reports the leases inside the allocation range. They are only warnings without an automatic fix, because a node may own them. */
export function checkRangeExcludesScriptLeases(
  subnets: readonly Subnet[],
  config: NetworkConfig,
  root: SourceNode,
): FileFinding[] {
  const location = createConfigLocation(root, '');
  const findings = listRanges(config).flatMap((range) => {
    const reservations = subnets
      .filter(({ family }) => family === range.family)
      .map((subnet) => ({
        subnet,
        name: 'a BIG-IP by a lease in this file, which has a VtepMAC and no TTL',
      }));
    return checkRangeExcludesBigips(reservations, range, location);
  });
  return findings.map(({ correction: _, ...finding }) => ({ ...finding, severity: 'warning' }));
}
