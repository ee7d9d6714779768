// Compares the node to which each route leads before and after a plan. The comparison uses only the BIG-IP's configuration, so it
// also works while the leases or the pools are unreadable.

import { parseBigipSubnet, parseRouteDestination } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { StaticRoute } from '../../model/bigip/objects.ts';
import type { ForwardingEntry } from '../../traffic/routing/forwarding-table.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';

/** A change in where a network's traffic goes: its route is created or deleted, or gets another node or VTEP MAC as its target. */
export interface RouteMove {
  /** The destination in BIG-IP notation. */
  readonly network: string;
  /** The node, router, interface or pool to which the route leads before the plan. Null if the route is missing or drops packets. */
  readonly from: string | null;
  /** Where the route leads after the plan. It equals `from` if only the node's VTEP MAC changes. */
  readonly to: string | null;
  /** True if the network has no route of its own before the plan. */
  readonly isNew: boolean;
}

/** Lists the networks whose route leads somewhere else after a plan. */
export function listRouteMoves(before: DeviceState, after: DeviceState): RouteMove[] {
  const indexTargets = (device: DeviceState) => {
    const resolver = getResolver(device);
    return new Map(device.routes.map((route) => [route.network, resolver.resolveRoute(route)]));
  };
  const oldTargets = indexTargets(before);
  const newTargets = indexTargets(after);

  return [...new Set([...oldTargets.keys(), ...newTargets.keys()])].flatMap((network) => {
    const { target: from = null, vtepMac: oldMac = null } = oldTargets.get(network) ?? {};
    const { target: to = null, vtepMac: newMac = null } = newTargets.get(network) ?? {};
    const changesMac = from !== null && oldMac !== null && newMac !== null && oldMac !== newMac;
    return from === to && !changesMac ? [] : { network, from, to, isNew: !oldTargets.has(network) };
  });
}

/** The networks for which a plan creates a route, grouped by how the BIG-IP forwarded their traffic before. */
interface NewRoutes {
  /** The networks whose new route takes traffic from a less specific route with a different next hop. */
  readonly covered: readonly string[];
  /** The networks in which some addresses matched no static route and no self IP. */
  readonly uncovered: readonly string[];
  /** The networks in which some addresses matched a wider blackhole route. They can also be in one of the other groups. */
  readonly blackholed: readonly string[];
}

export function classifyNewRoutes(
  moves: readonly RouteMove[],
  before: DeviceState,
  routeDomain: number,
): NewRoutes {
  const covered: string[] = [];
  const uncovered: string[] = [];
  const blackholed: string[] = [];
  const creations = moves.filter(({ isNew }) => isNew);
  if (creations.length === 0) return { covered, uncovered, blackholed };

  const resolver = getResolver(before);
  const table = resolver.getTable(routeDomain);
  // No traffic is diverted if the old route drops packets, or leads into the site's own tunnel and so to the same nodes.
  // A missing ARP entry does not prove a drop, because the entries of other partitions are not read.
  const divertsTraffic = (oldRoute: StaticRoute, newTarget: string | null) =>
    !oldRoute.blackhole &&
    ![before.tunnel?.path, newTarget].includes(resolver.resolveRoute(oldRoute).target);
  for (const { network, to } of creations) {
    const subnet = parseBigipSubnet(network);
    const addresses = subnet ? table.sampleAddresses(subnet) : [];
    const entries = addresses.map((address) => table.lookup(address));
    const leadsElsewhere = entries.some(
      (entry) => entry?.kind === 'route' && divertsTraffic(entry.object, to),
    );
    if (leadsElsewhere) covered.push(network);
    else if (entries.includes(undefined)) uncovered.push(network);
    if (subnet && entries.some((entry) => isBlackholeWiderThan(entry, subnet.length)))
      blackholed.push(network);
  }
  return { covered, uncovered, blackholed };
}

function isBlackholeWiderThan(entry: ForwardingEntry | undefined, prefixLength: number): boolean {
  if (entry?.kind !== 'route' || !entry.object.blackhole) return false;
  const destination = parseRouteDestination(entry.object.network);
  return destination !== null && destination.length < prefixLength;
}
