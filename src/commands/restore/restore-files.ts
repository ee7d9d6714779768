import { existsSync } from 'node:fs';
import path from 'node:path';
import { RESTORE_EARLIER_BACKUP } from '../../core/leases/etcd/lost-keys.ts';
import { advise, citeCommand, onOwnLine } from '../../core/model/advice.ts';
import type { Backup, StoredBackup } from '../../core/model/backup.ts';
import { CliError, EXIT, usageError } from '../../core/model/errors.ts';
import { splitBackupsByKind } from '../../core/plan/rollback/request.ts';
import {
  createUnknownRunError,
  formatFolderFlags,
  listBackupsInFolders,
  listSearchedFolders,
  locateBackupFile,
  RUN_ID,
  suggestWholeRunId,
  WORDS_FOR_NEWEST_RUN,
} from '../../engine/backup-search.ts';
import { parseBackupFile } from '../../io/files/backup-document.ts';
import { BACKUP_OR_PLAN_FILE, readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { quoteShellWord } from '../../util/shell-quote.ts';
import type { RestoreRequest } from './job.ts';

/**
 * Reads the backups that the arguments of `restore` select. An argument is the ID of a run only if no file has that name.
 *
 * @throws CliError (exit 64) if the arguments mix runs and files, or if more than one file is an etcd backup
 * @throws CliError (exit 1) if the only file is an etcd backup without keys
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
  // Beside other files, such a backup is part of the rollback of a run that created the network.
  if (backups.every(isEtcdBackupWithoutKeys)) {
    throw new CliError(
      `The backup ${names[0]} has no keys, because etcd had none when it was made. Nothing was changed.`,
      { fix: RESTORE_EARLIER_BACKUP },
    );
  }
  return { ...selected, runs: null };
}

function isEtcdBackupWithoutKeys(backup: Backup): boolean {
  return backup.kind === 'Backup' && backup.config === null && backup.leases.length === 0;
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
  if (unknownId !== undefined) throw createUnknownRunError(unknownId, folders);

  const formatFileArgument = ({ file }: StoredBackup) =>
    quoteShellWord(backupDir === undefined ? path.basename(file) : file);
  const unrecorded = stored.find(({ backup }) => backup?.origin?.pending === undefined);
  if (unrecorded === undefined) {
    const backups = stored.flatMap(({ backup }) => backup ?? []);
    const otherBackups = allStored.flatMap(({ backup }) =>
      backup && !backups.includes(backup) ? backup : [],
    );
    const etcdBackupFiles = new Map(
      stored
        .filter(({ backup }) => backup?.kind === 'Backup')
        .map((candidate) => [getRunId(candidate), formatFileArgument(candidate)]),
    );
    return { backups, otherBackups, backupDir, etcdBackupFiles };
  }

  // `restore FILE` takes only one backup of etcd, and the oldest one holds the state before all of the runs.
  const oldestOfEtcd = stored.find(({ backup }) => backup?.kind === 'Backup');
  const files = stored
    .filter((candidate) => candidate.backup?.kind !== 'Backup' || candidate === oldestOfEtcd)
    .map(formatFileArgument);
  const cause =
    unrecorded.backup?.origin?.command === 'backup'
      ? 'only made a backup, so it has no changes to roll back'
      : 'is from an earlier release, which did not record all of its changes';
  throw new CliError(`Run ${getRunId(unrecorded)} ${cause}. Nothing was changed.`, {
    exit: EXIT.invalid,
    fix: advise`Restore its files instead. That deletes no lease, and a backup of etcd also undoes later changes to its keys:${onOwnLine(citeCommand('restore', ...files))}`,
  });
}
