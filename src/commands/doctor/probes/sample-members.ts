// Decides which pools' statistics `doctor` reads, and keeps the results that concern this cluster. Each pool takes its own requests,
// so a BIG-IP with many pools is only sampled.

import { parseRouteDomain, stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { BigipPingResults, MemberKey } from '../../../core/model/state.ts';
import { getRouteDomain } from '../../../core/site/route-domain.ts';
import {
  formatMemberKey,
  isMarkedDown,
  mayCarryTraffic,
} from '../../../core/traffic/member-state.ts';
import type { PoolFrontend } from '../../../core/traffic/pools/pool-usage.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import type { BigipProvider } from '../../../providers/bigip/provider.ts';

const MAX_POOLS_FOR_TRAFFIC = 20;
const MAX_POOLS_FOR_DOWN_REASONS = 20;

type SampleResults = Pick<
  BigipPingResults,
  'activeMembers' | 'oneWayMembers' | 'replyingPools' | 'downReasons' | 'statisticsDenial'
>;

/**
 * Reads which members have client traffic, and why members are down.
 *
 * @param evidencePools the pools whose client traffic could prove the paths to the nodes, best first
 */
export async function sampleClusterMembers(
  provider: Pick<BigipProvider, 'readMemberStatistics'>,
  traffic: Traffic,
  evidencePools: readonly string[],
): Promise<SampleResults> {
  const forTraffic = selectPoolsForTraffic(traffic, evidencePools);
  const forDownReasons = listPoolsWithDownMembers(traffic)
    .filter((pool) => !forTraffic.includes(pool))
    .slice(0, MAX_POOLS_FOR_DOWN_REASONS);
  const statistics = await provider.readMemberStatistics({ forTraffic, forDownReasons });

  const routeDomain = getRouteDomain(traffic.cluster.site, traffic.bigip.name);
  const activeIPs = statistics.activeMembers
    .filter(({ address }) => parseRouteDomain(address) === routeDomain)
    .map(({ address }) => stripRouteDomainAndMask(address));
  const { clusterMembers } = traffic;
  const oneWayMembers = keepMembers(statistics.oneWayMembers, clusterMembers);
  const downReasons = keepMembers(statistics.downReasons, clusterMembers.filter(isMarkedDown));
  const { replyingPools } = statistics;
  return {
    activeMembers: [...new Set(activeIPs)],
    ...(oneWayMembers.length > 0 && { oneWayMembers }),
    ...(replyingPools.length > 0 && { replyingPools }),
    ...(downReasons.length > 0 && { downReasons }),
    ...(statistics.denial && { statisticsDenial: statistics.denial }),
  };
}

/**
 * Without SNAT automap, clients need a return path that monitors do not test. Such pools and the pools that prove paths can each use
 * half of the limit, so that neither kind displaces the other.
 */
function selectPoolsForTraffic(traffic: Traffic, evidencePools: readonly string[]): string[] {
  const poolsWithoutAutomap = [
    ...listPoolsBySnat(traffic, 'none'),
    ...listPoolsBySnat(traffic, 'pool'),
  ];
  const preferredPools = poolsWithoutAutomap.slice(0, MAX_POOLS_FOR_TRAFFIC / 2);
  const pools = new Set([...preferredPools, ...evidencePools, ...poolsWithoutAutomap]);
  return [...pools].slice(0, MAX_POOLS_FOR_TRAFFIC);
}

function listPoolsBySnat({ clusterPools }: Traffic, snat: PoolFrontend['snat']): string[] {
  return clusterPools
    .filter(({ virtualServers }) =>
      virtualServers.some((server) => server.snat === snat && server.isEnabled),
    )
    .filter(({ clusterMembers }) => clusterMembers.some(mayCarryTraffic))
    .map(({ path }) => path);
}

/** Pools come last if Kubernetes already explains why their members are down. */
function listPoolsWithDownMembers({ clusterMembers }: Traffic): string[] {
  const downMembers = clusterMembers.filter(isMarkedDown);
  const unexplainedMembers = downMembers.filter(
    ({ endpoint }) => endpoint === 'ready' || endpoint === 'unknown',
  );
  return [...new Set([...unexplainedMembers, ...downMembers].map(({ pool }) => pool))];
}

function keepMembers<T extends MemberKey>(
  results: readonly T[],
  members: readonly MemberKey[],
): T[] {
  const keys = new Set(members.map(formatMemberKey));
  return results.filter((result) => keys.has(formatMemberKey(result)));
}
