import { expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { history, nodeJoins, watch } from './histories/examples/shorthand.ts';

const { runHistory } = await importSimulation();

test('a confirmation that causes no harm uses no exemption', async () => {
  const apply = { type: 'apply', approval: '--confirm' } as const;
  const outcome = await runHistory(history({}, [1, nodeJoins], [1, apply], [10, watch]));
  expect(outcome).toMatchObject({ violation: null, exemptions: [] });
});

test('a confirmation that takes pods off a working route uses an exemption', async () => {
  const outcome = await runHistory(history({ start: 'applied', widerRoute: 'working' }));
  expect(outcome).toMatchObject({ violation: null, exemptions: ['loss/confirm-flag'] });
});
