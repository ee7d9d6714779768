import { expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { history, nodeJoins, watch } from './histories/examples/shorthand.ts';

const { EXAMPLES, runHistory } = await importSimulation();

const confirmedApply = { type: 'apply', approval: '--confirm' } as const;

test('a confirmation that causes no harm uses no exemption', async () => {
  const outcome = await runHistory(history({}, [1, nodeJoins], [1, confirmedApply], [10, watch]));
  expect(outcome).toMatchObject({ violation: null, exemptions: [] });
});

test.each([
  ['has a risk', 'monitored', 'loss/confirm-flag'],
  ['has no risk', 'none', 'wider-route/no-working-member'],
] as const)(
  'a confirmed plan that %s takes pods off a working route',
  async (_, members, exemption) => {
    const site = { start: 'empty', widerRoute: 'working', members } as const;
    const outcome = await runHistory(history(site, [25, confirmedApply]));
    expect(outcome).toMatchObject({ violation: null, exemptions: [exemption] });
  },
);

/** Runs a named history, optionally with a `watch` that writes nothing. */
function runExample(title: string, isDryRun = false) {
  const example = EXAMPLES[title];
  if (example === undefined) throw new Error(`No history has the title "${title}".`);
  const steps = example.steps.map(({ after, event }) => ({
    after,
    event: event.type === 'watch' ? { ...event, isDryRun } : event,
  }));
  return runHistory({ ...example, steps });
}

test('a restored etcd with the same machines uses no exemption, and needs the writes of watch', async () => {
  const title = 'watch follows the nodes after a restore has changed the ID of etcd';
  expect(await runExample(title)).toMatchObject({ violation: null, exemptions: [] });
  expect((await runExample(title, true)).violation?.invariant).toBe('healing');
});

test('a subnet of two Nodes is excused only while it has no pods', async () => {
  const stopped = await runExample(
    'the route may stay on a leftover Node while its successor is stopped too',
  );
  expect(stopped.exemptions).toContain('convergence/leftover-subnet');

  const rejoins = { type: 'node-rejoins', node: 0, keeps: 'subnets', seconds: 10 } as const;
  const running = await runHistory(history({}, [3, rejoins], [70, { ...watch, isDryRun: true }]));
  expect(running.violation?.invariant).toBe('convergence');
});

test('an active unit is excused for preceding the standby unit only while it is slow', async () => {
  const { exemptions } = await runExample(
    'a slow active unit is updated separately, and may then precede the standby unit',
  );
  expect(exemptions).toContain('standby/slow-active');

  const recovered = await runExample(
    'a unit that was slow returns to the write order although routes are withheld',
  );
  expect(recovered.exemptions).not.toContain('standby/slow-active');
});
