import { groupBy } from '../../../util/group-by.ts';
import { formatSubnet, parseAddress } from '../../../util/net/address.ts';
import { once } from '../../../util/once.ts';
import { truncatedList } from '../../../util/wording.ts';
import {
  parseBigipSubnet,
  stripRouteDomain,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { Named, StaticRoute } from '../../model/bigip/objects.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { hasAddressFamily } from '../../site/site.ts';
import { mayCarryTraffic } from '../../traffic/member-state.ts';
import { groupMembersByNetwork } from '../../traffic/members-by-subnet.ts';
import { isStaleRoute } from '../../traffic/route-subnets.ts';
import { ForwardingTable } from '../../traffic/routing/forwarding-table.ts';
import type { Reachability } from '../../traffic/routing/reachability.ts';
import {
  collectLeasedNetworks,
  isRouteTaggedFor,
  listOwnedRoutes,
} from '../../traffic/site-objects.ts';
import type { BigipRisk, PlanImpact } from './plan-impact.ts';
import {
  assessRedirectedMembers,
  assessReplacedVtepMacs,
  assessUpMembersLosingRoute,
} from './redirect-risks.ts';
import { getStaleRouteWording } from './routes/route-findings.ts';
import { assessSupersededSubnets, omitSupersededSubnets } from './vxlan/shared-mac-risks.ts';
import {
  assessDeletedFdbRecords,
  assessRedirectedRoutes,
  assessWrongCluster,
} from './wrong-source-risks.ts';

/** Lists each way in which a plan could disrupt traffic from a BIG-IP to pods. */
export function assessRisks(impact: PlanImpact): Risk[] {
  if (impact.before === impact.after) return [];
  return [
    ...assessDeletedFdbRecords(impact),
    ...assessDeletedRoutes(impact),
    ...assessWrongCluster(impact),
    ...assessLostReachability(omitSupersededSubnets(impact)),
    ...assessSupersededSubnets(impact),
    ...assessRedirectedMembers(impact),
    ...assessUpMembersLosingRoute(impact),
    ...assessReplacedVtepMacs(impact),
    ...assessRedirectedRoutes(impact),
  ].map((risk) => ({ ...risk, place: impact.bigip.name }));
}

function assessLostReachability({ bigip, lost }: PlanImpact): BigipRisk[] {
  const { name } = bigip;
  const isInEnabledFamily = ({ subnet }: Reachability) => hasAddressFamily(bigip, subnet.family);
  const listSubnets = (traces: readonly Reachability[]) =>
    traces.map(({ subnet }) => formatSubnet(subnet));
  const inEnabledFamily = lost.filter(isInEnabledFamily);
  const inDisabledFamily = lost.filter((trace) => !isInEnabledFamily(trace));

  const risks: BigipRisk[] = [];
  if (inEnabledFamily.length > 0) {
    const nodeNames = [...new Set(inEnabledFamily.map(({ lease }) => lease.name))];
    const message = `${name} would no longer reach the pods on ${truncatedList(nodeNames)}.`;
    risks.push({ id: 'pods-unreachable', objects: listSubnets(inEnabledFamily), message });
  }
  if (inDisabledFamily.length > 0) {
    const family = inDisabledFamily[0]?.subnet.family === 6 ? 'IPv6' : 'IPv4';
    const objects = listSubnets(inDisabledFamily);
    const message = `${name} would no longer reach the pods in ${truncatedList(objects)}, because the site file has no ${family} address for this BIG-IP.`;
    risks.push({ id: 'pods-unreachable', objects, message });
  }
  return risks;
}

/**
 * Reports the risks of deleting routes to subnets that no node has. Pods may still run in such a
 * subnet, and are reachable as long as the route exists.
 */
function assessDeletedRoutes(impact: PlanImpact): BigipRisk[] {
  const { bigip, site, nodes, wereLeasesRead, before, after } = impact;
  const { name } = bigip;
  const { routeDomain } = resolveDeviceNames(bigip);
  // A rollback can restore a route's earlier blackhole setting, which cuts off pods just as deleting the route does.
  const oldBlackholes = new Set(
    before.routes.filter(({ blackhole }) => blackhole).map(({ path }) => path),
  );
  const remainingPaths = new Set(
    after.routes
      .filter(({ path, blackhole }) => !blackhole || oldBlackholes.has(path))
      .map(({ path }) => path),
  );
  const leasedNetworks = collectLeasedNetworks(nodes, routeDomain);
  const getTableAfter = once(
    () => new ForwardingTable({ ...after, routes: listOwnedRoutes(after, site) }, routeDomain),
  );
  const isLost = ({ path, network }: Named<StaticRoute>) => {
    if (remainingPaths.has(path)) return false;
    const baseAddress = parseAddress(stripRouteDomainAndMask(network));
    const fallback = baseAddress && getTableAfter().lookup(baseAddress);
    // Another route or self IP may take over the deleted route's traffic. A self IP with a shorter prefix does not count, because
    // it reaches only the pods for which CIS has written ARP entries.
    const isReplaced =
      fallback?.kind === 'route'
        ? !fallback.object.blackhole
        : fallback && getPrefixLength(fallback.object.address) >= getPrefixLength(network);
    // A temporary route, to part of a node's subnet, is not stale. `assessLostReachability` checks whether that node stays reachable.
    return !isReplaced && isStaleRoute({ network }, leasedNetworks);
  };

  const activeMembers = before.members.filter(mayCarryTraffic);
  const { ownerOfSubnets, ifInUse } = getStaleRouteWording(site);
  // Without the leases, it is unknown whether the subnets still have a node.
  const cause = wereLeasesRead ? `, because no ${ownerOfSubnets}` : '';
  const adviceIfInUse = wereLeasesRead ? ` ${ifInUse}` : '';
  const listNetworks = (routes: readonly StaticRoute[]) =>
    truncatedList(routes.map(({ network }) => network));
  // Each address family is assessed separately, because a list of Nodes may lack the subnets of one family.
  const routesByFamily = groupBy(
    listOwnedRoutes(before, site),
    ({ network }) => parseBigipSubnet(network)?.family ?? 4,
  );

  return [...routesByFamily].flatMap(([family, routes]) => {
    const lostRoutes = routes.filter(isLost);
    const risks: BigipRisk[] = [];
    const addRisk = (id: Risk['id'], concerned: readonly StaticRoute[], message: string) => {
      const objects = concerned.map(({ network }) => stripRouteDomain(network));
      risks.push({ id, objects, message, appliesOnlyToDeletion: true });
    };

    // Another site may still be using this site's former name.
    const formerRoutes = lostRoutes.filter((route) => isRouteTaggedFor(route, site.formerName));
    if (formerRoutes.length > 0) {
      addRisk(
        'former-site-routes-deleted',
        formerRoutes,
        `${name} would lose the routes of site ${site.formerName} to ${listNetworks(formerRoutes)}${cause}. Another site with that name may still use these routes.`,
      );
    }

    const networksInUse = groupMembersByNetwork(
      activeMembers,
      lostRoutes.map(({ network }) => network),
    );
    const routesInUse = lostRoutes.filter(({ network }) => networksInUse.has(network));
    if (routesInUse.length > 0) {
      addRisk(
        'route-in-use',
        routesInUse,
        `${name} would lose its route to ${listNetworks(routesInUse)}, which still has active pool members.${adviceIfInUse}`,
      );
    }

    // An address family that was removed from the site file is expected to lose all of its routes.
    if (hasAddressFamily(bigip, family) && lostRoutes.length * 2 > routes.length) {
      addRisk(
        'most-routes-deleted',
        lostRoutes,
        `${name} would lose ${lostRoutes.length} of its ${routes.length} routes${cause}. Any pods that still run there would become unreachable.`,
      );
    }
    return risks;
  });
}

function getPrefixLength(network: string): number {
  return parseBigipSubnet(network)?.length ?? 0;
}
