import { formatSubnet } from '../../../util/net/address.ts';
import { listLeaseDestinations } from '../../flannel/destinations.ts';
import type { Lease } from '../../flannel/lease.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import { isAddressInSubnet, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../model/bigip/device-state.ts';
import { type Change, filterDeviceChanges } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import { listLeaseWrites } from './lease-writes.ts';

/** Warns about each BIG-IP whose tunnel leaves the subnet of its lease for a subnet to which the nodes would have no path. */
export function checkSelfIpMoves(
  changes: readonly Change[],
  observed: ObservedState,
  site: Site | null,
): Finding[] {
  const leaseWrites = listLeaseWrites(changes, observed, site);
  if (leaseWrites === null) return [];

  const { leases, writes } = leaseWrites;
  const leaseByObject = new Map<string, Lease | undefined>([
    ...leases.map((lease) => [lease.object, lease] as const),
    ...writes.map(({ object, after }) => [object, after] as const),
  ]);
  const remainingSubnets = [...leaseByObject.values()].flatMap((lease) =>
    lease?.holder === 'reservation' ? lease.subnets : [],
  );

  return [...observed.bigips.keys()].flatMap((name) => {
    const device = getObservedDevice(observed, name);
    const deviceChanges = filterDeviceChanges(changes, name);
    if (device === null || deviceChanges.some(({ awaitsSubnet }) => awaitsSubnet)) return [];

    const current = findTunnelLease(device, leases);
    if (current === undefined) return [];

    // An old self IP may stay as a leftover, but the routes then use the new one.
    const addresses = listAddresses(simulateChanges(device, deviceChanges));
    const newAddresses = addresses.filter((address) => !listAddresses(device).includes(address));
    const usedAddresses = newAddresses.length > 0 ? newAddresses : addresses;
    const isInLeasedSubnet = (address: string) =>
      [current.subnet, ...remainingSubnets].some((subnet) => isAddressInSubnet(address, subnet));
    if (usedAddresses.length === 0 || usedAddresses.some(isInLeasedSubnet)) return [];

    const message = `${name} may no longer reach any pod. Its tunnel would leave the subnet ${formatSubnet(current.subnet)} of its lease, and no lease would give the nodes a path to its self IP ${usedAddresses.map(stripRouteDomainAndMask).join(' or ')}.`;
    const fix = advise`To move the self IP and the lease together, set the subnet in the site file, and run ${citeCommand('apply')} for the whole site.`;
    const warning = liveWarning('self-ip-without-lease', current.lease.object, message, fix);
    return { ...warning, place: name };
  });
}

function listAddresses(device: DeviceState): string[] {
  return listTunnelSelfIps(device).map(({ address }) => address);
}

/** Finds the destination that sends the packets for one of the tunnel's self IPs to the tunnel's MAC. */
function findTunnelLease(device: DeviceState, leases: readonly Lease[]) {
  const addresses = listAddresses(device);
  return leases
    .flatMap((lease) => listLeaseDestinations(lease, () => true))
    .filter(({ mac }) => mac === device.mac)
    .find(({ subnet }) => addresses.some((address) => isAddressInSubnet(address, subnet)));
}
