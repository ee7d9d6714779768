import { isDeepStrictEqual } from 'node:util';
import { listPoolDataGroupPaths } from '../../../core/cis/irules.ts';
import { listAllVirtualServers, type PoolListing } from '../../../core/model/bigip/device-state.ts';
import type {
  Named,
  Policy,
  PoolDataGroup,
  PoolMember,
} from '../../../core/model/bigip/objects.ts';
import { POOLS_NOT_REQUESTED } from '../../../core/model/bigip/restricted-access.ts';
import { CliError } from '../../../core/model/errors.ts';
import { getReadValue, type RequestedReading } from '../../../core/model/reading.ts';
import { getObservedDevice, type ReadResult } from '../../../core/model/state.ts';
import { DeviceError } from '../../../providers/bigip/errors.ts';
import type { BigipProvider } from '../../../providers/bigip/provider.ts';
import { groupBy } from '../../../util/group-by.ts';
import { isNetworkFailure } from '../../../util/net/errors.ts';
import { truncatedList } from '../../../util/wording.ts';
import { recordExpiredLongPoolWait, recordPools } from '../ledger/unread-pools.ts';
import { attemptRead, type WatchSession } from '../session.ts';
import {
  LATE_POOLS_WARNING_MS,
  LONG_POOL_PATIENCE_MS,
  POLL_GRACE_MS,
  RESYNC_INTERVAL_MS,
  RETRY_INTERVAL_MS,
  SLOW_BIGIP_PATIENCE_MS,
} from '../timing.ts';
import { OptionalRead } from './optional-read.ts';
import { PoolCache } from './pool-cache.ts';

export type PoolReaderContext = Pick<
  WatchSession,
  | 'abortController'
  | 'activity'
  | 'clock'
  | 'hasEnded'
  | 'isConnected'
  | 'ledger'
  | 'observed'
  | 'onWake'
  | 'service'
  | 'waitForRead'
  | 'wake'
>;

/** The interval between reads of all pools is at least this many times their duration, so a slow BIG-IP spends about 5% of its time on them. */
const PERIOD_PER_READ_DURATION = 20;

/** Each purpose has at most one poll scheduled. Polls for different purposes never wait for each other. */
type Purpose =
  | 'monitor'
  | 'annotations'
  | 'lease-address'
  | 'routes'
  | 'guard-members'
  | 'guard-evidence'
  | 'foreign-members'
  | 'new-nodes';

/** The monotonic times of a read. */
export interface ReadTimes {
  readonly startedAt: number;
  readonly endedAt: number;
  /** The duration of the read before this one, or 0 if there was none. */
  readonly previousDurationMs: number;
}

/** Ends the wait for a read: a time in milliseconds, or a function that is asked at intervals whether to give up. */
export type ReadLimit = number | (() => boolean);

interface Poll {
  /** @param previous the previous poll for the same purpose, or else the last read of all pools */
  getDueAt(previous: ReadTimes): number;
  read(previous: ReadTimes): Promise<unknown>;
}

interface ScheduleEntry {
  poll: Poll | null;
  previous: ReadTimes | 'running';
}

/**
 * Makes all reads of one BIG-IP's pools. A write rests on a read that its reconciler starts and awaits, or for a new node on `recent`. Polls run in the background and
 * take no lock on the BIG-IP, so they cannot delay a write.
 */
export class PoolReader {
  readonly session: PoolReaderContext;
  readonly provider: BigipProvider;
  readonly #cache = new PoolCache();
  readonly #policies: OptionalRead<readonly Named<Policy>[]>;
  readonly #dataGroups: OptionalRead<readonly Named<PoolDataGroup>[]>;
  readonly #schedule = new Map<Purpose, ScheduleEntry>();
  #lastFullRead: ReadTimes = { startedAt: 0, endedAt: 0, previousDurationMs: 0 };
  #wakeUp = new AbortController();
  /** True while a read continues that has exceeded its time limit. */
  #hasOverdueRead = false;
  /** The duration of the last successful read of all pools. */
  #usualDurationMs = 0;
  /** True from the warning about a late read until a read of all pools succeeds. */
  #hasWarnedOfDelay = false;
  /** The wait of `readAllPatiently` that is in progress. A unit that leaves its HA group continues the same wait. */
  #longWait: Promise<void> | null = null;

  constructor(session: PoolReaderContext, provider: BigipProvider) {
    this.session = session;
    this.provider = provider;
    this.#policies = new OptionalRead(session);
    this.#dataGroups = new OptionalRead(session);
    session.onWake(() => {
      // Any pool may change while the BIG-IP is unreachable.
      if (!session.isConnected(provider.name))
        this.#cache.recordFailure(this.#cache.startRead(), POOLS_NOT_REQUESTED);
      this.#wakeUp.abort();
    });
  }

  /** The pools as last read, or the failure of that read. */
  get latest(): RequestedReading<PoolListing> {
    return this.#cache.pools;
  }

  /** The pools as last read, unless the next poll of all pools should have finished by now. */
  get recent(): PoolListing | null {
    const { clock, service } = this.session;
    const ageMs = clock.monotonicMs() - this.#lastFullRead.endedAt;
    const isRecent = ageMs <= service.intervalMs + POLL_GRACE_MS;
    return isRecent ? getReadValue(this.latest) : null;
  }

  /** Polls all pools if `recent` is about to expire, so that the next new node need not wait. Slow reads make the regular polls too rare for that. */
  renewRecent(): void {
    const { clock, service } = this.session;
    const now = clock.monotonicMs();
    const isPolling = this.#schedule.values().some(({ previous }) => previous === 'running');
    if (isPolling || now - this.#lastFullRead.endedAt <= service.intervalMs) return;
    this.schedule('new-nodes', { getDueAt: () => now, read: () => this.readAll() });
  }

  /** Starts a read of all pools. A failure does not mark the BIG-IP as disconnected, because most changes do not depend on pools. */
  async readAll(limit?: ReadLimit): Promise<ReadResult<PoolListing>> {
    const { clock } = this.session;
    const startedAt = clock.monotonicMs();
    const result = await this.read(
      () => this.readListing(),
      (readId, listing) => {
        if (this.#cache.isSuperseded(readId)) return;
        this.#cache.recordAll(readId, listing);
        this.#usualDurationMs = clock.monotonicMs() - startedAt;
        this.#hasWarnedOfDelay = false;
        recordPools(this.session.ledger, this.provider.name, listing);
        this.session.activity.recordMemberCount(listing.members.length);
      },
      limit,
    );
    this.#lastFullRead = buildReadTimes(startedAt, clock.monotonicMs(), this.#lastFullRead);
    return result;
  }

  /** Reads all pools for the subnets that may have another path, and repeats a failed read while there is time. */
  readAllPatiently(): Promise<void> {
    this.#longWait ??= this.readUntilKnown().finally(() => {
      this.#longWait = null;
    });
    return this.#longWait;
  }

  /** Waits for a read on which the routes to some subnets depend, and logs a warning if the read is late. */
  async warnIfLate(read: Promise<unknown>, subnets: readonly string[]): Promise<void> {
    const { clock, service } = this.session;
    const { name } = this.provider;
    const cancelWarning = clock.startTimer(this.#usualDurationMs + LATE_POOLS_WARNING_MS, () => {
      if (this.#hasWarnedOfDelay) return;
      this.#hasWarnedOfDelay = true;
      const reason = `Listing the pools is slow or failing, which delays the routes to ${truncatedList(subnets)}.`;
      service.conditions.log('warn', `Waiting for the pools of ${name}`, { source: name, reason });
    });
    await read.finally(cancelWarning);
  }

  /** Starts a read of the pools to which some members belong. */
  readPoolsOf(
    members: readonly PoolMember[],
    limit?: ReadLimit,
  ): Promise<ReadResult<PoolMember[]>> {
    const pools = [...new Set(members.map(({ pool }) => pool))];
    return this.read(
      () => this.provider.readMembersOfPools(pools),
      (readId, current) => this.#cache.recordPools(readId, pools, current),
      limit,
    );
  }

  /** Replaces or cancels the poll for a purpose. A poll runs once and then wakes the reconcilers, which request the next one. */
  schedule(purpose: Purpose, poll: Poll | null): void {
    const entry = this.#schedule.get(purpose) ?? { poll, previous: this.#lastFullRead };
    if (poll === null) this.#schedule.delete(purpose);
    else this.#schedule.set(purpose, Object.assign(entry, { poll }));
    this.#wakeUp.abort();
  }

  /** Schedules a poll of some members. `onChange` gets those that have changed, have left or are unreadable, and reads what else matters. */
  observe(
    purpose: Purpose,
    members: readonly PoolMember[],
    intervalMs: number,
    onChange: (changedMembers: readonly PoolMember[]) => Promise<unknown>,
  ): void {
    const read = async () => {
      const result = await this.readPoolsOf(members);
      const current = result.state === 'read' ? result.value : [];
      const byAddress = groupBy(current, ({ address }) => address);
      const changed = members.filter(
        (member) =>
          !byAddress.get(member.address)?.some((other) => isDeepStrictEqual(other, member)),
      );
      if (changed.length > 0 && !this.session.hasEnded) await onChange(changed);
    };
    const getDueAt = ({ endedAt }: ReadTimes) => endedAt + intervalMs;
    this.schedule(purpose, members.length > 0 ? { getDueAt, read } : null);
  }

  /** Runs the polls until the session ends. It does not wait for a poll in progress, which would delay the next session's writes. */
  run(): Promise<void> {
    return new Promise((resolve, reject) => this.startPollsWhenDue(reject).then(resolve, reject));
  }

  private async readUntilKnown(): Promise<void> {
    const { session, provider } = this;
    const { clock, ledger, abortController } = session;
    const latestDeadline = clock.monotonicMs() + 2 * LONG_POOL_PATIENCE_MS;
    let deadline = clock.monotonicMs() + LONG_POOL_PATIENCE_MS;
    while (!session.hasEnded && session.isConnected(provider.name)) {
      const result = await this.readAll(Math.max(deadline - clock.monotonicMs(), 0));
      if (this.latest.state === 'read') return;
      // No route can be written to an unreachable BIG-IP either, so the wait starts over. Otherwise, a brief outage would cut off a slow read.
      if (isConnectionFailure(result))
        deadline = Math.min(clock.monotonicMs() + LONG_POOL_PATIENCE_MS, latestDeadline);
      if (clock.monotonicMs() + RETRY_INTERVAL_MS >= deadline) {
        recordExpiredLongPoolWait(ledger, provider.name);
        return;
      }
      await clock.sleep(RETRY_INTERVAL_MS, abortController.signal);
    }
  }

  private async readListing(): Promise<PoolListing> {
    const { provider, session } = this;
    const device = getObservedDevice(session.observed, provider.name);
    const paths = device ? listAllVirtualServers(device).flatMap(listPoolDataGroupPaths) : [];
    const needsDataGroups = paths.length > 0;

    const listing = await provider.readAllPools(async (readPolicies) => {
      await Promise.all([
        this.#policies.refresh(readPolicies),
        needsDataGroups && this.#dataGroups.refresh(() => provider.readPoolDataGroups(paths)),
      ]);
      return this.#policies.latest;
    });
    const dataGroups = this.#dataGroups.latest;
    return needsDataGroups && dataGroups ? { ...listing, dataGroups } : listing;
  }

  private async startPollsWhenDue(onError: (error: unknown) => void): Promise<void> {
    const { session } = this;
    while (!session.hasEnded) {
      this.#wakeUp = new AbortController();
      const delays = [RESYNC_INTERVAL_MS];
      for (const entry of this.#schedule.values()) {
        if (entry.poll === null || entry.previous === 'running') continue;
        const delayMs = entry.poll.getDueAt(entry.previous) - session.clock.monotonicMs();
        if (delayMs > 0) delays.push(delayMs);
        else this.runPoll(entry, entry.previous).catch(onError);
      }
      await session.clock.sleep(Math.min(...delays), this.#wakeUp.signal);
    }
  }

  private async runPoll(entry: ScheduleEntry, previous: ReadTimes): Promise<void> {
    const { clock } = this.session;
    const startedAt = clock.monotonicMs();
    entry.previous = 'running';
    await entry.poll?.read(previous);
    entry.poll = null;
    entry.previous = buildReadTimes(startedAt, clock.monotonicMs(), previous);
    this.session.wake();
  }

  private async read<T>(
    read: () => Promise<T>,
    record: (readId: number, value: T) => void,
    limit?: ReadLimit,
  ): Promise<ReadResult<T>> {
    const readId = this.#cache.startRead();
    const readAndRecord = async () => {
      const value = await read();
      record(readId, value);
      return value;
    };
    const result: ReadResult<T> = (await this.readInTime(readAndRecord, limit)) ?? {
      state: 'failed',
      at: this.provider.at,
      why: new CliError(`${this.provider.name} did not list its pools in time.`),
    };
    if (result.state === 'failed') this.#cache.recordFailure(readId, result.why.message);
    return result;
  }

  /** Returns null if the session ends or the time limit passes first. */
  private async readInTime<T>(read: () => Promise<T>, limit?: ReadLimit) {
    // Each overdue read occupies one of the few connections to the BIG-IP for minutes, so several of them would block the writes.
    if (this.session.hasEnded || (typeof limit === 'number' && this.#hasOverdueRead)) return null;

    const attempt = attemptRead({ at: this.provider.at, read });
    const result = await this.waitWithinLimit(attempt, limit);
    if (result === null) {
      this.#hasOverdueRead = true;
      void Promise.allSettled([attempt]).then(() => {
        this.#hasOverdueRead = false;
        if (!this.session.hasEnded) this.session.wake();
      });
    }
    return result;
  }

  private async waitWithinLimit<T>(read: Promise<T>, limit?: ReadLimit): Promise<T | null> {
    const { session } = this;
    if (typeof limit !== 'function') return session.waitForRead(read, limit);
    for (;;) {
      const result = await session.waitForRead(read, SLOW_BIGIP_PATIENCE_MS);
      if (result !== null || session.hasEnded) return result;
      if (!this.#hasOverdueRead && limit()) return null;
    }
  }
}

/** A timeout does not count, because the BIG-IP may be reachable and only slow to list its pools. */
function isConnectionFailure(result: ReadResult<unknown>): boolean {
  if (result.state !== 'failed' || !(result.why instanceof DeviceError)) return false;
  return isNetworkFailure(result.why.kind) && result.why.kind !== 'timeout';
}

export function buildReadTimes(startedAt: number, endedAt: number, previous: ReadTimes): ReadTimes {
  return { startedAt, endedAt, previousDurationMs: previous.endedAt - previous.startedAt };
}

/**
 * Returns the time from the start of one read of all pools to the start of the next. Only two slow reads in a row stretch the interval,
 * because a single one may just have coincided with a save or a ConfigSync.
 */
export function getPoolReadPeriodMs(intervalMs: number, read: ReadTimes): number {
  const durationMs = read.endedAt - read.startedAt;
  const repeatedDurationMs = Math.min(durationMs, read.previousDurationMs);
  return Math.max(intervalMs, durationMs, repeatedDurationMs * PERIOD_PER_READ_DURATION);
}
