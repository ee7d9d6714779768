// Several sites may share a BIG-IP and a backup folder. A site that rolled back another site's run would delete that
// site's routes, and would see no risk in it, because it does not know that site's nodes.

import type { RollbackEntry, RollbackRecord } from '../../../model/backup.ts';
import type { Attributes } from '../../../model/bigip/attributes.ts';
import { CliError } from '../../../model/errors.ts';
import type { ObservedState } from '../../../model/state.ts';
import { findRouteSite, parseOwnerTag } from '../../../traffic/site-objects.ts';
import { inferResourceKind } from './rollback.ts';

/**
 * Rejects backups that were made for another site. A backup from a run that renamed the site contains both names, so backups with
 * either name are accepted. So is a backup without any site name.
 *
 * @throws CliError (exit 1) if a backup belongs to another site
 */
export function assertSameSite(
  records: readonly RollbackRecord[],
  siteName: string,
  observed: ObservedState,
): void {
  const backups = records.map((record) => ({ record, names: listSiteNames(record, observed) }));

  // Collects every name that the site has had, by following renames from backup to backup. The loop also visits the names it
  // adds.
  const ownNames = new Set([siteName]);
  for (const ownName of ownNames) {
    const related = backups.filter(({ names }) => names.includes(ownName));
    for (const name of related.flatMap(({ names }) => names)) ownNames.add(name);
  }

  for (const { record, names } of backups) {
    const otherSite = names.find((name) => !ownNames.has(name));
    if (otherSite === undefined) continue;
    const message = `The backup of ${record.place} belongs to the site ${otherSite}, but the site file is for ${siteName}. Nothing was changed.`;
    const fix = `Use --file to select the site file of ${otherSite}. If ${otherSite} is another name of this site, pass --other-cluster.`;
    throw new CliError(message, { fix });
  }
}

/** Lists the site names that a backup contains. There are two if the backed-up run renamed the site. */
function listSiteNames(record: RollbackRecord, observed: ObservedState): string[] {
  const routeEntries = record.objects.filter((entry) => inferResourceKind(entry) === 'route');
  const recordedSite = record.origin?.site ?? [];
  const names = [recordedSite, listSiteNamesInDescriptions(routeEntries)].flat();
  if (names.length > 0) return [...new Set(names)];

  // Older backups may have no site name, even in their routes. The name is then read from the descriptions of all backed-up
  // objects.
  const otherNames = [
    ...listSiteNamesInDescriptions(record.objects),
    ...listCurrentOwnerSites(record, observed),
  ];
  return [...new Set(otherNames)];
}

function listSiteNamesInDescriptions(entries: readonly RollbackEntry[]): string[] {
  return entries.flatMap(({ object: path, before, after }) => {
    const versions = [after, before] as (Attributes | null | undefined)[];
    return versions.flatMap((attributes) => {
      const network = String(attributes?.['network'] ?? '');
      const description = String(attributes?.['description'] ?? '');
      return findRouteSite({ path, network, description }) ?? [];
    });
  });
}

/** Lists the sites that now own the routes, ARP entries and FDB records in a backup. */
function listCurrentOwnerSites(
  { place, objects }: RollbackRecord,
  { bigips }: ObservedState,
): string[] {
  const result = bigips.get(place);
  if (result?.state !== 'read') return [];

  const { routes, arp, fdb, tunnel } = result.value.device;
  const fdbRecords = fdb.map((record) => ({ ...record, path: `${tunnel?.path} ${record.mac}` }));
  const paths = new Set(objects.map(({ object }) => object));
  return [...routes, ...arp, ...fdbRecords]
    .filter(({ path }) => paths.has(path))
    .flatMap(
      (object) =>
        ('network' in object ? findRouteSite(object) : parseOwnerTag(object.description)) ?? [],
    );
}
