import path from 'node:path';
import type { BackupFileRef, RollbackRecord } from '../core/model/backup.ts';
import type { Plan } from '../core/model/change.ts';
import { CliError } from '../core/model/errors.ts';
import type { ObservedState } from '../core/model/state.ts';
import { findHaPeers } from '../core/plan/bigip/ha-pair.ts';
import {
  type BackupHistory,
  mayContinueEarlierRun,
  selectBackupsOfInterruptedRuns,
} from '../core/plan/bigip/rollback/continued-runs.ts';
import { listBackups, resolveBackupFolder } from '../io/files/backup.ts';
import { hasUnsavedMarkerFolder } from '../io/files/unsaved-device.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { groupBy } from '../util/group-by.ts';
import type { WriteOutcome } from './write.ts';

/**
 * Finds the BIG-IP backups of earlier, interrupted runs whose work this run has finished. A complete rollback needs those backups
 * as well as this run's own.
 */
export function findInterruptedRunBackups(
  { backups }: Pick<WriteOutcome, 'backups'>,
  { changes }: Plan,
  observed: ObservedState,
): BackupFileRef[] {
  const deviceBackups = backups.filter(({ place }) => observed.bigips.has(place));
  const [firstBackup] = deviceBackups;
  if (firstBackup === undefined || !changes.some(mayContinueEarlierRun)) return [];

  const folder = path.dirname(firstBackup.file);
  const currentFiles = new Set(deviceBackups.map(({ file }) => file));
  const fileByRecord = new Map<RollbackRecord, string>();
  const readHistory = (name: string): BackupHistory => {
    const result = observed.bigips.get(name);
    const stored = result?.state === 'read' ? listDeviceBackups(folder, name, result.at) : [];
    for (const { record, file } of stored) fileByRecord.set(record, file);
    return {
      current: stored.find(({ file }) => currentFiles.has(file))?.record,
      earlier: stored.filter(({ file }) => !currentFiles.has(file)).map(({ record }) => record),
    };
  };

  const visitedNames = new Set<string>();
  const records = deviceBackups.flatMap(({ place: name }) => {
    if (visitedNames.has(name)) return [];
    const unitNames = [name, ...(findHaPeers(name, observed) ?? [])];
    for (const unitName of unitNames) visitedNames.add(unitName);
    return selectBackupsOfInterruptedRuns(unitNames.map(readHistory));
  });
  return [...fileByRecord]
    .filter(([record]) => records.includes(record))
    .map(([{ place }, file]) => ({ place, file }));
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
      ({ record }) => record.origin?.command === 'restore' && record.createdAt > createdAt,
    );
  const recordsByProvider = [...groupBy(records, ({ place }) => place)];
  return new Set(
    recordsByProvider.filter(([, backups]) => backups.every(isRestoredSince)).map(([name]) => name),
  );
}

/** Lists the backups of the BIG-IP with this name and address, oldest first. Returns none if the folder cannot be listed. */
function listDeviceBackups(folder: string, name: string, address: string) {
  try {
    return listBackups(folder, name).flatMap(({ file, backup }) =>
      backup?.kind === 'ReplacedObjects' && backup.place === name && backup.at === address
        ? [{ file, record: backup }]
        : [],
    );
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}
