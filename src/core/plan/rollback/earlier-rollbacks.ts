// The values cannot show whether a run is still in effect, because a later run or `watch` may write the same values again. The record of a
// rollback therefore names the runs that it undid, and what it has reverted is not reverted a second time.

import type { BackupDocument } from '../../../generated/documents.ts';
import { groupBy } from '../../../util/group-by.ts';
import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';
import { truncatedList } from '../../../util/wording.ts';
import { type Advice, advise, citeCommand, joinAdvice, onOwnLine } from '../../model/advice.ts';
import { type Backup, sortBackupsByAge } from '../../model/backup.ts';
import { type Change, isDeviceChange, isNodeDeletion } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { listActiveReadResults, type ObservedState } from '../../model/state.ts';

/** The runs that a `restore` command names, and the runs around them. */
export interface RunHistory {
  /** The backups of the named runs. */
  readonly backups: readonly Backup[];
  /** The backups of all other runs in the searched folders. */
  readonly otherBackups: readonly Backup[];
  /** The absolute path from `--backup-dir`, which advice repeats. */
  readonly backupDir: string | undefined;
  /** True if the backups may come from another site, cluster or address. */
  readonly otherCluster: boolean;
}

/** Omits the runs that a finished rollback has undone, and the leases that an incomplete one has reverted. */
export function omitRevertedWrites(history: RunHistory, observed: ObservedState): Backup[] {
  // An interrupted rollback does not show which of its writes it has made.
  const endedRuns = listBackupsInEffect(history, observed).filter(
    ({ origin }) => origin?.pending?.length === 0,
  );
  return history.backups.flatMap((backup) => {
    const rollbacks = endedRuns.filter(({ origin }) =>
      origin?.undoes?.includes(backup.origin?.run ?? ''),
    );
    if (rollbacks.some(({ origin }) => !origin?.incomplete)) return [];
    return backup.kind === 'Backup' ? omitRevertedLeases(backup, rollbacks) : backup;
  });
}

function omitRevertedLeases(backup: BackupDocument, rollbacks: readonly Backup[]): BackupDocument {
  const rollbackWrites = rollbacks.flatMap(
    (rollback) => (rollback.kind === 'Backup' && rollback.changes) || [],
  );
  const isReverted = (key: string) => {
    const originalValue = backup.leases.find((lease) => lease.key === key)?.value ?? null;
    return rollbackWrites.some((write) => write.key === key && write.value === originalValue);
  };
  const changes = backup.changes?.filter(({ key }) => !isReverted(key)) ?? [];
  return changes.length === backup.changes?.length ? backup : { ...backup, changes };
}

/** Lists the backups of the other runs that concern the same systems, and that no rollback has undone. The newest comes first. */
function listBackupsInEffect(history: RunHistory, observed: ObservedState): Backup[] {
  const isElsewhere = createAddressTest(history, observed);
  const runs = groupBy(
    sortBackupsByAge(history.otherBackups).toReversed(),
    ({ origin }) => origin?.run,
  );

  const undoneRuns = new Set<string | undefined>();
  const backupsInEffect: Backup[] = [];
  for (const [run, backups] of runs) {
    if (undoneRuns.has(run) || backups.some(isElsewhere)) continue;
    backupsInEffect.push(...backups);
    for (const undoneRun of backups[0]?.origin?.undoes ?? []) undoneRuns.add(undoneRun);
  }
  return backupsInEffect;
}

/** Creates a test for whether a backup is of another system than the one that this command has connected to. */
function createAddressTest(
  { backups, otherCluster }: RunHistory,
  observed: ObservedState,
): (backup: Backup) => boolean {
  const locate = (backup: Backup) =>
    backup.kind === 'Backup' ? { place: 'etcd', at: backup.store } : backup;
  const addresses = [
    ...listActiveReadResults(observed).map(([place, { at }]) => ({ place, at })),
    // Without `--other-cluster`, the address that a named run has recorded is taken to be another address of the same system.
    ...(otherCluster ? [] : backups.map(locate)),
  ];
  return (backup) => {
    const { place, at } = locate(backup);
    const knownAddresses = addresses.filter((address) => address.place === place);
    return knownAddresses.length > 0 && knownAddresses.every((address) => address.at !== at);
  };
}

/**
 * Warns about the objects that have a run's values again, although a rollback has undone that run.
 *
 * @param allChanges what the rollback would change if it ignored earlier rollbacks
 * @param plannedChanges what it changes
 */
export function reportReturnedValues(
  allChanges: readonly Change[],
  plannedChanges: readonly Change[],
  history: RunHistory,
  observed: ObservedState,
): Finding[] {
  const plannedObjects = new Set(plannedChanges.map(({ object }) => object));
  const omittedChanges = allChanges.filter(
    (change) =>
      !plannedObjects.has(change.object) &&
      change.action !== 'rewrite' &&
      !isDeviceChange(change, 'saved-config'),
  );
  const [firstChange] = omittedChanges;
  if (firstChange === undefined) return [];

  const objects = truncatedList([...new Set(omittedChanges.map(({ object }) => object))]);
  const message = `The run was already rolled back, so its values were written again later. They stay in ${objects}.`;
  const fix = suggestUndoingLaterWrites(omittedChanges, history, observed);
  return [
    {
      ...liveWarning('rollback-incomplete', firstChange.object, message, fix),
      place: firstChange.place,
    },
  ];
}

/** Suggests rolling back the later runs that wrote the objects, or else removing the leases. */
function suggestUndoingLaterWrites(
  changes: readonly Change[],
  history: RunHistory,
  observed: ObservedState,
): Advice {
  const namedRuns = history.backups.map(({ origin }) => origin?.run);
  const backups = listBackupsInEffect(history, observed);
  const rollbackIndex = backups.findIndex(({ origin }) =>
    origin?.undoes?.some((run) => namedRuns.includes(run)),
  );
  const laterBackups = backups.slice(0, Math.max(rollbackIndex, 0));
  const folderArgs =
    history.backupDir === undefined ? [] : [formatShellOption('backup-dir', history.backupDir)];

  const commands = changes.flatMap((change) => {
    const laterRun = laterBackups.find((backup) =>
      listWrittenObjects(backup).includes(change.object),
    )?.origin?.run;
    if (laterRun !== undefined)
      return citeCommand('restore', quoteShellWord(laterRun), ...folderArgs);
    if (isNodeDeletion(change))
      return citeCommand('remove', quoteShellWord(change.object), '--only', 'nodes');
    const isLeaseDeletion = change.kind === 'lease' && change.action === 'delete';
    return isLeaseDeletion ? citeCommand('remove', quoteShellWord(change.object)) : [];
  });
  if (commands.length === 0) return '';
  const lines = new Map(commands.map((command) => [command.args.join(), onOwnLine(command)]));
  return advise`To undo that too, first stop \`watch\` if it runs. Then run:${joinAdvice([...lines.values()])}`;
}

function listWrittenObjects(backup: Backup): string[] {
  return backup.kind === 'Backup'
    ? (backup.changes ?? []).map(({ key }) => key)
    : backup.objects.map(({ object }) => object);
}
