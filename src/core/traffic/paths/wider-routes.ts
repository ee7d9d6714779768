// A "wider route" is a route that the site does not own and that covers more than one pod subnet: a route to a cloud gateway, a
// route into the tunnel of a CNI plugin, or the default route. The BIG-IP's configuration does not show whether such a route
// leads to the pods. Only the monitors of the pool members behind it do.

import { groupBy } from '../../../util/group-by.ts';
import {
  type Address,
  clearHostBits,
  formatSubnet,
  parseAddress,
  type Subnet,
} from '../../../util/net/address.ts';
import { once } from '../../../util/once.ts';
import type { Lease } from '../../flannel/lease.ts';
import { parseRouteDestination, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { type DeviceState, scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import type { Named, PoolMember, StaticRoute } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { groupMembersBySubnet } from '../members-by-subnet.ts';
import { getResolver } from '../routing/resolver.ts';
import { listOwnedRoutes } from '../site-objects.ts';

/** A pod subnet to which a BIG-IP currently forwards packets through a wider route. */
export interface CoveredSubnet {
  readonly lease: Lease;
  readonly subnet: Subnet;
  readonly route: Named<StaticRoute>;
  /** An address in `subnet` whose traffic follows `route`. More-specific routes may match other parts of the subnet. */
  readonly address: Address;
  /** The pool members in `subnet` whose traffic follows `route`. */
  readonly members: readonly PoolMember[];
}

/** Finds the pod subnets that a BIG-IP reaches by another owner's route to a larger network, such as the default route. */
export function findSubnetsBehindWiderRoutes(
  leases: readonly Lease[],
  device: DeviceState,
  bigip: BigIp,
  site: Site,
): readonly CoveredSubnet[] {
  const ownedRoutes = new Set(listOwnedRoutes(device, site));
  // In VXLAN mode, a route into the site's own tunnel is part of the desired path.
  const usesSiteTunnel = (route: StaticRoute) =>
    bigip.mode === 'vxlan' && device.tunnel !== null && route.interface === device.tunnel.path;
  const foreignRoutes = new Set(
    device.routes.filter(
      (route) => !ownedRoutes.has(route) && !route.blackhole && !usesSiteTunnel(route),
    ),
  );
  if (foreignRoutes.size === 0) return [];

  const { routeDomain } = resolveDeviceNames(bigip);
  const table = getResolver(device).getTable(routeDomain);
  const findWiderRoute = (address: Address, subnet: Subnet) => {
    const entry = table.lookup(address);
    if (entry?.kind !== 'route' || !foreignRoutes.has(entry.object)) return null;
    const destination = parseRouteDestination(entry.object.network);
    return destination !== null && destination.length < subnet.length ? entry.object : null;
  };
  const getMembersBySubnet = once(() =>
    indexMembersByPodSubnet(scopeToRouteDomain(device, routeDomain).members, leases),
  );

  return leases.flatMap((lease) =>
    lease.subnets.map(clearHostBits).flatMap((subnet) => {
      const address = table.sampleAddresses(subnet).find((part) => findWiderRoute(part, subnet));
      const route = address && findWiderRoute(address, subnet);
      if (!address || !route) return [];
      const members = (getMembersBySubnet().get(formatSubnet(subnet)) ?? []).filter((member) => {
        const memberAddress = parseAddress(stripRouteDomainAndMask(member.address));
        return memberAddress !== null && findWiderRoute(memberAddress, subnet) === route;
      });
      return { lease, subnet, route, address, members };
    }),
  );
}

/**
 * Lists the members in each pod subnet, by its CIDR notation. If one node's subnet contains another's, a route to either one would
 * divert the members of the smaller subnet. Each prefix length is therefore grouped separately.
 */
function indexMembersByPodSubnet(members: readonly PoolMember[], leases: readonly Lease[]) {
  const subnets = leases.flatMap((lease) => lease.subnets.map(clearHostBits));
  const groups = [...groupBy(subnets, ({ length }) => length).values()].flatMap((sameSize) => [
    ...groupMembersBySubnet(members, sameSize, (subnet) => subnet),
  ]);
  return new Map(groups.map(([subnet, group]) => [formatSubnet(subnet), group]));
}
