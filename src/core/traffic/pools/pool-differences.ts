/** Compares the members of a BIG-IP's pools with the pods behind the cluster's Services. */

import { groupBy } from '../../../util/group-by.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { Pool } from './pools.ts';
import { type ServiceIndex, toCanonicalIP } from './service-index.ts';

export interface PoolDifference {
  /** The full path of the pool. */
  readonly pool: string;
  /** The matched Service, as `NAMESPACE/NAME`. Null if no member is a pod of a Service. */
  readonly service: string | null;
  /** The members that are not an endpoint of any Service, in BIG-IP notation. */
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

/** Lists how the pod members of each pool differ from the pods of its Service. Returns null unless the EndpointSlices are current. */
export function listPoolDifferences(
  clusterPools: readonly Pool[],
  cluster: ClusterView,
): PoolDifference[] | null {
  const endpoints = cluster.getEndpoints();
  if (endpoints === null || !cluster.areEndpointsCurrent) return null;
  return clusterPools.flatMap(({ path, clusterMembers }) => {
    const podMembers = clusterMembers.filter(({ kind }) => kind === 'pod');
    return comparePool(path, podMembers, endpoints, cluster);
  });
}

/** Compares each address family of a pool with its Service. An IPv4 pool of a dual-stack Service does not need the IPv6 addresses. */
function comparePool(
  pool: string,
  members: readonly PoolMember[],
  services: ServiceIndex,
  cluster: ClusterView,
): PoolDifference[] {
  const sortedMembers = members.toSorted((a, b) => (a.address < b.address ? -1 : 1));
  const membersByFamily = groupBy(sortedMembers, ({ address }) =>
    address.includes(':') ? 'ipv6' : 'ipv4',
  );

  return [...membersByFamily.values()].flatMap((familyMembers) => {
    const addresses = [...new Set(familyMembers.map(({ address }) => address))];
    const podIPs = new Set(addresses.map(toCanonicalIP));
    const match = services.findBestMatchingServicePort(podIPs);
    const stale = addresses.filter((address) => {
      const ip = toCanonicalIP(address);
      return !services.hasPod(ip) && !services.hasEndpointWithoutPod(ip);
    });
    const missing = [...(match?.ready ?? [])].filter(
      (ip) => !podIPs.has(ip) && cluster.isPodNetworkAddress(ip),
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
