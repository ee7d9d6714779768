// A network config without `Backend` means udp up to flannel v0.28.11, and vxlan from v0.29.0 on. The config does not show which release
// the nodes run. flannel-bigip therefore decides as for udp, which allows no tunnel, but its messages name both defaults.

import type { NetworkConfig } from './network-config.ts';

export const STATE_VXLAN_ADVICE =
  'If the leases of all nodes show vxlan, add "Backend": {"Type": "vxlan"} to the network config.';

/** Names a config's backend for a message, as in "the backend is ...". */
export function describeBackend({ backendType, usesDefaultBackend }: NetworkConfig): string {
  return usesDefaultBackend
    ? 'the default (udp before flannel v0.29.0, vxlan from v0.29.0 on)'
    : backendType.toLowerCase();
}

/** Says in two sentences why a config without `Backend` allows no tunnel. */
export function explainTunnelNeedsStatedBackend(config: NetworkConfig): string {
  return `The network config has no Backend, so the backend is ${describeBackend(config)}. A BIG-IP tunnel requires a config that states vxlan.`;
}
