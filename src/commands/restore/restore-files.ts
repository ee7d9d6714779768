import { existsSync } from 'node:fs';
import path from 'node:path';
import { advise, citeCommand, onOwnLine } from '../../core/model/advice.ts';
import type { Backup, StoredBackup } from '../../core/model/backup.ts';
import { CliError, EXIT, usageError } from '../../core/model/errors.ts';
import type { RestoreRequest } from '../../core/plan/rollback/runs.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { listBackups, resolveBackupFolder } from '../../io/files/backup.ts';
import { parseBackupFile } from '../../io/files/backup-document.ts';
import { BACKUP_OR_PLAN_FILE, readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { quoteShellWord } from '../../util/shell-quote.ts';

const RUN_ID = /^[0-9a-f]{8}$/;

/**
 * Reads the backups that the arguments of `restore` select. An argument is the ID of a run only if no file has that name.
 *
 * @throws CliError (exit 64) if the arguments mix runs and files, or if more than one file is an etcd backup
 */
export async function readBackupsToRestore(
  names: readonly string[],
  backupDir: string | undefined,
  context: JobContext,
): Promise<Pick<RestoreRequest, 'isRunRollback' | 'etcdBackups' | 'objects'>> {
  const { runtime } = context;
  const files = names.map((name) => locateBackupFile(name, backupDir, runtime));
  const runIds = files.filter(
    (name) => RUN_ID.test(name) && !existsSync(path.resolve(runtime.cwd, name)),
  );
  const isRunRollback = runIds.length > 0;
  if (isRunRollback && runIds.length < files.length) {
    throw usageError(
      'Runs and backup files cannot be restored in one command.',
      'Pass only IDs of runs, or only files.',
    );
  }

  const backups = isRunRollback ? readBackupsOfRuns(runIds, backupDir, context) : [];
  for (const file of isRunRollback ? [] : files)
    backups.push(parseBackupFile(await readTextInput(file, runtime, BACKUP_OR_PLAN_FILE), file));

  const etcdBackups = backups.filter((backup) => backup.kind === 'Backup');
  if (etcdBackups.length > 1 && !isRunRollback) {
    throw usageError(
      'More than one of the files is an etcd backup.',
      'Specify only the etcd backup that you want to restore.',
    );
  }
  return {
    isRunRollback,
    etcdBackups,
    objects: backups.filter((backup) => backup.kind !== 'Backup'),
  };
}

/** Resolves a bare file name against the backup folder, unless the working directory has that file. */
function locateBackupFile(file: string, folder: string | undefined, { cwd, env }: Runtime): string {
  if (file === '-' || file.includes('/') || existsSync(path.resolve(cwd, file))) return file;
  const backupFile = path.join(resolveBackupFolder(folder, env, cwd), file);
  return existsSync(backupFile) ? backupFile : file;
}

/** @throws CliError (exit 3) if a run has no backup in the folder, or did not record its changes */
function readBackupsOfRuns(
  runIds: readonly string[],
  backupDir: string | undefined,
  { runtime }: JobContext,
): Backup[] {
  const folder = resolveBackupFolder(backupDir, runtime.env, runtime.cwd);
  const getRunId = ({ backup }: StoredBackup) => backup?.origin?.run ?? '';
  const stored = listBackups(folder).filter((candidate) => runIds.includes(getRunId(candidate)));

  const unknownId = runIds.find((id) => !stored.map(getRunId).includes(id));
  if (unknownId !== undefined) {
    throw new CliError(`${unknownId} is neither a file nor a run with a backup in ${folder}.`, {
      exit: EXIT.invalid,
      fix: advise`Run ${citeCommand('backup list')} to see all runs. If the run used --backup-dir, pass the same folder.`,
    });
  }

  const unrecorded = stored.find(({ backup }) => backup?.origin?.pending === undefined);
  if (unrecorded === undefined) return stored.flatMap(({ backup }) => backup ?? []);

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
