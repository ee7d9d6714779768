// flanneld on Windows needs a VNI of at least 4096, and skips a lease whose VNI is missing or lower (`vxlan_network_windows.go`).
// flanneld on Linux ignores the VNI of a lease.

import type { NetworkConfig } from './network-config.ts';

export const MIN_WINDOWS_VNI = 4096;

/** Returns the VNI that a lease must have in this network, or undefined if the network cannot have Windows nodes. */
export function findRequiredLeaseVni(config: NetworkConfig | null): number | undefined {
  return config !== null && config.vxlan.vni >= MIN_WINDOWS_VNI ? config.vxlan.vni : undefined;
}

/** Returns whether the network can have Windows nodes, and a lease does not have its VNI. */
export function lacksRequiredVni(leaseVni: number | null, config: NetworkConfig): boolean {
  const requiredVni = findRequiredLeaseVni(config);
  return requiredVni !== undefined && leaseVni !== requiredVni;
}
