/** The tests of random histories. simulation.test.ts runs the first seeds, and test/release/random-histories.test.ts the rest. */
import { describe, expect, test } from 'vitest';
import type * as Simulation from './explore.ts';

/** How many seeds each property gets in `test:all`. */
export const REGULAR_SEEDS = { invariants: 10, repeatability: 2 };

/** How many seeds each property gets in `test:all` and `test:release` together. */
export const ALL_SEEDS = { invariants: 200, repeatability: 10 };

/** Shrinking a failure runs many more histories. */
const TIMEOUT_MS = 300_000;

interface SeedRange {
  readonly firstSeed: number;
  readonly lastSeed: number;
}

function listSeeds({ firstSeed, lastSeed }: SeedRange): number[] {
  return Array.from({ length: lastSeed - firstSeed + 1 }, (_, index) => firstSeed + index);
}

export function testInvariants(simulation: typeof Simulation, range: SeedRange): void {
  const { explainFailure, generateHistory, runHistory } = simulation;

  describe('a random history violates no invariant', { timeout: TIMEOUT_MS }, () => {
    test.each(listSeeds(range))('seed %i', async (seed) => {
      const { violation } = await runHistory(await generateHistory(seed));
      const report = violation ? await explainFailure(seed, violation.invariant) : '';
      expect(violation, report).toBeNull();
    });
  });
}

export function testRepeatability(simulation: typeof Simulation, range: SeedRange): void {
  const { generateHistory, runHistory } = simulation;
  // Only the name of the temporary folder differs.
  const trace = async (seed: number) =>
    (await runHistory(await generateHistory(seed))).trace.join('\n').replace(/simulation-\w+/g, '');

  describe('a random history has the same events and writes at the same times in every run', () => {
    test.each(listSeeds(range))('seed %i', async (seed) => {
      expect(await trace(seed)).toBe(await trace(seed));
    });
  });
}
