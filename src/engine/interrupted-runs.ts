import type { StoredLease } from '../core/flannel/snapshot.ts';
import {
  type BackupOrigin,
  formatPendingWrite,
  type RecordedOrigin,
  type RollbackRecord,
} from '../core/model/backup.ts';
import { type Change, isDeviceChange } from '../core/model/change.ts';
import { CliError } from '../core/model/errors.ts';
import { listActiveReadResults, type ObservedState } from '../core/model/state.ts';
import { listUnfinishedDeletions } from '../core/plan/etcd/unfinished-deletions.ts';
import type { BackupDocument } from '../generated/documents.ts';
import {
  listBackups,
  readNewestBackups,
  readNewestEtcdBackups,
  resolveBackupFolder,
} from '../io/files/backup.ts';
import { hasUnsavedMarkerFolder } from '../io/files/unsaved-device.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { groupBy } from '../util/group-by.ts';

/** The search for interrupted runs reads at most this many files, because a folder that `watch` uses can hold thousands. */
const MAX_SEARCHED_BACKUPS = 100;

/** These commands may run at any time, also between an interrupted run and its repetition. */
const BACKGROUND_COMMANDS: readonly string[] = ['watch', 'backup'];

/** Returns a function that names a write, for `origin.pending` in a backup. Two runs that plan the same write give it the same name. */
export function createWriteNamer(observed: ObservedState): (change: Change) => string {
  const locations = new Map(listActiveReadResults(observed).map(([name, { at }]) => [name, at]));
  return ({ action, object, place }) =>
    formatPendingWrite(action, object, locations.get(place) ?? place);
}

/**
 * Finds the earlier runs that a run has continued, oldest first. They ran the same command for the same site, directly before it,
 * and left one of its writes pending. A complete rollback includes them, because the run itself started from a half-changed state.
 */
export function findContinuedRuns(
  { site, command, run }: BackupOrigin & { readonly run: string | null },
  changes: readonly Change[],
  observed: ObservedState,
  folder: string,
): string[] {
  // Every run that changes a BIG-IP also saves its configuration, so that write identifies a run only if there is no other.
  const objectChanges = changes.filter((change) => !isDeviceChange(change, 'saved-config'));
  const ownChanges = objectChanges.length > 0 ? objectChanges : changes;
  const writes = new Set(ownChanges.map(createWriteNamer(observed)));

  const runIds: string[] = [];
  for (const { run: earlierRun, command: earlierCommand, pending } of readNewestOrigins(
    folder,
    site,
  )) {
    if (earlierRun === run || runIds.includes(earlierRun)) continue;
    if (earlierCommand !== command || !pending?.some((write) => writes.has(write))) break;
    runIds.unshift(earlierRun);
    for (const write of pending) writes.add(write);
  }
  return runIds;
}

/** Reads the origins of a site's backups, newest first. */
function* readNewestOrigins(folder: string, site: string | null): Generator<RecordedOrigin> {
  try {
    for (const { origin } of readNewestBackups(folder, MAX_SEARCHED_BACKUPS)) {
      if (origin?.site === site && !BACKGROUND_COMMANDS.includes(origin.command)) yield origin;
    }
  } catch (error) {
    // The writes have succeeded, so a folder that cannot be listed must not fail the run.
    if (!(error instanceof CliError)) throw error;
  }
}

/** Finds the leases that interrupted runs deleted without the rewrites that must follow. Returns none if the backups cannot be read. */
export function findUnfinishedDeletions(
  { etcd }: ObservedState,
  backupDir: string | undefined,
  { env, cwd }: Pick<Runtime, 'env' | 'cwd'>,
): StoredLease[] {
  if (etcd.state !== 'read') return [];
  try {
    const backups = readEtcdBackupsOfUserRuns(resolveBackupFolder(backupDir, env, cwd));
    return listUnfinishedDeletions(backups, etcd.value.keys, etcd.at);
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}

function* readEtcdBackupsOfUserRuns(folder: string): Generator<BackupDocument> {
  for (const backup of readNewestEtcdBackups(folder, MAX_SEARCHED_BACKUPS)) {
    if (backup.origin && !BACKGROUND_COMMANDS.includes(backup.origin.command)) yield backup;
  }
}

/**
 * Finds the BIG-IPs on which this host has run `restore` since the given backups were made. If such a run was interrupted before
 * it saved the BIG-IP's configuration, it left a marker file on this host. Only the default backup folder is searched, because
 * other hosts may share a folder from --backup-dir.
 */
export function findBigipsRestoredFromThisHost(
  records: readonly RollbackRecord[],
  { env, cwd }: Pick<Runtime, 'env' | 'cwd'>,
): ReadonlySet<string> {
  // If this host has no folder for "unsaved configuration" markers, its backups may have been copied from another host.
  if (!hasUnsavedMarkerFolder(env)) return new Set();

  const folder = resolveBackupFolder(undefined, env, cwd);
  const isRestoredSince = ({ place, at, createdAt }: RollbackRecord) =>
    listDeviceBackups(folder, place, at).some(
      (record) => record.origin?.command === 'restore' && record.createdAt > createdAt,
    );
  const recordsByProvider = [...groupBy(records, ({ place }) => place)];
  return new Set(
    recordsByProvider.filter(([, backups]) => backups.every(isRestoredSince)).map(([name]) => name),
  );
}

/** Lists the backups of the BIG-IP with this name and address, oldest first. Returns none if the folder cannot be listed. */
function listDeviceBackups(folder: string, name: string, address: string) {
  try {
    return listBackups(folder, name)
      .map(({ backup }) => backup)
      .filter((backup) => backup?.kind === 'ReplacedObjects')
      .filter(({ place, at }) => place === name && at === address);
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}
