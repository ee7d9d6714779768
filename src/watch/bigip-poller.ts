import { advise, citeCommand } from '../model/advice.ts';
import { EMPTY_PLAN } from '../model/change.ts';
import { getObservedDevice, type ObservedBigip, type ReadResult } from '../model/state.ts';
import { stepsToChanges } from '../plan/bigip/step.ts';
import { decideWrites } from '../plan/gate/gate.ts';
import { DeviceError } from '../providers/bigip/errors.ts';
import type { BigipProvider } from '../providers/bigip/provider.ts';
import type { Condition } from './log.ts';
import { POOLS_NOT_REQUESTED } from './pools/pool-cache.ts';
import { PoolReader } from './pools/pool-reader.ts';
import {
  attemptRead,
  RETRY_INTERVAL_MS,
  type Reconciler,
  type RoundResult,
  type WatchSession,
} from './session.ts';

const SAVE_INTERVAL_MS = 60_000;

/**
 * Holds the session's connection to one BIG-IP. It polls the BIG-IP at every `--interval`, because a reboot or a recreated tunnel
 * produces no event, and saves its configuration after `watch` has changed it.
 */
export class BigipPoller implements Reconciler {
  readonly name: string;
  readonly pools: PoolReader;
  /** The monotonic time at which the last read of the BIG-IP's configuration began. */
  lastReadAt = Number.NEGATIVE_INFINITY;
  /** The monotonic time at which the last poll ended, or `pollSoon` was called. The delay until the next poll starts then. */
  lastPollAt = Number.NEGATIVE_INFINITY;
  #pollIntervalMs: number;
  #lastSaveAt = Number.NEGATIVE_INFINITY;
  /** The errors from the last attempt to save the BIG-IP's configuration. They are reported until the next attempt. */
  #saveConditions: readonly Condition[] = [];
  #lastOperation: Promise<unknown> = Promise.resolve();

  constructor(
    readonly session: WatchSession,
    readonly provider: BigipProvider,
  ) {
    this.name = provider.name;
    this.pools = new PoolReader(session, provider);
    this.#pollIntervalMs = session.service.intervalMs;
    session.service.unsavedChanges.load(provider, session.watched.site);
  }

  runRound(): Promise<RoundResult> {
    return this.runExclusively(async () => {
      if (this.getTimeUntilPollMs() <= 0) await this.poll();
      if (this.getTimeUntilSaveMs() <= 0) await this.saveConfig(false);
      return { conditions: this.#saveConditions, isDone: true };
    });
  }

  getTimeUntilNextRoundMs(): number {
    return Math.min(this.getTimeUntilPollMs(), this.getTimeUntilSaveMs());
  }

  /** Polls again after two seconds, and then at doubling intervals until the usual interval is reached. */
  pollSoon(): void {
    this.lastPollAt = this.session.clock.monotonicMs();
    this.#pollIntervalMs = RETRY_INTERVAL_MS;
    this.session.updateObserved({});
  }

  /** Runs an operation after all earlier ones on this BIG-IP have finished. Use it for every write, and for every read that a plan relies on. */
  runExclusively<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#lastOperation.then(operation);
    this.#lastOperation = result.catch(() => undefined);
    return result;
  }

  /** Reads the BIG-IP's configuration again. After a failed read, it leaves the retry to the next poll. */
  async rereadConfiguration(): Promise<void> {
    if (getObservedDevice(this.session.observed, this.name) === null) return;
    this.publishToSession(await this.readConfiguration());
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
    return this.lastPollAt + this.#pollIntervalMs - this.session.clock.monotonicMs();
  }

  /** A save takes seconds and a busy cluster changes constantly, so the configuration is saved at most once a minute. */
  private getTimeUntilSaveMs(): number {
    const { service, clock } = this.session;
    if (service.unsavedChanges.getStartTime(this.name) === undefined)
      return Number.POSITIVE_INFINITY;
    return this.#lastSaveAt + SAVE_INTERVAL_MS - clock.monotonicMs();
  }

  private async poll(): Promise<void> {
    const { clock, service } = this.session;
    const configuration = await this.readConfiguration();
    this.lastPollAt = clock.monotonicMs();
    this.#pollIntervalMs = Math.min(this.#pollIntervalMs * 2, service.intervalMs);
    this.publishToSession(configuration);
  }

  private async readConfiguration(): Promise<ReadResult<ObservedBigip>> {
    const { session, provider, name } = this;
    this.lastReadAt = session.clock.monotonicMs();
    const result = await attemptRead({ at: provider.at, read: () => provider.read(false) });
    const error = result.state === 'failed' ? result.why : null;
    const errorKind = error instanceof DeviceError ? error.kind : null;
    // After a TLS error, close the connection so that the next read reloads the CA file. After other
    // errors, keep the connection and its auth token, because a BIG-IP issues only a few tokens.
    if (errorKind === 'tls-untrusted') await provider.close();

    session.metrics.credentialsRejected.set({ bigip: name }, errorKind === 'refused-login' ? 1 : 0);
    if (error !== null) session.metrics.unreachableNodes.remove({ bigip: name });
    if (result.state !== 'read') return result;
    return {
      ...result,
      value: { ...result.value, poolsUnknownBecause: POOLS_NOT_REQUESTED, arePoolsPending: true },
    };
  }

  private publishToSession(configuration: ReadResult<ObservedBigip>): void {
    const { session, name } = this;
    session.recordConnectionStatus(
      name,
      configuration.state === 'failed' ? configuration.why : null,
    );
    session.updateObserved({ bigips: new Map(session.observed.bigips).set(name, configuration) });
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

/** Runs an operation while it has exclusive use of all the BIG-IPs. To avoid a deadlock, pass `pollers` in the order of the site file. */
export function runExclusivelyOnAll<T>(
  pollers: readonly BigipPoller[],
  operation: () => Promise<T>,
): Promise<T> {
  const [first, ...others] = pollers;
  return first ? first.runExclusively(() => runExclusivelyOnAll(others, operation)) : operation();
}
