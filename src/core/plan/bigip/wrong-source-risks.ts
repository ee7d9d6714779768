// The guards that count routes. Most clusters use the same cluster CIDR, so the leases of another cluster or of an old snapshot
// produce a plausible plan, which only its scale gives away. Each guard holds for as long as `SourceEvidence` supports it.

import { groupBy } from '../../../util/group-by.ts';
import { type Family, formatSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { describeOtherClusterId } from '../../cluster/cluster-id.ts';
import { indexLeasesBySubnet, storesSubnetsInKubernetes } from '../../leases/leases.ts';
import {
  parseBigipSubnet,
  stripRouteDomain,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { FdbRecord, StaticRoute } from '../../model/bigip/objects.ts';
import type { Suspicion } from '../../model/risk.ts';
import { findPodSubnet } from '../../traffic/route-subnets.ts';
import { createSameNodePredicate, leadsToNode } from '../../traffic/routing/next-hops.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import {
  listOwnedFdbRecords,
  listOwnedRoutes,
  listRoutesBypassingTunnel,
} from '../../traffic/site-objects.ts';
import type { BigipRisk, PlanImpact } from './plan-impact.ts';
import type { RouteMove } from './route-moves.ts';
import type { SourceEvidence } from './source-evidence.ts';

/** Reports a risk if no route matches a Node, so that the Nodes may belong to another cluster. */
export function assessWrongCluster(impact: PlanImpact): BigipRisk[] {
  const { bigip, site, findings, before, moves, evidence } = impact;
  if (!findings.some(({ rule }) => rule === 'other-cluster')) return [];
  const source = storesSubnetsInKubernetes(site) ? 'Nodes' : 'leases';
  const message = `The ${source} may belong to another cluster. In that case, ${bigip.name} would no longer reach the pods of site ${site.name}.`;
  const risk = { id: 'other-cluster', objects: [], message } as const;
  if (evidence === undefined) return [risk];
  if (evidence.hasOutdatedRoute) return [];

  // Two sites with one name would take turns if it were enough that the other site's members are down or gone.
  const findSuspicion = (family: Family) =>
    evidence.findSuspicion(family) ?? evidence.findLackOfOutage(family);
  const families = [...new Set(listOwnedRoutes(before, site).map(getRouteFamily))];
  const suspicions = families.map(findSuspicion);
  const trustedFamilies = families.filter((_, index) => suspicions[index] === null);

  return suspicions.flatMap((suspicion) => {
    if (suspicion === null) return [];
    if (trustedFamilies.length === 0) return addSuspicion(risk, suspicion, evidence);
    const objects = moves
      .filter((move) => !trustedFamilies.includes(getRouteFamily(move)))
      .map(({ network }) => stripRouteDomain(network));
    return objects.length > 0 ? addSuspicion({ ...risk, objects }, suspicion, evidence) : [];
  });
}

/**
 * Reports a plan that points most of the site's pod subnets at other nodes. The risk also covers route creations and deletions.
 * Otherwise, `watch` would write those, and the redirected subnets could fall below the majority that triggers this check.
 */
export function assessRedirectedRoutes(impact: PlanImpact): BigipRisk[] {
  const { bigip, site, before, evidence } = impact;
  const redirections = listRedirections(impact);
  if (redirections.length === 0) return [];

  const getPodSubnet = createPodSubnetLookup(impact);
  const listCountedSubnets = (routes: readonly Pick<StaticRoute, 'network'>[]) =>
    [...new Set(routes.map(getPodSubnet))].filter(
      (subnet) => !evidence?.isExplainedByEvents(subnet),
    );
  const bypassingRoutes = findRoutesBypassingTunnelToWrongNode(impact);

  // Each address family is assessed separately, so that one dual-stack node does not count twice.
  const routesByFamily = groupBy(listOwnedRoutes(before, site), getRouteFamily);
  return [...routesByFamily].flatMap(([family, routes]): BigipRisk[] => {
    const isInFamily = (route: Pick<StaticRoute, 'network'>) => getRouteFamily(route) === family;
    const routedSubnets = new Set(routes.map(getPodSubnet));
    const isRouted = (subnet: string) => routedSubnets.has(subnet);
    const redirected = listCountedSubnets(redirections).filter(isRouted);
    const contradicted = listCountedSubnets(bypassingRoutes).filter(isRouted);
    const abandoned = (evidence?.listSubnetsLeftByOtherNode() ?? []).filter(isRouted);
    const countedSubnets = new Set([...redirected, ...contradicted, ...abandoned]);
    const count = countedSubnets.size;
    // `watch` wrote the routes of new nodes from the same source, so those routes must not outvote the others.
    const total = [...routedSubnets].filter(
      (subnet) => countedSubnets.has(subnet) || !evidence?.isNewSubnet(subnet),
    ).length;
    if (redirected.length === 0 || count < 2 || count * 2 <= total) return [];

    const bypassNote =
      contradicted.length > 0
        ? ` The routes to ${truncatedList(contradicted)} bypass the tunnel, and also lead to nodes that do not have those subnets.`
        : '';
    const message = `${bigip.name} would point ${redirected.length} of its ${total} routes at different nodes: ${truncatedList(redirected)}.${bypassNote} If the nodes belong to another cluster, the pods in those subnets become unreachable.`;
    const objects = listCountedSubnets(impact.moves.filter(isInFamily));
    return keepWhileSuspected({ id: 'most-routes-redirected', objects, message }, impact, family);
  });
}

/**
 * Reports a plan that deletes most of the site's FDB records. Evidence ends the risk for a record that is replaced, but not for a
 * stale record, whose deletion repairs nothing.
 */
export function assessDeletedFdbRecords(impact: PlanImpact): BigipRisk[] {
  const { site, before, after, evidence } = impact;
  const { tunnel } = after;
  const ownedRecords = listOwnedFdbRecords(before, site);
  const isMajority = (records: readonly FdbRecord[]) => records.length * 2 > ownedRecords.length;
  // Records are compared by endpoint, because a node with a new MAC gets a new record for the same endpoint.
  const remainingEndpoints = new Set(after.fdb.map(({ endpoint }) => endpoint));
  const lostRecords = ownedRecords.filter(({ endpoint }) => !remainingEndpoints.has(endpoint));
  if (!isMajority(lostRecords) || tunnel === null) return [];

  const resolver = getResolver(before);
  const routesByMac = groupBy(
    listOwnedRoutes(before, site),
    (route) => resolver.resolveRoute(route).vtepMac,
  );
  const getPodSubnet = createPodSubnetLookup(impact);
  const listSubnets = ({ mac }: FdbRecord) => (routesByMac.get(mac) ?? []).map(getPodSubnet);
  // The risk also covers the subnets that use the records, so that `watch` does not change their ARP entries.
  const listObjects = (records: readonly FdbRecord[]) => [
    ...records.map(({ mac }) => `${tunnel.path} ${mac}`),
    ...records.flatMap(listSubnets),
  ];
  const message = `${tunnel.path} would lose more than half of its FDB records (${lostRecords.length} of ${ownedRecords.length}).`;
  const risk = { id: 'most-fdb-records-deleted', message } as const;
  if (evidence === undefined) return [{ ...risk, objects: listObjects(lostRecords) }];

  const risks: BigipRisk[] = [];
  const formerAddresses = evidence.listFormerNodeAddresses();
  const unexplainedRecords = lostRecords.filter(
    (record) =>
      !formerAddresses.has(stripRouteDomainAndMask(record.endpoint)) &&
      !listSubnets(record).some((subnet) => evidence.isExplainedByEvents(subnet)),
  );
  if (isMajority(unexplainedRecords)) {
    // New nodes must become reachable even after many nodes have left. But if the leases redirect a route and agree with none, the
    // records of their other nodes would end the majority.
    const coversNewNodes = !evidence.isSourceConfirmed && listRedirections(impact).length > 0;
    const otherSubnets = coversNewNodes ? impact.moves.map(getPodSubnet) : [];
    const objects = [...new Set([...listObjects(unexplainedRecords), ...otherSubnets])];
    risks.push(...keepWhileSuspected({ ...risk, objects }, impact, 4));
  }

  const remainingSubnets = new Set(listOwnedRoutes(after, site).map(getPodSubnet));
  const staleRecords = lostRecords.filter(
    (record) => !listSubnets(record).some((subnet) => remainingSubnets.has(subnet)),
  );
  if (isMajority(staleRecords))
    risks.push({ ...risk, objects: listObjects(staleRecords), appliesOnlyToDeletion: true });
  return risks;
}

function keepWhileSuspected(
  risk: BigipRisk,
  { evidence }: PlanImpact,
  family: Family,
): BigipRisk[] {
  if (evidence === undefined) return [risk];
  const suspicion = evidence.findSuspicion(family);
  return suspicion === null ? [] : [addSuspicion(risk, suspicion, evidence)];
}

function addSuspicion(
  risk: BigipRisk,
  suspicion: Suspicion,
  { input: { otherClusterId } }: SourceEvidence,
): BigipRisk {
  const sentences = [risk.message];
  if (suspicion.pools !== undefined) {
    sentences.push(
      `The current routes serve ${truncatedList(suspicion.pools)}, where no member is a pod of this cluster.`,
    );
  }
  if (otherClusterId) sentences.push(describeOtherClusterId(otherClusterId));
  return { ...risk, message: sentences.join(' '), suspicion };
}

/** Lists the routes that lead to another node after the plan. */
function listRedirections({ nodes, moves }: PlanImpact): RouteMove[] {
  const changedRoutes = moves.filter(({ from, to }) => from !== null && to !== null);
  if (changedRoutes.length === 0) return [];
  const isSameNode = createSameNodePredicate(nodes);
  return changedRoutes.filter(({ from, to }) => !isSameNode(from ?? '', to ?? ''));
}

function createPodSubnetLookup({ nodes }: PlanImpact) {
  const podSubnets = new Set(nodes.flatMap(({ subnets }) => subnets.map(formatSubnet)));
  return ({ network }: Pick<StaticRoute, 'network'>) => findPodSubnet(network, podSubnets);
}

function getRouteFamily({ network }: Pick<StaticRoute, 'network'>): Family {
  return parseBigipSubnet(network)?.family ?? 4;
}

/**
 * In VXLAN mode, finds the routes that lead directly (not through the tunnel) to the wrong node. The plan leaves such
 * routes alone, but they suggest that the leases come from another cluster.
 */
function findRoutesBypassingTunnelToWrongNode({
  bigip,
  site,
  nodes,
  after,
}: PlanImpact): readonly StaticRoute[] {
  const routes = bigip.mode === 'vxlan' ? listRoutesBypassingTunnel(site, after) : [];
  if (routes.length === 0) return [];

  const leaseBySubnet = indexLeasesBySubnet(nodes);
  const contradictsLease = ({ network, gateway }: StaticRoute) => {
    const lease = leaseBySubnet.get(stripRouteDomain(network));
    if (gateway === null || lease === undefined) return false;
    return !leadsToNode({ network, target: gateway }, lease, { bigip, site });
  };
  return routes.filter(contradictsLease);
}
