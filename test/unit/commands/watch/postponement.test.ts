import { expect, it } from 'vitest';
import { ClusterActivity, Postponement } from '../../../../src/commands/watch/postponement.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { kubeNode, NOT_READ, read } from '../doctor/pure/observations.ts';

/** Starts with a change of the Nodes. The first run of the work follows at once. */
function start(nodeCount: number) {
  const clock = new FakeClock();
  const nodes = read(Array.from({ length: nodeCount }, () => kubeNode(1)));
  const activity = new ClusterActivity(clock);
  const changeNodes = () => activity.recordChange({ etcd: NOT_READ, nodes });
  changeNodes();

  const postponement = new Postponement(activity);
  expect(postponement.mustWait()).toBe(false);
  postponement.recordRun();

  /** Returns the time at which the work may run. */
  const waitForWork = async (onRound?: () => void) => {
    while (postponement.mustWait()) {
      await clock.advance(postponement.remainingMs);
      onRound?.();
    }
    return clock.monotonicMs();
  };
  return { clock, activity, changeNodes, waitForWork };
}

it.each([
  { nodeCount: 249, expectedMs: 0 },
  { nodeCount: 250, expectedMs: 5_000 },
])('waits $expectedMs ms after a change of $nodeCount nodes', async ({ nodeCount, expectedMs }) => {
  expect(await start(nodeCount).waitForWork()).toBe(expectedMs);
});

it('also waits in a cluster with few nodes and 2,500 pool members', async () => {
  const { activity, waitForWork } = start(10);
  activity.recordMemberCount(2_500);
  expect(await waitForWork()).toBe(5_000);
});

it('waits at most 30 seconds if the nodes keep changing', async () => {
  const { changeNodes, waitForWork } = start(250);
  expect(await waitForWork(changeNodes)).toBe(30_000);
});

it.each([
  { nodeCount: 250, attemptMs: 8_000, expectedMs: 10_000 },
  { nodeCount: 250, attemptMs: 60_000, expectedMs: 30_000 },
  { nodeCount: 249, attemptMs: 8_000, expectedMs: 0 },
])(
  'waits $expectedMs ms if a route attempt takes $attemptMs ms with $nodeCount nodes',
  async ({ nodeCount, attemptMs, expectedMs }) => {
    const { clock, activity, waitForWork } = start(nodeCount);
    void activity.runRouteAttempt(() => clock.sleep(attemptMs));
    expect(await waitForWork()).toBe(expectedMs);
  },
);
