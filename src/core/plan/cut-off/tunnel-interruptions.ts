import { effectiveVxlanPort } from '../../flannel/compare-config.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { type Change, type DeviceChange, filterDeviceChanges } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import { isTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';

/** Warns about each existing tunnel that the changes recreate, or move to another UDP port. */
export function checkTunnelInterruptions(
  changes: readonly Change[],
  observed: ObservedState,
): Finding[] {
  const storedConfig = observed.etcd.state === 'read' ? observed.etcd.value.keys.config : null;
  const storedPort = storedConfig && effectiveVxlanPort(storedConfig);

  return [...observed.bigips.keys()].flatMap((name) => {
    const device = getObservedDevice(observed, name);
    if (!device?.tunnel) return [];

    const deviceChanges = filterDeviceChanges(changes, name);
    const oldPort = findTunnelPort(device, []);
    const newPort = findTunnelPort(device, deviceChanges);
    const changesPort = oldPort !== undefined && newPort !== undefined && oldPort !== newPort;
    // A tunnel that gets the port of the network config in etcd is being repaired.
    const isRepair = newPort === storedPort;
    const sentences = [
      deviceChanges.some(isTunnelCreation) &&
        `The tunnel on ${name} would be recreated. Any traffic through the tunnel is interrupted until the nodes send to the new tunnel, and the BIG-IP has its FDB records again.`,
      changesPort &&
        !isRepair &&
        `The tunnel on ${name} would change from UDP port ${oldPort} to ${newPort}. For each node that still uses port ${oldPort}, traffic through the tunnel is interrupted.`,
    ].filter(Boolean);
    if (sentences.length === 0) return [];
    return {
      ...liveWarning('tunnel-interrupted', device.tunnel.path, sentences.join(' ')),
      place: name,
    };
  });
}

/** Returns the port of the profile that the tunnel uses after the changes. That need not be the profile that the site file names. */
function findTunnelPort(device: DeviceState, changes: readonly DeviceChange[]): number | undefined {
  const profilePath = simulateChanges(device, changes).tunnel?.profile;
  const knownProfiles = [device.profile, device.tunnelProfile];
  const profile = knownProfiles.find((candidate) => candidate?.path === profilePath) ?? null;
  const profileChanges = changes.filter(({ object }) => object === profilePath);
  return simulateChanges({ ...device, profile }, profileChanges).profile?.port;
}
