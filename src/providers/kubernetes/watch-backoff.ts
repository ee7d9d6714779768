import type { Clock } from '../../util/clock.ts';
import type { KubeApiError } from './errors.ts';

const INITIAL_DELAY_MS = 500;
const MAX_DELAY_MS = 15_000;

/** If a Kubernetes watch ends sooner than this, the next one is delayed. client-go's reflector uses the same limit. */
const MIN_WATCH_DURATION_MS = 1_000;

/** An error is reported after this many consecutive watches that end immediately without an event. */
const MAX_EMPTY_WATCHES = 3;

/** Besides overload, the API server uses this status while it rebuilds a cache, which happens after every update of a CRD. */
const HTTP_TOO_MANY_REQUESTS = 429;

/** If the API server responds with HTTP 429 for this long, an outage is reported, because no changes arrive meanwhile. */
const MAX_THROTTLING_MS = 60_000;

/** Throttling (HTTP 429) counts as ended once a watch delivers an event or stays open this long. */
const MIN_RECOVERY_MS = 10_000;

/**
 * Delays repeated list and watch requests for one Kubernetes collection. Only a watch that stays open resets the delay, because
 * a server may accept every request and still end each watch immediately.
 */
export class WatchBackoff {
  private readonly clock: Clock;
  private readonly signal: AbortSignal;
  #delayMs = INITIAL_DELAY_MS;
  #wasLastWatchShort = false;
  #emptyWatchCount = 0;
  /** The monotonic time at which the current throttling began. Null if there is none. */
  #throttledSince: number | null = null;

  constructor(clock: Clock, signal: AbortSignal) {
    this.clock = clock;
    this.signal = signal;
  }

  get hasTooManyEmptyWatches(): boolean {
    return this.#emptyWatchCount >= MAX_EMPTY_WATCHES;
  }

  /** Records the end of a watch that the API server had accepted. */
  recordWatch(durationMs: number, hasEvents: boolean): void {
    const isShort = durationMs < MIN_WATCH_DURATION_MS;
    this.#wasLastWatchShort = isShort;
    this.#emptyWatchCount = isShort && !hasEvents ? this.#emptyWatchCount + 1 : 0;
    if (!isShort) this.#delayMs = INITIAL_DELAY_MS;
    if (hasEvents || durationMs >= MIN_RECOVERY_MS) this.#throttledSince = null;
  }

  /**
   * Waits as long as the API server asks, if it has throttled a request.
   *
   * @returns true if the request should be repeated silently, and false if the error is an outage
   */
  async waitIfThrottled({ status, retryAfterMs }: KubeApiError): Promise<boolean> {
    if (status !== HTTP_TOO_MANY_REQUESTS) {
      this.#throttledSince = null;
      return false;
    }

    const now = this.clock.monotonicMs();
    this.#throttledSince ??= now;
    const remainingMs = this.#throttledSince + MAX_THROTTLING_MS - now;
    if (remainingMs <= 0) return false;

    // Throttling explains why the watch ended early, so do not count it as a connection that a proxy closed.
    this.#emptyWatchCount = 0;
    this.#wasLastWatchShort = false;
    if (retryAfterMs === null) await this.wait();
    else await this.clock.sleep(Math.min(retryAfterMs, remainingMs), this.signal);
    return true;
  }

  /** Waits for the current delay, and doubles the next one. */
  async wait(): Promise<void> {
    await this.clock.sleep(this.#delayMs, this.signal);
    this.#delayMs = Math.min(this.#delayMs * 2, MAX_DELAY_MS);
  }

  async waitIfWatchWasShort(): Promise<void> {
    if (this.#wasLastWatchShort) await this.wait();
  }
}
