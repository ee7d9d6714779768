import { effectiveVxlanPort } from '../../flannel/compare-config.ts';
import { stripMask } from '../../model/bigip/addresses.ts';
import { type Change, filterDeviceChanges } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { isTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';
import { findTunnelPort } from '../bigip/vxlan/tunnel-setting-risks.ts';

/** Warns about each existing tunnel that the changes recreate, or move to another UDP port without a risk that says so. */
export function checkTunnelInterruptions(
  changes: readonly Change[],
  observed: ObservedState,
  risks: readonly Risk[],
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
    const hasRisk = risks.some(
      ({ id, place }) => id === 'tunnel-settings-change' && place === name,
    );
    const sentences = [
      deviceChanges.some(isTunnelCreation) &&
        `The tunnel on ${name} would be recreated. Any traffic through the tunnel is interrupted until the nodes send to the new tunnel, and the BIG-IP has its FDB records again.`,
      changesPort &&
        !isRepair &&
        !hasRisk &&
        `The tunnel on ${name} would change from UDP port ${oldPort} to ${newPort}. For each node that still uses port ${oldPort}, traffic through the tunnel is interrupted.`,
    ].filter(Boolean);
    if (sentences.length === 0) return [];
    const warning = liveWarning('tunnel-interrupted', device.tunnel.path, sentences.join(' '));
    return { ...warning, place: name };
  });
}

/**
 * Returns whether a finding says that a recreated tunnel would receive no packets, although the current tunnel has a self IP. With
 * `--replace`, the user has asked only for an interruption.
 */
export function predictsLossAfterReplacement(
  { rule, place = '' }: Finding,
  changes: readonly Change[],
  observed: ObservedState,
): boolean {
  if (rule !== 'local-address-no-self-ip') return false;
  const device = getObservedDevice(observed, place);
  if (!device?.tunnel || !filterDeviceChanges(changes, place).some(isTunnelCreation)) return false;

  const { localAddress } = device.tunnel;
  return device.selfIps.some(({ address }) => stripMask(address) === localAddress);
}
