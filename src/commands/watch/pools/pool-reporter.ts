import { isDeepStrictEqual } from 'node:util';
import type { PoolListing } from '../../../core/model/bigip/device-state.ts';
import { AUDITOR_ADVICE } from '../../../core/model/bigip/restricted-access.ts';
import { CliError } from '../../../core/model/errors.ts';
import { createReading, explainFailedReading } from '../../../core/model/reading.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { formatMemberKey } from '../../../core/traffic/member-state.ts';
import { explainHiddenPools } from '../../../core/traffic/pools/hidden-partitions.ts';
import type { Diagnosis } from '../../doctor/pure/diagnose.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import type { WatchSession } from '../session.ts';
import { MIN_RESULT_LIFETIME_MS } from '../timing.ts';
import { logNodeChanges, logPoolChanges } from './outage-log.ts';
import { addPools, mayOmitPartitions } from './pool-cache.ts';
import { buildReadTimes, getPoolReadPeriodMs, type ReadTimes } from './pool-reader.ts';
import { needsConfirmation, type PoolStatus, summarizePools } from './pool-status.ts';
import { NOT_CONNECTED, type SliceReader, type SliceState } from './slice-reader.ts';

export type PoolReporterContext = Pick<
  WatchSession,
  | 'clock'
  | 'getStateForDisplay'
  | 'hasEnded'
  | 'isConnected'
  | 'metrics'
  | 'observed'
  | 'service'
  | 'watched'
>;

/** A read of the pools stays valid for this many read intervals, so that one or two failed reads do not clear a firing alert. */
const PERIODS_UNTIL_OUTDATED = 3;

/** The result of one successful periodic read of a BIG-IP's pools. */
export interface PoolReading {
  readonly listing: PoolListing;
  /** Null if the BIG-IP is known to have no pool. */
  readonly slices: SliceState | null;
  /** An earlier read that stands in for `slices` while the API server is failing. */
  readonly fallbackSlices: SliceState | null;
  /** The calendar time at which the read ended. */
  readonly readAt: Date;
  /** False if the account cannot see all pools, so that the read does not count as successful. */
  readonly isComplete: boolean;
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
  readonly session: PoolReporterContext;
  readonly poller: BigipPoller;
  readonly sliceReader: SliceReader;
  readonly name: string;
  /** Null before the first successful read, and after the latest result has expired. */
  reading: PoolReading | null = null;
  /** The latest reading that a diagnosis has covered. It is retained after it expires, so that the next one can log recoveries. */
  #evaluation: { readonly reading: PoolReading; readonly status: PoolStatus } | null = null;
  #lastOutcome: 'none' | 'read' | 'failed' = 'none';
  #needsConfirmation = false;
  /** The last successful read of the EndpointSlices, with the pools at that time. */
  #lastSlices: { readonly listing: PoolListing; readonly slices: SliceState } | null = null;

  constructor(session: PoolReporterContext, poller: BigipPoller, sliceReader: SliceReader) {
    this.session = session;
    this.poller = poller;
    this.sliceReader = sliceReader;
    this.name = poller.name;
    session.metrics.lastPoolRead.set({ bigip: this.name }, 0);
  }

  /** The status for the metrics. Null unless a diagnosis has covered a reading that is still valid. */
  get status(): PoolStatus | null {
    if (this.reading === null || this.#evaluation === null) return null;
    const { reading, status } = this.#evaluation;
    return reading.expiresAt > this.session.clock.monotonicMs() ? status : null;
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

  /** Summarizes the current reading and logs its outages, unless an earlier diagnosis has covered it. */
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
    if (reading.isComplete)
      session.metrics.lastPoolRead.set({ bigip: name }, reading.readAt.getTime() / 1000);

    this.#needsConfirmation = needsConfirmation(status);
    if (this.#needsConfirmation) this.scheduleRead();
  }

  scheduleRead(): void {
    const getDueAt = (previous: ReadTimes) => this.getReadDueAt(previous);
    this.poller.pools.schedule('monitor', { getDueAt, read: (previous) => this.read(previous) });
  }

  private getReadDueAt(previous: ReadTimes): number {
    const { startedAt, endedAt } = previous;
    const { session, poller } = this;
    const isFirstRead = this.#lastOutcome === 'none';
    const { etcd, nodes } = session.observed;
    // Pool members cannot be mapped to nodes until the leases and Nodes have been read.
    const isAwaitingNodes =
      (etcd.state === 'pending' && session.isConnected('etcd')) ||
      (nodes.state === 'pending' && session.isConnected('kubernetes'));
    // Read the pools only after a successful poll. On an unreachable BIG-IP the read would time out, and such reads would stretch
    // the interval.
    const isReachable =
      getObservedDevice(session.observed, this.name) !== null &&
      (isFirstRead || this.#needsConfirmation || poller.lastPollAt > startedAt);
    if (isAwaitingNodes || !isReachable) return Number.POSITIVE_INFINITY;

    const intervalMs = session.service.intervalMs / (this.#needsConfirmation ? 2 : 1);
    return isFirstRead ? endedAt : startedAt + getPoolReadPeriodMs(intervalMs, previous);
  }

  private async read(previous: ReadTimes): Promise<void> {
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
    if (result.state === 'failed' && !session.hasEnded) this.recordOutcome(result.why);
    if (result.state !== 'read') return;

    const listing = result.value;
    const hasPools = listing.members.length > 0 || Boolean(listing.emptyPools?.length);
    const needsCluster = hasPools || mayOmitPartitions(listing);
    const slices = needsCluster
      ? await (isClusterReadable() ? this.sliceReader.poll() : NOT_CONNECTED)
      : null;
    if (session.hasEnded) return;

    if (slices?.serviceSlices.state === 'read') this.#lastSlices = { listing, slices };
    const fallbackSlices = this.findFallbackSlices(listing, slices);
    const observed = {
      ...addPools(session.observed, [[name, createReading(listing)]]),
      ...(fallbackSlices ?? slices),
    };
    const hiddenPoolsError = this.findHiddenPools(observed);
    this.recordOutcome(hiddenPoolsError);

    // The visible pools are monitored even if others are hidden.
    const now = clock.monotonicMs();
    const periodMs = getPoolReadPeriodMs(
      service.intervalMs,
      buildReadTimes(startedAt, now, previous),
    );
    const expiresAt = now + Math.max(PERIODS_UNTIL_OUTDATED * periodMs, MIN_RESULT_LIFETIME_MS);
    this.reading = {
      listing,
      slices,
      fallbackSlices,
      readAt: clock.now(),
      isComplete: hiddenPoolsError === null,
      endedAt: now,
      expiresAt,
    };
  }

  /**
   * Without the EndpointSlices and Services, pods that are not ready and retired pools look like outages, and an emptied pool looks
   * harmless. A failure of the API server must not change the alerts in that way, so the last successful read stands in for a failed
   * one. That read is outdated as soon as CIS changes the members of one of this cluster's pools.
   */
  private findFallbackSlices(listing: PoolListing, slices: SliceState | null): SliceState | null {
    const mayRecover = slices === NOT_CONNECTED || this.sliceReader.latest.hasFailed;
    const haveSlicesFailed = slices !== null && slices.serviceSlices.state !== 'read';
    if (!haveSlicesFailed || !mayRecover || !this.#lastSlices) return null;

    const ownPaths = new Set(this.#evaluation?.status.pools.map(({ path }) => path));
    const collectMembers = ({ members }: PoolListing) =>
      new Set(members.filter(({ pool }) => ownPaths.has(pool)).map(formatMemberKey));
    if (!isDeepStrictEqual(collectMembers(listing), collectMembers(this.#lastSlices.listing)))
      this.#lastSlices = null;
    return this.#lastSlices?.slices ?? null;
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
    const { conditions } = session.service;
    const denials = conditions.selectNew(`denials of ${name}`, unreadParts, ({ reason }) => reason);
    for (const { reason, fix } of denials) {
      const message = `Some checks of ${name} cannot run, because a request was denied`;
      conditions.log('warn', message, { source: name, reason, fix });
    }
  }

  private warnIfUnreadable(slices: SliceState): void {
    if (slices === NOT_CONNECTED) return;
    const whyUnread = explainFailedReading(slices.serviceSlices);
    const unreadKinds = whyUnread !== null ? ['EndpointSlices'] : [];
    // All BIG-IPs share the topic, so that a problem of the cluster is logged once.
    if (this.session.service.conditions.selectNew('unread kinds', unreadKinds).length > 0) {
      const message = 'Cannot compare pool members with the pods of their Services';
      const reason = `Cannot read EndpointSlices: ${whyUnread}. watch cannot report stale or missing pool members, and may mistake pods that are not ready for a network outage.`;
      this.session.service.conditions.log('warn', message, { source: 'kubernetes', reason });
    }
  }

  /** Logs when reads of the pools begin to fail, and when they recover. A failure affects neither `/readyz` nor the connection status. */
  private recordOutcome(error: CliError | null): void {
    const { name } = this;
    const { conditions } = this.session.service;
    const hadFailed = this.#lastOutcome === 'failed';
    this.#lastOutcome = error ? 'failed' : 'read';
    if (error && !hadFailed) {
      const fields = { source: name, reason: error.message, fix: error.fix };
      conditions.log('warn', `Failed to read the pools of ${name}`, fields);
    } else if (!error && hadFailed) {
      conditions.log('info', `The pools of ${name} are readable again`, { source: name });
    }
  }
}
