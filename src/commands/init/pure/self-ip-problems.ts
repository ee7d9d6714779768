import { parseLenientSubnet } from '../../../core/flannel/lenient-cidr.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import { parseRouteDomain } from '../../../core/model/bigip/addresses.ts';
import {
  clearHostBits,
  containsAddress,
  formatSubnet,
  parseIpv4,
  parseSubnet,
  type Subnet,
} from '../../../util/net/address.ts';

/** Parses a self IP with its mask, which is a prefix length or is dotted: `10.244.100.10/16` or `10.244.100.10/255.255.0.0`. */
export function parseSelfIpWithMask(text: string): Subnet | null {
  return findDottedMask(text) === null ? parseSubnet(text) : parseLenientSubnet(text);
}

/** Explains why a self IP's dotted mask is invalid. Returns null for any other text. */
export function findDottedMaskProblem(selfIP: string): string | null {
  const mask = findDottedMask(selfIP);
  if (mask === null || parseSelfIpWithMask(selfIP) !== null) return null;
  return `The mask ${mask} is not contiguous. A valid mask has all its 1 bits first, as in 255.255.0.0.`;
}

/** Returns the mask of a text in the form IPV4/IPV4, and null for any other text. */
function findDottedMask(text: string): string | null {
  const [, address = '', mask = ''] = /^(.*)\/(.*)$/.exec(text) ?? [];
  return parseIpv4(address) !== null && parseIpv4(mask) !== null ? mask : null;
}

/** Explains why `add` and `init` reject an address in a route domain other than the default one. Returns null for any other text. */
export function findRouteDomainProblem(address: string): string | null {
  const routeDomain = parseRouteDomain(address);
  if (routeDomain === 0) return null;
  return `${address.trim()} is in route domain ${routeDomain}, but flannel knows no route domains. If the nodes can reach the tunnel in that route domain, use the address without %${routeDomain}.`;
}

/** Explains why a text cannot be the self IP of a tunnel to this network. Returns null if it can. */
export function findSelfIpProblem(selfIP: string, { network }: AllocationRange): string | null {
  const maskProblem = findDottedMaskProblem(selfIP);
  if (maskProblem !== null) return maskProblem;

  const address = selfIP.includes('/')
    ? parseSelfIpWithMask(selfIP)
    : parseSubnet(`${selfIP}/${network.length}`);
  if (address?.family !== network.family)
    return `${selfIP} is not an IPv${network.family} address.`;
  if (!containsAddress(network, address.base)) {
    return `${selfIP} is outside flannel's network ${formatSubnet(network)}. Use the self IP on the tunnel, not the one on the nodes' VLAN.`;
  }
  if (address.length <= network.length) return null;
  return `With the mask /${address.length}, the self IP gives the BIG-IP no route to the pods. Change it on the BIG-IP to /${network.length}. If the BIG-IP has other routes to the pods, omit the mask here.`;
}

/** Explains a subnet such as 10.244.100.10/16: a host address with a mask that is wider than a subnet. Returns null for any other text. */
export function explainSelfIpAsSubnet(
  text: string,
  { network, subnetLen }: AllocationRange,
): string | null {
  const address = parseSelfIpWithMask(text);
  if (address?.family !== network.family || address.length >= subnetLen) return null;

  const subnet = clearHostBits({ ...address, length: subnetLen });
  if (subnet.base === address.base || !containsAddress(network, address.base)) return null;
  return `${text} looks like the tunnel's self IP. Use the BIG-IP's own subnet, such as ${formatSubnet(subnet)}.`;
}
