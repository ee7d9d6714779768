// A BIG-IP's configuration does not show whether a wider route (such as a /16 to a router) reaches the pods, nor which routes a
// routing protocol has supplied. Pool monitors do: a member that is up proves that a path to its subnet exists.

import type { Lease } from '../../flannel/lease.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import {
  type DeviceState,
  listRoutingProtocols,
  scopeToRouteDomain,
} from '../../model/bigip/device-state.ts';
import { clearHostBits, formatSubnet, type Subnet } from '../../net/address.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import {
  type ForwardingEntry,
  ForwardingTable,
  isDefaultEntry,
} from '../../traffic/forwarding-table.ts';
import { groupBy } from '../../util/group-by.ts';
import {
  findSubnetsBehindWiderRoutes,
  selectWorkingWiderRoutes,
  type WorkingRoutes,
} from './wider-routes.ts';

/** The wider routes and routing protocols that are known to reach pod subnets, because pool members behind them are up. */
export interface ProvenPaths {
  readonly widerRoutes: WorkingRoutes;
  /** The routing protocols, such as BGP, through which the BIG-IP reaches each pod subnet. The keys are in CIDR notation. */
  readonly protocolsBySubnet: ReadonlyMap<string, readonly string[]>;
}

/** @param device the observed state, not a simulated one, because monitor results are valid only for the real routes */
export function findPathsProvenByMonitors(
  leases: readonly Lease[],
  device: DeviceState,
  bigip: BigIp,
  site: Site,
): ProvenPaths {
  return {
    widerRoutes: selectWorkingWiderRoutes(
      findSubnetsBehindWiderRoutes(leases, device, bigip, site),
    ),
    protocolsBySubnet: findDynamicallyRoutedSubnets(leases, device, bigip),
  };
}

/** Returns whether an address matches no static route other than the default route, so that a route from BGP or OSPF would win. */
export function wouldLearnedRouteTakePrecedence(entry: ForwardingEntry | undefined): boolean {
  return entry === undefined || isDefaultEntry(entry);
}

/**
 * Finds the pod subnets that the BIG-IP reaches through a routing protocol. If a pool member is up in one subnet that has no static
 * route, all such subnets of that address family count, except for those whose monitored members are all down.
 */
function findDynamicallyRoutedSubnets(
  leases: readonly Lease[],
  device: DeviceState,
  bigip: BigIp,
): ProvenPaths['protocolsBySubnet'] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const protocols = listRoutingProtocols(device, routeDomain) ?? [];
  if (protocols.length === 0) return new Map();

  const table = new ForwardingTable(device, routeDomain);
  const hasNoStaticRoute = (subnet: Subnet) =>
    table
      .sampleAddresses(subnet)
      .every((address) => wouldLearnedRouteTakePrecedence(table.lookup(address)));
  const candidates = leases
    .flatMap(({ subnets }) => subnets.map(clearHostBits))
    .filter(hasNoStaticRoute)
    .map((subnet) => ({ subnet, subnets: [subnet] }));

  const findCandidate = createLeaseLookupByAddress(candidates);
  const { members } = scopeToRouteDomain(device, routeDomain);
  const membersByCandidate = groupBy(members, ({ address }) => findCandidate(address));
  const hasMember = (candidate: (typeof candidates)[number], state: 'up' | 'down') =>
    membersByCandidate.get(candidate)?.some(({ monitored }) => monitored === state) ?? false;

  const provenFamilies = new Set(
    candidates.filter((candidate) => hasMember(candidate, 'up')).map(({ subnet }) => subnet.family),
  );
  return new Map(
    candidates
      .filter(({ subnet }) => provenFamilies.has(subnet.family))
      .filter((candidate) => hasMember(candidate, 'up') || !hasMember(candidate, 'down'))
      .map(({ subnet }) => [formatSubnet(subnet), protocols]),
  );
}
