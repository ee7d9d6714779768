// An A/B or ratio split divides requests between several pools. Its iRule skips a pool without members, so such a pool loses nothing
// while another one serves.

import { listBackendPoolNames, listPoolNameForms } from '../cis/pool-names.ts';
import type { Publication } from '../cis/publication.ts';
import { getObjectName } from '../model/bigip/full-paths.ts';
import { isSelectable } from './member-state.ts';
import type { Pool } from './pools/pools.ts';
import type { PublicationMatch } from './requests/publication-match.ts';
import type { Selection } from './requests/selection.ts';
import type { Traffic } from './traffic.ts';

interface EvaluatedPool {
  readonly pool: Pool;
  readonly servingCount: number;
  readonly problem: string | null;
}

export function listWeightedPools({ pools }: Selection): string[] {
  return pools.filter(({ share }) => share !== 0).map(({ path }) => path);
}

export function isSplitServed(
  selection: Selection,
  applications: readonly EvaluatedPool[],
  traffic: Traffic,
): boolean {
  return listWeightedPools(selection).some((poolPath) => {
    const application = applications.find(({ pool }) => pool.path === poolPath);
    if (application) return application.servingCount > 0;
    return traffic.pools.some(
      ({ path, members }) => path === poolPath && members.some(isSelectable),
    );
  });
}

/** Lists the pools of other clusters that share a split with a pool, and whose members are all unavailable. No check reports those pools directly. */
export function listDownPoolsOfOtherClusters({ path }: Pool, traffic: Traffic): string[] {
  const splitPools = traffic.publications.flatMap(({ pools, selection }) =>
    selection?.isSplit && pools.includes(path) ? listWeightedPools(selection) : [],
  );
  return traffic.pools
    .filter((pool) => pool.reason === 'other-cluster' && splitPools.includes(pool.path))
    .filter(({ members }) => members.length > 0 && !members.some(isSelectable))
    .map((pool) => pool.path);
}

/**
 * Clears the problem of each pool that is empty on purpose: its backend has no weight, or its Service runs only in other clusters. A pool
 * without weight gets no request, so its pods need not be ready, and its other problems lose no traffic.
 */
export function excuseUnusedBackends<Application extends EvaluatedPool>(
  applications: readonly Application[],
  traffic: Traffic,
): Application[] {
  const areAllServed = (matches: readonly PublicationMatch[]) =>
    matches.length > 0 &&
    matches.every(
      ({ selection }) => selection?.isSplit && isSplitServed(selection, applications, traffic),
    );
  const zeroWeightMatches = traffic.publications.filter(
    ({ publication }) => publication.weight === 0,
  );

  const listMatches = ({ path }: Pool) =>
    traffic.publications.filter(({ pools }) => pools.includes(path));
  const hasZeroWeight = (pool: Pool) =>
    pool.virtualServers.length === 0 &&
    areAllServed(
      zeroWeightMatches.filter(({ publication }) => isPoolOfBackend(pool, publication)),
    ) &&
    listMatches(pool).length === 0;
  const isServedByOtherCluster = (matches: readonly PublicationMatch[]) =>
    matches.every(({ publication }) =>
      publication.watchers.some(({ multiCluster }) => multiCluster),
    ) && areAllServed(matches);

  return applications.map((application) => {
    const { pool, problem } = application;
    const isEmpty = problem === 'no-endpoints' || problem === 'empty-without-service';
    if (hasZeroWeight(pool)) {
      const isQuiet = isEmpty || problem === 'pods-not-ready';
      return {
        ...application,
        problem: isQuiet ? null : problem,
        loss: null,
        isDraining: false,
        hasZeroWeight: true,
      };
    }
    return isEmpty && isServedByOtherCluster(listMatches(pool))
      ? { ...application, problem: null }
      : application;
  });
}

/** Nothing on the BIG-IP selects the pool of a backend without weight. If the backend's Service was deleted, only the pool's name identifies it. */
function isPoolOfBackend({ path, services }: Pool, publication: Publication): boolean {
  if (services.includes(publication.service ?? '')) return true;

  const names = listBackendPoolNames(publication);
  return listPoolNameForms(getObjectName(path)).some((form) => names.includes(form));
}
