import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import {
  findIpv4Address,
  findLink,
  findLinkWithAddress,
  type HostState,
} from '../../../../core/model/host.ts';
import { formatFlannelDeviceName } from '../../../../core/plan/host/pinned-device.ts';
import { parseAddress, parseSubnet, type Subnet } from '../../../../util/net/address.ts';
import type { Diagnosis } from '../diagnose.ts';

type NodeFacts = Pick<Diagnosis, 'site' | 'localNode'>;

/** Names the interface of this node that has a pod IP from outside the node's own subnet. Returns null if there is none. */
export function explainLocalPodIp(podIP: string, host: HostState, facts: NodeFacts) {
  const link = findLinkWithAddress(host, podIP);
  const family = parseAddress(podIP)?.family;
  const ownSubnets = listOwnSubnets(host, facts).filter((subnet) => subnet.family === family);
  if (link === undefined || ownSubnets.length === 0) return null;
  if (ownSubnets.some((subnet) => isAddressInSubnet(podIP, subnet))) return null;

  return {
    message: `This node's interface ${link.name} has ${podIP}, which is outside the node's own subnet. Packets to that address never leave this node.`,
    subjects: [podIP],
    advice: `If ${link.name} is the bridge of this node's pods, give it an address in the node's own subnet, and recreate those pods. Otherwise, give ${link.name} an address outside the pod network, or delete the interface if it is unused.`,
  };
}

/** The address of the flannel device shows the node's subnet even if the leases could not be read. */
function listOwnSubnets(host: HostState, { site, localNode }: NodeFacts): Subnet[] {
  const { ipv4, vxlan } = site.network.config;
  const device = findLink(host, formatFlannelDeviceName('ipv4', vxlan.vni));
  const address = findIpv4Address(device)?.address;
  const deviceSubnet = address && ipv4 ? parseSubnet(`${address}/${ipv4.subnetLen}`) : null;
  return [...(localNode?.lease?.subnets ?? []), ...(deviceSubnet ? [deviceSubnet] : [])];
}
