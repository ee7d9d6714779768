import type { Clock } from '../../util/clock.ts';
import { MAX_RETRY_INTERVAL_MS, RETRY_INTERVAL_MS } from './timing.ts';

/**
 * Delays the repetition of a failed or reverted write, with exponential backoff. Every read wakes the reconcilers, so such a write would
 * otherwise be repeated in a tight loop. An attempt with a different `workId` is never delayed.
 */
export class RetryBackoff {
  readonly clock: Clock;
  #lastAttempt: { readonly workId: string; readonly at: number; readonly delayMs: number } | null =
    null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The time until the last attempt may be repeated. It is infinite if there is nothing to repeat. */
  get remainingMs(): number {
    if (this.#lastAttempt === null) return Number.POSITIVE_INFINITY;
    return this.#lastAttempt.at + this.#lastAttempt.delayMs - this.clock.monotonicMs();
  }

  isDue(workId: string): boolean {
    return workId !== this.#lastAttempt?.workId || this.remainingMs <= 0;
  }

  /** Starts the delay before the same work may be attempted again. Call this when an attempt has ended. */
  recordAttempt(workId: string): void {
    const previous = this.#lastAttempt;
    const delayMs =
      previous?.workId === workId
        ? Math.min(previous.delayMs * 2, MAX_RETRY_INTERVAL_MS)
        : RETRY_INTERVAL_MS;
    this.#lastAttempt = { workId, at: this.clock.monotonicMs(), delayMs };
  }

  reset(): void {
    this.#lastAttempt = null;
  }
}
