/** Reports pools whose members are this cluster's pods, but in a route domain that has no path to them. */

import { parseRouteDomain } from '../../model/bigip/addresses.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { isMarkedDown } from '../../traffic/member-state.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { groupBy } from '../../util/group-by.ts';
import type { CheckContext } from '../check.ts';
import { suggestIgnoringPools } from './pool-advice.ts';
import { formatPools, suggestMovingMembersToRouteDomain } from './pool-members.ts';

/** Reports a pool as failed only if all its members are misplaced and down. Any other pool may still serve its clients. */
export function checkPoolsInWrongRouteDomain(
  { bigip, pools: allPools }: Traffic,
  context: CheckContext,
): void {
  const { name: bigipName } = bigip;
  const siteDomain = resolveDeviceNames(bigip).routeDomain;
  const strandedPools = allPools.filter(
    ({ reason, isIgnored, members }) =>
      reason === 'misplaced-endpoints' &&
      !isIgnored &&
      members.every((member) => member.kind === 'misplaced' && isMarkedDown(member)),
  );

  const poolsByDomain = groupBy(strandedPools, ({ members }) =>
    parseRouteDomain(members[0]?.address ?? ''),
  );
  for (const [domain, domainPools] of poolsByDomain) {
    const pools = domainPools.map(({ path }) => path);
    context.results.fail('bigip-pools', {
      message: `${bigipName} marks every member of ${formatPools(pools)} as down. The members are in route domain ${domain}, which has no route to the pods. The routes to this cluster are in route domain ${siteDomain}.`,
      subjects: [bigipName],
      advice: `${suggestMovingMembersToRouteDomain(siteDomain)}\n${suggestIgnoringPools(pools, context)}`,
      traffic: { state: 'lost', nodes: [] },
    });
  }
}
