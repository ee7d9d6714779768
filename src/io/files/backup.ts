import { randomBytes } from 'node:crypto';
import { readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import {
  type Backup,
  type BackupOrigin,
  getBackupSourceId,
  type RecordedOrigin,
  type StoredBackup,
} from '../../core/model/backup.ts';
import { CliError, fileAccessError } from '../../core/model/errors.ts';
import type { BackupDocument } from '../../generated/documents.ts';
import { parseBackupFile } from './backup-document.ts';
import { writePrivateJson } from './private-file.ts';
import { resolveStateFolder } from './state-folder.ts';
import { BACKUP_OR_PLAN_FILE, readFileText } from './text-file.ts';

/** Returns the folder for backups: the value of `--backup-dir`, or by default one in the XDG state folder. */
export function resolveBackupFolder(
  backupDirFlag: string | undefined,
  env: Readonly<Record<string, string | undefined>>,
  cwd: string,
): string {
  if (backupDirFlag !== undefined) return path.resolve(cwd, backupDirFlag);
  return path.join(resolveStateFolder(env), 'backups');
}

/**
 * Returns the path for the backup that is written before a change is applied. File names start with the timestamp, so they sort
 * chronologically.
 *
 * @param providerName what is backed up: `nodes` or the name of a BIG-IP; omit it for etcd
 */
export function backupPath(folder: string, createdAt: string, providerName?: string): string {
  const suffix = toBackupFileSuffix(providerName ?? `${process.pid}`);
  return path.join(folder, `${createdAt.replaceAll(':', '-')}${suffix}`);
}

function toBackupFileSuffix(name: string): string {
  // File names are limited to 255 bytes.
  const characters = [...name.replace(/[^\p{L}\p{N}._-]/gu, '_')].slice(0, 50);
  return `-${characters.join('')}.json`;
}

/** Adds a random ID that all backups of one command run share, so that they can be grouped. */
export function assignRunId(origin: BackupOrigin): RecordedOrigin {
  return { ...origin, run: randomBytes(4).toString('hex') };
}

const UNWRITABLE_BACKUP_FOLDER_FIX = 'Use --backup-dir to choose a writable folder.';

/** Thrown if a backup cannot be written. The message omits the timestamped file name, so that repeated errors are identical. */
export class BackupFolderError extends CliError {}

/**
 * Writes a backup to a path from `backupPath`, and creates the backup folder if it is missing.
 *
 * @throws BackupFolderError (exit 1) if the file cannot be written
 */
export async function writeBackup(file: string, backup: Backup): Promise<void> {
  try {
    await writePrivateJson(file, backup);
  } catch (cause) {
    const problem = `Cannot write a backup to ${path.dirname(file)}`;
    const { message, fix } = fileAccessError(problem, cause, UNWRITABLE_BACKUP_FOLDER_FIX);
    throw new BackupFolderError(message, { fix, cause });
  }
}

/**
 * Lists the backups in a folder, oldest first. A file that cannot be read or parsed has `backup: null`.
 *
 * @param providerName if given, only the files that are named after this provider are read
 */
export function listBackups(folder: string, providerName?: string): StoredBackup[] {
  const suffix = providerName === undefined ? '' : toBackupFileSuffix(providerName);
  const names = listBackupFileNames(folder).filter((name) => name.endsWith(suffix));
  return names.map((name) => readStoredBackup(folder, name));
}

/** Reads the backups in a folder one at a time, newest first. Files that cannot be parsed are skipped. */
export function* readNewestBackups(folder: string, maxCount: number): Generator<Backup> {
  for (const name of listBackupFileNames(folder).slice(-maxCount).reverse()) {
    const { backup } = readStoredBackup(folder, name);
    if (backup !== null) yield backup;
  }
}

/** Like `readNewestBackups`, but reads only backups of etcd. */
export function* readNewestEtcdBackups(
  folder: string,
  maxCount: number,
): Generator<BackupDocument> {
  const names = listBackupFileNames(folder).filter((name) => ETCD_BACKUP_SUFFIX.test(name));
  for (const name of names.slice(-maxCount).reverse()) {
    const { backup } = readStoredBackup(folder, name);
    if (backup?.kind === 'Backup') yield backup;
  }
}

/** `findPreviousBackup` reads at most this many files, because `watch` may call it every few seconds. */
const MAX_SEARCHED_BACKUPS = 20;

/** Finds the newest backup that is older than `file`, and is of the same site and the same BIG-IP, etcd or cluster as `backup`. */
export function findPreviousBackup(file: string, backup: Backup): StoredBackup | undefined {
  const folder = path.dirname(file);
  const isNamedAlike = (name: string) =>
    backup.kind === 'Backup'
      ? ETCD_BACKUP_SUFFIX.test(name)
      : name.endsWith(toBackupFileSuffix(backup.place));
  const earlierNames = listBackupFileNames(folder).filter(
    (name) => name < path.basename(file) && isNamedAlike(name),
  );

  for (const name of earlierNames.slice(-MAX_SEARCHED_BACKUPS).reverse()) {
    const stored = readStoredBackup(folder, name);
    if (stored.backup === null || stored.backup.origin?.site !== backup.origin?.site) continue;
    if (getBackupSourceId(stored.backup) === getBackupSourceId(backup)) return stored;
  }
  return undefined;
}

function readStoredBackup(folder: string, name: string): StoredBackup {
  const file = path.join(folder, name);
  const size = readFileSize(file);
  try {
    const backup = parseBackupFile(readFileText(file, folder, BACKUP_OR_PLAN_FILE), file);
    return { file, size, backup };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { file, size, backup: null };
  }
}

/** Returns 0 for a file that cannot be reached, such as a broken symlink or a file in a folder that may only be listed. */
function readFileSize(file: string): number {
  try {
    return statSync(file).size;
  } catch {
    return 0;
  }
}

/** Matches the file name of an etcd backup, which ends with a process ID. Other backups end with `nodes` or a BIG-IP name. */
const ETCD_BACKUP_SUFFIX = /Z-\d+\.json$/;

/** Matches the file names that `backupPath` generates. Other files in the backup folder are ignored. */
const BACKUP_FILE_NAME = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z-.+\.json$/;

function listBackupFileNames(folder: string): string[] {
  try {
    return readdirSync(folder)
      .filter((name) => BACKUP_FILE_NAME.test(name))
      .sort();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw fileAccessError(`Cannot read ${folder}`, cause);
  }
}

/**
 * Deletes backup files in order.
 *
 * @throws CliError (exit 1) at the first file that cannot be deleted
 */
export function deleteBackups(files: readonly string[]): void {
  for (const file of files) {
    try {
      rmSync(file);
    } catch (cause) {
      throw fileAccessError(`Cannot delete ${file}`, cause);
    }
  }
}
