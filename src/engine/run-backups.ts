import type { Backup, BackupFileRef, BackupOrigin, RecordedOrigin } from '../core/model/backup.ts';
import type { Change } from '../core/model/change.ts';
import { CliError } from '../core/model/errors.ts';
import type { ObservedState, Provider, WriteResult } from '../core/model/state.ts';
import { isContainedInEarlierBackup } from '../core/plan/backup-retention.ts';
import {
  assignRunId,
  backupPath,
  deleteBackups,
  findPreviousBackup,
  resolveBackupFolder,
  writeBackup,
} from '../io/files/backup.ts';
import type { Runtime } from '../io/output/runtime.ts';

export interface BackupOptions {
  /** The folder for backups. Undefined selects the default folder, and null disables backups. */
  readonly backupDir?: string | null | undefined;
  readonly origin: BackupOrigin;
}

/** The backups of one run: one file for each provider that the run writes to. */
export class RunBackups {
  readonly #origin: RecordedOrigin;
  readonly #stored: (BackupFileRef & { readonly backup: Backup })[] = [];
  readonly #backedUpProviders = new Set<string>();

  constructor(
    readonly changes: readonly Change[],
    readonly observed: ObservedState,
    readonly options: BackupOptions,
    readonly runtime: Runtime,
  ) {
    this.#origin = assignRunId(options.origin);
  }

  /**
   * Backs up the objects that this run will replace in a provider, unless the run has already backed up that provider.
   *
   * @throws BackupFolderError if the backup cannot be written
   */
  async backUpOnce(provider: Provider): Promise<void> {
    const { backupDir } = this.options;
    if (backupDir === null || this.#backedUpProviders.has(provider.name)) return;

    const { observed, runtime } = this;
    const changes = this.changes.filter((change) => change.place === provider.name);
    const content = await provider.backUp?.(changes, observed, runtime.clock.now());
    if (content) {
      const backup = { ...content, origin: this.#origin };
      const folder = resolveBackupFolder(backupDir, runtime.env, runtime.cwd);
      const nameSuffix = backup.kind === 'Backup' ? undefined : provider.name;
      const file = backupPath(folder, backup.createdAt, nameSuffix);
      await writeBackup(file, backup);
      this.#stored.push({ place: provider.name, file, backup });
    }
    this.#backedUpProviders.add(provider.name);
  }

  /**
   * Returns the run's backup files. Call it once, after the last write. If no write succeeded, it deletes each backup whose
   * values are all in the previous backup, so that retries do not fill the folder.
   */
  finish(written: readonly WriteResult[]): readonly BackupFileRef[] {
    const hasWritten = written.some(({ status }) => status === 'done');
    return this.#stored.map(({ place, file, backup }) => ({
      place,
      file: hasWritten ? file : deleteBackupIfRedundant(file, backup),
    }));
  }
}

/** Deletes a backup file if the previous backup has the same values. Returns the path of whichever file remains. */
function deleteBackupIfRedundant(file: string, backup: Backup): string {
  try {
    const previous = findPreviousBackup(file, backup);
    if (!previous?.backup || !isContainedInEarlierBackup(backup, previous.backup)) return file;
    deleteBackups([file]);
    return previous.file;
  } catch (error) {
    // A redundant backup is harmless, and this error must not hide why the run failed.
    if (error instanceof CliError) return file;
    throw error;
  }
}
