import { systemClock } from '../../src/system-clock.ts';
import type { Clock } from '../../src/util/clock.ts';

/**
 * A clock that measures pauses exactly, however busy the machine is. Its monotonic time passes only
 * in sleeps, which return immediately. Timeouts stay on real time.
 */
export class SleepOnlyClock implements Clock {
  /** The sum of all sleeps so far. */
  sleptMs = 0;
  readonly now = systemClock.now;
  readonly timeoutSignal = systemClock.timeoutSignal;
  readonly startTimer = systemClock.startTimer;

  monotonicMs(): number {
    return this.sleptMs;
  }

  async sleep(delayMs: number): Promise<void> {
    this.sleptMs += delayMs;
  }
}
