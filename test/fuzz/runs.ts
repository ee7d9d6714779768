import * as fc from 'fast-check';
import { it } from 'vitest';

/** How many times as many inputs as by default. */
const TIMES = Number(process.env['FUZZ_RUNS'] || 1);

/** The same inputs each time, unless told otherwise: a failure does not come and go. */
const SEED = Number(process.env['FUZZ_SEED'] || 20_240_100);

/** Longest time for one input, in milliseconds. */
const LIMIT = 1_000;

/**
 * A test that runs a check on many inputs. It fails when the check throws, and when it
 * takes longer than a second for one input.
 *
 * @param count the number of inputs
 */
export function fuzz<T>(
  target: string,
  arbitrary: fc.Arbitrary<T>,
  count: number,
  check: (input: T) => void | Promise<void>,
): void {
  fuzzWaiting(target, arbitrary, count, async (input) => {
    // A busy machine may have stopped the process for a while.
    const elapsedMs = (await timed(check, input)) > LIMIT ? await timed(check, input) : 0;
    if (elapsedMs > LIMIT) throw new Error(`it took ${Math.round(elapsedMs)} ms`);
  });
}

/** Like `fuzz`, for what waits for a server; the check bounds its own waiting. */
export function fuzzWaiting<T>(
  target: string,
  arbitrary: fc.Arbitrary<T>,
  count: number,
  check: (input: T) => Promise<void>,
): void {
  it(target, { timeout: 60_000 * TIMES }, async () => {
    const property = fc.property(arbitrary, (input) => check(input));
    try {
      await fc.assert(property, { seed: SEED, numRuns: Math.ceil(count * TIMES) });
    } catch (error) {
      if (error instanceof Error)
        error.message += `\nRepeat it with FUZZ_SEED=${SEED} FUZZ_RUNS=${TIMES}`;
      throw error;
    }
  });
}

async function timed<T>(check: (input: T) => void | Promise<void>, input: T): Promise<number> {
  const startedAt = performance.now();
  await check(input);
  return performance.now() - startedAt;
}
