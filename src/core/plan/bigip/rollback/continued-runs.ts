// If `apply` is interrupted and run again, the second backup holds a half-changed state, so a rollback needs both backups. A
// backup does not record whether its run finished. The interrupted run is recognized by its temporary routes, which the second
// run deletes.

import { groupBy } from '../../../../util/group-by.ts';
import type { RollbackEntry, RollbackRecord } from '../../../model/backup.ts';
import type { Change } from '../../../model/change.ts';

/** The backups of one BIG-IP. */
export interface BackupHistory {
  /** The backup of the current run. Undefined if the run did not change this BIG-IP. */
  readonly current: RollbackRecord | undefined;
  /** The backups of earlier runs, oldest first. */
  readonly earlier: readonly RollbackRecord[];
}

/**
 * Selects the backups of earlier runs that were interrupted, and whose work the current run finishes.
 *
 * @param units the history of a standalone BIG-IP, or of each unit of an HA pair
 */
export function selectBackupsOfInterruptedRuns(units: readonly BackupHistory[]): RollbackRecord[] {
  const leftoverPaths = units.map(listPossibleTemporaryRoutePaths);
  const traced = units.map(({ earlier }, index) =>
    findBackupsOfTemporaryRoutes(leftoverPaths[index] ?? [], earlier),
  );

  // The interrupted run may have finished on one unit of an HA pair, and so left no temporary routes there. That unit's backup is
  // the one that deletes the same routes as its peer's backup.
  const replacedPaths = new Set(traced.flat().flatMap(listDeletedRoutePaths));
  const isSameReplacement = (record: RollbackRecord) =>
    listDeletedRoutePaths(record).some((path) => replacedPaths.has(path));
  return units.flatMap(({ current, earlier }, index) => {
    const ownBackups = traced[index] ?? [];
    const hadRoutesToChange = current !== undefined && groupRouteEntries(current).size > 0;
    if (ownBackups.length > 0 || hadRoutesToChange) return ownBackups;

    const candidates = findBackupsOfTemporaryRoutes(leftoverPaths.flat(), earlier);
    return candidates.some(isSameReplacement) ? candidates : [];
  });
}

/** Returns whether a change may clean up after an interrupted run: it deletes a route, or saves changes that were left unsaved. */
export function mayContinueEarlierRun(change: Change): boolean {
  if (change.kind !== 'device' || change.before === null) return false;
  return change.target === 'saved-config' || (change.target === 'route' && change.after === null);
}

function onlySavesConfig(changes: readonly RollbackEntry[]): boolean {
  return changes.length > 0 && changes.every(({ target }) => target === 'saved-config');
}

/** Lists the paths of the routes that may be temporary routes of an interrupted run. */
function listPossibleTemporaryRoutePaths({ current, earlier }: BackupHistory): string[] {
  if (current === undefined) return [];
  if (!onlySavesConfig(current.objects)) return listDeletedRoutePaths(current);

  // The interrupted run made all of its changes, but did not save the configuration.
  const interrupted = earlier.findLast(({ objects }) => !onlySavesConfig(objects));
  return interrupted ? [...groupRouteEntries(interrupted).keys()] : [];
}

/**
 * Finds the backup of the run that created the routes at `paths` as temporary routes, and the backups of later runs that changed
 * them. The result is ordered oldest first. Paths of permanent routes are ignored.
 */
function findBackupsOfTemporaryRoutes(
  paths: readonly string[],
  earlier: readonly RollbackRecord[],
): RollbackRecord[] {
  const writesByPath = groupBy(
    earlier.flatMap((record, index) =>
      [...groupRouteEntries(record)].map(([path, entries]) => ({ path, entries, record, index })),
    ),
    ({ path }) => path,
  );

  const continued = new Set<RollbackRecord>();
  const queue = paths.map((path) => ({ path, beforeIndex: earlier.length }));
  for (const { path, beforeIndex } of queue) {
    const writes = (writesByPath.get(path) ?? []).filter(({ index }) => index < beforeIndex);
    const creationIndex = writes.findLastIndex(({ entries }) => entries[0]?.before === null);
    // A route is temporary if the run that created it also planned to delete it.
    const isTemporary = writes[creationIndex]?.entries.at(-1)?.after === null;
    for (const { record, index } of isTemporary ? writes.slice(creationIndex) : []) {
      if (continued.has(record)) continue;
      continued.add(record);
      // The run that wrote this backup may itself have continued an earlier interrupted run.
      for (const path of listDeletedRoutePaths(record)) queue.push({ path, beforeIndex: index });
    }
  }
  return earlier.filter((record) => continued.has(record));
}

/** Lists the paths of the routes that existed before a run, and that the run planned to delete. */
function listDeletedRoutePaths(record: RollbackRecord): string[] {
  return [...groupRouteEntries(record)]
    .filter(([, entries]) => entries[0]?.before !== null && entries.at(-1)?.after === null)
    .map(([path]) => path);
}

function groupRouteEntries({ objects }: RollbackRecord) {
  return groupBy(
    objects.filter(({ target }) => target === 'route'),
    ({ object }) => object,
  );
}
