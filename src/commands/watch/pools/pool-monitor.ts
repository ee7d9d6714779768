/** Publishes the results of the BIG-IPs' health monitors in the metrics and on the status page. */

import { createFailedReading, createReading } from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { Diagnosis } from '../../doctor/pure/diagnose.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import type { WatchSession } from '../session.ts';
import { addPools } from './pool-cache.ts';
import { publishPoolMetrics } from './pool-metrics.ts';
import { type PoolReading, PoolReporter, type PoolReporterContext } from './pool-reporter.ts';
import type { PoolStatus } from './pool-status.ts';
import type { SliceReader } from './slice-reader.ts';

type PoolMonitorContext = PoolReporterContext & Pick<WatchSession, 'repeat' | 'wake'>;

/** These checks of `doctor` cannot pass without the pool members. */
const CHECKS_NEEDING_POOLS = ['bigip-pools', 'bigip-pool-members', 'bigip-self-ip'];

/** The valid periodic reads of the pools, by BIG-IP name. */
export type PoolReadings = ReadonlyMap<string, PoolReading>;

export class PoolMonitor {
  readonly session: PoolMonitorContext;
  readonly #reporters: readonly PoolReporter[];
  #publishedStatuses: ReadonlyMap<string, PoolStatus> = new Map();

  constructor(session: PoolMonitorContext, pollers: readonly BigipPoller[], slices: SliceReader) {
    this.session = session;
    this.#reporters = pollers.map((poller) => new PoolReporter(session, poller, slices));
    publishPoolMetrics(session.metrics.pools, this.#publishedStatuses);
  }

  /** True if a node or pool is known to be down, or if the first read of a BIG-IP's pools has not finished. */
  get mayHaveOutage(): boolean {
    return this.#reporters.some(({ mayHaveOutage }) => mayHaveOutage);
  }

  get readings(): PoolReadings {
    return new Map(
      this.#reporters.flatMap(({ name, reading }) => (reading ? [[name, reading]] : [])),
    );
  }

  /** Updates the log and the metrics from a diagnosis of the current readings. */
  evaluate(diagnosis: Diagnosis): void {
    for (const reporter of this.#reporters) reporter.evaluate(diagnosis);
    this.expireAndPublishReadings();
  }

  /** Has the pools read periodically, and publishes the results, until the session ends. */
  run(): Promise<void> {
    const round = async () => {
      for (const reporter of this.#reporters) reporter.scheduleRead();
      return this.expireAndPublishReadings();
    };
    return this.session.repeat(round, () => this.getTimeUntilExpiryMs());
  }

  private getTimeUntilExpiryMs(): number {
    const expiryTimes = this.#reporters.flatMap(({ reading }) => reading?.expiresAt ?? []);
    return Math.min(...expiryTimes) - this.session.clock.monotonicMs();
  }

  /** Discards the pool readings that have expired, and updates the pool metrics if a reading has changed. */
  private expireAndPublishReadings(): true {
    const { session } = this;
    const now = session.clock.monotonicMs();
    for (const reporter of this.#reporters) {
      if (reporter.reading === null || reporter.reading.expiresAt > now) continue;
      reporter.reading = null;
      session.wake();
    }

    const isUnchanged = this.#reporters.every(
      ({ name, status }) => status === (this.#publishedStatuses.get(name) ?? null),
    );
    if (isUnchanged) return true;
    this.#publishedStatuses = new Map(
      this.#reporters.flatMap(({ name, status }) => (status ? [[name, status]] : [])),
    );
    publishPoolMetrics(session.metrics.pools, this.#publishedStatuses);
    return true;
  }
}

/** Returns a copy of the observed state for a diagnosis, with the pools of the periodic reads, and the newest EndpointSlices. */
export function addPoolReadings(observed: ObservedState, readings: PoolReadings): ObservedState {
  const listings = [...readings].map(
    ([name, { listing }]) => [name, createReading(listing)] as const,
  );
  const newestFirst = [...readings.values()].toSorted((a, b) => b.endedAt - a.endedAt);
  const hasUnreadPools = observed.bigips
    .entries()
    .some(([name, { state }]) => state === 'read' && !readings.has(name));
  return {
    ...addPools(observed, listings),
    serviceSlices: createFailedReading('no BIG-IP has a pool'),
    ...newestFirst.map(({ slices, fallbackSlices }) => fallbackSlices ?? slices).find(Boolean),
    unread: hasUnreadPools ? CHECKS_NEEDING_POOLS : [],
  };
}
