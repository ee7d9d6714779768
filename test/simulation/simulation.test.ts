import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { ALL_SEEDS, REGULAR_SEEDS, testInvariants, testRepeatability } from './random-histories.ts';

const simulation = await importSimulation();
const { EXAMPLES, formatOutcome, generateHistory, runHistory } = simulation;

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
  const seeds = Array.from({ length: ALL_SEEDS.invariants }, (_, index) => 1 + index);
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

testInvariants(simulation, { firstSeed: 1, lastSeed: REGULAR_SEEDS.invariants });
testRepeatability(simulation, { firstSeed: 1, lastSeed: REGULAR_SEEDS.repeatability });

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
