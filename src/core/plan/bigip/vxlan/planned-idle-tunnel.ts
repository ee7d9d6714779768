import { type Change, filterDeviceChanges } from '../../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import { describeIdleTunnel, type IdleTunnel } from '../../../traffic/routing/idle-tunnel.ts';
import { simulateChanges } from '../simulate.ts';

/** Describes a BIG-IP's tunnel if it is idle after the changes. The engine reads the MAC of a tunnel that it creates, even if that is idle. */
export function findPlannedIdleTunnel(
  name: string,
  changes: readonly Change[],
  observed: ObservedState,
): IdleTunnel | null {
  const device = getObservedDevice(observed, name);
  const plannedDevice = device && simulateChanges(device, filterDeviceChanges(changes, name));
  return describeIdleTunnel(name, plannedDevice);
}
