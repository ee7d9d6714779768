import { parseRouteDomain, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import { parseAddress } from '../net/address.ts';
import { resolveDeviceNames } from '../site/route-domain.ts';
import type { RoutedBigIp, Site } from '../site/site.ts';
import { findPublicIpVlan } from '../traffic/routing/connected-networks.ts';
import { ForwardingTable } from '../traffic/routing/forwarding-table.ts';
import { listOwnedRoutes } from '../traffic/site-objects.ts';

/** Lists the VLANs through which a BIG-IP in static-routes mode reaches nodes. The VLAN of the self IP in the site file comes first. */
export function listNodeFacingVlans(
  bigip: RoutedBigIp,
  device: DeviceState,
  site: Site,
): readonly string[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const table = new ForwardingTable(device, routeDomain);
  const routes = listOwnedRoutes(device, site).filter(
    ({ network }) => parseRouteDomain(network) === routeDomain,
  );
  const gateways = new Set(routes.map(({ gateway }) => stripRouteDomainAndMask(gateway ?? '')));
  const gatewayVlans = [...gateways].flatMap((gateway) => {
    const address = parseAddress(gateway);
    const entry = address && table.lookup(address);
    return entry?.kind === 'self-ip' ? entry.object.vlan : [];
  });

  const vlans = new Set([findPublicIpVlan(bigip, device) ?? [], gatewayVlans].flat());
  // Routes through the tunnel are leftovers from VXLAN mode, and the tunnel is not a VLAN.
  return [...vlans].filter((vlan) => vlan !== device.tunnel?.path);
}
