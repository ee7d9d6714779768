import { existsSync } from 'node:fs';
import path from 'node:path';
import { type Advice, advise, citeCommand, onOwnLine } from '../../core/model/advice.ts';
import type { Backup, StoredBackup } from '../../core/model/backup.ts';
import { CliError, EXIT, ignoreCliError, usageError } from '../../core/model/errors.ts';
import { splitBackupsByKind } from '../../core/plan/rollback/request.ts';
import { listBackups, resolveBackupFolder } from '../../io/files/backup.ts';
import { parseBackupFile } from '../../io/files/backup-document.ts';
import { BACKUP_OR_PLAN_FILE, readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { formatShellOption, quoteShellWord } from '../../util/shell-quote.ts';
import type { RestoreRequest } from './job.ts';

const RUN_ID = /^[0-9a-f]{8}$/;
const START_OF_RUN_ID = /^[0-9a-f]{1,7}$/;

/** Users guess that these words select the newest run. That run may be another cluster's, so the error only points to the list of runs. */
const WORDS_FOR_NEWEST_RUN = ['last', 'latest'];

/**
 * Reads the backups that the arguments of `restore` select. An argument is the ID of a run only if no file has that name.
 *
 * @throws CliError (exit 64) if the arguments mix runs and files, or if more than one file is an etcd backup
 */
export async function readBackupsToRestore(
  names: readonly string[],
  backupDir: string | undefined,
  runtime: Runtime,
): Promise<Pick<RestoreRequest, 'runs' | 'etcdBackups' | 'objects'>> {
  const folders = listSearchedFolders(backupDir, runtime);
  const files = names.map((name) => locateBackupFile(name, folders, runtime));
  const namesWithoutFile = files.filter((name) => !existsSync(path.resolve(runtime.cwd, name)));
  const runIds = namesWithoutFile.filter((name) => RUN_ID.test(name));
  if (runIds.length === files.length) {
    const runs = readRunHistory(runIds, folders, backupDir && path.resolve(runtime.cwd, backupDir));
    return { ...splitBackupsByKind(runs.backups), runs };
  }

  for (const name of namesWithoutFile) {
    const fix = suggestWholeRunId(name, folders, backupDir);
    if (fix === null) continue;
    // The status is the same as for any other missing file.
    const exit = runIds.length > 0 ? EXIT.usage : EXIT.invalid;
    throw new CliError(`${name} is neither a file nor the whole ID of a run.`, { exit, fix });
  }
  if (runIds.length > 0) {
    throw usageError(
      'Runs and backup files cannot be restored in one command.',
      'Pass only IDs of runs, or only files.',
    );
  }

  const guess = namesWithoutFile.find((name) => WORDS_FOR_NEWEST_RUN.includes(name));
  if (guess !== undefined) throw createNewestRunError(guess, backupDir);

  const backups: Backup[] = [];
  for (const file of files)
    backups.push(parseBackupFile(await readTextInput(file, runtime, BACKUP_OR_PLAN_FILE), file));
  const selected = splitBackupsByKind(backups);
  if (selected.etcdBackups.length > 1) {
    throw usageError(
      'More than one of the files is an etcd backup.',
      'Specify only the etcd backup that you want to restore.',
    );
  }
  return { ...selected, runs: null };
}

/** Names the only run whose ID starts with `start`, or says that there are several. Returns null if there is none. */
function suggestWholeRunId(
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

function formatFolderFlags(backupDir: string | undefined): string[] {
  return backupDir === undefined ? [] : [formatShellOption('backup-dir', backupDir)];
}

function createNewestRunError(word: string, backupDir: string | undefined): CliError {
  const folderFlags = formatFolderFlags(backupDir);
  const list = citeCommand('backup list', ...folderFlags);
  const restore = citeCommand('restore', 'RUN', ...folderFlags);
  return new CliError(`${word} does not exist.`, {
    exit: EXIT.invalid,
    fix: advise`To roll back a run, find its ID with ${list}, which shows the newest run last. Then run ${restore}.`,
  });
}

/** The default folder is searched even with `--backup-dir`, because that flag is also the remedy for a default folder that is read-only. */
function listSearchedFolders(backupDir: string | undefined, { cwd, env }: Runtime): string[] {
  return [...new Set([backupDir, undefined].map((flag) => resolveBackupFolder(flag, env, cwd)))];
}

/** Resolves a bare file name against the backup folders, unless the working directory has that file. */
function locateBackupFile(file: string, folders: readonly string[], { cwd }: Runtime): string {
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
function listBackupsInFolders([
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

/** @throws CliError (exit 3) if a run has no backup in the folders, or did not record its changes */
function readRunHistory(
  runIds: readonly string[],
  folders: readonly string[],
  backupDir: string | undefined,
): NonNullable<RestoreRequest['runs']> {
  const getRunId = ({ backup }: StoredBackup) => backup?.origin?.run ?? '';
  const allStored = listBackupsInFolders(folders);
  const stored = allStored.filter((candidate) => runIds.includes(getRunId(candidate)));

  const unknownId = runIds.find((id) => !stored.map(getRunId).includes(id));
  if (unknownId !== undefined) {
    throw new CliError(
      `${unknownId} is neither a file nor a run with a backup in ${folders.join(' or ')}.`,
      {
        exit: EXIT.invalid,
        fix: advise`Run ${citeCommand('backup list')} to see all runs. If the run used --backup-dir, pass the same folder.`,
      },
    );
  }

  const unrecorded = stored.find(({ backup }) => backup?.origin?.pending === undefined);
  if (unrecorded === undefined) {
    const backups = stored.flatMap(({ backup }) => backup ?? []);
    const otherBackups = allStored.flatMap(({ backup }) =>
      backup && !backups.includes(backup) ? backup : [],
    );
    return { backups, otherBackups, backupDir };
  }

  // `restore FILE` takes only one backup of etcd, and the oldest one holds the state before all of the runs.
  const oldestOfEtcd = stored.find(({ backup }) => backup?.kind === 'Backup');
  const files = stored
    .filter((candidate) => candidate.backup?.kind !== 'Backup' || candidate === oldestOfEtcd)
    .map(({ file }) => quoteShellWord(backupDir === undefined ? path.basename(file) : file));
  const cause =
    unrecorded.backup?.origin?.command === 'backup'
      ? 'only made a backup, so it has no changes to roll back'
      : 'is from an earlier release, which did not record all of its changes';
  throw new CliError(`Run ${getRunId(unrecorded)} ${cause}. Nothing was changed.`, {
    exit: EXIT.invalid,
    fix: advise`Restore its files instead. That deletes no lease, and a backup of etcd also undoes later changes to its keys:${onOwnLine(citeCommand('restore', ...files))}`,
  });
}
