// A tunnel whose local address is not a self IP receives no packets. That is only a warning while it concerns just the site file, or
// while a monitor contradicts it.

import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { type Finding, isBlocking, toOutageError } from '../../../model/finding.ts';
import { isMarkedUp } from '../../../traffic/member-state.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import type { DevicePlanInput } from '../../options.ts';

const RULE = 'local-address-no-self-ip';

/** Turns the warning about a tunnel's local address into an error if the plan leaves the tunnel at that address. */
export function reportDeadTunnel(
  findings: readonly Finding[],
  { bigip, device, unreadPools, outageRules }: DevicePlanInput,
  plannedDevice: DeviceState,
): readonly Finding[] {
  if (bigip.mode !== 'vxlan' || !outageRules.includes(RULE)) return findings;

  // A blocking error means that nothing is written, so the tunnel stays as it is.
  const { tunnel } = findings.some(isBlocking) ? device : plannedDevice;
  const warning = findings.find(({ rule }) => rule === RULE);
  if (tunnel === null || warning?.object !== tunnel.localAddress) return findings;

  // Monitors say nothing about an address that the tunnel does not have yet.
  const hasAddressNow = device.tunnel?.localAddress === tunnel.localAddress;
  const mayWork = hasAddressNow && (unreadPools !== undefined || hasMemberUpThroughTunnel(device));
  if (mayWork) return findings;
  return findings.map((finding) => (finding === warning ? toOutageError(finding) : finding));
}

/** Returns whether the findings say that the tunnel of a device receives no packets. */
export function hasDeadTunnel({ tunnel }: DeviceState, findings: readonly Finding[]): boolean {
  return findings.some(
    ({ rule, object, isOutage }) => rule === RULE && isOutage && object === tunnel?.localAddress,
  );
}

function hasMemberUpThroughTunnel(device: DeviceState): boolean {
  const resolver = getResolver(device);
  return device.members
    .filter(isMarkedUp)
    .some(({ address }) => resolver.resolveAddress(address)?.isInTunnel);
}
