import { systemClock } from '../../src/system-clock.ts';
import type { Clock } from '../../src/util/clock.ts';
import { waitUntil } from './wait.ts';

/** `advanceUntil` skips this much time whenever it finds its condition unmet. */
const STEP_MS = 250;

/** `advanceUntil` skips far less than the resync interval of `watch`, because a resync would hide a missed event. */
const MAX_SKIPPED_MS = 15_000;

/**
 * A clock for code that talks to real servers. It follows real time, and a test can skip ahead to
 * end a sleep early. Request timeouts stay on real time, because the servers do not get faster.
 */
export class SkippingClock implements Clock {
  #skippedMs = 0;
  #areSleepsSuspended = false;
  #areTimersSkipped = false;
  #frozenAt: number | null = null;
  /** Holds a function for each pending sleep, which adjusts that sleep to the current time. */
  readonly #sleepSchedulers = new Set<() => void>();

  now(): Date {
    return new Date(systemClock.now().getTime() + this.#skippedMs);
  }

  monotonicMs(): number {
    return this.#frozenAt ?? this.readRunningTime();
  }

  private readRunningTime(): number {
    return systemClock.monotonicMs() + this.#skippedMs;
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    const dueAt = this.readRunningTime() + delayMs;
    return new Promise((resolve) => {
      let timer: NodeJS.Timeout | undefined;
      const wakeUp = () => {
        clearTimeout(timer);
        this.#sleepSchedulers.delete(schedule);
        signal?.removeEventListener('abort', wakeUp);
        resolve();
      };
      const schedule = () => {
        clearTimeout(timer);
        if (this.#areSleepsSuspended) return;
        timer = setTimeout(wakeUp, Math.max(Math.ceil(dueAt - this.readRunningTime()), 0));
      };
      this.#sleepSchedulers.add(schedule);
      signal?.addEventListener('abort', wakeUp);
      schedule();
    });
  }

  timeoutSignal(delayMs: number): AbortSignal {
    return systemClock.timeoutSignal(delayMs);
  }

  startTimer(delayMs: number, onTimeout: () => void): () => void {
    if (!this.#areTimersSkipped) return systemClock.startTimer(delayMs, onTimeout);
    const cancellation = new AbortController();
    const { signal } = cancellation;
    void this.sleep(delayMs, signal).then(() => {
      if (!signal.aborted) onTimeout();
    });
    return () => cancellation.abort();
  }

  /** Makes the timers that start from now on follow skipped time, as sleeps do. */
  skipTimersToo(): void {
    this.#areTimersSkipped = true;
  }

  /** Skips ahead. Sleeps that become due end in the next turn of the event loop, and the others end sooner. */
  advance(durationMs: number): void {
    this.#skippedMs += durationMs;
    this.#areSleepsSuspended = false;
    for (const schedule of this.#sleepSchedulers) schedule();
  }

  /** Until the next `advance`, a sleep ends only if its signal is aborted. */
  suspendSleeps(): void {
    this.#areSleepsSuspended = true;
    for (const schedule of this.#sleepSchedulers) schedule();
  }

  /**
   * Stops the monotonic time until the returned function is called, while sleeps still end. Nothing then becomes overdue, however slow
   * the machine is. For example, `watch` does not warn that a node has had no path for 10 seconds.
   */
  freeze(): () => void {
    this.#frozenAt = this.readRunningTime();
    return () => {
      this.#frozenAt = null;
    };
  }

  /** Works like `waitUntil`, and skips ahead in small steps while the condition is unmet. */
  advanceUntil<T>(description: string, condition: Parameters<typeof waitUntil<T>>[1]): Promise<T> {
    const skipLimitMs = this.#skippedMs + MAX_SKIPPED_MS;
    return waitUntil(description, async () => {
      const result = await condition();
      if (!result && this.#skippedMs < skipLimitMs) this.advance(STEP_MS);
      return result;
    });
  }
}
