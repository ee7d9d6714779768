import { advise, citeCommand } from '../../core/model/advice.ts';
import type { Named, StaticRoute } from '../../core/model/bigip/objects.ts';
import { EMPTY_PLAN } from '../../core/model/change.ts';
import type { ManualStep } from '../../core/model/finding.ts';
import { NOT_REQUESTED } from '../../core/model/reading.ts';
import {
  getObservedDevice,
  type ObservedBigip,
  type ReadResult,
  type WriteResult,
} from '../../core/model/state.ts';
import { simulateChanges } from '../../core/plan/bigip/simulate.ts';
import { stepsToChanges } from '../../core/plan/bigip/step.ts';
import { decideWrites } from '../../core/plan/gate/gate.ts';
import { DeviceError } from '../../providers/bigip/errors.ts';
import type { BigipProvider } from '../../providers/bigip/provider.ts';
import { isNetworkFailure } from '../../util/net/errors.ts';
import type { Condition } from './log.ts';
import { PoolReader, type PoolReaderContext } from './pools/pool-reader.ts';
import { isSameConfiguration } from './same-configuration.ts';
import { attemptRead, type Reconciler, type RoundResult, type WatchSession } from './session.ts';
import {
  LATE_REPAIR_WARNING_MS,
  RETRY_INTERVAL_MS,
  SAVE_INTERVAL_MS,
  UNAVAILABLE_POLL_INTERVAL_MS,
} from './timing.ts';

type PollerContext = PoolReaderContext &
  Pick<
    WatchSession,
    'metrics' | 'recordConnectionStatus' | 'updateObserved' | 'watched' | 'writer'
  >;

const MAX_SINGLE_ROUTE_READS = 10;

/**
 * Holds the session's connection to one BIG-IP. It polls the BIG-IP at every `--interval`, because a reboot or a recreated tunnel
 * produces no event, and saves its configuration after `watch` has changed it.
 */
export class BigipPoller implements Reconciler {
  readonly session: PollerContext;
  readonly provider: BigipProvider;
  readonly name: string;
  readonly pools: PoolReader;
  /** The monotonic time at which the last finished read of the BIG-IP's configuration began. */
  lastReadAt = Number.NEGATIVE_INFINITY;
  /** The monotonic time at which the last poll ended, or `pollSoon` was called. The delay until the next poll starts then. */
  lastPollAt = Number.NEGATIVE_INFINITY;
  /** The monotonic time at which the first poll ended. */
  firstPollAt = Number.POSITIVE_INFINITY;
  #pollIntervalMs: number;
  /** The monotonic time at which a failed or doubtful read is repeated, unless a regular poll comes first. */
  #retryAt = Number.POSITIVE_INFINITY;
  #lastExtraPollAt = Number.NEGATIVE_INFINITY;
  #lastSaveAt = Number.NEGATIVE_INFINITY;
  /** The errors from the last attempt to save the BIG-IP's configuration. They are reported until the next attempt. */
  #saveConditions: readonly Condition[] = [];
  #lastOperation: Promise<unknown> = Promise.resolve();
  #lastRead: Promise<unknown> = Promise.resolve();
  /** The writes that have succeeded since the latest read began. That read may have missed them. */
  #writesSinceRead: readonly ManualStep[] = [];
  #isRepairWaiting = false;

  constructor(session: PollerContext, provider: BigipProvider) {
    this.session = session;
    this.provider = provider;
    this.name = provider.name;
    this.pools = new PoolReader(session, provider);
    this.#pollIntervalMs = session.service.intervalMs;
    session.service.unsavedChanges.load(provider, session.watched.site);
  }

  /** A poll takes no lock, so that a slow one delays no write. */
  async runRound(): Promise<RoundResult> {
    if (this.getTimeUntilPollMs() <= 0) await this.poll();
    if (this.getTimeUntilSaveMs() <= 0 && !this.session.hasEnded)
      await this.runExclusively(() => this.saveConfig(false));
    return { conditions: this.#saveConditions, isDone: true };
  }

  getTimeUntilNextRoundMs(): number {
    return Math.min(this.getTimeUntilPollMs(), this.getTimeUntilSaveMs());
  }

  /** Polls again after two seconds, and then at doubling intervals until the usual interval is reached. */
  pollSoon(): void {
    this.lastPollAt = this.session.clock.monotonicMs();
    this.#pollIntervalMs = RETRY_INTERVAL_MS;
    this.session.wake();
  }

  /** Adds one poll in two seconds, at most once per interval. Unlike `pollSoon`, it never postpones a poll, however often it is called. */
  requestExtraPoll(): void {
    const now = this.session.clock.monotonicMs();
    if (now - this.#lastExtraPollAt < this.session.service.intervalMs) return;
    this.#lastExtraPollAt = now;
    this.#retryAt = Math.min(this.#retryAt, now + RETRY_INTERVAL_MS);
    this.session.wake();
  }

  /** Runs an operation after all earlier ones on this BIG-IP have finished. Use it for every write, together with its plan. */
  runExclusively<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#lastOperation.then(operation);
    this.#lastOperation = result.catch(() => undefined);
    return result;
  }

  /** Resolves when the operations that are running or waiting have finished. */
  async waitUntilIdle(): Promise<void> {
    await this.#lastOperation;
  }

  /** Reads the BIG-IP's configuration again. A BIG-IP that is unreachable or has not responded yet is left to the polls, and delays no write. */
  async rereadConfiguration(): Promise<void> {
    const isReadable = () => getObservedDevice(this.session.observed, this.name) !== null;
    if (!isReadable()) return;
    await this.queueRead(async () => {
      if (isReadable()) this.publishToSession(await this.readConfiguration({ isUrgent: true }));
    });
  }

  /** Reads the configuration again before the BIG-IP's lease or Node is repaired. */
  async rereadBeforeRepair(): Promise<void> {
    const read = this.rereadConfiguration();
    this.warnIfRepairIsLate(read);
    await read;
  }

  /** Logs one warning if a read, by default the one in progress, delays the repair of the BIG-IP's lease or Node for long. */
  warnIfRepairIsLate(read: Promise<unknown> = this.#lastRead): void {
    const { session, provider, name } = this;
    if (this.#isRepairWaiting || session.writer.areWritesDisabled) return;

    this.#isRepairWaiting = true;
    const cancelWarning = session.clock.startTimer(LATE_REPAIR_WARNING_MS, () => {
      session.service.conditions.log('warn', `Waiting for ${name} before repairing its lease`, {
        source: name,
        reason: `${name} is ${provider.task ?? 'slow to respond'}. watch must first read the tunnel, which may have moved. If the lease is wrong, ${name} may reach no pod during this wait.`,
        fix: `Check the REST service of ${name}. watch continues once the read succeeds or fails.`,
      });
    });
    const endWait = () => {
      cancelWarning();
      this.#isRepairWaiting = false;
    };
    session.waitForRead(read).then(endWait, endWait);
  }

  /**
   * Brings the known configuration up to date after an attempt to write to the BIG-IP's HA group. The replies are enough if every write
   * succeeded. A unit without writes is read again, because ConfigSync may have copied its peer's changes.
   */
  async updateAfterWrites(groupResults: readonly WriteResult[]): Promise<void> {
    const results = groupResults.filter(({ change }) => change.place === this.name);
    const steps = results.flatMap(({ change, stored }) =>
      change.kind === 'device' && stored !== undefined ? { ...change, after: stored } : [],
    );
    this.#writesSinceRead = [...this.#writesSinceRead, ...steps];
    const known = this.session.observed.bigips.get(this.name);
    if (known?.state === 'read' && steps.length > 0)
      this.publishToSession(applySteps(known, steps));
    if (steps.length === 0 || steps.length < results.length) await this.rereadConfiguration();
  }

  /** Reads some known routes again, and the whole configuration if one of them has changed or that takes fewer requests. */
  async rereadRoutes(routes: readonly Named<StaticRoute>[]): Promise<void> {
    if (routes.length === 0) return;
    const read = () => this.provider.verifyRoutes(routes);
    const areUnchanged =
      routes.length <= MAX_SINGLE_ROUTE_READS &&
      (await attemptRead({ at: this.provider.at, read })).state === 'read';
    if (!areUnchanged) await this.rereadConfiguration();
  }

  /** Saves any unsaved changes on the BIG-IP when the session ends, and logs a warning if that fails. */
  async shutDown(): Promise<void> {
    const { unsavedChanges, conditions } = this.session.service;
    await this.runExclusively(() => this.saveConfig(true));
    if (unsavedChanges.getStartTime(this.name) === undefined) return;

    conditions.update(this, this.#saveConditions);
    conditions.log('warn', `The latest changes on ${this.name} are not saved`, {
      fix: advise`Run ${citeCommand('apply', '--save')}.`,
    });
  }

  private getTimeUntilPollMs(): number {
    const dueAt = Math.min(this.lastPollAt + this.#pollIntervalMs, this.#retryAt);
    return dueAt - this.session.clock.monotonicMs();
  }

  /** Returns the monotonic time at which to repeat a failed read. It is infinite if the read can wait for the next regular poll. */
  private chooseRetryTime(error: DeviceError, readDurationMs: number): number {
    const { clock, service } = this.session;
    if (!isNetworkFailure(error.kind) && error.kind !== 'starting')
      return service.loginHistory.getRetryTime(error);
    // A BIG-IP that times out may be overloaded, so it gets a break as long as the read.
    const breakMs = error.kind === 'timeout' ? readDurationMs : 0;
    return clock.monotonicMs() + Math.max(UNAVAILABLE_POLL_INTERVAL_MS, breakMs);
  }

  private getTimeUntilSaveMs(): number {
    const { service, clock } = this.session;
    if (service.unsavedChanges.getStartTime(this.name) === undefined)
      return Number.POSITIVE_INFINITY;
    return this.#lastSaveAt + SAVE_INTERVAL_MS - clock.monotonicMs();
  }

  private poll(): Promise<unknown> {
    const { clock, service } = this.session;
    return this.queueRead(async () => {
      const configuration = await this.readConfiguration();
      this.lastPollAt = clock.monotonicMs();
      this.firstPollAt = Math.min(this.firstPollAt, this.lastPollAt);
      this.#pollIntervalMs = Math.min(this.#pollIntervalMs * 2, service.intervalMs);
      this.publishToSession(configuration);
    });
  }

  /** Starts a read when the earlier ones have ended, so that no result replaces a newer one. The end of the session ends the wait. */
  private queueRead(read: () => Promise<void>): Promise<unknown> {
    const result = this.#lastRead.then(() => (this.session.hasEnded ? undefined : read()));
    this.#lastRead = result.catch(() => undefined);
    return this.session.waitForRead(result);
  }

  private async readConfiguration({ isUrgent = false } = {}): Promise<ReadResult<ObservedBigip>> {
    const { session, provider, name } = this;
    const startedAt = session.clock.monotonicMs();
    this.#writesSinceRead = [];
    const result = await attemptRead({
      at: provider.at,
      read: () => provider.readConfiguration(isUrgent),
    });
    if (session.hasEnded) return result;

    this.lastReadAt = startedAt;
    const error = result.state === 'failed' ? result.why : null;
    const errorKind = error instanceof DeviceError ? error.kind : null;
    const durationMs = session.clock.monotonicMs() - startedAt;
    this.#retryAt =
      error instanceof DeviceError
        ? this.chooseRetryTime(error, durationMs)
        : Number.POSITIVE_INFINITY;
    // After a TLS error, close the connection so that the next read reloads the CA file. After other
    // errors, keep the connection and its auth token, because a BIG-IP issues only a few tokens.
    if (errorKind === 'tls-untrusted') await provider.close();

    session.metrics.credentialsRejected.set({ bigip: name }, errorKind === 'refused-login' ? 1 : 0);
    if (error !== null) session.metrics.unreachableNodes.remove({ bigip: name });
    if (result.state !== 'read') return result;
    return applySteps(
      { ...result, value: { ...result.value, unreadPools: NOT_REQUESTED } },
      this.#writesSinceRead,
    );
  }

  private publishToSession(configuration: ReadResult<ObservedBigip>): void {
    const { session, name } = this;
    if (session.hasEnded) return;
    session.recordConnectionStatus(
      name,
      configuration.state === 'failed' ? configuration.why : null,
    );
    // Keeping an equal result lets the planner recognize unchanged routes without comparing them.
    const known = session.observed.bigips.get(name);
    if (!known || !isSameConfiguration(known, configuration))
      session.updateObserved({ bigips: new Map(session.observed.bigips).set(name, configuration) });
    else if (configuration.state === 'read') session.wake();
  }

  /** Saves the BIG-IP's configuration, so that the changes of `watch` survive a reboot. */
  private async saveConfig(isShuttingDown: boolean): Promise<void> {
    const { session, name } = this;
    const begun = session.service.unsavedChanges.getStartTime(name);
    if (begun === undefined) return;

    this.#lastSaveAt = session.clock.monotonicMs();
    const plan = { ...EMPTY_PLAN, changes: stepsToChanges(name, [], { begun, records: [] }) };
    // Saving needs no data from the BIG-IP, so it is attempted even if the last read failed.
    const observed = { ...session.observed, bigips: new Map() };
    const { changes } = decideWrites(plan, observed, { level: 'unattended' });
    const objectsLabel = `the saved configuration of ${name}`;
    const task = { changes, objection: null };
    this.#saveConditions = (
      await session.writer.runTask(objectsLabel, task, { isShuttingDown })
    ).conditions;
  }
}

function applySteps(
  result: Extract<ReadResult<ObservedBigip>, { state: 'read' }>,
  steps: readonly ManualStep[],
): ReadResult<ObservedBigip> {
  const device = simulateChanges(result.value.device, steps);
  return { ...result, value: { ...result.value, device } };
}

/** Runs an operation while it has exclusive use of all the BIG-IPs. To avoid a deadlock, pass `pollers` in the order of the site file. */
export function runExclusivelyOnAll<T>(
  pollers: readonly BigipPoller[],
  operation: () => Promise<T>,
): Promise<T> {
  const [first, ...others] = pollers;
  return first ? first.runExclusively(() => runExclusivelyOnAll(others, operation)) : operation();
}
