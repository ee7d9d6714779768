/** Compares the members of a BIG-IP's pools with the pods behind the cluster's Services. */
import type { Lease } from '../flannel/lease.ts';
import { filterPodLeases } from '../leases/bigip-lease.ts';
import { createLeaseLookupByAddress } from '../leases/pod-placement.ts';
import { isAddressInSubnet, parseRouteDomain } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { PoolMember } from '../model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { getRouteDomain } from '../site/route-domain.ts';
import type { Site } from '../site/site.ts';
import { indexServices, type ServiceIndex, toCanonicalIP } from '../traffic/service-index.ts';
import { hasSiteOwnerTag, parseOwnerTag } from '../traffic/site-objects.ts';
import { groupBy } from '../util/group-by.ts';
import { indexNodesByAddress, listClusterMembers } from './cluster-members.ts';

export interface PoolDifference {
  /** The full path of the pool. */
  readonly pool: string;
  /** The matched Service, as `NAMESPACE/NAME`. Null if no member is a pod of a Service. */
  readonly service: string | null;
  /** The members that are not a pod of any Service, in BIG-IP notation. */
  readonly stale: readonly string[];
  /** The ready pods of the Service that are not members. */
  readonly missing: readonly string[];
  readonly wrongPort: WrongPort | null;
}

/** The members of a pool whose port is not a target port of any Service that selects their pod. */
interface WrongPort {
  readonly addresses: readonly string[];
  readonly memberPorts: readonly number[];
  readonly targetPorts: readonly number[];
}

/** The result of comparing one BIG-IP's pools with the cluster's Services. */
export interface PoolComparison {
  /** The number of pools with pods of this cluster as members. */
  readonly poolCount: number;
  /** The number of pools whose members in this cluster are all node addresses. They are not compared with Services. */
  readonly nodePoolCount: number;
  readonly hasIgnoredPools: boolean;
  readonly differences: readonly PoolDifference[];
  /** The members that are pods of this cluster, but are in a route domain that no site uses. */
  readonly wrongDomainMembers: readonly PoolMember[];
}

interface Cluster {
  readonly services: ServiceIndex;
  /** Returns whether an address is in some node's pod subnet. If no subnet is known, it is true for every address except those of nodes. */
  readonly isPodNetworkAddress: (address: string) => boolean;
}

/** Compares each BIG-IP's pool members with the pods of Services, by BIG-IP name. The result is empty unless all EndpointSlices were read. */
export function comparePoolsWithServices(
  site: Site,
  observed: ObservedState,
  leases: readonly Lease[],
): ReadonlyMap<string, PoolComparison> {
  const comparisons = new Map<string, PoolComparison>();
  const services = indexServices(observed);
  if (services === null) return comparisons;

  const podLeases = filterPodLeases(leases, site);
  const findLease = createLeaseLookupByAddress(podLeases);
  const nodeByAddress = indexNodesByAddress(podLeases, observed);
  const hasPodSubnets = podLeases.some(({ subnets }) => subnets.length > 0);
  const cluster: Cluster = {
    services,
    isPodNetworkAddress: (address) =>
      hasPodSubnets ? findLease(address) !== undefined : !nodeByAddress.has(toCanonicalIP(address)),
  };
  for (const { name } of site.bigips) {
    const device = getObservedDevice(observed, name);
    if (device === null) continue;

    const members = listClusterMembers(name, site, observed, leases);
    const podMembers = members.filter(({ kind }) => kind === 'pod');
    const membersByPool = groupBy(podMembers, ({ pool }) => pool);
    const allPools = new Set(members.map(({ pool }) => pool));
    comparisons.set(name, {
      poolCount: membersByPool.size,
      nodePoolCount: allPools.size - membersByPool.size,
      hasIgnoredPools: device.members.some(({ pool }) => site.ignorePools?.includes(pool)),
      differences: [...membersByPool].flatMap(([pool, members]) =>
        comparePool(pool, members, cluster),
      ),
      wrongDomainMembers: findMembersInWrongRouteDomain(
        device,
        getRouteDomain(site, name),
        site,
        cluster,
      ),
    });
  }
  return comparisons;
}

/** Compares each address family of a pool with its Service. An IPv4 pool of a dual-stack Service does not need the IPv6 addresses. */
function comparePool(
  pool: string,
  members: readonly PoolMember[],
  { services, isPodNetworkAddress }: Cluster,
): PoolDifference[] {
  const sortedMembers = members.toSorted((a, b) => (a.address < b.address ? -1 : 1));
  const membersByFamily = groupBy(sortedMembers, ({ address }) =>
    address.includes(':') ? 'ipv6' : 'ipv4',
  );

  return [...membersByFamily.values()].flatMap((familyMembers) => {
    const addresses = [...new Set(familyMembers.map(({ address }) => address))];
    const podIPs = new Set(addresses.map(toCanonicalIP));
    const match = services.findBestMatchingServicePort(podIPs);
    const stale = addresses.filter((address) => !services.hasPod(toCanonicalIP(address)));
    const missing = [...(match?.ready ?? [])].filter(
      (ip) => !podIPs.has(ip) && isPodNetworkAddress(ip),
    );
    const wrongPort = findMembersWithWrongPort(familyMembers, services);
    if (stale.length === 0 && missing.length === 0 && wrongPort === null) return [];
    return [{ pool, service: match?.service ?? null, stale, missing, wrongPort }];
  });
}

function findMembersWithWrongPort(
  members: readonly PoolMember[],
  services: ServiceIndex,
): WrongPort | null {
  const affected = members.filter(({ address, port }) =>
    services.isWrongPort(toCanonicalIP(address), port),
  );
  if (affected.length === 0) return null;

  const addresses = [...new Set(affected.map(({ address }) => address))];
  return {
    addresses,
    memberPorts: [...new Set(affected.flatMap(({ port }) => port ?? []))],
    targetPorts: [
      ...new Set(addresses.flatMap((address) => services.listTargetPorts(toCanonicalIP(address)))),
    ],
  };
}

function findMembersInWrongRouteDomain(
  device: DeviceState,
  siteDomain: number,
  site: Site,
  { services, isPodNetworkAddress }: Cluster,
): readonly PoolMember[] {
  const usedDomains = new Set([siteDomain, ...listRouteDomainsOfOtherSites(device, site)]);
  return device.members.filter(
    ({ pool, address }) =>
      !site.ignorePools?.includes(pool) &&
      !usedDomains.has(parseRouteDomain(address)) &&
      services.hasPod(toCanonicalIP(address)) &&
      isPodNetworkAddress(address),
  );
}

/**
 * Lists the route domains in which this BIG-IP serves other clusters. They are recognized by routes with another site's name in the
 * description, or by a self IP in the cluster CIDR on another tunnel.
 */
function listRouteDomainsOfOtherSites(
  { routes, selfIps, otherTunnels }: DeviceState,
  site: Site,
): number[] {
  const otherSiteRoutes = routes.filter(
    ({ description }) => parseOwnerTag(description) !== null && !hasSiteOwnerTag(description, site),
  );
  const tunnelPaths = new Set(otherTunnels.map(({ path }) => path));
  const overlaySelfIps = selfIps.filter(
    ({ address, vlan }) =>
      tunnelPaths.has(vlan) && site.network.pods.some((cidr) => isAddressInSubnet(address, cidr)),
  );
  return [
    ...otherSiteRoutes.map(({ network }) => parseRouteDomain(network)),
    ...overlaySelfIps.map(({ address }) => parseRouteDomain(address)),
  ];
}
