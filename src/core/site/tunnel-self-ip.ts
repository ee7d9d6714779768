import { parseAddress, type Subnet, subnetRange } from '../../util/net/address.ts';
import { stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../model/bigip/device-state.ts';
import type { Named, SelfIp } from '../model/bigip/objects.ts';

/**
 * Finds a self IP on a BIG-IP's tunnel that the site file would accept as `selfIP`: an address in the BIG-IP's subnet, other than
 * the first and the last. A self IP that does not float is preferred.
 */
export function findUsableTunnelSelfIp(
  device: DeviceState,
  subnet: Subnet,
): Named<SelfIp> | undefined {
  const { first, last } = subnetRange(subnet);
  return listTunnelSelfIps(device).find((selfIp) => {
    const address = parseAddress(stripRouteDomainAndMask(selfIp.address));
    return address?.family === subnet.family && address.value > first && address.value < last;
  });
}
