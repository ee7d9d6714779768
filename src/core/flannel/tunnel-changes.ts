import { effectiveVxlanPort } from './compare-config.ts';
import { isNodeLease, isReadableLeaseValue, type Lease } from './lease.ts';
import type { NetworkConfig } from './network-config.ts';
import { matchesPublishedVni } from './windows-vni.ts';

export interface TunnelChange {
  readonly setting: 'flannel backend' | 'address family' | 'VNI' | 'VXLAN port';
  readonly before: string | number;
  readonly after: string | number;
}

/** Compares the effective values of the settings that must be identical on all nodes. */
export function listTunnelChanges(current: NetworkConfig, desired: NetworkConfig): TunnelChange[] {
  const compare = (
    setting: TunnelChange['setting'],
    read: (config: NetworkConfig) => string | number,
  ): TunnelChange => ({ setting, before: read(current), after: read(desired) });
  const formatFamilies = (config: NetworkConfig) =>
    [config.ipv4 && 'IPv4', config.ipv6 && 'IPv6'].filter(Boolean).join(' and ');

  return [
    compare('flannel backend', ({ backendType }) => backendType.toLowerCase()),
    compare('address family', formatFamilies),
    compare('VNI', ({ vxlan }) => vxlan.vni),
    compare('VXLAN port', effectiveVxlanPort),
  ].filter(({ before, after }) => before !== after);
}

/** Returns whether the lease of every node matches a VNI. Leases from flannel before v0.14 do not include the VNI. */
export function doAllNodesPublishVni(leases: readonly Lease[], vni: number): boolean {
  return leases
    .filter(isNodeLease)
    .every(({ value }) => isReadableLeaseValue(value) && matchesPublishedVni(vni, value.vni));
}
