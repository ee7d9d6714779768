import {
  addressToString,
  findByFamily,
  isInSubnet,
  type Subnet,
} from '../../../util/net/address.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';
import { hasPodRoutes, type LocatedRoutedBigip, type LocatedTunnelBigip } from '../site.ts';
import { suggestStaticRoutesEdit } from '../snippets.ts';

/** Checks that the self IPs of a BIG-IP with static routes are outside the pod networks, and match their address families. */
export function checkRoutedSelfIps(
  { bigip: { name, publicIPs }, path }: LocatedRoutedBigip,
  podNetworks: readonly Subnet[],
): FileFinding[] {
  const findings: FileFinding[] = [];
  for (const [index, address] of publicIPs.entries()) {
    if (!podNetworks.some((network) => isInSubnet(address, network))) continue;
    const message = `The self IP ${addressToString(address)} is inside the pod network.`;
    const fix =
      "Use the BIG-IP's self IP in the nodes' network. If pods get their IPs from that network, as with the AWS VPC CNI or Azure CNI, flannel-bigip is not needed.";
    const key = index === 0 ? 'publicIP' : 'publicIPv6';
    findings.push(fileError('public-ip-in-network', `${path}/${key}`, message, fix));
  }

  const hasIPv6Pods = findByFamily(6, podNetworks) !== null;
  const isDualStack = hasIPv6Pods && findByFamily(4, podNetworks) !== null;
  const hasSingleAddress = publicIPs.length === 1;
  if (!isDualStack && !hasSingleAddress) {
    const message = `publicIPv6 of ${name} is ignored, because the pod network is ${hasIPv6Pods ? 'IPv6' : 'IPv4'}-only.`;
    findings.push(fileWarning('key-unread', `${path}/publicIPv6`, message, 'Remove publicIPv6.'));
  }
  if (isDualStack && hasSingleAddress) {
    const message = `The pod network is dual-stack, but ${name} has no publicIPv6. The BIG-IP gets only IPv4 routes and cannot reach pods over IPv6.`;
    const fix = "Set publicIPv6 to the BIG-IP's IPv6 self IP in the nodes' network.";
    findings.push(fileWarning('ipv6-not-routed', `${path}/mode`, message, fix));
  }
  return findings;
}

/**
 * Warns that a BIG-IP in VXLAN mode cannot reach the IPv6 addresses of pods. flannel-bigip routes
 * only IPv4 through the tunnel, because F5 does not document dual-stack VXLAN tunnels.
 */
export function checkTunnelOnDualStackNetwork(
  { bigip, path }: LocatedTunnelBigip,
  { ipv6 }: NetworkConfig,
): FileFinding[] {
  if (ipv6 === null || !hasPodRoutes(bigip)) return [];
  const message = `The pod network is dual-stack, but ${bigip.name} gets only IPv4 routes through its tunnel. The BIG-IP cannot reach pods over IPv6.`;
  const fix = suggestStaticRoutesEdit([bigip.entry], true);
  const key = bigip.cis ? 'podRoutes' : 'cis';
  return [fileWarning('ipv6-not-routed', `${path}/${key}`, message, fix)];
}
