import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';

const { EXAMPLES, explainFailure, formatOutcome, generateHistory, runHistory } =
  await importSimulation();

const SEED_COUNT = 200;
const SEEDS_PER_TEST = 10;
const FIRST_SEEDS = Array.from(
  { length: SEED_COUNT / SEEDS_PER_TEST },
  (_, index) => 1 + index * SEEDS_PER_TEST,
);

/** Shrinking a failure runs many more histories. */
const TIMEOUT_MS = 300_000;

describe('named histories', () => {
  test.each(Object.entries(EXAMPLES))('%s', async (_title, history) => {
    const outcome = await runHistory(history);
    const report = formatOutcome(history, outcome);
    expect(outcome.violation, report).toBeNull();
    // A history that misses its prompt or write would pass without testing what its title says.
    expect(outcome.missedTriggers, report).toEqual([]);
  });
});

describe('situations', () => {
  const seeds = Array.from({ length: SEED_COUNT }, (_, index) => 1 + index);
  const histories = JSON.stringify(seeds.map((seed) => generateHistory(seed)));

  test.each([
    'sharedPodIps',
    'hasPool',
    'node-rejoins',
    'pool-list-is-slow',
    'logins-are-refused',
    'rest-service-restarts',
  ])('random histories contain %s', (optionOrEvent) => {
    expect(histories.includes(optionOrEvent)).toBe(true);
  });
});

describe('random histories', { timeout: TIMEOUT_MS }, () => {
  test.each(FIRST_SEEDS)(
    `${SEEDS_PER_TEST} seeds from %i violate no invariant`,
    async (firstSeed) => {
      for (let seed = firstSeed; seed < firstSeed + SEEDS_PER_TEST; seed++) {
        const { violation } = await runHistory(generateHistory(seed));
        expect(
          violation,
          violation ? await explainFailure(seed, violation.invariant) : '',
        ).toBeNull();
      }
    },
  );

  test('a seed has the same events and writes at the same times in every run', async () => {
    // Only the name of the temporary folder differs.
    const trace = async (seed: number) =>
      (await runHistory(generateHistory(seed))).trace.join('\n').replace(/simulation-\w+/g, '');
    for (let seed = 1; seed <= 10; seed++) expect(await trace(seed)).toBe(await trace(seed));
  });
});

test('the oracle and the world import nothing from src/', async () => {
  const { metafile } = await build({
    entryPoints: ['test/simulation/oracle/*.ts', 'test/simulation/world/*.ts'],
    outdir: 'unused',
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    metafile: true,
    write: false,
  });
  const files = Object.keys(metafile.inputs);
  expect(files).toContain('test/simulation/oracle/reachability.ts');
  expect(files.filter((file) => file.startsWith('src/'))).toEqual([]);
});
