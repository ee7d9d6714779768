import type { PoolMember } from '../../model/bigip/objects.ts';
import { isUntested } from '../../traffic/member-state.ts';
import type { Traffic } from '../../traffic/traffic.ts';

/**
 * Omits the unmonitored members of retired pools, which never go down and so would hold back a change for good. To another cluster, a
 * pool in use can look retired too. The members therefore stay unless another pool has this cluster's pods, and a route matches a Node.
 */
export function omitRetiredMembers(
  members: readonly PoolMember[],
  traffic: Traffic,
  doesRouteMatchNode: boolean,
): readonly PoolMember[] {
  if (!doesRouteMatchNode || !members.some(isUntested)) return members;

  const { pools, cluster } = traffic;
  const hasPoolOfPods = pools.some(
    (pool) =>
      !pool.isRetired && pool.clusterMembers.some((member) => cluster.isPodOfSubnetOwner(member)),
  );
  if (!hasPoolOfPods) return members;

  const retiredPools = new Set(pools.filter(({ isRetired }) => isRetired).map(({ path }) => path));
  return members.filter((member) => !isUntested(member) || !retiredPools.has(member.pool));
}
