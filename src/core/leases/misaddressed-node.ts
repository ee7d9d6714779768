// A manually created Node may represent a BIG-IP although it has neither the BIG-IP's name nor its public IP. The tunnel's MAC
// and subnet then identify it. So does the tunnel's self IP, if the Node has no annotations or another address of the device. That
// evidence is weaker than `findBigipNode`'s, so `guardNodeCorrection` decides whether such a Node may be changed.

import { containsAddress, sameSubnet } from '../../util/net/address.ts';
import { PUBLIC_IP, readMacLikeFlanneld } from '../flannel/annotations.ts';
import { isAddressInSubnet, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { listTunnelSelfIps } from '../model/bigip/device-state.ts';
import { isFloating } from '../model/bigip/objects.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../model/state.ts';
import {
  findBigipNode,
  isUnallocatedSubnet,
  listKnownSelfIPs,
  resolveAllocatedSubnets,
} from '../site/allocated-subnet.ts';
import type { BigIp, Site, TunnelBigIp } from '../site/site.ts';
import { isMachineNode } from './from-nodes.ts';

type NodesAndBigips = Pick<ObservedState, 'nodes' | 'bigips'>;

/** Finds the Node that represents a BIG-IP without having its name or public IP. Undefined if the BIG-IP has another Node. */
export function findMisaddressedNode(
  bigip: TunnelBigIp,
  site: Site,
  observed: NodesAndBigips,
): KubeNode | undefined {
  const nodes = getKnownNodes(observed.nodes);
  if (findBigipNode(bigip, nodes) !== undefined) return undefined;
  const device = getObservedDevice(observed, bigip.name);
  const mac = device?.mac ?? bigip.ipv4.vtepMAC;

  const hasBigipSubnet = (node: KubeNode): boolean => {
    const subnet = parseIpv4PodSubnet(node);
    if (subnet === null) return false;
    if (!isUnallocatedSubnet(bigip.ipv4.subnet)) return sameSubnet(subnet, bigip.ipv4.subnet);
    return listKnownSelfIPs(bigip, observed).some(({ value }) => containsAddress(subnet, value));
  };
  const candidates = nodes.filter(
    (node) =>
      !isMachineNode(node) &&
      hasBigipSubnet(node) &&
      site.bigips.every((otherBigip) => findBigipNode(otherBigip, nodes) !== node),
  );
  const isSoleUser = (node: KubeNode): boolean => {
    const users = site.bigips.filter((user) => hasOwnSelfIpIn(node, user, observed));
    return users.length === 1 && users[0]?.name === bigip.name;
  };
  // A tunnel that was recreated on another address may have a new MAC.
  const hasDeviceAddress = ({ annotations }: KubeNode): boolean =>
    (device?.selfIps ?? []).some(
      ({ address }) => stripRouteDomainAndMask(address) === annotations[PUBLIC_IP],
    );
  return (
    candidates.find((node) => mac !== null && readMacLikeFlanneld(node.annotations) === mac) ??
    candidates.find((node) => (isUnannotated(node) || hasDeviceAddress(node)) && isSoleUser(node))
  );
}

/** Returns whether a Node has neither a public IP nor a VTEP MAC, so that flanneld sends it no traffic. */
export function isUnannotated(node: KubeNode): boolean {
  return !node.annotations[PUBLIC_IP] && readMacLikeFlanneld(node.annotations) === null;
}

/** Returns whether a BIG-IP's tunnel has a self IP in a Node's subnet. A floating one does not count, because the HA peer has it too. */
function hasOwnSelfIpIn(node: KubeNode, { name, entry }: BigIp, observed: NodesAndBigips): boolean {
  const subnet = parseIpv4PodSubnet(node);
  const device = getObservedDevice(observed, name);
  if (device === null)
    return entry.subnet === undefined && isAddressInSubnet(entry.selfIP ?? '', subnet);
  return listTunnelSelfIps(device).some(
    (selfIp) => !isFloating(selfIp) && isAddressInSubnet(selfIp.address, subnet),
  );
}

/** Works like `resolveAllocatedSubnets`, but also takes a BIG-IP's subnet from its misaddressed Node. */
export function resolveSubnetsWithMisaddressedNodes(site: Site, observed: NodesAndBigips): Site {
  return resolveAllocatedSubnets(site, observed, (bigip) =>
    findMisaddressedNode(bigip, site, observed),
  );
}
