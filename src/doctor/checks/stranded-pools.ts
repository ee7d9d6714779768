/** Reports pools whose members are this cluster's pods, but in a route domain that has no path to them. */

import { parseRouteDomain } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import { getRouteDomain } from '../../site/route-domain.ts';
import { isDefaultEntry } from '../../traffic/forwarding-table.ts';
import { isMarkedDown } from '../../traffic/member-state.ts';
import { Resolver } from '../../traffic/resolver.ts';
import { groupBy } from '../../util/group-by.ts';
import type { CheckContext } from '../check.ts';
import { suggestIgnoringPools } from './pool-advice.ts';
import { formatPools, suggestMovingMembersToRouteDomain } from './pool-members.ts';

/**
 * Reports a pool as failed only if all its members are in the wrong route domain, are down, and have no route there. Any other pool may
 * belong to another cluster that uses the same pod IPs.
 *
 * @param wrongDomainMembers the members that have the IP of a pod of this cluster, but are outside the site's route domain
 */
export function checkPoolsInWrongRouteDomain(
  bigipName: string,
  device: DeviceState,
  wrongDomainMembers: readonly PoolMember[],
  context: CheckContext,
): void {
  const downMembers = wrongDomainMembers.filter(isMarkedDown);
  const membersByPool = groupBy(device.members, ({ pool }) => pool);
  const siteDomain = getRouteDomain(context.site, bigipName);
  const resolver = new Resolver(device);

  for (const [domain, members] of groupBy(downMembers, ({ address }) =>
    parseRouteDomain(address),
  )) {
    const unroutedMembers = members.filter(({ address }) => {
      const resolved = resolver.resolveAddress(address);
      return resolved === null || isDefaultEntry(resolved.entry);
    });
    const pools = [...groupBy(unroutedMembers, ({ pool }) => pool)]
      .filter(([pool, { length }]) => length === membersByPool.get(pool)?.length)
      .map(([pool]) => pool)
      .sort();
    if (pools.length === 0) continue;

    context.results.fail('bigip-pools', {
      message: `${bigipName} marks every member of ${formatPools(pools)} as down. The members are in route domain ${domain}, which has no route to the pods. The routes to this cluster are in route domain ${siteDomain}.`,
      subjects: [bigipName],
      advice: `${suggestMovingMembersToRouteDomain(siteDomain)}\n${suggestIgnoringPools(pools, context)}`,
      traffic: { state: 'lost', nodes: [] },
    });
  }
}
