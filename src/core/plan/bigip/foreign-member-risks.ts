import { groupBy } from '../../../util/group-by.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { Risk, RiskId } from '../../model/risk.ts';
import { areEndpointsPending } from '../../traffic/cluster-view.ts';
import { isInService, isUntested } from '../../traffic/member-state.ts';
import type { CoveredSubnet } from '../../traffic/paths/wider-routes.ts';
import { isOnlyClaimed } from '../../traffic/pools/pool-ownership.ts';
import { hasOnlyNodeMembers, type Pool } from '../../traffic/pools/pools.ts';
import type { Traffic } from '../../traffic/traffic.ts';

/**
 * Reports pool members without a monitor that lie in a pod subnet, but are not this cluster's pods. They are probably virtual machines or
 * the pods of another cluster, and a route to the subnet's node would cut them off. A retired pool has no traffic to lose.
 *
 * @param movedSubnets the pod subnets that a wider route serves now, and no longer after the plan
 */
export function assessDivertedForeignMembers(
  traffic: Traffic,
  movedSubnets: readonly CoveredSubnet[],
): Risk[] {
  const untested = movedSubnets.flatMap((moved) =>
    moved.members
      .filter((member) => isUntested(member) && isInService(member))
      .map((member) => ({ ...moved, member })),
  );
  if (untested.length === 0) return [];

  const { name: place } = traffic.bigip;
  if (areEndpointsPending(traffic.cluster.state)) {
    const objects = listSubnets(untested);
    const message = `The EndpointSlices were not read, so it is unknown whether the pool members in ${truncatedList(objects)} on ${place} are this cluster's pods. If they are not, the new routes would cut them off.`;
    const suspicion = { reason: 'not-read', members: [] } as const;
    return [{ id: 'foreign-members-diverted', place, objects, message, suspicion }];
  }

  const riskByPool = new Map(
    traffic.pools.map((pool) => [pool.path, findRiskOfPool(pool, traffic)]),
  );
  const nonPods = untested.filter(({ member }) => !traffic.cluster.isPodOfSubnetOwner(member));
  const divertedByRisk = groupBy(nonPods, ({ member }) => riskByPool.get(member.pool));
  return [...divertedByRisk].flatMap(([id, diverted]) => {
    if (!id) return [];
    const descriptions = diverted.map(
      ({ member }) => `${stripRouteDomainAndMask(member.address)} in ${member.pool}`,
    );
    const routes = [...new Set(diverted.map(({ route }) => route.path))];
    const message = `${place} would send the traffic for pool members that are not pods of this cluster to its nodes: ${truncatedList(descriptions)}. These members have no monitor, and are now reached through the route ${truncatedList(routes)}.`;

    // One member behind a route of the site makes a pool this cluster's. Writing that route would end the protection of the other members.
    const divertedPools = new Set(diverted.map(({ member }) => member.pool));
    const objects = listSubnets(
      movedSubnets.filter(({ members }) => members.some(({ pool }) => divertedPools.has(pool))),
    );
    return { id, place, objects, message };
  });
}

/** Returns the risk of diverting a pool's members that are not pods. In a pool of pods there is none, because they are former pods. */
function findRiskOfPool(pool: Pool, { cluster }: Traffic): RiskId | null {
  if (pool.isRetired) return null;
  // Before Kubernetes 1.21, terminating pods are not listed, so a rollout can leave only weak signs that a pool is this cluster's.
  const hasSignOfCluster = pool.mayBeOurs || isOnlyClaimed(pool);
  if (hasSignOfCluster && cluster.getEndpoints()?.omitsTerminatingPods) return null;
  if (pool.owner === 'foreign' || isOnlyClaimed(pool)) return 'foreign-members-diverted';
  if (!cluster.areEndpointsCurrent) return null;

  const knownMembers = pool.clusterMembers.filter(
    (member) => member.kind !== 'pod' || cluster.isPodOfSubnetOwner(member),
  );
  return hasOnlyNodeMembers(knownMembers) ? 'mixed-pool-diverted' : null;
}

function listSubnets(entries: readonly CoveredSubnet[]): string[] {
  return [...new Set(entries.map(({ subnet }) => formatSubnet(subnet)))];
}
