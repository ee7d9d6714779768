// `ignorePools` in the site file and `doctor --ignore` name the pools whose problems do not count. Ignoring a resource also ignores the
// pools that no other resource uses.

import { groupBy } from '../../../util/group-by.ts';
import { listBackendPoolNames, listPoolNameForms } from '../../cis/pool-names.ts';
import { isNameOfResource } from '../../cis/publication.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getObjectName, getPartition } from '../../model/bigip/full-paths.ts';
import { parseDestination } from '../requests/destination.ts';
import type { PublicationMatch } from '../requests/publication-match.ts';
import { PoolUsage } from './pool-usage.ts';

/** @param names each is a pool, or a resource as `KIND/NAMESPACE/NAME` */
export function listIgnoredPools(
  names: readonly string[],
  device: DeviceState,
  matches: readonly PublicationMatch[],
): string[] {
  if (names.length === 0) return [];
  const namedPools = names.flatMap((name) => findPoolByName(name, device) ?? []);
  return [...namedPools, ...listPoolsOnlyUsedBy(names, device, matches)];
}

/** A pool is named by its full path, or by its last segment if no other pool has the same one. */
export function findPoolByName(name: string, device: DeviceState): string | undefined {
  const candidates = listPoolPaths(device).filter(
    (path) => path === name || getObjectName(path) === name,
  );
  return candidates.length === 1 ? candidates[0] : undefined;
}

function listPoolPaths({ members, emptyPools = [] }: DeviceState): string[] {
  return [...new Set([...members.map(({ pool }) => pool), ...emptyPools])];
}

/** CIS also creates pools that no request reaches, as for a backend without weight. Only the pool's name ties it to a resource. */
function listUnselectedUses(device: DeviceState, matches: readonly PublicationMatch[]) {
  const selectedPools = new Set(matches.flatMap(({ pools }) => pools));
  const backends = matches
    .filter(({ listener, pools }) => listener !== null && pools.length === 0)
    .flatMap((match) => listBackendPoolNames(match.publication).map((name) => ({ name, match })));
  const backendsByName = groupBy(backends, ({ name }) => name);

  return listPoolPaths(device)
    .filter((pool) => !selectedPools.has(pool))
    .flatMap((pool) =>
      listPoolNameForms(getObjectName(pool))
        .flatMap((form) => backendsByName.get(form) ?? [])
        .filter(({ match }) => getPartition(match.listener?.path ?? '') === getPartition(pool))
        .map(({ match }) => ({ pool, match })),
    );
}

function listPoolsOnlyUsedBy(
  names: readonly string[],
  device: DeviceState,
  matches: readonly PublicationMatch[],
): string[] {
  const usage = new PoolUsage(device);
  const isIgnored = ({ publication }: PublicationMatch) =>
    names.some((name) => isNameOfResource(name, publication.resource));
  // Only the address is compared, because a resource can also create a virtual server that redirects.
  const hasAddress = ({ listener }: PublicationMatch, destination = '') =>
    listener === null ||
    parseDestination(listener.destination ?? '')?.ip === parseDestination(destination)?.ip;

  const uses = [
    ...matches.flatMap((match) => match.pools.map((pool) => ({ pool, match }))),
    ...listUnselectedUses(device, matches),
  ];
  return [...groupBy(uses, ({ pool }) => pool)].flatMap(([pool, poolUses]) => {
    if (!poolUses.every(({ match }) => isIgnored(match))) return [];
    const hasOtherFrontend = usage
      .listFrontends(pool)
      .some(({ destination }) => !poolUses.some(({ match }) => hasAddress(match, destination)));
    return hasOtherFrontend ? [] : [pool];
  });
}
