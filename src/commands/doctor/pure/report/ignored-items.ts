import { formatResource, isNameOfResource } from '../../../../core/cis/publication.ts';
import { findPoolByName } from '../../../../core/traffic/pools/ignored-pools.ts';
import { didYouMean } from '../../../../util/suggest.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import type { Diagnosis } from '../diagnose.ts';
import { listResourceNames } from '../publications/results.ts';

/** What `--ignore` and `ignorePools` cover. The JSON output has these fields, so they must not be renamed. */
export interface IgnoredItems {
  readonly resources: readonly string[];
  readonly pools: readonly string[];
  /** The values of `--ignore` that match nothing that was read. */
  readonly unmatched: readonly string[];
}

export type IgnoreInput = Pick<Diagnosis, 'ignoredNames' | 'publications' | 'trafficByBigip'>;

export function listIgnoredItems({
  ignoredNames = [],
  publications,
  trafficByBigip,
}: IgnoreInput): IgnoredItems {
  const units = [...trafficByBigip.values()];
  const ignoredResults = publications.filter(({ isIgnored }) => isIgnored);
  const ignoredPools = units.flatMap(({ pools }) => pools).filter(({ isIgnored }) => isIgnored);
  const isMatched = (name: string) =>
    ignoredResults.some(({ publication }) => isNameOfResource(name, publication.resource)) ||
    units.some(({ device }) => findPoolByName(name, device));
  return {
    resources: listResourceNames(ignoredResults),
    pools: [...new Set(ignoredPools.map(({ path }) => path))],
    unmatched: [...new Set(ignoredNames)].filter((name) => !isMatched(name)),
  };
}

export function describeIgnoredItems(diagnosis: IgnoreInput): string[] {
  const { resources, pools, unmatched } = listIgnoredItems(diagnosis);
  const counts = [
    ...(resources.length > 0 ? [pluralize(resources.length, 'resource')] : []),
    ...(pools.length > 0 ? [pluralize(pools.length, 'pool')] : []),
  ];
  return [
    ...(counts.length > 0 ? [`Ignored: ${counts.join(' and ')}.`] : []),
    ...unmatched.map((name) => describeUnmatchedName(name, diagnosis)),
  ];
}

function describeUnmatchedName(
  name: string,
  { publications, trafficByBigip }: IgnoreInput,
): string {
  const pools = [...trafficByBigip.values()].flatMap((traffic) => traffic.pools);
  const knownNames = new Set([
    ...publications.map(({ publication }) => formatResource(publication.resource)),
    ...pools.map(({ path }) => path),
  ]);
  // The report names an application by its Service, whose pools may serve several resources.
  const resources = publications.filter(
    ({ publication }) => publication.resource.name === name || publication.service === name,
  );
  const servicePools = pools.filter(({ services }) => services.includes(name));
  const matches =
    resources.length > 0
      ? listResourceNames(resources)
      : [...new Set(servicePools.map(({ path }) => path))];
  const fix =
    matches.length > 0
      ? `Did you mean ${truncatedList(matches)}?`
      : (didYouMean(name, [...knownNames]) ?? "Pass a pool's full path, or KIND/NAMESPACE/NAME.");
  return `--ignore ${name} matches no pool or resource that was read. ${fix}`;
}
