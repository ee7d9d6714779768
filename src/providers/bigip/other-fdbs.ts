// A tunnel with another name can cover the site's pod network. Its FDB shows whether it is the site's former tunnel or another cluster's,
// even if the nodes have new MACs, or the BIG-IP lists no ARP entries.

import { parseBigipSubnet, parseRouteDomain } from '../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../core/model/bigip/device-state.ts';
import type { FdbRecord, SelfIp } from '../../core/model/bigip/objects.ts';
import { type Subnet, subnetsOverlap } from '../../util/net/address.ts';
import type { DeviceReader } from './client.ts';
import { ignoreDeviceRejection } from './errors.ts';
import { readFdbRecords } from './read-device.ts';

/**
 * Adds the FDB records of the tunnels whose self IPs overlap the pod networks, unless the site has a tunnel of its own.
 *
 * @param routeDomain 0 also stands for a route domain that the site file omits, so it selects the tunnels of all route domains
 */
export async function addOtherFdbs(
  client: DeviceReader,
  device: DeviceState,
  podNetworks: readonly Subnet[],
  routeDomain: number,
): Promise<DeviceState> {
  if (device.tunnel !== null) return device;

  const overlapsPods = ({ address }: SelfIp) => {
    if (routeDomain !== 0 && parseRouteDomain(address) !== routeDomain) return false;
    const network = parseBigipSubnet(address);
    return network !== null && podNetworks.some((pods) => subnetsOverlap(pods, network));
  };
  const overlappingVlans = new Set(device.selfIps.filter(overlapsPods).map(({ vlan }) => vlan));

  const otherFdbs: Record<string, readonly FdbRecord[]> = {};
  for (const { path } of device.otherTunnels.filter(({ path }) => overlappingVlans.has(path))) {
    const records = await readFdbRecords(client, path).catch(ignoreDeviceRejection);
    if (records?.length) otherFdbs[path] = records;
  }
  return Object.keys(otherFdbs).length > 0 ? { ...device, otherFdbs } : device;
}
