import type { Lease } from '../../../core/flannel/lease.ts';
import { listServedSubnets } from '../../../core/leases/leases.ts';
import {
  parseRouteDestination,
  stripRouteDomainAndMask,
} from '../../../core/model/bigip/addresses.ts';
import type { StaticRoute } from '../../../core/model/bigip/objects.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { getObservedDevice } from '../../../core/model/state.ts';
import { GatewayFinder, isGatewayAddress } from '../../../core/plan/bigip/routes/gateways.ts';
import { viewCluster } from '../../../core/plan/nodes/node-reservations.ts';
import { type RoutedBigIp, routedBigips, type Site } from '../../../core/site/site.ts';
import type { ClusterView } from '../../../core/traffic/cluster-view.ts';
import type { PathState } from '../../../core/traffic/paths/path-state.ts';
import { listPeerRouteFamilies } from '../../../core/traffic/paths/route-doubts.ts';
import { isReached } from '../../../core/traffic/routing/reachability.ts';
import { Traffic } from '../../../core/traffic/traffic.ts';
import { groupBy } from '../../../util/group-by.ts';
import {
  addressToString,
  formatSubnet,
  parseAddress,
  type Subnet,
} from '../../../util/net/address.ts';
import type { ListedLease } from './lease-list.ts';

/** The route from one BIG-IP to one pod subnet, as in the JSON output of `list`. */
export interface ListedRoute {
  readonly bigip: string;
  readonly subnet: string;
  /** The gateway, interface or pool of the route in use. Null if there is none, or the BIG-IP was not read. */
  readonly nextHop: string | null;
  /** The node address that `apply` would use as the gateway. Null if none can be chosen. */
  readonly expectedNextHop: string | null;
  /** The state of the path in the traffic model. `wrong` and `missing` describe a route that does not lead to the node. */
  readonly state: 'reachable' | 'routed' | 'down' | 'wrong' | 'missing' | 'unknown';
}

export interface RoutedLease extends ListedLease {
  /** Absent if no BIG-IP of the site uses static routes. */
  readonly routes?: readonly ListedRoute[];
}

interface CurrentRoute extends Pick<ListedRoute, 'nextHop' | 'state'> {
  readonly lease: Lease;
  readonly subnet: Subnet;
}

const LISTED_STATES: Readonly<Record<PathState, ListedRoute['state']>> = {
  verified: 'reachable',
  routed: 'routed',
  down: 'down',
  unknown: 'unknown',
};

const UNKNOWN_NETWORKING = { selfIps: [], routes: [], tunnel: null, otherTunnels: [] };

/** Adds the routes of each BIG-IP in static-routes mode to the rows of `list`. */
export function addRoutesToRows(
  rows: readonly ListedLease[],
  observed: ObservedState,
  site: Site,
): readonly RoutedLease[] {
  const cluster = viewCluster(observed, site);
  const routes = routedBigips(site).flatMap((bigip) => listRoutes(cluster, observed, bigip));

  // Two Nodes may have the same subnet, so the routes are indexed by both lease and subnet.
  const routesByKey = groupBy(routes, ({ lease, route }) => `${lease.object} ${route.subnet}`);
  return rows.map((row) => {
    // The key of a row starts with the lease's etcd key or Node name.
    const [leaseObject] = row.key.split(' ');
    const rowRoutes = [row.subnet, row.ipv6Subnet].flatMap(
      (subnet) => routesByKey.get(`${leaseObject} ${subnet}`) ?? [],
    );
    return { ...row, routes: rowRoutes.map(({ route }) => route) };
  });
}

function listRoutes(
  cluster: ClusterView,
  observed: ObservedState,
  bigip: RoutedBigIp,
): { readonly lease: Lease; readonly route: ListedRoute }[] {
  const { leases, site } = cluster;
  const device = getObservedDevice(observed, bigip.name);
  const currentRoutes: readonly CurrentRoute[] = device
    ? renderPaths(
        new Traffic(bigip, device, cluster, {
          peerRouteFamilies: listPeerRouteFamilies(device, cluster, observed),
        }),
      )
    : listServedSubnets(leases, bigip).map((served) => ({
        ...served,
        nextHop: null,
        state: 'unknown',
      }));

  const finder = new GatewayFinder(leases, bigip, site, device ?? UNKNOWN_NETWORKING);
  return currentRoutes.map(({ lease, subnet, nextHop, state }) => {
    const gateway = finder.findGateway(lease, subnet, parseAddress(nextHop ?? ''));
    const expectedNextHop = gateway && isGatewayAddress(gateway) ? addressToString(gateway) : null;
    return {
      lease,
      route: { bigip: bigip.name, subnet: formatSubnet(subnet), nextHop, expectedNextHop, state },
    };
  });
}

function renderPaths({ device, paths }: Traffic): CurrentRoute[] {
  const routesByPath = new Map(device.routes.map((route) => [route.path, route]));

  return paths.map((path): CurrentRoute => {
    const { lease, subnet, viaObjects } = path;
    const usedRoutes = viaObjects.flatMap((object) => routesByPath.get(object) ?? []);
    if (isReached(path))
      return {
        lease,
        subnet,
        nextHop: describeNextHop(usedRoutes[0]),
        state: LISTED_STATES[path.state],
      };

    // If several routes match the subnet, the most specific one is shown, because it takes precedence.
    const [mostSpecificRoute] = usedRoutes
      .filter((route) => getPrefixLength(route) >= subnet.length)
      .sort((a, b) => getPrefixLength(b) - getPrefixLength(a));
    const state = mostSpecificRoute ? 'wrong' : 'missing';
    return { lease, subnet, nextHop: describeNextHop(mostSpecificRoute), state };
  });
}

function getPrefixLength({ network }: StaticRoute): number {
  return parseRouteDestination(network)?.length ?? 0;
}

function describeNextHop(route: StaticRoute | undefined): string | null {
  if (route?.gateway) return stripRouteDomainAndMask(route.gateway);
  return route?.interface ?? route?.pool ?? null;
}
