import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from './util/clock.ts';

export const systemClock: Clock = {
  now: () => new Date(),
  monotonicMs: () => performance.now(),
  sleep: (delayMs, signal) => sleep(delayMs, undefined, { signal }).catch(() => undefined),
  timeoutSignal: (delayMs) => AbortSignal.timeout(Math.ceil(delayMs)),
  startTimer(delayMs, onTimeout) {
    const timer = setTimeout(onTimeout, delayMs);
    return () => clearTimeout(timer);
  },
};
