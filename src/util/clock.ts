/**
 * The source of time and timers. `start.ts` supplies the system's clock, and tests supply a fake one. `npm run check`
 * rejects code that reads the time or starts a timer directly. Only socket timeouts, the gRPC deadline and the progress
 * line use real time regardless of this clock.
 */
export interface Clock {
  /** Returns the calendar time, which jumps if the system's time is corrected. */
  now(): Date;
  /** Returns the milliseconds since an arbitrary starting point. The value never jumps, so use it for intervals and deadlines. */
  monotonicMs(): number;
  /** Waits for the delay to pass. If the signal is aborted, it returns early instead of throwing. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
  /** Returns a signal that aborts with a `TimeoutError` after the delay. It does not keep the process alive. */
  timeoutSignal(delayMs: number): AbortSignal;
  /**
   * Calls `onTimeout` after the delay, to limit the time of other work. Until then, it keeps the process alive.
   *
   * @returns a function that cancels the timer
   */
  startTimer(delayMs: number, onTimeout: () => void): () => void;
}
