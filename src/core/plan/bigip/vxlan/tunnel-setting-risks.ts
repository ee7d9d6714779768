// A tunnel carries traffic only if it has the UDP port and the VNI of the nodes. A run that changes only a BIG-IP takes both from the
// site file, so they are compared with flannel's own network config here.

import { effectiveVxlanPort } from '../../../flannel/compare-config.ts';
import { isVxlan, type NetworkConfig } from '../../../flannel/network-config.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { PoolMember } from '../../../model/bigip/objects.ts';
import { type Change, type DeviceChange, filterDeviceChanges } from '../../../model/change.ts';
import { getReadValue } from '../../../model/reading.ts';
import type { Risk } from '../../../model/risk.ts';
import type { ObservedState } from '../../../model/state.ts';
import { isUntested } from '../../../traffic/member-state.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import { parseFlannelConfig } from '../../nodes/cluster-checks.ts';
import { simulateChanges } from '../simulate.ts';

/** Reports each tunnel that the changes give a port or VNI that flannel does not have, or an unverified port while the tunnel may be in use. */
export function assessTunnelSettings(changes: readonly Change[], observed: ObservedState): Risk[] {
  const { etcd, flannelConfig, bigips } = observed;
  // A change of the network config has its own risk.
  if (changes.some(({ kind }) => kind === 'config')) return [];
  const storedConfig = etcd.state === 'read' ? etcd.value.keys.config : null;

  return [...bigips].flatMap(([name, result]) => {
    const deviceChanges = filterDeviceChanges(changes, name).filter(
      ({ target }) => target === 'tunnel' || target === 'profile',
    );
    if (result.state !== 'read' || deviceChanges.length === 0) return [];

    // A plan rejects the values that differ from flannel's ConfigMap.
    const isComparedWithConfigMap = parseFlannelConfig(getReadValue(flannelConfig)) !== null;
    if (storedConfig === null && isComparedWithConfigMap) return [];

    const messages = storedConfig
      ? describeMismatches(name, result.value.device, deviceChanges, storedConfig)
      : describeUnverifiedPort(name, result.value.device, deviceChanges);
    return messages.map(
      (message): Risk => ({ id: 'tunnel-settings-change', place: name, objects: [], message }),
    );
  });
}

/** A wrong value that the tunnel has already is not reported, because the plan then interrupts nothing. */
function describeMismatches(
  name: string,
  device: DeviceState,
  changes: readonly DeviceChange[],
  config: NetworkConfig,
): string[] {
  if (!isVxlan(config)) return [];
  const expected = { 'UDP port': effectiveVxlanPort(config), VNI: config.vxlan.vni };
  return listTunnelSettings(device, changes)
    .filter(
      ({ label, before, after }) =>
        after !== undefined && after !== before && after !== expected[label],
    )
    .map(
      ({ label, after }) =>
        `The tunnel on ${name} would use ${label} ${after}, but the network config in etcd has ${expected[label]}. The tunnel would carry no traffic to nodes that use ${label} ${expected[label]}.`,
    );
}

/** Without flannel's config, unmonitored members count as using the current port. `member-path-risks.ts` protects those that are up. */
function describeUnverifiedPort(
  name: string,
  device: DeviceState,
  changes: readonly DeviceChange[],
): string[] {
  const oldPort = findTunnelPort(device, []);
  const newPort = findTunnelPort(device, changes);
  if (oldPort === undefined || newPort === undefined || oldPort === newPort) return [];

  const mayBeInUse = device.members.some(
    (member) => isUntested(member) && isBehindTunnel(member, device),
  );
  if (!mayBeInUse) return [];
  return [
    `The tunnel on ${name} would change from UDP port ${oldPort} to ${newPort}, although pool members may be using it. flannel's network config was not read. If the nodes still use port ${oldPort}, their pods become unreachable.`,
  ];
}

/** A value that a tunnel must share with the nodes. It is undefined if there is no tunnel, or if the tunnel's profile is unknown. */
interface TunnelSetting {
  readonly label: 'UDP port' | 'VNI';
  readonly before: number | undefined;
  readonly after: number | undefined;
}

/** Lists the tunnel's port and VNI before and after the changes. */
export function listTunnelSettings(
  device: DeviceState,
  changes: readonly DeviceChange[],
): TunnelSetting[] {
  return [
    {
      label: 'UDP port',
      before: findTunnelPort(device, []),
      after: findTunnelPort(device, changes),
    },
    {
      label: 'VNI',
      before: device.tunnel?.key,
      after: simulateChanges(device, changes).tunnel?.key,
    },
  ];
}

/** Returns whether the BIG-IP sends a member's packets into the site's tunnel. */
export function isBehindTunnel({ address }: PoolMember, device: DeviceState): boolean {
  return getResolver(device).resolveAddress(address)?.isInTunnel ?? false;
}

/** Returns the port of the profile that the tunnel uses after the changes. That need not be the profile that the site file names. */
export function findTunnelPort(
  device: DeviceState,
  changes: readonly DeviceChange[],
): number | undefined {
  const profilePath = simulateChanges(device, changes).tunnel?.profile;
  if (profilePath === undefined) return undefined;
  const knownProfiles = [device.profile, device.tunnelProfile];
  const profile = knownProfiles.find((candidate) => candidate?.path === profilePath) ?? null;
  const profileChanges = changes.filter(({ object }) => object === profilePath);
  return simulateChanges({ ...device, profile }, profileChanges).profile?.port;
}
