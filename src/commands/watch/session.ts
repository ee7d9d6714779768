import { setMaxListeners } from 'node:events';
import { CliError } from '../../core/model/errors.ts';
import {
  addWatchHistory,
  markOutdated,
  NO_OPTIONAL_READINGS,
  type ObservedState,
  type Provider,
  type ReadResult,
} from '../../core/model/state.ts';
import {
  EXCLUDED_PROVIDER,
  getRequiredProvider,
  getUnusableKubeconfig,
  type ProviderSet,
  type ProviderSlot,
} from '../../engine/providers.ts';
import type { Clock } from '../../util/clock.ts';
import { ChangeExplainer } from './changes/change-explainer.ts';
import { LeftoverLeaseMonitor } from './leases/leftover-monitor.ts';
import { Ledger } from './ledger/ledger.ts';
import type { Condition } from './log.ts';
import { ClusterSelection } from './nodes/cluster-selection.ts';
import { ClusterActivity } from './postponement.ts';
import type { WatchedSite, WatchService } from './service.ts';
import type { WatchMetrics } from './status/metrics.ts';
import { RESYNC_INTERVAL_MS, RETRY_INTERVAL_MS } from './timing.ts';
import { WatchWriter } from './writer.ts';

export interface RoundResult {
  /** Lists every current problem of the reconciler, and replaces the conditions of its previous round. */
  readonly conditions: readonly Condition[];
  /** False if the round must be repeated soon. */
  readonly isDone: boolean;
}

/** Corrects one kind of drift. Each round compares the observed state with the desired state once. */
export interface Reconciler {
  runRound(): Promise<RoundResult>;
  /** Returns the longest time that may pass before the next round, for work that is due without any event. */
  getTimeUntilNextRoundMs?(): number;
}

const SKIPPED_RESULT = { state: 'skipped', why: 'Not read by watch' } as const;

const PENDING_RESULT = { state: 'pending', why: 'The first read has not finished yet' } as const;

/**
 * One run of the reconcilers for one version of the site file. The session holds the observed state
 * that they share, and wakes them when it changes.
 */
export class WatchSession {
  readonly watched: WatchedSite;
  readonly providers: ProviderSet;
  readonly service: WatchService;
  readonly abortController: AbortController;
  /** Has no pools, so that no decision can use old ones by accident. They come from `PoolReader`. */
  observed: ObservedState;
  /** Holds the monotonic time at which a lease or the network config last changed. */
  lastLeaseChangeAt = 0;
  /** Holds the monotonic time at which the Nodes were last listed, or the connection to etcd or Kubernetes was established. */
  lastRelistAt = Number.NEGATIVE_INFINITY;
  /** Increases whenever etcd or the Nodes change, or their connection is lost or restored. */
  leaseVersion = 0;
  /** Holds the error of each system (etcd, Kubernetes or a BIG-IP) that is currently unreachable. It is replaced rather than modified. */
  connectionErrors: ReadonlyMap<string, CliError> = new Map();
  readonly activity: ClusterActivity;
  readonly writer = new WatchWriter(this);
  readonly clusterSelection = new ClusterSelection(this);
  readonly leftoverMonitor = new LeftoverLeaseMonitor(this);
  readonly changeExplainer: ChangeExplainer;
  /** Record a list or an event here before updating the observed state, so that no plan sees a change of the leases without its origin. */
  readonly ledger: Ledger;
  /** Aborting this controller wakes every reconciler that is waiting for a change of the observed state. */
  #wakeUp = createWakeUpController();
  readonly #withheldCounts = new Map<string, { routes: number; annotations: number }>();
  readonly #wakeListeners: (() => void)[] = [];

  /** @param abortController ends the session, either to reload the site file or to shut down */
  constructor(
    watched: WatchedSite,
    providers: ProviderSet,
    service: WatchService,
    abortController: AbortController,
  ) {
    this.watched = watched;
    this.providers = providers;
    this.service = service;
    this.abortController = abortController;
    const { etcd, nodes, bigips } = watched.access;
    this.observed = {
      etcd: chooseInitialResult(etcd),
      nodes: chooseInitialResult(nodes),
      host: SKIPPED_RESULT,
      bigips: new Map([...bigips].map(([name, slot]) => [name, chooseInitialResult(slot)])),
      ...NO_OPTIONAL_READINGS,
      ignoresPods: true,
      watchHistory: {},
    };
    this.ledger = new Ledger(watched.site, service.runtime.clock);
    if (service.lastLedger) this.ledger.inheritPoolEvidence(service.lastLedger);
    service.lastLedger = this.ledger;
    this.activity = new ClusterActivity(service.runtime.clock);
    this.changeExplainer = new ChangeExplainer(this.ledger.holders);

    service.conditions.reset();
    service.metrics.connected.reset();
    service.metrics.credentialsRejected.reset();
    service.metrics.unreachableNodes.reset();
    service.metrics.staleRoutes.reset();
    service.metrics.withheldChanges.reset();
    service.metrics.isPruningBlocked.reset();
    service.metrics.lastPoolRead.reset();
    // Every read in progress listens for the end of the session.
    setMaxListeners(0, abortController.signal);
    abortController.signal.addEventListener('abort', () => this.wake());
  }

  get clock(): Clock {
    return this.service.runtime.clock;
  }

  get metrics(): WatchMetrics {
    return this.service.metrics;
  }

  get hasEnded(): boolean {
    return this.abortController.signal.aborted;
  }

  /** Merges an update into the observed state, and wakes all reconcilers. */
  updateObserved(update: Partial<ObservedState>): void {
    this.observed = { ...this.observed, ...update };
    if (update.etcd || update.nodes) {
      this.leaseVersion++;
      this.activity.recordChange(this.observed);
    }
    if (update.etcd) this.lastLeaseChangeAt = this.clock.monotonicMs();
    this.ledger.recordState(this.observed);
    this.observed = addWatchHistory(this.observed, { leaseEvents: this.ledger.origins.events });
    this.changeExplainer.update(this.observed);
    this.wake();
  }

  /** Makes every reconciler run a round, because something that it depends on has happened. */
  wake(): void {
    for (const listener of this.#wakeListeners) listener();
    this.#wakeUp.abort();
    this.#wakeUp = createWakeUpController();
  }

  /** Calls a listener each time that the reconcilers are woken. A reconciler's round, in contrast, may cover several updates at once. */
  onWake(listener: () => void): void {
    this.#wakeListeners.push(listener);
  }

  /** Runs `round` until the session ends: after each change of the observed state, every minute, and shortly after it returns false. */
  async repeat(
    round: () => Promise<boolean>,
    getTimeUntilNextRoundMs?: () => number,
  ): Promise<void> {
    while (!this.abortController.signal.aborted) {
      const stateChanged = this.#wakeUp.signal;
      const isDone = await round();
      const delayMs = isDone || this.service.dryRun ? RESYNC_INTERVAL_MS : RETRY_INTERVAL_MS;
      await this.clock.sleep(
        Math.max(0, Math.min(delayMs, getTimeUntilNextRoundMs?.() ?? delayMs)),
        stateChanged,
      );
    }
  }

  /** Returns the result of a read, or null as soon as the session has ended or the time limit has passed. The read itself continues. */
  waitForRead<T>(read: Promise<T>, timeLimitMs?: number): Promise<T | null> {
    const { signal } = this.abortController;
    return new Promise((resolve, reject) => {
      const stopWaiting = () => {
        cancelTimer?.();
        signal.removeEventListener('abort', stopWaiting);
        resolve(null);
      };
      const cancelTimer =
        timeLimitMs === undefined ? null : this.clock.startTimer(timeLimitMs, stopWaiting);
      signal.addEventListener('abort', stopWaiting);
      read.then(resolve, reject).finally(stopWaiting);
      if (signal.aborted) stopWaiting();
    });
  }

  /** Runs a reconciler until the session ends, and publishes the conditions of each round. */
  reconcile(reconciler: Reconciler): Promise<void> {
    const runRound = async () => {
      const { conditions, isDone } = await reconciler.runRound();
      // An interrupted round skips its writes, so it does not prove that an earlier failure is resolved.
      const isInconclusive = this.abortController.signal.aborted && conditions.length === 0;
      if (!isInconclusive) this.service.conditions.update(reconciler, conditions);
      return isDone;
    };
    return this.repeat(runRound, reconciler.getTimeUntilNextRoundMs?.bind(reconciler));
  }

  /** Reports that etcd, Kubernetes or a BIG-IP has not responded yet. The first call of `recordConnectionStatus` replaces this report. */
  reportConnecting(source: string): void {
    const logFields = { site: this.watched.site.name };
    this.service.conditions.update(formatConnectionConditionKey(source), [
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
    const reporter = formatConnectionConditionKey(source);
    const hasRecovered = error === null && conditions.hasConditions(reporter);
    conditions.update(reporter, error === null ? [] : [describeConnectionFailure(source, error)]);
    const isLeaseSource = !this.observed.bigips.has(source);
    if (hasRecovered && isLeaseSource) this.lastRelistAt = this.clock.monotonicMs();
    if (hasRecovered) conditions.log('info', `Connected to ${source}`, { source });

    const isUnchanged = (error !== null) === this.connectionErrors.has(source);
    if (isUnchanged) return;
    const errors = new Map(this.connectionErrors);
    if (error === null) errors.delete(source);
    else errors.set(source, error);
    this.connectionErrors = errors;
    if (isLeaseSource) this.leaseVersion++;
    this.wake();
  }

  /** Returns false if the last attempt to reach `source` failed. `source` is `etcd`, `kubernetes` or the name of a BIG-IP. */
  isConnected(source: string): boolean {
    return !this.connectionErrors.has(source);
  }

  /** True if a connection is failing or has no usable kubeconfig, and a certificate, password file or kubeconfig has changed since. */
  get shouldReloadCredentials(): boolean {
    const isFailing =
      this.connectionErrors.size > 0 || getUnusableKubeconfig(this.watched.access) !== undefined;
    return isFailing && this.watched.haveCredentialsChanged();
  }

  /** Updates the metric `withheld_changes`, which adds up the changes to a BIG-IP and to the Node annotations that CIS reads for it. */
  setWithheldCount(bigip: string, kind: 'routes' | 'annotations', count: number): void {
    const counts = { routes: 0, annotations: 0, ...this.#withheldCounts.get(bigip), [kind]: count };
    this.#withheldCounts.set(bigip, counts);
    this.metrics.withheldChanges.set({ bigip }, counts.routes + counts.annotations);
  }

  isAwaitingFirstRead(bigipName: string): boolean {
    return this.observed.bigips.get(bigipName)?.state === 'pending';
  }

  /** Returns the observed state for the status page. Unreachable systems appear as failed, and those not yet read appear as skipped. */
  getStateForDisplay(): ObservedState {
    const { observed } = this;
    const prepare = <T>(source: string, result: ReadResult<T>): ReadResult<T> => {
      const error = this.connectionErrors.get(source);
      if (error && result.state !== 'failed') return { state: 'failed', at: source, why: error };
      return result.state === 'pending' ? { state: 'skipped', why: result.why } : result;
    };
    return {
      ...observed,
      etcd: prepare('etcd', observed.etcd),
      nodes: prepare('kubernetes', observed.nodes),
      bigips: new Map([...observed.bigips].map(([name, result]) => [name, prepare(name, result)])),
    };
  }

  /** Returns the observed state for a plan. While etcd or Kubernetes is unreachable, the data last read from it is marked as outdated. */
  getStateForPlanning(): ObservedState {
    const { etcd, nodes } = this.observed;
    return {
      ...this.observed,
      etcd: this.isConnected('etcd') ? etcd : markOutdated(etcd),
      nodes: this.isConnected('kubernetes') ? nodes : markOutdated(nodes),
    };
  }
}

function chooseInitialResult(slot: ProviderSlot<unknown>): ReadResult<never> {
  if (getRequiredProvider(slot)) return PENDING_RESULT;
  // Other commands make an optional read of some providers that `--only` excludes, but `watch` does not.
  const { skipped } = 'skipped' in slot ? slot : EXCLUDED_PROVIDER;
  return { state: 'skipped', why: skipped };
}

/** Reads a provider, and returns a failure as a result instead of throwing it. */
export async function attemptRead<T>(
  provider: Pick<Provider<T>, 'at' | 'read'>,
): Promise<ReadResult<T>> {
  try {
    return { state: 'read', at: provider.at, value: await provider.read() };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { state: 'failed', at: provider.at, why: error };
  }
}

/** Merges the results of several tasks in a round. The round is done only if every task is done. */
export function combineRoundResults(results: readonly RoundResult[]): RoundResult {
  return {
    conditions: results.flatMap(({ conditions }) => conditions),
    isDone: results.every(({ isDone }) => isDone),
  };
}

/** Creates an `AbortController` without a listener limit. Several loops for each BIG-IP wait on it, which would trigger a Node.js warning. */
function createWakeUpController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}

function formatConnectionConditionKey(source: string): string {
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
