import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { Risk } from '../../model/risk.ts';
import { formatSubnet } from '../../net/address.ts';
import { isInService, isUntested } from '../../traffic/member-state.ts';
import { isOnlyClaimed } from '../../traffic/pool-ownership.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import type { CoveredSubnet } from '../../traffic/wider-routes.ts';
import { truncatedList } from '../../util/wording.ts';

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

  const { name } = traffic.bigip;
  const risk = { id: 'foreign-members-diverted', place: name } as const;
  const listSubnets = (entries: readonly CoveredSubnet[]) => [
    ...new Set(entries.map(({ subnet }) => formatSubnet(subnet))),
  ];
  if (traffic.cluster.areEndpointsPending) {
    const objects = listSubnets(untested);
    const message = `The EndpointSlices were not read, so it is unknown whether the pool members in ${truncatedList(objects)} on ${name} are this cluster's pods. If they are not, the new routes would cut them off.`;
    return [{ ...risk, objects, message, suspicion: { reason: 'not-read', members: [] } }];
  }

  const foreignPools = new Set(
    traffic.pools
      .filter((pool) => (pool.owner === 'foreign' || isOnlyClaimed(pool)) && !pool.isRetired)
      .map(({ path }) => path),
  );
  const diverted = untested.filter(
    ({ member }) => foreignPools.has(member.pool) && !traffic.cluster.isPodOfSubnetOwner(member),
  );
  if (diverted.length === 0) return [];

  const descriptions = diverted.map(
    ({ member }) => `${stripRouteDomainAndMask(member.address)} in ${member.pool}`,
  );
  const routes = [...new Set(diverted.map(({ route }) => route.path))];
  const message = `${name} would send the traffic for pool members that are not pods of this cluster to its nodes: ${truncatedList(descriptions)}. These members have no monitor, and are now reached through the route ${truncatedList(routes)}.`;

  // One member behind a route of the site makes a pool this cluster's. Writing that route would end the protection of the other members.
  const divertedPools = new Set(diverted.map(({ member }) => member.pool));
  const objects = listSubnets(
    movedSubnets.filter(({ members }) => members.some(({ pool }) => divertedPools.has(pool))),
  );
  return [{ ...risk, objects, message }];
}
