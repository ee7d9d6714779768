import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';

/**
 * Returns whether a node is in the network of the self IP that has a BIG-IP's public IP. Returns null if no self IP has that address, as
 * behind NAT.
 */
export function sharesNetworkWithNode(
  { selfIps }: DeviceState,
  publicIP: string,
  nodeIps: readonly string[],
): boolean | null {
  const selfIp = selfIps.find(({ address }) => stripRouteDomainAndMask(address) === publicIP);
  if (selfIp === undefined) return null;

  const network = parseBigipSubnet(selfIp.address);
  return nodeIps.some((ip) => isAddressInSubnet(ip, network));
}
