// Finds the runs and backup files that the user names on the command line.

import { existsSync } from 'node:fs';
import path from 'node:path';
import { type Advice, advise, citeCommand } from '../core/model/advice.ts';
import type { StoredBackup } from '../core/model/backup.ts';
import { CliError, EXIT, ignoreCliError } from '../core/model/errors.ts';
import { listBackups, resolveBackupFolder } from '../io/files/backup.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { formatShellOption } from '../util/shell-quote.ts';

export const RUN_ID = /^[0-9a-f]{8}$/;
const START_OF_RUN_ID = /^[0-9a-f]{1,7}$/;

/** Users guess that these words select the newest run. That run may be another cluster's, so the error only points to the list of runs. */
export const WORDS_FOR_NEWEST_RUN = ['last', 'latest'];

/** The default folder is searched even with `--backup-dir`, because that flag is also the remedy for a default folder that is read-only. */
export function listSearchedFolders(
  backupDir: string | undefined,
  { cwd, env }: Runtime,
): string[] {
  return [...new Set([backupDir, undefined].map((flag) => resolveBackupFolder(flag, env, cwd)))];
}

/** Resolves a bare file name against the backup folders, unless the working directory has that file. */
export function locateBackupFile(
  file: string,
  folders: readonly string[],
  { cwd }: Runtime,
): string {
  if (file === '-' || file.includes('/') || existsSync(path.resolve(cwd, file))) return file;
  return folders.map((folder) => path.join(folder, file)).find(existsSync) ?? file;
}

function listBackupsIfReadable(folder: string): readonly StoredBackup[] {
  try {
    return listBackups(folder);
  } catch (error) {
    return ignoreCliError(error) ?? [];
  }
}

/** Lists the backups in the folders, oldest first. A file that was copied to both counts once. Only the first folder must be readable. */
export function listBackupsInFolders([
  firstFolder = '',
  ...otherFolders
]: readonly string[]): StoredBackup[] {
  const otherBackups = otherFolders.flatMap(listBackupsIfReadable);
  const backupsByName = new Map(
    [...otherBackups, ...listBackups(firstFolder)].map((stored) => [
      path.basename(stored.file),
      stored,
    ]),
  );
  return [...backupsByName].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, stored]) => stored);
}

export function createUnknownRunError(runId: string, folders: readonly string[]): CliError {
  return new CliError(
    `${runId} is neither a file nor a run with a backup in ${folders.join(' or ')}.`,
    {
      exit: EXIT.invalid,
      fix: advise`Run ${citeCommand('backup list')} to see all runs. If the run used --backup-dir, pass the same folder.`,
    },
  );
}

/** Names the only run whose ID starts with `start`, or says that there are several. Returns null if there is none. */
export function suggestWholeRunId(
  start: string,
  folders: readonly string[],
  backupDir: string | undefined,
): Advice | null {
  if (!START_OF_RUN_ID.test(start)) return null;
  const backups = folders
    .flatMap(listBackupsIfReadable)
    .flatMap(({ backup }) => (backup?.origin?.run?.startsWith(start) ? backup : []));
  const [first] = backups;
  if (!first?.origin) return null;

  const runCount = new Set(backups.map(({ origin }) => origin?.run)).size;
  if (runCount === 1)
    return `Did you mean the run ${first.origin.run} (${first.origin.command}, ${first.createdAt})?`;
  const list = citeCommand('backup list', ...formatFolderFlags(backupDir));
  return advise`The IDs of ${runCount} runs start with ${start}. Find the right one with ${list}.`;
}

export function formatFolderFlags(backupDir: string | undefined): string[] {
  return backupDir === undefined ? [] : [formatShellOption('backup-dir', backupDir)];
}
