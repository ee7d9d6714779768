// A change of a lease looks like a loss, but may be a repair. A BIG-IP that was read can show which of the two it is.

import { addressToString } from '../../../util/net/address.ts';
import { getLeaseVtepMac, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { isAddressInSubnet, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { hasAddress } from '../../model/bigip/device-state.ts';
import { getTunnelAddress } from '../../model/bigip/objects.ts';
import { type Change, filterDeviceChanges } from '../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { type BigIp, MAC_FROM_DEVICE } from '../../site/site.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import { findPlannedIdleTunnel } from '../bigip/vxlan/planned-idle-tunnel.ts';
import { isTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';
import type { Loss } from './lost-packets.ts';
import { findPossibleTranslation, type PossibleTranslation } from './translated-ip.ts';

/** Returns null unless a lease has the MAC of a BIG-IP's tunnel, and would lose an IPv4 address that may lead there through NAT. */
export function findReplacedTranslation(
  { before, after }: Loss,
  bigip: BigIp,
  observed: ObservedState,
): PossibleTranslation | null {
  const replacesIP =
    after?.lease.object === before.lease.object && after.publicIP !== before.publicIP;
  if (!replacesIP || before.subnet.family !== 4 || bigip.mode !== 'vxlan') return null;

  const tunnelMac = getObservedDevice(observed, bigip.name)?.mac ?? bigip.ipv4.vtepMAC;
  if (tunnelMac === null || before.mac !== tunnelMac) return null;
  return findPossibleTranslation(bigip.name, before.publicIP, observed);
}

/** Returns whether a BIG-IP that was read holds the lease, and will either have left its subnet or be the new destination. */
export function agreesWithBigip(
  loss: Loss,
  bigip: BigIp,
  changes: readonly Change[],
  observed: ObservedState,
): boolean {
  const { name } = bigip;
  const { before, after } = loss;
  const { lease, subnet, mac } = before;
  const device = getObservedDevice(observed, name);
  if (device === null || findReplacedTranslation(loss, bigip, observed) !== null) return false;
  if (!holdsLease(device, lease, changes)) return false;

  const deviceChanges = filterDeviceChanges(changes, name);
  const { selfIps, tunnel } = simulateChanges(device, deviceChanges);
  const staysInSubnet = selfIps.some(({ address }) => isAddressInSubnet(address, subnet));
  if (after === null || tunnel === null) return !staysInSubnet;

  // The engine compares the MAC of a new tunnel before it writes the lease.
  const hasNewMac = after.mac === device.mac || deviceChanges.some(isTunnelCreation);
  const isMacConfirmed =
    hasNewMac && (after.mac === mac || findPlannedIdleTunnel(name, changes, observed) === null);
  const hasTunnelAddress = after.publicIP === getTunnelAddress(tunnel);
  const isNewDestination = isMacConfirmed && (hasTunnelAddress || keepsTranslatedIP(loss, device));
  const leavesSubnet =
    !staysInSubnet && device.selfIps.some(({ address }) => isAddressInSubnet(address, subnet));
  return isNewDestination || leavesSubnet;
}

function holdsLease(device: DeviceState, lease: Lease, changes: readonly Change[]): boolean {
  if (leasePublicIPs(lease).some((ip) => hasAddress(device, addressToString(ip)))) return true;

  const hasLeaseMac = device.mac !== null && device.mac === getLeaseVtepMac(lease);
  // If the lease stays as it is, a device with only its MAC may be a clone of the holder.
  return hasLeaseMac && changes.some(({ object }) => object === lease.object);
}

/** A rollback gives a lease behind NAT the MAC that it reads from the restored tunnel. */
function keepsTranslatedIP({ before, after }: Loss, { selfIps }: DeviceState): boolean {
  if (after?.mac !== MAC_FROM_DEVICE || after.publicIP !== before.publicIP) return false;
  return selfIps.every(({ address }) => stripRouteDomainAndMask(address) !== after.publicIP);
}
