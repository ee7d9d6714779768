// Decides which backups are kept. A rollback needs every file of a run, so the files of a run are kept or deleted together.

import { groupBy } from '../../util/group-by.ts';
import { type Backup, getBackupSourceId, type StoredBackup } from '../model/backup.ts';

export interface BackupRetention {
  /** How many of the newest runs to keep regardless of their age. The runs of `watch` are counted separately. */
  readonly keep: number;
  /** The backups of runs that are younger than this are also kept. Null if only the `keep` newest runs are kept. */
  readonly maxAgeMs: number | null;
}

/** The backups of one run, oldest first. */
type Run = readonly Backup[];

/**
 * The longest time between two backups without a run ID that are still taken to be from the same run. A run backs up each system
 * just before writing to it, so slow writes spread its backups out.
 */
const MAX_GAP_WITHIN_RUN_MS = 600_000;

/** Selects the backups to delete. `stored` is sorted from oldest to newest. */
export function selectOutdatedBackups(
  stored: readonly StoredBackup[],
  { keep, maxAgeMs }: BackupRetention,
  now: Date,
): readonly StoredBackup[] {
  // A file that cannot be parsed is never deleted, because the user may still need it.
  const backups = stored.flatMap(({ backup }) => backup ?? []);
  const isOld = (run: Run) => maxAgeMs === null || getEndTime(run) < now.getTime() - maxAgeMs;
  const selectOutdatedRuns = (runs: readonly Run[]) =>
    runs
      .toSorted((a, b) => getEndTime(a) - getEndTime(b))
      .slice(0, Math.max(0, runs.length - keep))
      .filter(isOld);

  const runsOfWatch = groupIntoRuns(backups.filter(isFromWatch));
  const otherRuns = groupIntoRuns(backups.filter((backup) => !isFromWatch(backup)));
  const outdated = new Set([runsOfWatch, otherRuns].flatMap(selectOutdatedRuns).flat());
  return stored.filter(({ backup }) => backup !== null && outdated.has(backup));
}

function groupIntoRuns(backups: readonly Backup[]): Run[] {
  const withRunId = backups.filter(({ origin }) => origin !== undefined);
  return [
    ...inferRuns(backups.filter(({ origin }) => origin === undefined)),
    ...groupBy(withRunId, ({ origin }) => origin?.run ?? '').values(),
  ];
}

function isFromWatch({ origin }: Backup): boolean {
  return origin?.command === 'watch';
}

/**
 * Groups the backups of older releases, which have no run ID, into runs by their time. The backups that are closest in time are
 * joined first, and a run has at most one backup of each system.
 */
function inferRuns(backups: readonly Backup[]): Run[] {
  const neighbours = backups.flatMap((earlier, index) => {
    const later = backups[index + 1];
    return later ? [{ earlier, later, gapMs: getTime(later) - getTime(earlier) }] : [];
  });
  const closestFirst = neighbours
    .filter(({ gapMs }) => gapMs <= MAX_GAP_WITHIN_RUN_MS)
    .toSorted((a, b) => a.gapMs - b.gapMs);

  const runByBackup = new Map<Backup, Run>(backups.map((backup) => [backup, [backup]]));
  for (const { earlier, later } of closestFirst) {
    const joined = [earlier, later].flatMap((backup) => runByBackup.get(backup) ?? []);
    if (new Set(joined.map(getBackupSourceId)).size < joined.length) continue;
    for (const backup of joined) runByBackup.set(backup, joined);
  }
  return [...new Set(runByBackup.values())];
}

function getTime({ createdAt }: Backup): number {
  return Date.parse(createdAt);
}

function getEndTime(run: Run): number {
  return Math.max(...run.map(getTime));
}

/** Returns whether `earlier` was made by the same command as `backup`, and contains all of its values. Both must be of the same system. */
export function isContainedInEarlierBackup(backup: Backup, earlier: Backup): boolean {
  if (backup.origin?.command !== earlier.origin?.command) return false;
  const earlierValues = new Set(serializeBackupValues(earlier));
  return serializeBackupValues(backup).every((value) => earlierValues.has(value));
}

/** Serializes the values in a backup for comparison. Revisions and TTLs are omitted, because each renewal of a lease changes them. */
function serializeBackupValues(backup: Backup): string[] {
  if (backup.kind !== 'Backup')
    return backup.objects.map((entry) => JSON.stringify([backup.hostname, entry]));
  const storedValues = [backup.config, ...backup.leases].map((stored) =>
    JSON.stringify([backup.clusterId, stored?.key, stored?.value, stored?.expires]),
  );
  return [...storedValues, ...(backup.changes ?? []).map((change) => JSON.stringify(change))];
}
