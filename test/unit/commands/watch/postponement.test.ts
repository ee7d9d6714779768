import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { Postponement } from '../../../../src/commands/watch/postponement.ts';
import type { WatchSession } from '../../../../src/commands/watch/session.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { kubeNode, NOT_READ, read } from '../doctor/pure/observations.ts';

/** Starts with a change of the Nodes, just after the first run of the work. */
function start(nodeCount: number) {
  const clock = new FakeClock();
  const nodes = read(Array.from({ length: nodeCount }, () => kubeNode(1)));
  const listeners: (() => void)[] = [];
  const session = {
    clock,
    observed: { etcd: NOT_READ, nodes },
    abortController: new AbortController(),
    leaseVersion: 0,
    leaseVersionAt: 0,
    routeAttemptsInProgress: 0,
    writer: { writesInProgress: 0, lastWriteAt: Number.NEGATIVE_INFINITY },
    onObservedChange: (listener: () => void) => listeners.push(listener),
    notifyListeners() {
      for (const listener of listeners) listener();
    },
  };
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

it('waits longer only for as long as the work allows an extra delay', async () => {
  const { clock, session, postponement } = start(250);
  postponement.mustWait(60_000);
  await clock.advance(40_000);
  session.leaseVersionAt = clock.monotonicMs();

  expect([postponement.mustWait(60_000), postponement.remainingMs]).toEqual([true, 5_000]);
  expect(postponement.mustWait()).toBe(false);
});

it('starts one kind of work after each write, once the work has waited for 20 seconds', async () => {
  const { clock, session, postponement } = start(250);
  const otherPostponement = new Postponement(session as unknown as WatchSession);
  otherPostponement.recordRun();
  const startTimes = [postponement, otherPostponement].map(async (work) => {
    await work.waitForTurn();
    return clock.monotonicMs();
  });

  while (clock.monotonicMs() < 30_000) {
    session.leaseVersion++;
    session.leaseVersionAt = clock.monotonicMs();
    session.notifyListeners();
    await clock.advance(100);
    session.writer.lastWriteAt = clock.monotonicMs();
    session.notifyListeners();
    await clock.advance(1_900);
  }

  expect(await Promise.all(startTimes)).toEqual([20_100, 22_100]);
});

it.each([
  { nodeCount: 250, attemptMs: 8_000, expectedStartMs: 8_000 },
  { nodeCount: 250, attemptMs: 60_000, expectedStartMs: 30_000 },
  { nodeCount: 249, attemptMs: 8_000, expectedStartMs: 0 },
])(
  'starts work after $expectedStartMs ms if a route attempt takes $attemptMs ms with $nodeCount nodes',
  async ({ nodeCount, attemptMs, expectedStartMs }) => {
    const { clock, session, postponement } = start(nodeCount);
    session.routeAttemptsInProgress = 1;
    const startTime = postponement.waitForTurn().then(() => clock.monotonicMs());

    await clock.advance(attemptMs);
    session.routeAttemptsInProgress = 0;
    session.notifyListeners();
    await clock.advance(1_000);

    expect(await startTime).toBe(expectedStartMs);
  },
);

it('starts work within five seconds of a route attempt that changed nothing', async () => {
  const { clock, session, postponement } = start(250);
  session.routeAttemptsInProgress = 1;
  const startTime = postponement.waitForTurn().then(() => clock.monotonicMs());

  await clock.advance(8_000);
  session.routeAttemptsInProgress = 0;
  await clock.advance(5_000);

  expect(await startTime).toBe(10_000);
});

it('takes no turn after a write while another route attempt is in progress', async () => {
  const { clock, session, postponement } = start(250);
  postponement.mustWait();
  await clock.advance(20_000);
  session.leaseVersionAt = clock.monotonicMs();
  session.writer.lastWriteAt = clock.monotonicMs();

  session.routeAttemptsInProgress = 1;
  expect(postponement.mustWait()).toBe(true);
  session.routeAttemptsInProgress = 0;
  expect(postponement.mustWait()).toBe(false);
});

describe('work in steps', () => {
  /** Runs three steps. A change of the Nodes arrives during the first one, and is seen in the next turn of the event loop. */
  async function runWithChange(nodeCount: number) {
    const { clock, session, postponement } = start(nodeCount);
    const stepTimes: number[] = [];
    function* work() {
      setImmediate(() => session.leaseVersion++);
      while (stepTimes.push(clock.monotonicMs()) < 3) yield;
      return 'done';
    }

    const run = postponement.runInterruptibly(work());
    for (let turn = 0; turn < 10; turn++) await nextEventLoopTurn();
    await clock.advance(500);
    return { ...(await run), stepTimes };
  }

  it('pauses once for a change in a large cluster, and does not count the pause', async () => {
    expect(await runWithChange(250)).toEqual({
      result: 'done',
      durationMs: 0,
      stepTimes: [0, 500, 500],
    });
  });

  it('does not pause in a small cluster', async () => {
    expect((await runWithChange(249)).stepTimes).toEqual([0, 0, 0]);
  });
});
