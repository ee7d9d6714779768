// Words the reasons why a BIG-IP's tunnel contradicts the site file. They are the same for a lease in etcd and for a Node.

import { type Advice, advise, citeCommand } from '../../../core/model/advice.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { getTunnelAddress } from '../../../core/model/bigip/objects.ts';
import type { ActiveCondition } from '../../../core/model/watch-status.ts';
import type { TunnelBigIp } from '../../../core/site/site.ts';
import { addressToString } from '../../../util/net/address.ts';

/** The reason why a change must not be made automatically, and how the user can proceed. */
export interface Blocker extends Pick<ActiveCondition, 'withheld'> {
  readonly objection: string;
  readonly fix?: Advice | undefined;
}

export const RUN_APPLY_FIX = advise`Run ${citeCommand('apply')}.`;

export const APPLY_OR_CORRECT_FIX = advise`Run ${citeCommand('apply')} if the site file that watch reads is right. Otherwise, correct that file.`;

export const TUNNEL_ADDRESS = "The tunnel's local address";

/** Describes how a BIG-IP's tunnel differs from the public IP or MAC in the site file, or returns null. */
export function findTunnelMismatch(
  { name, ipv4 }: TunnelBigIp,
  { tunnel, mac }: DeviceState,
): Blocker | null {
  if (tunnel === null) return { objection: `${name} has no VXLAN tunnel.`, fix: RUN_APPLY_FIX };

  const tunnelAddress = getTunnelAddress(tunnel);
  const publicIP = addressToString(ipv4.publicIP);
  if (tunnelAddress !== publicIP) return describeMismatch(TUNNEL_ADDRESS, tunnelAddress, publicIP);
  if (mac === null || ipv4.vtepMAC === null || mac === ipv4.vtepMAC) return null;
  return describeMismatch("The tunnel's MAC", mac, ipv4.vtepMAC);
}

/** @param subject names the current value, such as `The tunnel's MAC` */
export function describeMismatch(subject: string, current: string, desired: string): Blocker {
  return {
    objection: `${subject} is ${current}, but the site file specifies ${desired}.`,
    fix: APPLY_OR_CORRECT_FIX,
  };
}
