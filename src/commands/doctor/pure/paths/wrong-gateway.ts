import { GatewayFinder, isGatewayAddress } from '../../../../core/plan/bigip/routes/gateways.ts';
import { resolveDeviceNames } from '../../../../core/site/route-domain.ts';
import type { Reachability } from '../../../../core/traffic/routing/reachability.ts';
import { formatRouteNetwork } from '../../../../core/traffic/site-objects.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { addressToString } from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';

/**
 * Says in a clause that the route to a pod subnet has the wrong gateway. Returns null for any other fault, and if the packets follow a
 * route to a different network, in which case the subnet's own route is missing.
 */
export function describeWrongGateway(
  { lease, subnet, missing, viaObjects }: Reachability,
  { bigip, device, cluster }: Traffic,
): string | null {
  if (missing?.reason !== 'wrong-next-hop' && missing?.reason !== 'via-other-node') return null;
  const network = formatRouteNetwork(subnet, resolveDeviceNames(bigip).routeDomain);
  const route = device.routes.find((candidate) => candidate.network === network);
  if (route === undefined || viaObjects.some((path) => path !== route.path)) return null;

  const finder =
    bigip.mode === 'static-routes'
      ? new GatewayFinder(cluster.leases, bigip, cluster.site, device)
      : null;
  const gateway = finder?.findGateway(lease, subnet, null);
  const expected = gateway && isGatewayAddress(gateway) ? addressToString(gateway) : lease.name;
  const { nextHop, owners } = missing;
  const ownerNote = owners.length > 0 ? ` (${truncatedList([...new Set(owners)])})` : '';
  return `the route to ${network} points to ${nextHop}${ownerNote} instead of ${expected}`;
}
