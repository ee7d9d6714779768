import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { ALL_SEEDS, REGULAR_SEEDS, testInvariants, testRepeatability } from './random-histories.ts';

const simulation = await importSimulation();
const { EXAMPLES, KNOWN_LIMITS, formatOutcome, generateHistory, runHistory } = simulation;

describe('named histories', () => {
  test.each(Object.entries(EXAMPLES))('%s', async (_title, history) => {
    const outcome = await runHistory(history);
    const report = formatOutcome(history, outcome);
    expect(outcome.violation, report).toBeNull();
    // A history that misses its prompt or write would pass without testing what its title says.
    expect(outcome.missedTriggers, report).toEqual([]);
  });
});

// If one of these tests fails because the history now passes, move the history to the other examples, and delete its limit in the manual.
describe('known limits', () => {
  test.each(Object.entries(KNOWN_LIMITS))('%s', async (_title, { history, violation }) => {
    const outcome = await runHistory(history);
    expect(outcome.violation, formatOutcome(history, outcome)).toEqual({
      invariant: violation.invariant,
      message: expect.stringContaining(violation.message),
    });
  });
});

describe('situations', async () => {
  const seeds = Array.from({ length: ALL_SEEDS.invariants }, (_, index) => 1 + index);
  const histories = JSON.stringify(await Promise.all(seeds.map((seed) => generateHistory(seed))));

  test.each([
    'sharedPodIps',
    'hasPool',
    'unknownSubnetCount',
    'store-gets-new-id',
    'site-file-accepts-id',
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
