import { stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import {
  getTunnelAddress,
  type Named,
  type SelfIp,
  sortFloatingLast,
  type Tunnel,
} from '../../../core/model/bigip/objects.ts';
import { deriveNamesFromTunnel } from '../../../core/plan/bigip/desired.ts';
import { listSitesWithRoutes } from '../../../core/plan/bigip/routes/name-collisions.ts';
import type { DiscoveredBigip, DiscoveredTunnel } from './answers.ts';

/** The part of `DiscoveredBigip` that can only be read with credentials. */
export type DeviceDetails = Omit<DiscoveredBigip, 'fingerprint'>;

/**
 * Extracts the values that `init` can suggest from a BIG-IP's objects.
 *
 * @param getTunnelNames returns a tunnel's partition, name and profile, or null to omit the tunnel; the default omits tunnels
 *   that a site file cannot manage
 */
export function extractDeviceDetails(
  device: DeviceState,
  getTunnelNames: (
    tunnel: Named<Tunnel>,
  ) => DiscoveredTunnel['names'] | null = deriveNamesFromTunnel,
): DeviceDetails {
  const { otherTunnels, hostname, peers } = device;
  const tunnels = device.tunnel ? [device.tunnel, ...otherTunnels] : otherTunnels;
  const tunnelPaths = tunnels.map((tunnel) => tunnel.path);
  // Floating self IPs are sorted last, because both devices of an HA pair share them.
  const selfIps = sortFloatingLast(device.selfIps);
  const underlaySelfIps = selfIps.filter(({ vlan }) => !tunnelPaths.includes(vlan));
  return {
    device,
    selfIps: underlaySelfIps.map(({ address }) => address),
    tunnels: tunnels.flatMap((tunnel) => {
      const names = getTunnelNames(tunnel);
      return names === null ? [] : [toDiscoveredTunnel(tunnel, names, selfIps)];
    }),
    hostname,
    peers,
    sites: listSitesWithRoutes(device),
  };
}

function toDiscoveredTunnel(
  tunnel: Named<Tunnel>,
  names: DiscoveredTunnel['names'],
  selfIps: readonly SelfIp[],
): DiscoveredTunnel {
  const [, routeDomain] = /%(\d+)/.exec(tunnel.localAddress) ?? [];
  const ipv4SelfIps = selfIps.filter(
    ({ vlan, address }) => vlan === tunnel.path && !address.includes(':'),
  );
  return {
    names: routeDomain === undefined ? names : { ...names, routeDomain: Number(routeDomain) },
    publicIP: getTunnelAddress(tunnel),
    selfIPs: ipv4SelfIps.map(({ address }) => stripRouteDomainAndMask(address)),
  };
}
