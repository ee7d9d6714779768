import type { Advice } from '../../core/model/advice.ts';
import type { CliError } from '../../core/model/errors.ts';
import type { Finding } from '../../core/model/finding.ts';
import type { ObservedState, WriteResult } from '../../core/model/state.ts';
import type { ApprovedChanges } from '../../core/plan/gate/gate.ts';
import type { ProviderSet } from '../../engine/providers.ts';
import type { Recheck } from '../../engine/recheck.ts';
import { type WriteOutcome, writeChanges } from '../../engine/write.ts';
import { type ChangeLogContext, logDryRun, logWrites } from './changes/change-log.ts';
import type { LeftoverLeaseMonitor } from './leases/leftover-monitor.ts';
import type { Condition } from './log.ts';
import type { ClusterSelection } from './nodes/cluster-selection.ts';
import type { WatchedSite } from './service.ts';

/** The changes that `watch` may make in one round, and the reason why it cannot make the others. */
export interface ReconcileTask extends Pick<Condition, 'withheld'> {
  readonly changes: ApprovedChanges;
  /** Explains why some or all of the drift cannot be corrected automatically. It is null if nothing is blocked. */
  readonly objection: string | null;
  /** Tells the user how to resolve the `objection`. If it is absent, the status page shows the fix from `doctor`. */
  readonly fix?: Advice | undefined;
  /** True if only some objects are blocked, while the others are still reconciled. */
  readonly isPartial?: boolean | undefined;
  /** Say whom the changes may cut off. They are logged once, before the write, and do not prevent it. */
  readonly warnings?: readonly Finding[];
}

interface TaskResult {
  /** Lists the changes that succeeded. It is null if the task had changes, but writing is currently not allowed. */
  readonly written: readonly WriteResult[] | null;
  readonly conditions: readonly Condition[];
}

interface WatchWriteOptions {
  /** The state from which the changes were planned. The default is the session's current state. */
  readonly observed?: ObservedState;
  readonly recheck?: Recheck;
  /** True to back up the affected objects first, because the changes delete objects that cannot be recreated from the leases. */
  readonly needsBackup?: boolean;
  /** True for the final save of a BIG-IP's configuration, which is written even though the session has ended. */
  readonly isShuttingDown?: boolean;
}

interface WriterContext extends ChangeLogContext {
  readonly watched: WatchedSite;
  readonly providers: ProviderSet;
  readonly abortController: AbortController;
  readonly observed: ObservedState;
  readonly clusterSelection: ClusterSelection;
  readonly leftoverMonitor: LeftoverLeaseMonitor;
}

/** Performs the writes of a session's reconcilers, and records them in the log, in the metrics and on the status page. */
export class WatchWriter {
  readonly session: WriterContext;
  writesInProgress = 0;

  constructor(session: WriterContext) {
    this.session = session;
  }

  /** True during a dry run, while the pause file exists, and while the Nodes may belong to another site's cluster. */
  get areWritesDisabled(): boolean {
    const { service, clusterSelection } = this.session;
    return service.pause.check() || service.dryRun === true || clusterSelection.preventsWrites();
  }

  /**
   * Writes the changes of a task. If the task is blocked or a write fails, the result describes the problem.
   *
   * @param objectsLabel names the reconciled objects in conditions, such as `the lease of bigip-1`
   */
  async runTask(
    objectsLabel: string,
    task: ReconcileTask,
    options: WatchWriteOptions = {},
  ): Promise<TaskResult> {
    const { conditions } = this.session.service;
    const topic = `warnings about ${objectsLabel}`;
    const warnings = conditions.selectNew(topic, task.warnings ?? [], ({ message }) => message);
    for (const { message, rule, fix } of warnings) conditions.log('warn', message, { rule, fix });

    const results = await this.write(objectsLabel, task.changes, options);
    return {
      written: results?.filter(({ status }) => status === 'done') ?? null,
      conditions: describeTaskFailure(objectsLabel, task, findWriteError(results ?? [])),
    };
  }

  /**
   * Writes changes with the same safeguards as `apply`.
   *
   * @param taskKey identifies the task across rounds
   * @returns the result of each attempted write, or null if there are changes and writing is currently not allowed
   */
  async write(
    taskKey: string,
    changes: ApprovedChanges,
    options: WatchWriteOptions,
  ): Promise<readonly WriteResult[] | null> {
    const { service, changeExplainer } = this.session;
    if (service.dryRun) logDryRun(this.session, taskKey, changes);
    if (changes.length === 0) return [];

    this.writesInProgress++;
    const mayWrite = await this.mayWrite(changes, options);
    // A watch event may show a write before the write returns, so the changes are explained first.
    const explanations = mayWrite ? changeExplainer.explain(changes) : [];
    const outcome = mayWrite
      ? await service.pause.runUnlessPaused(() => this.writeNow(changes, options))
      : null;
    this.writesInProgress--;
    if (outcome === null) return null;

    logWrites(this.session, outcome.written, explanations, outcome.backups);
    return outcome.written;
  }

  /**
   * Returns false while writes are disabled, if the leases may be leftovers, or if the site file has changed. A changed site file also
   * ends the session, so that it is reloaded.
   */
  private async mayWrite(
    changes: ApprovedChanges,
    { isShuttingDown }: WatchWriteOptions,
  ): Promise<boolean> {
    if (this.areWritesDisabled) return false;
    if (await this.session.leftoverMonitor.preventsWrite(changes)) return false;
    if (isShuttingDown || (await this.session.watched.isSiteFileUnchanged())) return true;
    this.session.abortController.abort();
    return false;
  }

  private async writeNow(
    changes: ApprovedChanges,
    { observed = this.session.observed, recheck, needsBackup, isShuttingDown }: WatchWriteOptions,
  ): Promise<WriteOutcome> {
    const { service, abortController, watched, providers } = this.session;
    // Only leases and pruned objects are backed up, because everything else that `watch` writes is derived from the leases.
    const isBackedUp = needsBackup || changes.some(({ kind }) => kind === 'lease');
    const backupDir = isBackedUp ? service.backupDir : null;
    const origin = { site: watched.site.name, command: 'watch' };
    const signal = isShuttingDown ? new AbortController().signal : abortController.signal;
    const runtime = { ...service.runtime, signal };

    await service.unsavedChanges.createMarkerFiles(changes);
    const options = { backupDir, origin, recheck };
    const outcome = await writeChanges(changes, observed, providers, options, runtime);
    service.unsavedChanges.recordWriteResults(changes, outcome.written);
    return outcome;
  }
}

/**
 * Returns the error of the first failed write. A write that was skipped because another client changed the object does not count, because the
 * next round plans it again.
 */
export function findWriteError(results: readonly WriteResult[]): CliError | undefined {
  return results.find(({ status }) => status === 'failed' || status === 'unknown')?.error;
}

/**
 * Describes why a task of `watch` was blocked or failed to write. Returns an empty list if the task succeeded.
 *
 * @param objectsLabel names the reconciled objects, such as `the lease of bigip-1`
 */
export function describeTaskFailure(
  objectsLabel: string,
  { objection, fix, isPartial, withheld }: Omit<ReconcileTask, 'changes'>,
  writeError?: CliError,
): Condition[] {
  if (objection === null && writeError === undefined) return [];

  const message = `Failed to reconcile ${isPartial ? 'some of ' : ''}${objectsLabel}`;
  const reason = [objection, writeError?.message].filter(Boolean).join(' ');
  return [
    {
      about: objectsLabel,
      message,
      reason,
      fix: fix ?? writeError?.fix,
      ...(withheld && { withheld }),
    },
  ];
}
