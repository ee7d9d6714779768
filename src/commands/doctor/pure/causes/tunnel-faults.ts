// Two faults silence every pod behind a VXLAN tunnel: flannel listens on the wrong interface, or the nodes have the wrong MAC for the BIG-IP.

import { getLeaseVtepMac } from '../../../../core/flannel/lease.ts';
import { isBigipLease } from '../../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { isDefaultEntry } from '../../../../core/traffic/routing/forwarding-table.ts';
import { hasIdleTunnel } from '../../../../core/traffic/routing/idle-tunnel.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';

/** Lists the tunnel's endpoints to which only the default route leads, unless the tunnel is known to work. */
export function listDistantEndpoints({ addressPaths, paths }: Traffic): string[] {
  if (paths.some(({ carriesPackets }) => carriesPackets)) return [];
  return addressPaths
    .filter(
      ({ isTunnelEndpoint, egress }) => isTunnelEndpoint && egress && isDefaultEntry(egress.entry),
    )
    .map(({ address, node }) => `${address} (${node})`);
}

/** Returns null if the BIG-IP has a self IP or a specific route for every endpoint of its tunnel. */
export function describeDistantEndpoints(traffic: Traffic): string | null {
  const endpoints = listDistantEndpoints(traffic);
  if (endpoints.length === 0) return null;
  return `Only the default route of ${traffic.bigip.name} leads to the addresses on which flannel receives VXLAN packets: ${truncatedList(endpoints)}. If the nodes have an IP in one of the BIG-IP's networks, start flanneld on each node with --iface set to that IP.`;
}

/** If the nodes have the wrong MAC for the tunnel, no pod can reply. */
export function hasUnreadMac({ device, paths }: Traffic): boolean {
  return (
    device.tunnel !== null &&
    device.mac === null &&
    !paths.some(({ carriesPackets }) => carriesPackets)
  );
}

/** Tells the user how to compare the MAC that the nodes have for a BIG-IP with the MAC of its tunnel. */
export function describeMacComparison({ bigip, device, cluster }: Traffic): string {
  const lease = cluster.allLeases.find((candidate) => isBigipLease(candidate, bigip));
  const mac = lease && getLeaseVtepMac(lease);
  const holder = storesSubnetsInKubernetes(cluster.site) ? 'Node' : 'lease';
  const unit = hasIdleTunnel(device) ? ' on the active unit' : '';
  return `The ${holder} of ${bigip.name} has ${mac ?? 'no MAC'}. Compare that with the output of \`tmsh show net tunnels tunnel ${quoteShellWord(device.tunnel?.path ?? 'NAME')} all-properties\`${unit}.`;
}
