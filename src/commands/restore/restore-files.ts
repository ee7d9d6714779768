import { existsSync } from 'node:fs';
import path from 'node:path';
import type { RollbackRecord } from '../../core/model/backup.ts';
import { usageError } from '../../core/model/errors.ts';
import type { RestoreRequest } from '../../core/plan/restore.ts';
import type { BackupDocument } from '../../generated/documents.ts';
import { resolveBackupFolder } from '../../io/files/backup.ts';
import { parseBackupFile } from '../../io/files/backup-document.ts';
import { BACKUP_OR_PLAN_FILE, readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';

/**
 * Reads the backup files for `restore`, and separates the etcd backup from the backups of BIG-IPs and Nodes.
 *
 * @throws CliError (exit 64) if more than one file is an etcd backup
 */
export async function readRestoreFiles(
  names: readonly string[],
  backupDir: string | undefined,
  runtime: Runtime,
): Promise<Pick<RestoreRequest, 'backup' | 'objects'>> {
  const backups: BackupDocument[] = [];
  const objects: RollbackRecord[] = [];
  for (const name of names) {
    const file = locateBackupFile(name, backupDir, runtime);
    const document = parseBackupFile(await readTextInput(file, runtime, BACKUP_OR_PLAN_FILE), file);
    if (document.kind === 'Backup') backups.push(document);
    else objects.push(document);
  }

  const [backup, secondBackup] = backups;
  if (secondBackup !== undefined) {
    throw usageError(
      'More than one of the files is an etcd backup.',
      'Specify only the etcd backup that you want to restore.',
    );
  }
  return { backup, objects };
}

/** Resolves a bare file name against the backup folder, unless the working directory has that file. */
function locateBackupFile(file: string, folder: string | undefined, { cwd, env }: Runtime): string {
  if (file === '-' || file.includes('/') || existsSync(path.resolve(cwd, file))) return file;
  const backupFile = path.join(resolveBackupFolder(folder, env, cwd), file);
  return existsSync(backupFile) ? backupFile : file;
}
