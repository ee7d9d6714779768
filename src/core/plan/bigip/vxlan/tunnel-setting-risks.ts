// A tunnel carries traffic only if it has the UDP port and the VNI of the nodes. A run that changes only a BIG-IP takes both from the
// site file, so they are compared with flannel's own network config here.

import { parseAddress } from '../../../../util/net/address.ts';
import { effectiveVxlanPort } from '../../../flannel/compare-config.ts';
import { isVxlan, type NetworkConfig } from '../../../flannel/network-config.ts';
import {
  isInSelfIpNetwork,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import type { PoolMember } from '../../../model/bigip/objects.ts';
import { type Change, type DeviceChange, filterDeviceChanges } from '../../../model/change.ts';
import { getReadValue } from '../../../model/reading.ts';
import type { Risk } from '../../../model/risk.ts';
import type { ObservedBigip, ObservedState } from '../../../model/state.ts';
import { mayCarryTraffic } from '../../../traffic/member-state.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import { parseFlannelConfig } from '../../nodes/cluster-checks.ts';
import { simulateChanges } from '../simulate.ts';

/** Reports each tunnel that the changes give a port or VNI that flannel does not have, or another port while the tunnel is in use. */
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
      : describeUnverifiedPort(name, result.value, deviceChanges);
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
  const settings = [
    {
      label: 'UDP port',
      before: findTunnelPort(device, []),
      after: findTunnelPort(device, changes),
      expected: effectiveVxlanPort(config),
    },
    {
      label: 'VNI',
      before: device.tunnel?.key,
      after: simulateChanges(device, changes).tunnel?.key,
      expected: config.vxlan.vni,
    },
  ];
  return settings
    .filter(
      ({ before, after, expected }) =>
        after !== undefined && after !== before && after !== expected,
    )
    .map(
      ({ label, after, expected }) =>
        `The tunnel on ${name} would use ${label} ${after}, but the network config in etcd has ${expected}. The tunnel would carry no traffic to nodes that use ${label} ${expected}.`,
    );
}

/** Without flannel's config, only the pool members can show that the current port works. */
function describeUnverifiedPort(
  name: string,
  { device, unreadPools }: ObservedBigip,
  changes: readonly DeviceChange[],
): string[] {
  const oldPort = findTunnelPort(device, []);
  const newPort = findTunnelPort(device, changes);
  if (oldPort === undefined || newPort === undefined || oldPort === newPort) return [];

  const mayBeInUse =
    unreadPools !== undefined ||
    device.members.some((member) => mayCarryTraffic(member) && isBehindTunnel(member, device));
  if (!mayBeInUse) return [];
  return [
    `The tunnel on ${name} would change from UDP port ${oldPort} to ${newPort}, although pool members may be using it. flannel's network config was not read. If the nodes still use port ${oldPort}, their pods become unreachable.`,
  ];
}

/** Returns whether a self IP of the tunnel has the member in its network, or has the next hop of the member's route there. */
function isBehindTunnel({ address }: PoolMember, device: DeviceState): boolean {
  const memberIp = parseAddress(stripRouteDomainAndMask(address));
  const entry =
    memberIp && getResolver(device).getTable(parseRouteDomain(address)).lookup(memberIp);
  const nextHop = entry?.kind === 'route' ? (entry.object.gateway ?? '') : address;
  return listTunnelSelfIps(device).some((selfIp) => isInSelfIpNetwork(nextHop, selfIp.address));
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
