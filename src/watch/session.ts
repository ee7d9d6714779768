import { existsSync } from 'node:fs';
import { getActiveProvider, type ProviderAccess, type ProviderSet } from '../engine/providers.ts';
import { type WriteOutcome, writeChanges } from '../engine/write.ts';
import type { LeaseValue } from '../flannel/lease.ts';
import { isDeviceChange } from '../model/change.ts';
import { CliError } from '../model/errors.ts';
import type { ObservedState, WriteResult } from '../model/state.ts';
import type { RestoredObjects } from '../model/watch-status.ts';
import type { Runtime } from '../output/runtime.ts';
import type { ProviderFilter } from '../plan/options.ts';
import type { LoginHistory } from '../providers/bigip/login-history.ts';
import type { Site } from '../site/site.ts';
import type { Clock } from '../util/clock.ts';
import { capitalizeSentence } from '../util/wording.ts';
import type { Condition, ConditionTracker } from './log.ts';
import { countAppliedChange, type WatchMetrics } from './metrics.ts';
import type { ReconcileTask } from './policy.ts';
import type { RestoreHistory } from './restore-history.ts';

/** A reconciler runs at this interval if no event triggers it. */
export const RESYNC_INTERVAL_MS = 60_000;

/** Failed or incomplete work is retried after this delay. */
export const RETRY_INTERVAL_MS = 2_000;

/** The status page counts as being viewed for this long after its last request. */
const PAGE_VISIT_TIMEOUT_MS = 600_000;

const MAX_RECENT_RESTORES = 6;

/** A loaded site file, with the providers that `watch` uses to reconcile it. */
export interface WatchedSite {
  readonly site: Site;
  readonly only: ProviderFilter;
  readonly access: ProviderAccess;
  isSiteFileUnchanged(): Promise<boolean>;
  /** Returns whether a certificate, password file or kubeconfig has changed since the site was loaded. */
  haveCredentialsChanged(): boolean;
}

/** The state of `watch` that persists when the site file is reloaded. */
export interface WatchService {
  readonly runtime: Runtime;
  readonly conditions: ConditionTracker;
  readonly metrics: WatchMetrics;
  /** True if changes are only logged and counted, and never written. */
  readonly dryRun: boolean | undefined;
  /** Names a file whose existence pauses all writes. */
  readonly pause: string | undefined;
  readonly backupDir: string | undefined;
  /** Sets how long a subnet must have had no node before its routes are deleted. Undefined disables pruning. */
  readonly pruneAfterMs: number | undefined;
  /** Holds the last observed lease of each BIG-IP, by BIG-IP name. */
  readonly lastLeases: Map<string, LeaseValue>;
  /** Counts the restores of each BIG-IP's lease or Node, by BIG-IP name. SIGHUP clears the history. */
  readonly leaseRestores: RestoreHistory;
  /** Remembers which credentials a BIG-IP has rejected. SIGHUP clears the rejections. */
  readonly loginHistory: LoginHistory;
  /** Holds the time of the first unsaved change on each BIG-IP, by BIG-IP name. */
  readonly unsavedSince: Map<string, string>;
  /** Lists the latest writes for the status page, newest first. */
  recentRestores: readonly RestoredObjects[];
  /** Holds the monotonic time of the last request for the status page. */
  lastPageVisitAt: number;
  /** Runs when the status page is requested after a period without visitors. */
  onFirstPageVisit: () => void;
}

/** The result of one round of a reconciler. */
export interface RoundResult {
  /** Lists every current problem of the reconciler, and replaces the conditions of its previous round. */
  readonly conditions: readonly Condition[];
  /** False if the round must be repeated soon. */
  readonly isDone: boolean;
}

/** Corrects one kind of drift. Each round compares the observed state with the desired state once. */
export interface Reconciler {
  round(): Promise<RoundResult>;
  /** Returns the longest time that may pass before the next round, for work that is due without any event. */
  getMaxDelayMs?(): number;
}

interface TaskResult {
  /** Lists the changes that succeeded. It is null if the task had changes, but writing is currently not allowed. */
  readonly written: readonly WriteResult[] | null;
  readonly conditions: readonly Condition[];
}

const SKIPPED_RESULT = { state: 'skipped', why: 'Not read by watch' } as const;

/** This placeholder error identifies a provider whose first read has not finished. */
const FIRST_READ_PENDING = new CliError('The first read has not finished yet.');

/**
 * One run of the reconcilers for one version of the site file. The session holds the observed state
 * that they share, wakes them when it changes, and performs their writes.
 */
export class WatchSession {
  observed: ObservedState;
  /** Holds the monotonic time at which a lease or the network config last changed. */
  lastLeaseChangeAt = 0;
  writesInProgress = 0;
  /** Holds the monotonic time at which the last write ended. */
  lastWriteAt = Number.NEGATIVE_INFINITY;
  /** Aborting this controller wakes every loop that is waiting for a change of the observed state. */
  #wakeUp = new AbortController();
  /** Holds the error of each source that is currently unreachable. */
  readonly #connectionErrors = new Map<string, CliError>();
  /** Holds the changes that a dry run has already logged, so that each is logged once. The key names what is being reconciled. */
  readonly #loggedDryRunChanges = new Map<string, ReadonlySet<string>>();
  readonly #observedChangeListeners: (() => void)[] = [];

  /** @param abortController ends the session, either to reload the site file or to shut down */
  constructor(
    readonly watched: WatchedSite,
    readonly providers: ProviderSet,
    readonly service: WatchService,
    readonly abortController: AbortController,
  ) {
    const pendingBigips = [...watched.access.bigips].flatMap(([name, { provider }]) =>
      provider
        ? [[name, { state: 'failed', at: provider.at, why: FIRST_READ_PENDING }] as const]
        : [],
    );
    const kubernetes = getActiveProvider(watched.access.nodes);
    this.observed = {
      etcd: SKIPPED_RESULT,
      nodes: kubernetes
        ? { state: 'failed', at: kubernetes.at, why: FIRST_READ_PENDING }
        : SKIPPED_RESULT,
      host: SKIPPED_RESULT,
      bigips: new Map(pendingBigips),
      pods: null,
    };

    service.conditions.reset();
    service.metrics.connected.reset();
    service.metrics.credentialsRejected.reset();
    service.metrics.unreachableNodes.reset();
    service.metrics.staleRoutes.reset();
    abortController.signal.addEventListener('abort', () => this.updateObserved({}));
  }

  get clock(): Clock {
    return this.service.runtime.clock;
  }

  get metrics(): WatchMetrics {
    return this.service.metrics;
  }

  /** Merges an update into the observed state and wakes all reconcilers. An empty update only wakes them. */
  updateObserved(update: Partial<ObservedState>): void {
    this.observed = { ...this.observed, ...update };
    if (update.etcd) this.lastLeaseChangeAt = this.clock.monotonicMs();
    for (const listener of this.#observedChangeListeners) listener();
    this.#wakeUp.abort();
    this.#wakeUp = new AbortController();
  }

  /** Calls a listener after every update of the observed state. Unlike a reconciler's rounds, it misses no intermediate state. */
  onObservedChange(listener: () => void): void {
    this.#observedChangeListeners.push(listener);
  }

  /** Runs `round` until the session ends: after each change of the observed state, every minute, and shortly after it returns false. */
  async repeat(round: () => Promise<boolean>, getMaxDelayMs?: () => number): Promise<void> {
    while (!this.abortController.signal.aborted) {
      const stateChanged = this.#wakeUp.signal;
      const isDone = await round();
      const delayMs = isDone || this.service.dryRun ? RESYNC_INTERVAL_MS : RETRY_INTERVAL_MS;
      await this.clock.sleep(
        Math.max(0, Math.min(delayMs, getMaxDelayMs?.() ?? delayMs)),
        stateChanged,
      );
    }
  }

  /** Runs a reconciler until the session ends, and publishes the conditions of each round. */
  reconcile(reconciler: Reconciler): Promise<void> {
    const runRound = async () => {
      const { conditions, isDone } = await reconciler.round();
      // An interrupted round skips its writes, so it does not prove that an earlier failure is resolved.
      const isInconclusive = this.abortController.signal.aborted && conditions.length === 0;
      if (!isInconclusive) this.service.conditions.update(reconciler, conditions);
      return isDone;
    };
    return this.repeat(runRound, reconciler.getMaxDelayMs?.bind(reconciler));
  }

  /** Reports that a source has not responded yet. The first call of `recordConnectionStatus` replaces this condition. */
  reportConnecting(source: string): void {
    const logFields = { site: this.watched.site.name };
    this.service.conditions.update(formatConnectionReporter(source), [
      { about: source, message: `Connecting to ${source}`, level: 'info', logFields },
    ]);
  }

  /**
   * Records whether a source is reachable, and wakes the reconcilers if that has changed.
   *
   * @param source `etcd`, `kubernetes` or the name of a BIG-IP
   * @param error null if the source responded
   */
  recordConnectionStatus(source: string, error: CliError | null): void {
    const { conditions, metrics } = this.service;
    metrics.connected.set({ source }, error === null ? 1 : 0);
    const reporter = formatConnectionReporter(source);
    const hasRecovered = error === null && conditions.hasConditions(reporter);
    conditions.update(reporter, error === null ? [] : [describeConnectionFailure(source, error)]);
    if (hasRecovered) conditions.log('info', `Connected to ${source}`, { source });

    const isUnchanged = (error !== null) === this.#connectionErrors.has(source);
    if (isUnchanged) return;
    if (error === null) this.#connectionErrors.delete(source);
    else this.#connectionErrors.set(source, error);
    this.updateObserved({});
  }

  /** Returns false if the last attempt to reach a source failed. */
  isConnected(source: string): boolean {
    return !this.#connectionErrors.has(source);
  }

  /** True if a source is unreachable and a credential file has changed, so that reconnecting may succeed. */
  get shouldReloadCredentials(): boolean {
    return this.#connectionErrors.size > 0 && this.watched.haveCredentialsChanged();
  }

  isAwaitingFirstRead(bigipName: string): boolean {
    const result = this.observed.bigips.get(bigipName);
    return result?.state === 'failed' && result.why === FIRST_READ_PENDING;
  }

  /** Returns the observed state for the status page. Unreachable sources appear as failed, and sources not yet read appear as skipped. */
  getStateForDisplay(): ObservedState {
    const { observed } = this;
    const getConnectionFailure = (source: string) => {
      const error = this.#connectionErrors.get(source);
      return error && ({ state: 'failed', at: source, why: error } as const);
    };
    const nodes = observed.nodes.state === 'failed' ? SKIPPED_RESULT : observed.nodes;
    const bigips = [...observed.bigips].map(
      ([name, result]) => [name, this.isAwaitingFirstRead(name) ? SKIPPED_RESULT : result] as const,
    );
    return {
      ...observed,
      etcd: getConnectionFailure('etcd') ?? observed.etcd,
      nodes: getConnectionFailure('kubernetes') ?? nodes,
      bigips: new Map(bigips),
    };
  }

  /**
   * Writes and logs the changes of a task. If the task is blocked or a write fails, the result describes the problem.
   *
   * @param about names the reconciled objects in conditions, such as `the lease of bigip-1`
   * @param isShuttingDown true to write even though the session has ended
   */
  async executeTask(
    about: string,
    task: ReconcileTask,
    isShuttingDown = false,
  ): Promise<TaskResult> {
    const { changes } = task;
    if (this.service.dryRun) this.logDryRunChanges(about, changes);

    this.writesInProgress++;
    const outcome = changes.length === 0 ? null : await this.write(task, isShuttingDown);
    this.writesInProgress--;
    if (outcome !== null) this.lastWriteAt = this.clock.monotonicMs();

    const attempted = outcome?.written ?? [];
    const succeeded = attempted.filter(({ status }) => status === 'done');
    this.trackUnsavedChanges(attempted);
    this.recordWrites(about, succeeded, outcome?.backups[0]?.file);

    // A conflict with another client is not a failure, because that client's change triggers a new round.
    const failed = attempted.find(({ status }) => status === 'failed' || status === 'unknown');
    return {
      written: changes.length > 0 && outcome === null ? null : succeeded,
      conditions: listTaskConditions(about, task, failed?.error),
    };
  }

  /** Records successful writes in the log, in the metrics and on the status page. */
  private recordWrites(
    about: string,
    succeeded: readonly WriteResult[],
    backupFile: string | undefined,
  ): void {
    const { service } = this;
    for (const { change } of succeeded) {
      const { place, action, object, before } = change;
      const fields = { place, before: formatLogValue(before), backup: backupFile };
      const message = isDeviceChange(change, 'saved-config')
        ? 'Saved the running configuration'
        : `${capitalizeSentence(action)}d ${object}`;
      service.conditions.log('info', message, fields);
      countAppliedChange(service.metrics, change);
    }

    const objects = succeeded
      .filter(({ change }) => !isDeviceChange(change, 'saved-config'))
      .map(({ change }) => change.object);
    if (objects.length === 0) return;
    const restore = { about, objects, at: this.clock.now() };
    service.recentRestores = [restore, ...service.recentRestores].slice(0, MAX_RECENT_RESTORES);
  }

  private trackUnsavedChanges(attempted: readonly WriteResult[]): void {
    const { unsavedSince, runtime } = this.service;
    for (const { change, status } of attempted) {
      if (change.kind !== 'device' || !['done', 'unknown'].includes(status)) continue;
      const { place: bigipName, target } = change;
      if (target !== 'saved-config') {
        unsavedSince.set(
          bigipName,
          unsavedSince.get(bigipName) ?? runtime.clock.now().toISOString(),
        );
      } else if (status === 'done') {
        unsavedSince.delete(bigipName);
      }
    }
  }

  /** True during a dry run, and while the pause file exists. */
  get areWritesDisabled(): boolean {
    return checkPauseFile(this.service) || this.service.dryRun === true;
  }

  /** Logs and counts the changes that a dry run would make, except those that the previous round already logged. */
  private logDryRunChanges(about: string, changes: ReconcileTask['changes']): void {
    const alreadyLogged = this.#loggedDryRunChanges.get(about);
    const changesByKey = new Map(
      changes.map((change) => [
        JSON.stringify([change.action, change.object, change.after]),
        change,
      ]),
    );
    for (const [key, change] of changesByKey) {
      if (alreadyLogged?.has(key)) continue;
      const { place, action, object, before, after } = change;
      const fields = { place, before: formatLogValue(before), after: formatLogValue(after) };
      this.service.conditions.log('info', `Would ${action} ${object}`, fields);
      this.metrics.dryRunChanges.inc({ place });
    }
    this.#loggedDryRunChanges.set(about, new Set(changesByKey.keys()));
  }

  /** Writes changes with the same safeguards as `apply`. Returns null if writes are disabled or the site file has changed. */
  private async write(
    { changes, needsBackup }: ReconcileTask,
    isShuttingDown: boolean,
  ): Promise<WriteOutcome | null> {
    const { service, abortController } = this;
    if (this.areWritesDisabled) return null;
    if (!isShuttingDown && !(await this.watched.isSiteFileUnchanged())) {
      abortController.abort();
      return null;
    }

    // Only leases and pruned objects are backed up, because everything else that `watch` writes is derived from the leases.
    const isBackedUp = needsBackup || changes.some(({ kind }) => kind === 'lease');
    const backupDir = isBackedUp ? service.backupDir : null;
    const signal = isShuttingDown ? new AbortController().signal : abortController.signal;
    const runtime = { ...service.runtime, signal };
    const origin = { site: this.watched.site.name, command: 'watch' };
    return writeChanges(changes, this.observed, this.providers, { backupDir, origin }, runtime);
  }
}

function formatLogValue(value: unknown): string | undefined {
  return value === null ? undefined : JSON.stringify(value);
}

/** Merges the results of several tasks in a round. The round is done only if every task is done. */
export function combineRoundResults(results: readonly RoundResult[]): RoundResult {
  return {
    conditions: results.flatMap(({ conditions }) => conditions),
    isDone: results.every(({ isDone }) => isDone),
  };
}

/**
 * Describes why a task of `watch` was blocked or failed to write. Returns an empty list if the task succeeded.
 *
 * @param about names the reconciled objects, such as `the lease of bigip-1`
 */
export function listTaskConditions(
  about: string,
  { objection, fix, isPartial }: ReconcileTask,
  writeError?: CliError,
): Condition[] {
  if (objection === null && writeError === undefined) return [];

  const message = `Failed to reconcile ${isPartial ? 'some of ' : ''}${about}`;
  const reason = [objection, writeError?.message].filter(Boolean).join(' ');
  return [{ about, message, reason, fix: fix ?? writeError?.fix }];
}

function formatConnectionReporter(source: string): string {
  return `connection to ${source}`;
}

function describeConnectionFailure(source: string, error: CliError): Condition {
  return {
    about: source,
    message: `Failed to read from ${source}`,
    reason: error.message,
    fix: error.fix,
    level: 'warn',
    logFields: { source },
  };
}

/** Returns whether the file named by `watch --pause` exists. While it does, the log and status page report that `watch` is paused. */
export function checkPauseFile({ pause: file, conditions }: WatchService): boolean {
  const isPaused = file !== undefined && existsSync(file);
  const paused: Condition = {
    about: 'pause',
    message: `Writes are paused while ${file} exists`,
    fix: `Delete ${file} to resume.`,
    level: 'warn',
  };
  conditions.update('pause', isPaused ? [paused] : []);
  return isPaused;
}

/** Returns whether the status page was requested recently. BIG-IP pools are read only in that case, because there can be thousands. */
export function hasRecentPageVisitor({ runtime, lastPageVisitAt }: WatchService): boolean {
  return runtime.clock.monotonicMs() - lastPageVisitAt < PAGE_VISIT_TIMEOUT_MS;
}
