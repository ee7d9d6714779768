import {
  type Backup,
  type BackupFileRef,
  type BackupOrigin,
  type RecordedOrigin,
  recordChanges,
} from '../core/model/backup.ts';
import { type Change, isEtcdChange } from '../core/model/change.ts';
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
import { createWriteNamer } from './interrupted-runs.ts';
import type { Job } from './job.ts';

export interface BackupOptions {
  /** The folder for backups. Undefined selects the default folder, and null disables backups. */
  readonly backupDir?: string | null | undefined;
  readonly origin: BackupOrigin;
}

/** Describes a job's run for its backups. */
export function describeOrigin(job: Job, isIncomplete: boolean): BackupOrigin {
  const origin = { site: job.siteName, command: job.commandName ?? 'apply' };
  const undoes = [...(job.listUndoneRuns?.() ?? [])];
  return undoes.length === 0 ? origin : { ...origin, undoes, incomplete: isIncomplete };
}

/** The backups of one run: one file for each provider that the run writes to. Each file also records what the run writes there. */
export class RunBackups {
  readonly changes: readonly Change[];
  readonly observed: ObservedState;
  readonly options: BackupOptions;
  readonly runtime: Runtime;
  /** Set if the run created keys in etcd although it could not record them. */
  recordingError: CliError | undefined;
  readonly #origin: RecordedOrigin;
  readonly #storedByProvider = new Map<
    string,
    { readonly file: string; readonly backup: Backup }
  >();
  /** Maps each planned change to the change with its values filled in, such as the MAC of a new tunnel. */
  readonly #completedByPlanned = new Map<Change, Change>();

  constructor(
    changes: readonly Change[],
    observed: ObservedState,
    options: BackupOptions,
    runtime: Runtime,
  ) {
    this.changes = changes;
    this.observed = observed;
    this.options = options;
    this.runtime = runtime;
    this.#origin = assignRunId(options.origin);
  }

  /** Null if the run has stored no backup. */
  get runId(): string | null {
    return this.#storedByProvider.size > 0 ? this.#origin.run : null;
  }

  /**
   * Backs up the objects that this run will replace in a provider. A later call only adds the values that were filled in since.
   *
   * @param plannedByCompleted maps each change that is about to be written to its original in the plan
   * @throws BackupFolderError if the backup cannot be written
   */
  async backUp(
    provider: Provider,
    plannedByCompleted: ReadonlyMap<Change, Change> = new Map(),
  ): Promise<void> {
    const { backupDir } = this.options;
    const filledIn = [...plannedByCompleted].filter(
      ([completed, planned]) => completed !== planned,
    );
    const stored = this.#storedByProvider.get(provider.name);
    if (backupDir === null || (stored && filledIn.length === 0)) return;

    for (const [completed, planned] of filledIn) this.#completedByPlanned.set(planned, completed);
    const changes = this.listCompletedChanges(provider.name);
    const { clock, env, cwd } = this.runtime;
    const content =
      stored?.backup ?? (await provider.backUp?.(changes, this.observed, clock.now()));
    if (!content) return;

    const backup = recordChanges(
      { ...content, origin: this.addPendingWrites(this.changes) },
      changes,
    );
    const nameSuffix = backup.kind === 'Backup' ? undefined : provider.name;
    try {
      const folder = resolveBackupFolder(backupDir, env, cwd);
      const file = backupPath(folder, backup.createdAt, nameSuffix);
      await writeBackup(file, backup);
      this.#storedByProvider.set(provider.name, { file, backup });
    } catch (error) {
      // Creating a key loses no value, and a read-only folder must not keep `watch` or a script from recreating a lost lease.
      if (!this.onlyCreatesKeys(provider.name) || !(error instanceof CliError)) throw error;
      this.recordingError = error;
    }
  }

  /**
   * Notes in each backup which writes remain and which subnets Kubernetes allocated, and returns the files. Call it once, after the last write. If no write succeeded, it
   * instead deletes each backup whose values are all in the previous backup, so that retries do not fill the folder.
   */
  async finish(written: readonly WriteResult[]): Promise<readonly BackupFileRef[]> {
    const doneChanges = new Set(
      written.filter(({ status }) => status === 'done').map(({ change }) => change),
    );
    const remainingChanges = this.changes.filter((change) => !doneChanges.has(change));
    for (const { change, podCIDR } of written) {
      const completed = this.#completedByPlanned.get(change) ?? change;
      if (podCIDR && completed.kind === 'node')
        this.#completedByPlanned.set(change, { ...completed, podCIDR });
    }

    const origin = this.addPendingWrites(remainingChanges);
    const files: BackupFileRef[] = [];
    for (const [place, { file, backup }] of this.#storedByProvider) {
      let remainingFile = file;
      try {
        if (doneChanges.size === 0) {
          remainingFile = deleteBackupIfRedundant(file, backup);
        } else {
          const changes = this.listCompletedChanges(place);
          await writeBackup(file, recordChanges({ ...backup, origin }, changes));
        }
      } catch (error) {
        // The backup is still usable, and this error must not hide the result of the run.
        if (!(error instanceof CliError)) throw error;
      }
      files.push({ place, file: remainingFile });
    }
    // Scripts pass these files to `restore`, which would write the whole snapshot of etcd although the run replaced nothing there.
    return files.filter(({ place }) => !this.onlyCreatesKeys(place));
  }

  private listCompletedChanges(providerName: string): Change[] {
    return this.changes
      .filter((change) => change.place === providerName)
      .map((change) => this.#completedByPlanned.get(change) ?? change);
  }

  private onlyCreatesKeys(providerName: string): boolean {
    const changes = this.changes.filter(({ place }) => place === providerName);
    return changes.every((change) => isEtcdChange(change) && change.action === 'create');
  }

  private addPendingWrites(pendingChanges: readonly Change[]): RecordedOrigin {
    return { ...this.#origin, pending: pendingChanges.map(createWriteNamer(this.observed)) };
  }
}

/** Deletes a backup file if the previous backup has the same values. Returns the path of whichever file remains. */
function deleteBackupIfRedundant(file: string, backup: Backup): string {
  const previous = findPreviousBackup(file, backup);
  if (!previous?.backup || !isContainedInEarlierBackup(backup, previous.backup)) return file;
  deleteBackups([file]);
  return previous.file;
}
