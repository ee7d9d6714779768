import { backupPath, resolveBackupFolder, writeBackup } from '../files/backup.ts';
import type { BackupFileRef, BackupOrigin } from '../model/backup.ts';
import type { Change } from '../model/change.ts';
import type { ObservedState, Provider, WriteResult } from '../model/state.ts';
import type { Runtime } from '../output/runtime.ts';

export interface BackupOptions {
  /** The folder for backups. Undefined selects the default folder, and null disables backups. */
  readonly backupDir?: string | null | undefined;
  readonly origin: BackupOrigin;
}

/** The backups of one run: one file for each provider that the run writes to. */
export class RunBackups {
  readonly #files: BackupFileRef[] = [];
  readonly #backedUpProviders = new Set<string>();

  constructor(
    readonly changes: readonly Change[],
    readonly observed: ObservedState,
    readonly options: BackupOptions,
    readonly runtime: Runtime,
  ) {}

  /**
   * Backs up the objects that this run will replace in a provider, unless that is already done.
   *
   * @throws BackupFolderError if the backup cannot be written
   */
  async backUpOnce(provider: Provider): Promise<void> {
    const { backupDir } = this.options;
    if (backupDir === null || this.#backedUpProviders.has(provider.name)) return;

    const { observed, runtime } = this;
    const changes = this.changes.filter((change) => change.place === provider.name);
    const backup = await provider.backUp?.(changes, observed, runtime.clock.now());
    if (backup) {
      const folder = resolveBackupFolder(backupDir, runtime.env, runtime.cwd);
      const nameSuffix = backup.kind === 'Backup' ? undefined : provider.name;
      const file = backupPath(folder, backup.createdAt, nameSuffix);
      await writeBackup(file, backup);
      this.#files.push({ place: provider.name, file });
    }
    this.#backedUpProviders.add(provider.name);
  }

  /** Ends the run, and returns its backup files. Call it once, after the last write. */
  finish(_written: readonly WriteResult[]): readonly BackupFileRef[] {
    return this.#files;
  }
}
