import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { testInBatches } from '../support/batches.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { EXAMPLES } from './rollbacks/examples.ts';
import type * as Simulation from './rollbacks/explore.ts';
import type { History } from './rollbacks/history.ts';
import type { Outcome } from './rollbacks/run-history.ts';
import type { Store } from './rollbacks/stores.ts';

const { createMemoryStore, createRealStore, explainFailure, generateHistory, runHistory } =
  await importSimulation<typeof Simulation>('test/simulation/rollbacks');

const MEMORY_SEEDS = Number(process.env['ROLLBACK_SEEDS'] ?? 120);
const ETCD_SEEDS = Number(process.env['ROLLBACK_ETCD_SEEDS'] ?? 3);

async function checkHistory(title: string, history: History, store: Store): Promise<Outcome> {
  const outcome = await runHistory(history, store);
  if (outcome.violation) expect.fail(`${title} violates ${await explainFailure(history, store)}`);
  return outcome;
}

async function checkSeeds(seeds: readonly number[], store: Store): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const seed of seeds)
    outcomes.push(await checkHistory(`Seed ${seed}`, await generateHistory(seed), store));
  return outcomes;
}

describe('named histories', () => {
  test.each(Object.entries(EXAMPLES))('%s', async (_title, { lastWrites, ...history }) => {
    const outcome = await checkHistory('The history', history, createMemoryStore());
    expect(outcome.lastWrites, outcome.trace).toEqual(lastWrites);
  });
});

testInBatches<Outcome>(
  'a random history in memory violates no rule',
  {
    caseCount: MEMORY_SEEDS,
    batchSize: 120,
    checkCoverage(outcomes) {
      expect(outcomes.flatMap(({ situations }) => situations)).toEqual(
        expect.arrayContaining([
          'a command warns about the range',
          'the site file ignores the range',
          'a rollback restores a lease inside the range',
          'a confirmed command excludes a node',
          'a finished rollback is repeated',
          'a rollback deletes a lease with a shared MAC',
          'a repeated remove restores an FDB entry',
          'a repeated apply restores an FDB entry',
          'three or more runs are rolled back in a row',
        ]),
      );
    },
  },
  (seeds) => checkSeeds(seeds, createMemoryStore()),
);

for (const api of ['v2', 'v3'] as const) {
  describe(`on etcd's ${api} store`, api === 'v2' ? skipWithoutV2Store() : {}, () => {
    const etcd = useEtcd({ v2: api === 'v2' });
    // Each deletion in the v2 store takes more than a second.
    testInBatches(
      'a random history violates no rule',
      { caseCount: ETCD_SEEDS, batchSize: 3 },
      (seeds) => checkSeeds(seeds, createRealStore(api, createEtcdTestClient(etcd, api))),
    );
  });
}

test('the oracle imports nothing from src/', async () => {
  const { metafile } = await build({
    entryPoints: ['test/simulation/rollbacks/oracle.ts'],
    bundle: true,
    platform: 'node',
    metafile: true,
    write: false,
  });
  expect(Object.keys(metafile.inputs).filter((file) => file.startsWith('src/'))).toEqual([]);
});
