/** A BIG-IP spends at most one twentieth of its time on a repeated read of all pools. */
const PERIOD_PER_READ_DURATION = 20;

/** Returns the time from the start of one read of all pools to the start of the next. A slow read stretches the interval. */
export function getPoolReadPeriodMs(intervalMs: number, readDurationMs: number): number {
  return Math.max(intervalMs, readDurationMs * PERIOD_PER_READ_DURATION);
}
