import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import type { Clock } from '../../src/util/clock.ts';

interface Timer {
  readonly dueAt: number;
  readonly fire: () => void;
}

/** Code that has been woken may wait for a turn of the event loop itself, which must take no time on this clock. */
async function letWokenCodeRun(): Promise<void> {
  await nextEventLoopTurn();
  await nextEventLoopTurn();
}

/** A clock that stands still until a test advances it. */
export class FakeClock implements Clock {
  readonly startTime: Date;
  #elapsedMs = 0;
  /** The pending timers, in the order in which they fire. */
  #timers: Timer[] = [];

  constructor(startTime = new Date(0)) {
    this.startTime = startTime;
  }

  now(): Date {
    return new Date(this.startTime.getTime() + this.#elapsedMs);
  }

  monotonicMs(): number {
    return this.#elapsedMs;
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wakeUp = () => {
        cancel();
        signal?.removeEventListener('abort', wakeUp);
        resolve();
      };
      const cancel = this.startTimer(delayMs, wakeUp);
      signal?.addEventListener('abort', wakeUp);
    });
  }

  timeoutSignal(delayMs: number): AbortSignal {
    const controller = new AbortController();
    this.startTimer(delayMs, () =>
      controller.abort(new DOMException('The operation timed out.', 'TimeoutError')),
    );
    return controller.signal;
  }

  /** Advances the time and fires the due timers in order. The code that a timer wakes runs before the next timer fires. */
  async advance(durationMs: number): Promise<void> {
    const endsAt = this.#elapsedMs + durationMs;
    await letWokenCodeRun();
    for (let timer = this.#timers[0]; timer && timer.dueAt <= endsAt; timer = this.#timers[0]) {
      this.#timers.shift();
      this.#elapsedMs = timer.dueAt;
      timer.fire();
      await letWokenCodeRun();
    }
    this.#elapsedMs = endsAt;
  }

  startTimer(delayMs: number, fire: () => void): () => void {
    // As in Node.js, a timer takes at least one millisecond.
    const timer = { dueAt: this.#elapsedMs + Math.max(delayMs, 1), fire };
    const position = this.#timers.findLastIndex(({ dueAt }) => dueAt <= timer.dueAt) + 1;
    this.#timers.splice(position, 0, timer);
    return () => {
      this.#timers = this.#timers.filter((pending) => pending !== timer);
    };
  }
}
