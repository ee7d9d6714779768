/**
 * The address plan of the world. A pod subnet is 10.244.N.0/24 or fd00:244:0:N::/64. A machine is known by its IPv4 address
 * 10.1.10.N, and in a dual-stack network it also has fd00:10::N.
 */

export const IPV6_CLUSTER_CIDR = 'fd00:244::/48';

/** The route domain of another cluster that has the same cluster CIDR. */
export const OTHER_ROUTE_DOMAIN = 3;

export const FIRST_SUBNET_NUMBER = 10;

/** Returns the IPv4 subnet that the cluster allocates to its Nth node, counted from 0. */
export function formatPodSubnet(index: number): string {
  return `10.244.${FIRST_SUBNET_NUMBER + index}.0/24`;
}

export function isIpv6(addressOrNetwork: string): boolean {
  return addressOrNetwork.includes(':');
}

export function isSameFamily(a: string, b: string): boolean {
  return isIpv6(a) === isIpv6(b);
}

export function toIpv6NodeAddress(address: string): string {
  return address.replace('10.1.10.', 'fd00:10::');
}

export function toIpv4NodeAddress(address: string): string {
  return address.replace('fd00:10::', '10.1.10.');
}

/** Returns the addresses of the two pods in a subnet. Each half of the subnet has one, because temporary routes split it. */
export function listPodAddresses(subnet: string): string[] {
  return isIpv6(subnet)
    ? ['::10', ':8000::10'].map((host) => subnet.replace('::/64', host))
    : ['.10', '.200'].map((host) => subnet.replace('.0/24', host));
}

/** Returns the pod subnet that contains a pod, or one half of that subnet. */
export function getPodSubnet(podOrHalf: string): string {
  return isIpv6(podOrHalf)
    ? `${podOrHalf.split(':', 4).join(':')}::/64`
    : podOrHalf.replace(/[\d/]+$/, '0/24');
}

export function isWholeSubnet(network: string): boolean {
  return /\/(24|64)$/.test(network);
}

/** Lists the networks that a route to a pod can have, most specific first. Only IPv4 has wider routes. */
export function listEnclosingNetworks(pod: string): string[] {
  const subnet = getPodSubnet(pod);
  if (isIpv6(pod))
    return [subnet.replace('::/64', pod.includes(':8000:') ? ':8000::/65' : '::/65'), subnet];
  const half = Number(pod.slice(pod.lastIndexOf('.') + 1)) < 128 ? 0 : 128;
  return [subnet.replace('0/24', `${half}/25`), subnet, '10.244.0.0/16', '0.0.0.0/0'];
}

/** Writes an address or network as a BIG-IP does in a route domain. */
export function addRouteDomain(address: string, routeDomain = 0): string {
  return routeDomain === 0 ? address : address.replace(/(?=\/)|$/, `%${routeDomain}`);
}

/** Reverses `addRouteDomain`. An address in any other route domain gets a suffix, so that it equals no address of the world. */
export function removeRouteDomain(address: string, routeDomain = 0): string {
  if (routeDomain === 0) return address;
  return address.includes('%') ? address.replace(`%${routeDomain}`, '') : `${address}%0`;
}
