// The units of an HA pair can share a tunnel address that is a floating self IP. Each unit's tunnel can have its own MAC, but only the
// active unit receives the packets for that address. The tunnel of the other unit is idle, and does not confirm a new MAC for a lease.

import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { type Change, filterDeviceChanges } from '../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { hasFloatingTunnel } from '../../traffic/routing/floating-addresses.ts';
import { simulateChanges } from '../bigip/simulate.ts';

const INACTIVE_STATES = ['standby', 'offline', 'forced-offline'];

export interface IdleTunnel {
  /** Says why the tunnel confirms no MAC. */
  readonly cause: string;
  readonly fix: string;
}

/** Describes a BIG-IP's tunnel if it is idle before or after the changes. Returns null otherwise, or if the BIG-IP was not read. */
export function findIdleTunnel(
  name: string,
  changes: readonly Change[],
  observed: ObservedState,
): IdleTunnel | null {
  const device = getObservedDevice(observed, name);
  if (device === null || !INACTIVE_STATES.includes(device.failoverState ?? '')) return null;

  const plannedDevice = simulateChanges(device, filterDeviceChanges(changes, name));
  const tunnel = [device, plannedDevice].find(hasFloatingTunnel)?.tunnel;
  if (!tunnel) return null;

  const address = stripRouteDomainAndMask(tunnel.localAddress);
  return {
    cause: `${name} is ${device.failoverState}, and its tunnel's address ${address} is a floating self IP. The active unit receives the packets for that address, and its tunnel may have another MAC.`,
    fix: `Check which MAC the active unit's tunnel has. To read it from there, set management.url of ${name} to the active unit.`,
  };
}
