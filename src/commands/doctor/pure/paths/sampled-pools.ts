// Decides which pools' statistics `doctor` reads. Each pool takes its own requests, so a BIG-IP with many pools is only sampled.

import {
  isMarkedDown,
  isSelectable,
  mayCarryTraffic,
  provesPort,
} from '../../../../core/traffic/member-state.ts';
import { usesSnat } from '../../../../core/traffic/pools/pool-usage.ts';
import type { Member, Pool } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';

const MAX_POOLS_FOR_PATHS = 20;
const MAX_UNMONITORED_POOLS = 10;
const MAX_MONITORED_POOLS = 5;
const MAX_POOLS_FOR_DOWN_REASONS = 20;

export interface SampledPools {
  readonly forTraffic: readonly string[];
  readonly withoutSnat: readonly string[];
  readonly forDownReasons: readonly string[];
  /** The number of pools that may have clients, but exceed the limits. */
  readonly omittedCount: number;
}

/**
 * @param evidencePools the pools whose client traffic could prove the paths to the nodes, best first
 * @param tracedPools these pools are sampled in addition to the limits
 */
export function selectSampledPools(
  traffic: Traffic,
  evidencePools: readonly string[],
  tracedPools: readonly string[],
): SampledPools {
  const sampled = new Set(selectPoolsForPaths(traffic, evidencePools));
  const pools = traffic.ownPools.filter(({ members }) => members.length > 0);
  for (const { path } of pools) if (tracedPools.includes(path)) sampled.add(path);
  const candidates = pools.filter(
    ({ path, isRetired, members }) =>
      !sampled.has(path) && !isRetired && members.some(isSelectable),
  );

  const isMonitored = ({ members }: Pool) => members.filter(isSelectable).every(provesPort);
  const unmonitoredPools = candidates.filter((pool) => !isMonitored(pool));
  const suspectPools = unmonitoredPools.filter(({ members }) =>
    members.some((member) => isSuspect(member, traffic)),
  );
  const addedPools = [
    ...[...new Set([...suspectPools, ...unmonitoredPools])].slice(0, MAX_UNMONITORED_POOLS),
    ...candidates.filter(isMonitored).slice(0, MAX_MONITORED_POOLS),
  ];
  for (const { path } of addedPools) sampled.add(path);

  return {
    forTraffic: [...sampled],
    withoutSnat: listPoolsBySnat(traffic, 'none'),
    forDownReasons: listPoolsWithDownMembers(traffic)
      .filter((pool) => !sampled.has(pool))
      .slice(0, MAX_POOLS_FOR_DOWN_REASONS),
    omittedCount: candidates.length - addedPools.length,
  };
}

/** Returns whether Kubernetes gives a reason to doubt that a member answers. */
function isSuspect({ kind, endpoint, node }: Member, { cluster }: Traffic): boolean {
  if (kind === 'foreign') return true;
  return !['ready', 'unknown'].includes(endpoint) || cluster.isNodeReady(node ?? '') === false;
}

/**
 * Without SNAT automap, clients need a return path that monitors do not test. Such pools and the pools that prove paths can each use
 * half of the limit, so that neither kind displaces the other.
 */
function selectPoolsForPaths(traffic: Traffic, evidencePools: readonly string[]): string[] {
  const poolsWithoutAutomap = [
    ...listPoolsBySnat(traffic, 'none'),
    ...listPoolsBySnat(traffic, 'pool'),
  ];
  const preferredPools = poolsWithoutAutomap.slice(0, MAX_POOLS_FOR_PATHS / 2);
  const pools = new Set([...preferredPools, ...evidencePools, ...poolsWithoutAutomap]);
  return [...pools].slice(0, MAX_POOLS_FOR_PATHS);
}

function listPoolsBySnat({ clusterPools }: Traffic, snat: 'none' | 'pool'): string[] {
  return clusterPools
    .filter((pool) => usesSnat(pool, snat) && pool.clusterMembers.some(mayCarryTraffic))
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
