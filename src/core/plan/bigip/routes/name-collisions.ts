// The site files of two clusters may use the same site name, which gives their routes the same description on a shared BIG-IP. This
// file keeps one site from deleting the routes of the other.

import { groupBy } from '../../../../util/group-by.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { ArpEntry, Named, StaticRoute } from '../../../model/bigip/objects.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { ObservedState } from '../../../model/state.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import type { Site } from '../../../site/site.ts';
import { isMarkedUp } from '../../../traffic/member-state.ts';
import { groupMembersByNetwork } from '../../../traffic/members-by-subnet.ts';
import { isInSiteNetwork, isStaleRoute } from '../../../traffic/route-subnets.ts';
import { collectClusterNextHops } from '../../../traffic/routing/next-hops.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import {
  collectLeasedNetworks,
  findRouteSite,
  isOwnedArpEntry,
  listOwnedRoutes,
} from '../../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../../options.ts';
import { renderTmshShellCommands } from '../tmsh.ts';
import { getStaleRouteWording } from './route-findings.ts';

/** A site for which a BIG-IP has routes, with the node addresses that those routes use. */
export interface RoutedSite {
  readonly name: string;
  readonly nodes: readonly string[];
}

/** Lists the sites that are named in the descriptions of a BIG-IP's routes. */
export function listSitesWithRoutes(device: DeviceState): readonly RoutedSite[] {
  const routesBySite = groupBy(device.routes, (route) => findRouteSite(route) ?? '');
  const resolver = getResolver(device);
  return [...routesBySite]
    .filter(([name]) => name !== '')
    .map(([name, routes]) => ({
      name,
      nodes: routes.map((route) => resolver.identifyNode(route)),
    }));
}

type CollisionInput = Pick<DevicePlanInput, 'bigip' | 'site' | 'device' | 'leases'>;

/**
 * Protects routes that may belong to another site with the same name. A route is suspect if no node has its subnet, and it either
 * lies outside the cluster CIDR or serves healthy pool members through a gateway that is not a node of this cluster.
 *
 * @returns a copy of the device in which those routes and their ARP entries have no description, so that they are not treated as
 *   this site's, and a warning for each route
 */
export function disownRoutesOfSameNamedSite(
  input: CollisionInput,
  observed: Pick<ObservedState, 'nodes'>,
): { readonly device: DeviceState; readonly findings: readonly Finding[] } {
  const { bigip, site, device, leases } = input;
  const { routeDomain } = resolveDeviceNames(bigip);
  const nodes = filterPodLeases(leases ?? [], site);
  const leasedNetworks = collectLeasedNetworks(nodes, routeDomain);
  const isOutsideCluster = (address: string) => !isInSiteNetwork(address, site, routeDomain);

  const staleRoutes = listOwnedRoutes(device, site).filter((route) =>
    isStaleRoute(route, leasedNetworks),
  );
  const outsideRoutes = staleRoutes.filter(({ network }) => isOutsideCluster(network));
  const insideRoutes = staleRoutes.filter(({ network }) => !isOutsideCluster(network));
  // An empty list of leases may come from the wrong etcd or cluster. Every gateway would then look foreign, so none is checked.
  const routesInUse =
    nodes.length === 0 ? [] : findRoutesServingUnknownNodes(insideRoutes, input, observed);

  const foreignRoutes = new Set([...outsideRoutes, ...routesInUse]);
  const foreignNextHops = new Set([...foreignRoutes].map(({ gateway }) => gateway));
  const routes = device.routes.map((route) =>
    foreignRoutes.has(route) ? { ...route, description: null } : route,
  );
  const arp = device.arp.map((entry) =>
    isOwnedArpEntry(entry, site) &&
    (foreignNextHops.has(entry.ipAddress) || isOutsideCluster(entry.ipAddress))
      ? { ...entry, description: null }
      : entry,
  );

  const isUnchanged =
    foreignRoutes.size === 0 && arp.every((entry, index) => entry === device.arp[index]);
  return {
    device: isUnchanged ? device : { ...device, routes, arp },
    findings: [
      ...reportRoutesOutsideClusterCidr(outsideRoutes, device, site),
      ...routesInUse.map((route) => createRouteInUseWarning(route, site)),
    ],
  };
}

/** Finds the routes that lead to healthy pool members through a node that is not in this cluster. */
function findRoutesServingUnknownNodes(
  routes: readonly Named<StaticRoute>[],
  input: CollisionInput,
  observed: Pick<ObservedState, 'nodes'>,
): readonly Named<StaticRoute>[] {
  if (routes.length === 0) return [];
  const { device } = input;
  const nodeAddresses = collectClusterNextHops(input, observed);
  const resolver = getResolver(device);
  const suspectRoutes = routes.filter((route) => !nodeAddresses.has(resolver.identifyNode(route)));

  const healthyMembers = device.members.filter(isMarkedUp);
  const networksInUse = groupMembersByNetwork(
    healthyMembers,
    suspectRoutes.map(({ network }) => network),
  );
  return suspectRoutes.filter(({ network }) => networksInUse.has(network));
}

function reportRoutesOutsideClusterCidr(
  routes: readonly Named<StaticRoute>[],
  device: DeviceState,
  site: Site,
): Finding[] {
  if (routes.length === 0) return [];
  const resolver = getResolver(device);
  const routesByGateway = groupBy(device.routes, ({ gateway }) => gateway);

  return routes.map((route) => {
    const arpEntry = route.gateway === null ? null : resolver.findArpEntry(route.gateway);
    const isGatewayShared = routesByGateway.get(route.gateway)?.length !== 1;
    const isDeletable = arpEntry !== null && isOwnedArpEntry(arpEntry, site) && !isGatewayShared;
    return createRouteOutsideClusterCidrWarning(route, isDeletable ? arpEntry : null, site);
  });
}

/** @param arpEntry the site's ARP entry that only this route uses. `apply` deletes its FDB record once the entry is gone. */
function createRouteOutsideClusterCidrWarning(
  route: Named<StaticRoute>,
  arpEntry: Named<ArpEntry> | null,
  site: Site,
): Finding {
  const { path, network, gateway } = route;
  const siteName = findRouteSite(route) ?? site.name;
  const message = `The route to ${network} via ${gateway} is outside this site's cluster CIDR or route domain. It is kept, because it may belong to another site named ${siteName}.`;
  const routeDeletion = formatDeleteCommand('route', path);
  const fix = arpEntry
    ? `If there is no such site, delete the route and the ARP entry of its gateway:\n  ${routeDeletion}\n  ${formatDeleteCommand('arp-entry', arpEntry.path)}`
    : `If there is no such site, delete the route:\n  ${routeDeletion}`;
  return liveWarning('route-outside-network', path, message, fix);
}

function createRouteInUseWarning(route: Named<StaticRoute>, site: Site): Finding {
  const { path, network, gateway } = route;
  const { ownerOfSubnet, ifInUse } = getStaleRouteWording(site);
  const siteName = findRouteSite(route) ?? site.name;
  const message = `No ${ownerOfSubnet} ${network}, but pool members in that subnet are up. The route via ${gateway} is kept.`;
  const fix = `${ifInUse} Another cluster may own the route, if its site file also has the name ${siteName}. If the route is no longer needed, delete it:\n  ${formatDeleteCommand('route', path)}`;
  return liveWarning('route-in-use', path, message, fix);
}

function formatDeleteCommand(target: 'route' | 'arp-entry', path: string): string {
  const [command = ''] = renderTmshShellCommands([
    { target, object: path, before: null, after: null },
  ]);
  return command;
}
