// With `DirectRouting`, flanneld routes the subnet of a lease without VXLAN if the lease's public IP is in the node's own network. It
// does that for a BIG-IP too, so a ping from such a node does not test the tunnel.

import type { PacketTrace } from '../../../../core/model/host.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';

export const TUNNEL_BYPASS_ADVICE =
  "To use the tunnel, remove DirectRouting from flannel's network config and restart flanneld on each node, one at a time. Traffic between the nodes then uses VXLAN too. Alternatively, move the BIG-IP to another underlay subnet.";

/** Describes how `DirectRouting` makes this node's packets to a BIG-IP bypass the tunnel. Returns null if it does not. */
export function describeTunnelBypass(
  { route }: PacketTrace,
  publicIP: string,
  { config, deviceName }: HostNode,
): string | null {
  if (!config.vxlan.directRouting || typeof route === 'string') return null;
  if (route.dev === deviceName || route.gateway !== publicIP) return null;
  return `They bypass the tunnel, because flannel's DirectRouting routes them through ${route.dev} to ${publicIP} without VXLAN. The tunnel was not tested.`;
}
