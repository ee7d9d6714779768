// The units of an HA pair can share a tunnel address that is a floating self IP. Each unit's tunnel can have its own MAC, but only the
// active unit receives the packets for that address. The tunnel of the other unit is idle, and its MAC says nothing about the lease.

import { type Advice, ifSiteFile } from '../../model/advice.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getTunnelAddress } from '../../model/bigip/objects.ts';
import { hasFloatingTunnel } from './floating-addresses.ts';

const INACTIVE_STATES = ['standby', 'offline', 'forced-offline'];

export type TunnelState = Pick<DeviceState, 'failoverState' | 'selfIps' | 'tunnel'>;

export interface IdleTunnel {
  /** Says why the tunnel's MAC cannot be used. */
  readonly cause: string;
  readonly fix: Advice;
}

export function hasIdleTunnel(device: TunnelState): boolean {
  return INACTIVE_STATES.includes(device.failoverState ?? '') && hasFloatingTunnel(device);
}

/** Returns null unless the BIG-IP was read, and its tunnel is idle. */
export function describeIdleTunnel(name: string, device: TunnelState | null): IdleTunnel | null {
  if (!device?.tunnel || !hasIdleTunnel(device)) return null;

  const address = getTunnelAddress(device.tunnel);
  return {
    cause: `${name} is ${device.failoverState}, and its tunnel's address ${address} is a floating self IP. The active unit receives the packets for that address, and its tunnel may have another MAC.`,
    fix: ifSiteFile(
      `Point management.url of ${name} at the active unit, or set vtepMAC to the MAC of the active unit's tunnel.`,
      'Pass the active unit with --bigip.',
    ),
  };
}
