import { parseRouteDomain, stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { BigipPingResults, MemberKey } from '../../../core/model/state.ts';
import { getRouteDomain } from '../../../core/site/route-domain.ts';
import { formatMemberKey, isMarkedDown } from '../../../core/traffic/member-state.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import type { BigipProvider } from '../../../providers/bigip/provider.ts';
import type { SampledPools } from '../pure/paths/sampled-pools.ts';

/** Reads which of this cluster's members have client traffic, and why members are down. */
export async function sampleClusterMembers(
  provider: Pick<BigipProvider, 'readMemberStatistics'>,
  traffic: Traffic,
  { omittedCount, ...pools }: SampledPools,
): Promise<Omit<BigipPingResults, 'answers' | 'drops' | 'failure'>> {
  const statistics = await provider.readMemberStatistics(pools);

  const routeDomain = getRouteDomain(traffic.cluster.site, traffic.bigip.name);
  const activeIPs = statistics.activeMembers
    .filter(({ address }) => parseRouteDomain(address) === routeDomain)
    .map(({ address }) => stripRouteDomainAndMask(address));
  const { clusterMembers, ownPools } = traffic;
  const ownPoolMembers = ownPools.flatMap(({ members }) => members);
  // A standby unit has no clients. It counts the packets that the active unit mirrors to it.
  const oneWayMembers = traffic.isActive
    ? keepMembers(statistics.oneWayMembers, ownPoolMembers)
    : [];
  const downReasons = keepMembers(statistics.downReasons, clusterMembers.filter(isMarkedDown));
  const { replyingPools } = statistics;
  return {
    activeMembers: [...new Set(activeIPs)],
    ...(oneWayMembers.length > 0 && { oneWayMembers }),
    replyingPools,
    ...(downReasons.length > 0 && { downReasons }),
    ...(omittedCount > 0 && { unsampledPoolCount: omittedCount }),
    ...(statistics.denial && { statisticsDenial: statistics.denial }),
  };
}

function keepMembers<T extends MemberKey>(
  results: readonly T[],
  members: readonly MemberKey[],
): T[] {
  const keys = new Set(members.map(formatMemberKey));
  return results.filter((result) => keys.has(formatMemberKey(result)));
}
