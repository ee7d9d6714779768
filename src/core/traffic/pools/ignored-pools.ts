// `ignorePools` in the site file and `doctor --ignore` name the pools whose problems do not count. An ignored resource takes along the
// pools that only it uses.

import { groupBy } from '../../../util/group-by.ts';
import { isNameOfResource } from '../../cis/publication.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getObjectName } from '../../model/bigip/full-paths.ts';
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
export function findPoolByName(
  name: string,
  { members, emptyPools = [] }: DeviceState,
): string | undefined {
  const paths = new Set([...members.map(({ pool }) => pool), ...emptyPools]);
  const candidates = [...paths].filter((path) => path === name || getObjectName(path) === name);
  return candidates.length === 1 ? candidates[0] : undefined;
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

  const uses = matches.flatMap((match) => match.pools.map((pool) => ({ pool, match })));
  return [...groupBy(uses, ({ pool }) => pool)].flatMap(([pool, poolUses]) => {
    if (!poolUses.every(({ match }) => isIgnored(match))) return [];
    const hasOtherFrontend = usage
      .listFrontends(pool)
      .some(({ destination }) => !poolUses.some(({ match }) => hasAddress(match, destination)));
    return hasOtherFrontend ? [] : [pool];
  });
}
