import type { Backup } from '../../../core/model/backup.ts';
import { listKeyChanges, listStoredKeyValues } from './etcd-backup.ts';
import { listObjectChanges, listStoredObjectValues } from './object-backup.ts';
import { assessWrites, listPossibleWriteNames } from './pending-writes.ts';
import type { BackupReview, StoredValue } from './review.ts';

export interface BackupFile {
  readonly file: string;
  readonly backup: Backup;
}

const UNRECORDED_VALUES_NOTE =
  'An earlier release made this backup, and did not record all of the values that were written afterwards.';
const UNRECORDED_RESULT_NOTE =
  'An earlier release made this backup, and did not record which of its writes succeeded.';

/** Builds the review of one backup file, or of all backups of one run, oldest first. */
export function reviewBackups(
  kind: BackupReview['kind'],
  files: readonly [BackupFile, ...BackupFile[]],
): BackupReview {
  const backups = files.map(({ backup }) => backup);
  const { createdAt, origin = null } = files[0].backup;
  // If a run is killed while it updates its backups, their lists differ. The shortest list is the latest.
  const [pending] = backups
    .flatMap((backup) => (backup.origin?.pending ? [backup.origin.pending] : []))
    .toSorted((a, b) => a.length - b.length);

  const parts = backups.map((backup) => {
    const target = getTarget(backup);
    const changes = backup.kind === 'Backup' ? listKeyChanges(backup) : listObjectChanges(backup);
    return { target, changes };
  });
  const recordedNames = new Set(
    pending?.length
      ? parts.flatMap(({ target, changes }) =>
          changes.flatMap((change) => listPossibleWriteNames(change, target.at)),
        )
      : [],
  );

  return {
    kind,
    createdAt,
    site: origin?.site ?? null,
    origin,
    files: files.map(({ file }) => file),
    targets: parts.map(({ target }) => target),
    etcdPrefix: backups.find((backup) => backup.kind === 'Backup')?.prefix ?? null,
    isFinished: pending === undefined ? null : pending.length === 0,
    values: backups.flatMap((backup) => listValues(backup, kind)),
    writes: parts.flatMap(({ target, changes }) => assessWrites(changes, target.at, pending)),
    otherPendingWrites: (pending ?? []).filter((name) => !recordedNames.has(name)),
    notes: [...new Set(backups.flatMap(listLimitsOfRelease))],
  };
}

function getTarget(backup: Backup): { readonly name: string; readonly at: string } {
  return backup.kind === 'Backup'
    ? { name: 'etcd', at: backup.store }
    : { name: backup.place, at: backup.at };
}

/** The review of a run lists all of etcd's keys only if the backup does not say which of them the run wrote. */
function listValues(backup: Backup, kind: BackupReview['kind']): StoredValue[] {
  if (backup.kind !== 'Backup') return listStoredObjectValues(backup);
  return kind === 'backup' || backup.changes === undefined ? listStoredKeyValues(backup) : [];
}

function listLimitsOfRelease(backup: Backup): string[] {
  const { origin } = backup;
  if (origin?.pending !== undefined || origin?.command === 'backup') return [];
  // Without an origin, a backup of etcd may be from the `backup` command, which writes nothing.
  if (backup.kind === 'Backup') return origin ? [UNRECORDED_VALUES_NOTE] : [];

  const hasNewValues = backup.objects.every(({ after }) => after !== undefined);
  return [hasNewValues ? UNRECORDED_RESULT_NOTE : UNRECORDED_VALUES_NOTE];
}
