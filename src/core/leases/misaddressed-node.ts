// A manually created Node may represent a BIG-IP although it has neither the BIG-IP's name nor its public IP. The tunnel's MAC
// and subnet then identify it. That evidence is weaker than `findBigipNode`'s, so only `apply` may change such a Node.

import { sameSubnet } from '../../util/net/address.ts';
import { BACKEND_DATA } from '../flannel/annotations.ts';
import { parseBackendData } from '../flannel/lease.ts';
import { isAddressInSubnet } from '../model/bigip/addresses.ts';
import { listTunnelSelfIps } from '../model/bigip/device-state.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../model/state.ts';
import {
  findBigipNode,
  isUnallocatedSubnet,
  resolveAllocatedSubnets,
} from '../site/allocated-subnet.ts';
import type { Site, TunnelBigIp } from '../site/site.ts';
import { isMachineNode } from './from-nodes.ts';

type NodesAndBigips = Pick<ObservedState, 'nodes' | 'bigips'>;

/** Finds the Node that has a BIG-IP's tunnel MAC and subnet, but another name and public IP. Undefined if the BIG-IP has another Node. */
export function findMisaddressedNode(
  bigip: TunnelBigIp,
  site: Site,
  observed: NodesAndBigips,
): KubeNode | undefined {
  const nodes = getKnownNodes(observed.nodes);
  const device = getObservedDevice(observed, bigip.name);
  const mac = device?.mac ?? bigip.ipv4.vtepMAC;
  if (mac === null || findBigipNode(bigip, nodes) !== undefined) return undefined;

  const hasBigipSubnet = (node: KubeNode): boolean => {
    const subnet = parseIpv4PodSubnet(node);
    if (subnet === null) return false;
    if (!isUnallocatedSubnet(bigip.ipv4.subnet)) return sameSubnet(subnet, bigip.ipv4.subnet);
    const selfIps = device ? listTunnelSelfIps(device) : [];
    return selfIps.some(({ address }) => isAddressInSubnet(address, subnet));
  };
  return nodes.find(
    (node) =>
      !isMachineNode(node) &&
      parseBackendData(node.annotations[BACKEND_DATA] ?? '').vtepMAC === mac &&
      hasBigipSubnet(node) &&
      site.bigips.every((otherBigip) => findBigipNode(otherBigip, nodes) !== node),
  );
}

/** Works like `resolveAllocatedSubnets`, but also takes a BIG-IP's subnet from its misaddressed Node. */
export function resolveSubnetsWithMisaddressedNodes(site: Site, observed: NodesAndBigips): Site {
  return resolveAllocatedSubnets(site, observed, (bigip) =>
    findMisaddressedNode(bigip, site, observed),
  );
}
