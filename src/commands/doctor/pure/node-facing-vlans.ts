import { parseRouteDomain, stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { resolveDeviceNames } from '../../../core/site/route-domain.ts';
import type { RoutedBigIp, Site } from '../../../core/site/site.ts';
import { findPublicIpVlan } from '../../../core/traffic/routing/connected-networks.ts';
import { getResolver } from '../../../core/traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../../core/traffic/site-objects.ts';
import { parseAddress } from '../../../util/net/address.ts';

/** Lists the VLANs through which a BIG-IP in static-routes mode reaches nodes. The VLAN of the self IP in the site file comes first. */
export function listNodeFacingVlans(
  bigip: RoutedBigIp,
  device: DeviceState,
  site: Site,
): readonly string[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const table = getResolver(device).getTable(routeDomain);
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
