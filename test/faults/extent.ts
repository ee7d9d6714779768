/** Whether faults are injected at every point (`FAULTS=full`), or at a few of them. */
export const FULL = process.env['FAULTS'] === 'full';

/** A test that injects many faults goes on after a failure, to tell all of them. */
export const LONG = { timeout: FULL ? 3_600_000 : 120_000 };

/** So many of a list, spread over it; all of them in the full run. */
export function some<T>(items: readonly T[], short: number): readonly T[] {
  if (FULL || items.length <= short) return items;
  const sampledIndexes = new Set(
    Array.from({ length: short }, (_, i) => Math.floor(((i + 0.5) * items.length) / short)),
  );
  return items.filter((_, i) => sampledIndexes.has(i));
}
