// When flannel stores its leases in Kubernetes, a BIG-IP in VXLAN mode is represented by a Node
// object. The site file may omit the BIG-IP's subnet, and Kubernetes then allocates one to that Node.

import {
  type Address,
  addressToString,
  clearHostBits,
  containsAddress,
  findByFamily,
  parseAddress,
  type Subnet,
  sameSubnet,
  subnetsOverlap,
} from '../../util/net/address.ts';
import { PUBLIC_IP } from '../flannel/annotations.ts';
import { stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { listTunnelSelfIps } from '../model/bigip/device-state.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../model/kube-node.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import {
  type BigIp,
  listBigipPublicIPs,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from './site.ts';

/**
 * The placeholder for a subnet that Kubernetes has not allocated yet. It cannot collide with a real
 * subnet, because no host can have an address in 0.0.0.0/8 (RFC 1122).
 */
export const UNALLOCATED_SUBNET: Subnet = { family: 4, base: 0x00ffff00n, length: 24 };

/** Returns whether a BIG-IP's subnet is the placeholder for one that Kubernetes has yet to allocate. */
export function isUnallocatedSubnet(subnet: Subnet): boolean {
  return sameSubnet(subnet, UNALLOCATED_SUBNET);
}

/**
 * Returns the default self IP for a BIG-IP's tunnel: the second address of the BIG-IP's pod subnet.
 * flannel uses the first address for the VTEP.
 */
export function defaultTunnelSelfIP({ family, base }: Subnet): Address {
  return { family, value: base + 1n };
}

/**
 * Finds the Node object that represents a BIG-IP. It matches by name, or else by public IP, because
 * Nodes created from F5's guide may have any name. Nodes that run a kubelet never match.
 */
export function findBigipNode(bigip: BigIp, nodes: readonly KubeNode[]): KubeNode | undefined {
  const address = findByFamily(4, listBigipPublicIPs(bigip));
  const publicIP = address && addressToString(address);
  const candidates = nodes.filter(({ kubelet }) => kubelet === undefined);
  return (
    candidates.find((node) => node.name === bigip.name) ??
    candidates.find(({ annotations }) => publicIP && annotations[PUBLIC_IP] === publicIP)
  );
}

/**
 * Fills in the pod subnet of each BIG-IP whose site file entry omits it. Kubernetes allocates that
 * subnet to the Node object that represents the BIG-IP.
 *
 * @param findFallbackNode is asked for the BIG-IP's Node if `findBigipNode` finds none
 */
export function resolveAllocatedSubnets(
  site: Site,
  observed: Pick<ObservedState, 'nodes' | 'bigips'>,
  findFallbackNode?: (bigip: TunnelBigIp) => KubeNode | undefined,
): Site {
  const { nodes } = observed;
  if (nodes.state !== 'read') return site;

  const bigipSubnets = vxlanBigips(site).map(({ ipv4 }) => ipv4.subnet);
  const bigips = site.bigips.map((bigip) => {
    if (bigip.mode !== 'vxlan' || !isUnallocatedSubnet(bigip.ipv4.subnet)) return bigip;
    const currentSelfIPs = listKnownSelfIPs(bigip, observed);
    const node = findBigipNode(bigip, nodes.value) ?? findFallbackNode?.(bigip);
    const subnet = node
      ? parseIpv4PodSubnet(node)
      : inferSubnetFromSelfIP(currentSelfIPs, nodes.value, bigipSubnets, site);
    if (subnet === null) return bigip;
    bigipSubnets.push(subnet);

    // Prefer the tunnel's current self IP to the default one, because a route may already use the default address as its next hop.
    const selfIP =
      currentSelfIPs.find(({ value }) => containsAddress(subnet, value)) ??
      defaultTunnelSelfIP(subnet);
    return { ...bigip, ipv4: { ...bigip.ipv4, subnet, selfIP } };
  });
  return { ...site, bigips };
}

/**
 * Derives the pod subnet of a BIG-IP that has no Node from the self IP on its tunnel. Replies reach that self IP only if the new
 * Node gets this subnet.
 *
 * @returns null if there is no self IP in the pod network, or if the subnet belongs to a Node or another BIG-IP
 */
export function inferSubnetFromSelfIP(
  selfIPs: readonly Address[],
  nodes: readonly KubeNode[],
  bigipSubnets: readonly Subnet[],
  { network }: Site,
): Subnet | null {
  const podNetwork = network.config.ipv4?.network;
  const selfIP = selfIPs.find(({ value }) => podNetwork && containsAddress(podNetwork, value));
  if (selfIP === undefined) return null;

  // A manually created Node may have any prefix length, so the Nodes with a kubelet come first.
  const nodeSubnets = nodes
    .toSorted((a, b) => Number(a.kubelet === undefined) - Number(b.kubelet === undefined))
    .flatMap((node) => parseIpv4PodSubnet(node) ?? []);
  const [sampleSubnet = UNALLOCATED_SUBNET] = nodeSubnets;
  const subnet = clearHostBits({ ...sampleSubnet, base: selfIP.value });
  const isTaken = [...nodeSubnets, ...bigipSubnets].some((other) => subnetsOverlap(other, subnet));
  return isTaken ? null : subnet;
}

/** Lists the IPv4 self IPs that were read from a BIG-IP's tunnel, followed by the `selfIP` in the site file. */
export function listKnownSelfIPs(
  { name, entry }: TunnelBigIp,
  observed: Pick<ObservedState, 'bigips'>,
): readonly Address[] {
  const device = getObservedDevice(observed, name);
  const selfIps = device ? listTunnelSelfIps(device) : [];
  return [...selfIps.map(({ address }) => stripRouteDomainAndMask(address)), entry.selfIP ?? '']
    .flatMap((text) => parseAddress(text) ?? [])
    .filter(({ family }) => family === 4);
}
