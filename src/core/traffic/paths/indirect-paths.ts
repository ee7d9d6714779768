// A BIG-IP's configuration does not show whether a wider route (such as a /16 to a router) reaches the pods, nor which routes a
// routing protocol has supplied. Pool monitors do: a member that is up proves that a path to its subnet exists.

import {
  clearHostBits,
  type Family,
  formatSubnet,
  type Subnet,
} from '../../../util/net/address.ts';
import type { Lease } from '../../flannel/lease.ts';
import {
  type DeviceState,
  listRoutingProtocols,
  scopeToRouteDomain,
} from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { isMarkedDown, isMarkedUp } from '../member-state.ts';
import { groupMembersBySubnet } from '../members-by-subnet.ts';
import { wouldLearnedRouteTakePrecedence } from '../routing/forwarding-table.ts';
import type { IndirectPath } from '../routing/reachability.ts';
import { getResolver } from '../routing/resolver.ts';
import { findSubnetsBehindWiderRoutes } from './wider-routes.ts';

/** A pod subnet without a route of its own, with the path that may carry its traffic. */
interface Candidate {
  readonly subnet: Subnet;
  /** Subnets with the same carrier share one path: the full path of a wider route, or an address family for routing protocols. */
  readonly carrier: string | Family;
  readonly path: IndirectPath;
  readonly members: readonly PoolMember[];
}

/**
 * Finds the pod subnets that a wider route or a routing protocol is known to reach. If a member behind such a path is up, the path is
 * assumed to work for every subnet that it covers, except for a subnet whose monitored members are all down.
 *
 * @param device the observed state, not a simulated one, because monitor results are valid only for the real routes
 * @returns the paths by pod subnet, in CIDR notation
 */
export function findIndirectPaths(
  leases: readonly Lease[],
  device: DeviceState,
  bigip: BigIp,
  site: Site,
): ReadonlyMap<string, IndirectPath> {
  if (!device.members.some(isMarkedUp)) return new Map();

  const candidates: Candidate[] = [
    ...findSubnetsBehindWiderRoutes(leases, device, bigip, site).map(
      ({ subnet, route, members }) => ({
        subnet,
        carrier: route.path,
        path: { widerRoute: route },
        members,
      }),
    ),
    // These come last, because a learned route takes precedence over the default route.
    ...listSubnetsLeftToRoutingProtocols(leases, device, bigip),
  ];
  const provenCarriers = new Set(
    candidates.filter(({ members }) => members.some(isMarkedUp)).map(({ carrier }) => carrier),
  );
  return new Map(
    candidates
      .filter(({ carrier }) => provenCarriers.has(carrier))
      .filter(({ members }) => members.some(isMarkedUp) || !members.some(isMarkedDown))
      .map(({ subnet, path }) => [formatSubnet(subnet), path]),
  );
}

function listSubnetsLeftToRoutingProtocols(
  leases: readonly Lease[],
  device: DeviceState,
  bigip: BigIp,
): Candidate[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const routingProtocols = listRoutingProtocols(device, routeDomain) ?? [];
  if (routingProtocols.length === 0) return [];

  const table = getResolver(device).getTable(routeDomain);
  const hasNoStaticRoute = (subnet: Subnet) =>
    table
      .sampleAddresses(subnet)
      .every((address) => wouldLearnedRouteTakePrecedence(table.lookup(address)));
  const subnets = leases
    .flatMap((lease) => lease.subnets.map(clearHostBits))
    .filter(hasNoStaticRoute);

  const { members } = scopeToRouteDomain(device, routeDomain);
  const membersBySubnet = groupMembersBySubnet(members, subnets, (subnet) => subnet);
  return subnets.map((subnet) => ({
    subnet,
    carrier: subnet.family,
    path: { routingProtocols },
    members: membersBySubnet.get(subnet) ?? [],
  }));
}
