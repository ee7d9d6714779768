import type { PoolMember } from '../../model/bigip/objects.ts';
import type { CliError } from '../../model/errors.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { type BigipPoller, withPoolMembers } from '../bigip-poller.ts';
import { attemptRead, type WatchSession } from '../session.ts';
import { logOutageChanges } from './outage-log.ts';
import { hasClusterPools, type Outage, type PoolStatus, summarizePools } from './pool-status.ts';
import { getPoolReadPeriodMs } from './read-period.ts';
import type { SliceReader } from './slice-reader.ts';

/** A read of the pools stays valid for this many read intervals, so that one or two failed reads do not clear a firing alert. */
const PERIODS_UNTIL_OUTDATED = 3;

/** A read of the pools stays valid for at least this long, so that an alert keeps firing while writes and saves delay the next read. */
const MIN_RESULT_LIFETIME_MS = 180_000;

/** The result of one successful read of a BIG-IP's pools. */
interface PoolReading {
  readonly members: readonly PoolMember[];
  /** Undefined if no pool has a member in this cluster. */
  readonly serviceSlices: ObservedState['serviceSlices'];
  readonly status: PoolStatus;
  /** The monotonic time at which this reading is too old for the metrics and the status page. */
  readonly expiresAt: number;
}

/** Reads all pools of one BIG-IP periodically, and logs outages. It takes no lock on the BIG-IP, so it cannot delay a write. */
export class PoolReader {
  readonly name: string;
  /** Null before the first successful read, and after the latest result has expired. */
  reading: PoolReading | null = null;
  /** The outages that the last successful read found. They are retained after `reading` expires, so that the next read can log recoveries. */
  #outages: readonly Outage[] = [];
  #lastOutcome: 'none' | 'read' | 'failed' = 'none';
  #lastStartedAt = Number.NEGATIVE_INFINITY;
  #periodMs = 0;
  #needsConfirmation = false;

  constructor(
    readonly session: WatchSession,
    readonly poller: BigipPoller,
    readonly sliceReader: SliceReader,
  ) {
    this.name = poller.name;
    session.metrics.lastPoolRead.set({ bigip: this.name }, 0);
  }

  /** True if a node or pool is known to be down, or if the first read of the pools has not finished. */
  get mayHaveOutage(): boolean {
    return this.#lastOutcome === 'none' || this.#outages.length > 0;
  }

  /** Reads the pools whenever that is due, until the session ends. */
  run(): Promise<void> {
    const round = async () => {
      if (this.getTimeUntilReadMs() <= 0) await this.read();
      return true;
    };
    return this.session.repeat(round, () => this.getTimeUntilReadMs());
  }

  private getTimeUntilReadMs(): number {
    const { session, poller } = this;
    const { etcd, nodes } = session.observed;
    // Pool members cannot be mapped to nodes until the leases and Nodes have been read.
    const isAwaitingNodes =
      (etcd.state === 'pending' && session.isConnected('etcd')) ||
      (nodes.state === 'pending' && session.isConnected('kubernetes'));
    // Read the pools only after a successful poll. On an unreachable BIG-IP the read would time out, and the next read would then wait 20
    // times that long.
    const isReachable =
      getObservedDevice(session.observed, this.name) !== null &&
      (this.#needsConfirmation || poller.lastPollAt > this.#lastStartedAt);
    if (isAwaitingNodes || !isReachable) return Number.POSITIVE_INFINITY;
    return this.#lastStartedAt + this.#periodMs - session.clock.monotonicMs();
  }

  private async read(): Promise<void> {
    const { session } = this;
    const { clock, service, abortController } = session;
    const { provider } = this.poller;
    // Capture the BIG-IP's configuration now. Evaluating the members needs it, and the BIG-IP can become unreachable during the read.
    const { bigips } = session.observed;
    const startedAt = clock.monotonicMs();
    this.#lastStartedAt = startedAt;
    this.#needsConfirmation = false;

    const result = await attemptRead({ at: provider.at, read: () => provider.readAllPools() });
    if (abortController.signal.aborted) return;
    if (result.state === 'read') await this.evaluateAndLogMembers(result.value.members, bigips);
    else if (result.state === 'failed') this.recordFailure(result.why);

    const intervalMs = this.#needsConfirmation ? service.intervalMs / 2 : service.intervalMs;
    this.#periodMs = getPoolReadPeriodMs(intervalMs, clock.monotonicMs() - startedAt);
    session.updateObserved({});
  }

  private async evaluateAndLogMembers(
    members: readonly PoolMember[],
    bigips: ObservedState['bigips'],
  ): Promise<void> {
    const { session, name } = this;
    const { clock, service, watched, abortController } = session;
    const ownResults = [...bigips]
      .filter(([bigipName]) => bigipName === name)
      .map(([, result]) => [name, withPoolMembers(result, members)] as const);
    const observed = { ...session.observed, bigips: new Map(ownResults) };
    const needsSlices = hasClusterPools(name, watched.site, observed);
    const serviceSlices = needsSlices ? await this.sliceReader.read() : undefined;
    if (abortController.signal.aborted) return;

    const withSlices = serviceSlices === undefined ? observed : { ...observed, serviceSlices };
    const status = summarizePools(name, watched.site, withSlices, this.#outages);
    const log = service.conditions.log.bind(service.conditions);
    if (this.#lastOutcome === 'failed')
      log('info', `The pools of ${name} are readable again`, { source: name });
    logOutageChanges(log, name, this.#outages, status);

    const now = clock.monotonicMs();
    const periodMs = getPoolReadPeriodMs(service.intervalMs, now - this.#lastStartedAt);
    const expiresAt = now + Math.max(PERIODS_UNTIL_OUTDATED * periodMs, MIN_RESULT_LIFETIME_MS);
    this.reading = { members, serviceSlices, status, expiresAt };
    this.#outages = status.outages;
    this.#lastOutcome = 'read';
    this.#needsConfirmation = status.outages.some(
      ({ kind, confirmedCount }) => kind !== 'unready-pool' && confirmedCount === 0,
    );
    session.metrics.lastPoolRead.set({ bigip: name }, clock.now().getTime() / 1000);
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
