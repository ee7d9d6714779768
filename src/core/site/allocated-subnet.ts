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
import { type BigIp, listBigipPublicIPs, type Site, type TunnelBigIp } from './site.ts';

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

  const bigips = site.bigips.map((bigip) => {
    if (bigip.mode !== 'vxlan' || !isUnallocatedSubnet(bigip.ipv4.subnet)) return bigip;
    const currentSelfIPs = listIpv4AddressesOnTunnel(bigip, observed.bigips);
    const node = findBigipNode(bigip, nodes.value) ?? findFallbackNode?.(bigip);
    const subnet = node
      ? parseIpv4PodSubnet(node)
      : inferPreviousSubnet(currentSelfIPs, nodes.value, site);
    if (subnet === null) return bigip;

    // Prefer the tunnel's current self IP to the default one, because a route may already use the default address as its next hop.
    const selfIP =
      currentSelfIPs.find(({ value }) => containsAddress(subnet, value)) ??
      defaultTunnelSelfIP(subnet);
    return { ...bigip, ipv4: { ...bigip.ipv4, subnet, selfIP } };
  });
  return { ...site, bigips };
}

/**
 * Recovers a BIG-IP's pod subnet from its tunnel self IP, after the Node that represented the BIG-IP was deleted. The BIG-IP's
 * routes and next hops still depend on that subnet.
 *
 * @returns null if there is no self IP in the pod network, or if the subnet now belongs to another Node
 */
function inferPreviousSubnet(
  selfIPs: readonly Address[],
  nodes: readonly KubeNode[],
  { network }: Site,
): Subnet | null {
  const podNetwork = network.config.ipv4?.network;
  const selfIP = selfIPs.find(({ value }) => podNetwork && containsAddress(podNetwork, value));
  if (selfIP === undefined) return null;
  const nodeSubnets = nodes
    .map((node) => parseIpv4PodSubnet(node))
    .filter((subnet) => subnet !== null);
  const [sampleSubnet = UNALLOCATED_SUBNET] = nodeSubnets;
  const previous = clearHostBits({ ...sampleSubnet, base: selfIP.value });
  return nodeSubnets.some((subnet) => subnetsOverlap(subnet, previous)) ? null : previous;
}

function listIpv4AddressesOnTunnel(
  { name }: TunnelBigIp,
  bigips: ObservedState['bigips'],
): readonly Address[] {
  const device = getObservedDevice({ bigips }, name);
  const selfIps = device ? listTunnelSelfIps(device) : [];
  const addresses = selfIps.flatMap(
    ({ address }) => parseAddress(stripRouteDomainAndMask(address)) ?? [],
  );
  return addresses.filter(({ family }) => family === 4);
}
