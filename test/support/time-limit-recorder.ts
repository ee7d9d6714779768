import { systemClock } from '../../src/system-clock.ts';
import { SleepOnlyClock } from './sleep-only-clock.ts';

/** A clock that records the time limits that code sets. Unlike the elapsed time, they do not depend on the load of the machine. */
export class TimeLimitRecorder extends SleepOnlyClock {
  readonly limitsMs: number[] = [];

  override readonly timeoutSignal = (delayMs: number): AbortSignal => {
    this.limitsMs.push(delayMs);
    return systemClock.timeoutSignal(delayMs);
  };

  override readonly startTimer = (delayMs: number, onTimeout: () => void): (() => void) => {
    this.limitsMs.push(delayMs);
    return systemClock.startTimer(delayMs, onTimeout);
  };
}
