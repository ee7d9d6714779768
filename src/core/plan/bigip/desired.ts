import { formatAddress, type Subnet } from '../../../util/net/address.ts';
import { effectiveVxlanPort } from '../../flannel/compare-config.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { appendRouteDomain, stripMask } from '../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../model/bigip/device-state.ts';
import {
  LOCAL_TRAFFIC_GROUP,
  type Named,
  type SelfIp,
  type Tunnel,
  type VxlanProfile,
} from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { DeviceNames, TunnelBigIp } from '../../site/site.ts';

/** The objects that make a BIG-IP a VTEP in flannel's VXLAN network, as in F5's guide for CIS with flannel. */
export interface DesiredDevice {
  readonly bigip: TunnelBigIp;
  readonly names: DeviceNames;
  readonly profile: Named<VxlanProfile>;
  readonly tunnel: Named<Tunnel>;
  /** Null if the site file sets no `selfIP` for the tunnel. */
  readonly selfIp: Named<SelfIp> | null;
  /** The subnet that the netmask of an existing self IP must cover. Null with CIS, which needs the whole network of `selfIp`. */
  readonly requiredSubnet: Subnet | null;
  /** flannel's IPv4 network. Null if it has none. */
  readonly network: Subnet | null;
}

/** Builds the full path of an object in the BIG-IP's configured partition, such as `/Common/NAME`. */
export function buildPartitionPath({ partition }: DeviceNames, name: string): string {
  return `/${partition}/${name}`;
}

/**
 * Builds the VXLAN profile, tunnel and self IP that a BIG-IP needs.
 *
 * With CIS, the self IP has the mask of flannel's whole network, because a BIG-IP uses ARP entries only for directly connected
 * addresses. Without CIS, packets follow routes, and the self IP has the mask of the BIG-IP's own subnet.
 */
export function buildDesiredDevice(bigip: TunnelBigIp, config: NetworkConfig): DesiredDevice {
  const names = resolveDeviceNames(bigip);
  const { ipv4 } = bigip;
  const tunnelPath = buildPartitionPath(names, names.tunnel);
  const profilePath = buildPartitionPath(names, names.profile);
  const selfIpAddress = ipv4.selfIP && formatAddress(4, ipv4.selfIP.value);
  const prefixLength = bigip.cis ? config.ipv4?.network.length : ipv4.subnet.length;

  return {
    bigip,
    names,
    requiredSubnet: bigip.cis ? null : ipv4.subnet,
    network: config.ipv4?.network ?? null,
    profile: { path: profilePath, port: effectiveVxlanPort(config), flooding: 'none' },
    tunnel: {
      path: tunnelPath,
      key: config.vxlan.vni,
      localAddress: appendRouteDomain(formatAddress(4, ipv4.publicIP.value), names.routeDomain),
      profile: profilePath,
    },
    selfIp:
      selfIpAddress === null || prefixLength === undefined
        ? null
        : {
            path: buildPartitionPath(names, selfIpAddress),
            address: `${appendRouteDomain(selfIpAddress, names.routeDomain)}/${prefixLength}`,
            vlan: tunnelPath,
            allowService: 'none',
            trafficGroup: LOCAL_TRAFFIC_GROUP,
          },
  };
}

/** Finds the self IP on the tunnel that has the desired address. Its name and mask may differ from the desired ones. */
export function findSelfIpOnTunnel(
  desired: SelfIp,
  device: DeviceState,
): Named<SelfIp> | undefined {
  return listTunnelSelfIps(device).find(
    ({ address }) => stripMask(address) === stripMask(desired.address),
  );
}

/** Returns whether two tunnels conflict. A BIG-IP accepts each combination of key and local address only once. */
export function hasSameKeyAndLocalAddress(tunnel: Tunnel, { key, localAddress }: Tunnel): boolean {
  return tunnel.key === key && tunnel.localAddress === localAddress;
}

/** Explains in one sentence why a site file cannot manage an existing tunnel. Returns null if it can. */
export function describeUnmanageableTunnel({ path, profile }: Named<Tunnel>): string | null {
  const [, partition, ...tunnelSegments] = path.split('/');
  const [, profilePartition, ...profileSegments] = profile.split('/');
  const explain = (cause: string) =>
    `flannel-bigip cannot manage the tunnel ${path}, because ${cause}.`;

  if (tunnelSegments.length > 1) return explain('it is in a subfolder');
  if (profileSegments.length > 1) return explain(`its profile ${profile} is in a subfolder`);
  if (profilePartition !== partition)
    return explain(`its profile ${profile} is in another partition`);
  return null;
}

/**
 * Derives the partition, tunnel and profile names with which a site file can manage an existing tunnel.
 *
 * @returns null if the tunnel and its profile are not directly in the same partition
 */
export function deriveNamesFromTunnel(
  existing: Named<Tunnel>,
): Omit<DeviceNames, 'routeDomain'> | null {
  if (describeUnmanageableTunnel(existing) !== null) return null;
  const [, partition = '', tunnel = ''] = existing.path.split('/');
  const [, , profile = ''] = existing.profile.split('/');
  return { partition, tunnel, profile };
}

/** Formats the object names that differ from the current ones as `management` keys, such as `tunnel: overlay, profile: vx`. */
export function formatNameOverrides(desired: Partial<DeviceNames>, current: DeviceNames): string {
  return Object.entries(desired)
    .filter(([key, name]) => name !== current[key as keyof DeviceNames])
    .map(([key, name]) => `${key}: ${name}`)
    .join(', ');
}
