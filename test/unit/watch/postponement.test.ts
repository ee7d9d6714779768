import { expect, it } from 'vitest';
import { Postponement } from '../../../src/watch/postponement.ts';
import type { WatchSession } from '../../../src/watch/session.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { kubeNode, NOT_READ, read } from '../doctor/observations.ts';

/** Starts with a change of the Nodes, just after the first run of the work. */
function start(nodeCount: number) {
  const clock = new FakeClock();
  const nodes = read(Array.from({ length: nodeCount }, () => kubeNode(1)));
  const session = { clock, observed: { etcd: NOT_READ, nodes }, leaseVersionAt: 0 };
  const postponement = new Postponement(session as unknown as WatchSession);
  expect(postponement.mustWait()).toBe(false);
  postponement.recordRun();
  return { clock, session, postponement };
}

it('does not postpone work in a small cluster', () => {
  expect(start(249).postponement.mustWait()).toBe(false);
});

it('postpones work in a large cluster until the nodes have not changed for five seconds', async () => {
  const { clock, postponement } = start(250);
  expect([postponement.mustWait(), postponement.remainingMs]).toEqual([true, 5_000]);

  await clock.advance(5_000);
  expect(postponement.mustWait()).toBe(false);
});

it('postpones work for at most 30 seconds if the nodes keep changing', async () => {
  const { clock, session, postponement } = start(250);
  while (postponement.mustWait()) {
    await clock.advance(1_000);
    session.leaseVersionAt = clock.monotonicMs();
  }
  expect(clock.monotonicMs()).toBe(30_000);
});
