import type { Diagnosis } from '../../doctor/diagnose.ts';
import type { PoolListing } from '../../model/bigip/device-state.ts';
import { AUDITOR_ADVICE } from '../../model/bigip/restricted-access.ts';
import { CliError } from '../../model/errors.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { explainHiddenPools } from '../../traffic/hidden-partitions.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import type { WatchSession } from '../session.ts';
import { MIN_RESULT_LIFETIME_MS } from '../timing.ts';
import { LastSlices } from './last-slices.ts';
import { logNodeChanges, logPoolChanges } from './outage-log.ts';
import { addPools, mayOmitPartitions } from './pool-cache.ts';
import { getPoolReadPeriodMs, type ReadTimes } from './pool-reader.ts';
import { needsConfirmation, type PoolStatus, summarizePools } from './pool-status.ts';
import { NOT_CONNECTED, type SliceReader, type SliceState } from './slice-reader.ts';

/** A read of the pools stays valid for this many read intervals, so that one or two failed reads do not clear a firing alert. */
const PERIODS_UNTIL_OUTDATED = 3;

/** The result of one successful periodic read of a BIG-IP's pools. */
interface PoolReading {
  readonly listing: PoolListing;
  /** Null if the BIG-IP is known to have no pool. */
  readonly slices: SliceState | null;
  /** An earlier read that stands in for `slices` while the API server is failing. */
  readonly fallbackSlices: SliceState | null;
  /** The calendar time at which the read ended. Null if the account cannot see all pools, so that the read does not count as successful. */
  readonly succeededAt: Date | null;
  /** The monotonic time at which the read ended. */
  readonly endedAt: number;
  /** The monotonic time at which this reading is too old for the metrics and the status page. */
  readonly expiresAt: number;
}

/**
 * Evaluates the periodic read of one BIG-IP's pools, and logs outages. It ignores the reads for withheld changes, which follow each other
 * too quickly to confirm an outage.
 */
export class PoolReporter {
  readonly name: string;
  /** Null before the first successful read, and after the latest result has expired. */
  reading: PoolReading | null = null;
  /** Counts the successful reads. */
  readCount = 0;
  /** The latest reading that a diagnosis has covered. It is retained after it expires, so that the next one can log recoveries. */
  #evaluation: { readonly reading: PoolReading; readonly status: PoolStatus } | null = null;
  #lastOutcome: 'none' | 'read' | 'failed' = 'none';
  #needsConfirmation = false;
  readonly #lastSlices = new LastSlices();
  /** The denied requests that have been logged, and were still denied at the last read. */
  #loggedDenials: readonly string[] = [];

  /** @param warnings is shared by all BIG-IPs, so that a problem of the cluster is logged once */
  constructor(
    readonly session: WatchSession,
    readonly poller: BigipPoller,
    readonly sliceReader: SliceReader,
    readonly warnings: { areSlicesUnreadable: boolean },
  ) {
    this.name = poller.name;
    session.metrics.lastPoolRead.set({ bigip: this.name }, 0);
  }

  /** The status for the metrics. Null while there is no current reading. */
  get status(): PoolStatus | null {
    return this.reading && (this.#evaluation?.status ?? null);
  }

  /** True if a node or pool is known to be down, or if the first read of the pools has not finished. */
  get mayHaveOutage(): boolean {
    const status = this.#evaluation?.status;
    if (status === undefined) return this.#lastOutcome === 'none';
    // An application that was scaled to zero or disabled may stay so for months.
    const hasFailure = status.failures.some(
      ({ problem }) => problem !== 'no-endpoints' && problem !== 'disabled',
    );
    return hasFailure || status.downNodes.size > 0;
  }

  /** Summarizes the latest reading and logs its outages, unless an earlier diagnosis has covered it. */
  evaluate({ trafficByBigip, applications }: Diagnosis): void {
    const { session, name, reading } = this;
    const traffic = trafficByBigip.get(name);
    if (reading === null || reading === this.#evaluation?.reading || traffic === undefined) return;

    const previous = this.#evaluation?.status ?? null;
    const status = summarizePools(traffic, applications.get(name) ?? [], previous);
    this.#evaluation = { reading, status };
    if (reading.slices && status.pools.length > 0) this.warnIfUnreadable(reading.slices);
    const { conditions } = session.service;
    logNodeChanges(conditions.log.bind(conditions), status, previous);
    logPoolChanges(conditions.log.bind(conditions), status, previous);
    if (reading.succeededAt)
      session.metrics.lastPoolRead.set({ bigip: name }, reading.succeededAt.getTime() / 1000);

    this.#needsConfirmation = needsConfirmation(status);
    if (this.#needsConfirmation) this.scheduleRead();
  }

  scheduleRead(): void {
    const getDueAt = (previous: ReadTimes) => this.getReadDueAt(previous);
    this.poller.pools.schedule('monitor', { getDueAt, read: () => this.read() });
  }

  private getReadDueAt({ startedAt, endedAt }: ReadTimes): number {
    const { session, poller } = this;
    const isFirstRead = this.#lastOutcome === 'none';
    const { etcd, nodes } = session.observed;
    // Pool members cannot be mapped to nodes until the leases and Nodes have been read.
    const isAwaitingNodes =
      (etcd.state === 'pending' && session.isConnected('etcd')) ||
      (nodes.state === 'pending' && session.isConnected('kubernetes'));
    // Read the pools only after a successful poll. On an unreachable BIG-IP the read would time out, and the next read would then wait 20
    // times that long.
    const isReachable =
      getObservedDevice(session.observed, this.name) !== null &&
      (isFirstRead || this.#needsConfirmation || poller.lastPollAt > startedAt);
    if (isAwaitingNodes || !isReachable) return Number.POSITIVE_INFINITY;

    const intervalMs = session.service.intervalMs / (this.#needsConfirmation ? 2 : 1);
    return isFirstRead ? endedAt : startedAt + getPoolReadPeriodMs(intervalMs, endedAt - startedAt);
  }

  private async read(): Promise<void> {
    const { session, name } = this;
    const { clock, service } = session;
    const startedAt = clock.monotonicMs();
    this.#needsConfirmation = false;
    this.logNewDenials();

    const isClusterReadable = () => session.getStateForDisplay().nodes.state === 'read';
    // CIS is also checked if the pools are unreadable, or if it has never created one.
    const [result] = await Promise.all([
      this.poller.pools.readAll(),
      isClusterReadable() && this.sliceReader.pollDeployments(),
    ]);
    if (result.state === 'failed' && !session.hasEnded) this.recordFailure(result.why);
    if (result.state !== 'read') return;

    const listing = result.value;
    const hasPools = listing.members.length > 0 || Boolean(listing.emptyPools?.length);
    const needsCluster = hasPools || mayOmitPartitions(listing);
    const slices = needsCluster
      ? await (isClusterReadable() ? this.sliceReader.poll() : NOT_CONNECTED)
      : null;
    if (session.hasEnded) return;

    if (slices) this.#lastSlices.remember(listing, slices);
    const fallbackSlices = this.findFallbackSlices(listing, slices);
    const observed = {
      ...addPools(session.observed, [[name, listing]]),
      ...(fallbackSlices ?? slices),
    };
    const hiddenPoolsError = this.findHiddenPools(observed);
    if (hiddenPoolsError) this.recordFailure(hiddenPoolsError);
    else this.recordSuccess();

    // The visible pools are monitored even if others are hidden.
    const now = clock.monotonicMs();
    const periodMs = getPoolReadPeriodMs(service.intervalMs, now - startedAt);
    const expiresAt = now + Math.max(PERIODS_UNTIL_OUTDATED * periodMs, MIN_RESULT_LIFETIME_MS);
    const succeededAt = hiddenPoolsError ? null : clock.now();
    this.reading = { listing, slices, fallbackSlices, succeededAt, endedAt: now, expiresAt };
    this.readCount++;
  }

  private findFallbackSlices(listing: PoolListing, slices: SliceState | null): SliceState | null {
    const mayRecover = slices === NOT_CONNECTED || this.sliceReader.latest.hasFailed;
    if (typeof slices?.serviceSlices !== 'string' || !mayRecover) return null;
    return this.#lastSlices.findIfStillValid(listing, this.#evaluation?.status.pools ?? []);
  }

  private recordSuccess(): void {
    const { name } = this;
    if (this.#lastOutcome === 'failed') {
      const message = `The pools of ${name} are readable again`;
      this.session.service.conditions.log('info', message, { source: name });
    }
    this.#lastOutcome = 'read';
  }

  /** Returns an error if the account cannot see the partition of CIS. */
  private findHiddenPools(observed: ObservedState): CliError | null {
    const { site } = this.session.watched;
    const bigip = site.bigips.find(({ name }) => name === this.name);
    const device = getObservedDevice(observed, this.name);
    const reason = bigip && device && explainHiddenPools(bigip, device, site, observed);
    return reason ? new CliError(reason, { fix: AUDITOR_ADVICE }) : null;
  }

  private logNewDenials(): void {
    const { session, name } = this;
    const unreadParts = getObservedDevice(session.observed, name)?.unreadParts ?? [];
    for (const { reason, fix } of unreadParts) {
      if (this.#loggedDenials.includes(reason)) continue;
      const message = `Some checks of ${name} cannot run, because a request was denied`;
      session.service.conditions.log('warn', message, { source: name, reason, fix });
    }
    this.#loggedDenials = unreadParts.map(({ reason }) => reason);
  }

  private warnIfUnreadable(slices: SliceState): void {
    if (slices === NOT_CONNECTED) return;
    const { serviceSlices } = slices;
    const hasFailed = typeof serviceSlices === 'string';
    if (hasFailed && !this.warnings.areSlicesUnreadable) {
      const message = 'Cannot compare pool members with the pods of their Services';
      const reason = `Cannot read EndpointSlices: ${serviceSlices}. watch cannot report stale or missing pool members, and may mistake pods that are not ready for a network outage.`;
      this.session.service.conditions.log('warn', message, { source: 'kubernetes', reason });
    }
    this.warnings.areSlicesUnreadable = hasFailed;
  }

  /** Logs the first of consecutive failures to read the pools. A failure affects neither `/readyz` nor the BIG-IP's connection status. */
  private recordFailure({ message: reason, fix }: CliError): void {
    const { name } = this;
    if (this.#lastOutcome !== 'failed') {
      const fields = { source: name, reason, fix };
      this.session.service.conditions.log('warn', `Failed to read the pools of ${name}`, fields);
    }
    this.#lastOutcome = 'failed';
  }
}
