// flanneld on Windows needs a VNI of at least 4096, and skips a lease whose VNI is missing or lower (`vxlan_network_windows.go`).
// flanneld on Linux does not use the VNI of a lease, but v0.14 to v0.23 hold that field in 16 bits. They skip a lease with a larger
// VNI, and publish their own VNI modulo 65536.

import { isNodeLease, isReadableLeaseValue, type Lease } from './lease.ts';
import type { NetworkConfig } from './network-config.ts';

export const MIN_WINDOWS_VNI = 4096;

const MAX_LEASE_VNI = 65_535;

/** Returns the VNI that a BIG-IP's lease must have in this network, or undefined if the lease must be written without one. */
export function findRequiredLeaseVni(config: NetworkConfig | null): number | undefined {
  const vni = config?.vxlan.vni ?? 0;
  return vni >= MIN_WINDOWS_VNI && vni <= MAX_LEASE_VNI ? vni : undefined;
}

/** Returns whether flannel v0.14 to v0.23 skips a lease with this VNI. */
export function isOversizedLeaseVni(leaseVni: number | null | undefined): boolean {
  return (leaseVni ?? 0) > MAX_LEASE_VNI;
}

/** Returns whether some nodes may skip a BIG-IP's lease, because its VNI is too large, or is not the one that Windows nodes need. */
export function isWrongLeaseVni(leaseVni: number | null, config: NetworkConfig): boolean {
  const requiredVni = findRequiredLeaseVni(config);
  return requiredVni === undefined ? isOversizedLeaseVni(leaseVni) : leaseVni !== requiredVni;
}

/** Returns whether a node that publishes `publishedVni` in its lease may be using the network's VNI. */
export function matchesPublishedVni(networkVni: number, publishedVni: number | null): boolean {
  return publishedVni === networkVni || publishedVni === networkVni % (MAX_LEASE_VNI + 1);
}

/** Returns whether the lease of every node matches a VNI. Leases from flannel before v0.14 do not include the VNI. */
export function doAllNodesPublishVni(leases: readonly Lease[], vni: number): boolean {
  return leases
    .filter(isNodeLease)
    .every(({ value }) => isReadableLeaseValue(value) && matchesPublishedVni(vni, value.vni));
}
