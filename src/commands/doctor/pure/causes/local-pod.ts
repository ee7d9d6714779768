import { ipv4Subnet } from '../../../../core/flannel/lease.ts';
import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import { hasHostAddress } from '../../../../core/model/host.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';

/** The node's own addresses in its pod subnet do not count, because packets to those are not forwarded. */
export function isLocalPod(ip: string, { host, lease }: HostNode): boolean {
  return !hasHostAddress(host, ip) && isAddressInSubnet(ip, ipv4Subnet(lease));
}
