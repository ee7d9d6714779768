import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Returns the arguments of the rollback command that a run has printed. */
export function extractRollbackArgs({ stdout }: { readonly stdout: string }): string[] {
  const [, words] = /To roll back, run:\n {2}flannel-bigip (.*)/.exec(stdout) ?? [];
  if (words === undefined) throw new Error(`No rollback command was printed:\n${stdout}`);
  return words.split(' ');
}

/** Returns the paths of the backups in a test's state folder that belong to the run in `restore RUN`, oldest first. */
export function listBackupFilesOfRun(folder: string, [, runId]: readonly string[]): string[] {
  const backupFolder = path.join(folder, 'state/flannel-bigip/backups');
  return readdirSync(backupFolder)
    .toSorted()
    .map((name) => path.join(backupFolder, name))
    .filter((file) => JSON.parse(readFileSync(file, 'utf8')).origin.run === runId);
}
