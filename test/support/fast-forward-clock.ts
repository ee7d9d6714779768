import { systemClock } from '../../src/system-clock.ts';
import type { Clock } from '../../src/util/clock.ts';

/** Each sleep takes this much real time, so that concurrent sleeps overlap and servers get a turn. */
const REAL_SLEEP_MS = 5;

/**
 * A clock for commands that talk to real servers. It follows real time, except that each sleep
 * jumps to its own end. Timeouts stay on real time, because the servers do not get faster.
 */
export class FastForwardClock implements Clock {
  /** The delay of each sleep so far, in milliseconds. */
  readonly sleeps: number[] = [];
  readonly timeoutSignal = systemClock.timeoutSignal;
  readonly startTimer = systemClock.startTimer;
  #skippedMs = 0;

  now(): Date {
    return new Date(systemClock.now().getTime() + this.#skippedMs);
  }

  monotonicMs(): number {
    return systemClock.monotonicMs() + this.#skippedMs;
  }

  async sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    this.sleeps.push(delayMs);
    const dueAt = this.monotonicMs() + delayMs;
    await systemClock.sleep(Math.min(delayMs, REAL_SLEEP_MS), signal);
    if (!signal?.aborted) this.advance(Math.max(dueAt - this.monotonicMs(), 0));
  }

  advance(durationMs: number): void {
    this.#skippedMs += durationMs;
  }
}
