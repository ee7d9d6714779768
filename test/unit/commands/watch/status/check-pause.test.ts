import { expect, it } from 'vitest';
import { ConditionTracker } from '../../../../../src/commands/watch/log.ts';
import type { WatchSession } from '../../../../../src/commands/watch/session.ts';
import { pauseAfterDiagnosis } from '../../../../../src/commands/watch/status/check-pause.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';

/** The checks take about this long with 5,000 nodes. */
const CHECK_DURATION_MS = 1_500;

function createSession() {
  const clock = new FakeClock();
  return {
    clock,
    hasNewPools: false,
    abortController: new AbortController(),
    writer: { writesInProgress: 0, lastWriteAt: Number.NEGATIVE_INFINITY },
    service: {
      runtime: { clock },
      intervalMs: 600_000,
      conditions: new ConditionTracker(() => undefined, clock),
      lastPageVisitAt: Number.NEGATIVE_INFINITY,
    },
  };
}

/** Returns the length of the pause in seconds. `onSecond` is called just before each second ends. */
async function measurePause(
  session: ReturnType<typeof createSession>,
  onSecond?: (second: number) => void,
): Promise<number> {
  let isPausing = true;
  void pauseAfterDiagnosis(
    session as unknown as WatchSession,
    CHECK_DURATION_MS,
    () => session.hasNewPools,
  ).then(() => {
    isPausing = false;
  });

  let second = 0;
  while (isPausing) {
    await session.clock.advance(999);
    second++;
    onSecond?.(second);
    await session.clock.advance(1);
  }
  return second;
}

it('repeats slow checks soon if watch is idle and has not logged that it is in sync', async () => {
  expect(await measurePause(createSession())).toBe(5);
});

it('ends the pause when the last write has finished', async () => {
  const session = createSession();
  session.writer.writesInProgress = 1;
  const finishWrite = (second: number) => {
    if (second === 12) session.writer.writesInProgress = 0;
  };
  expect(await measurePause(session, finishWrite)).toBe(12);
});

it('does not run slow checks between the writes of a burst', async () => {
  const session = createSession();
  const writeEverySecond = (second: number) => {
    if (second <= 20) session.writer.lastWriteAt = second * 1000;
  };
  expect(await measurePause(session, writeEverySecond)).toBe(25);
});

it('rarely repeats slow checks while the site is in sync, unless the page is viewed', async () => {
  const session = createSession();
  session.service.conditions.reportSyncStatus(true);
  expect(await measurePause(session)).toBe(150);

  session.service.lastPageVisitAt = 0;
  expect(await measurePause(session)).toBe(30);
});

it('rarely repeats slow checks while a known problem persists', async () => {
  const session = createSession();
  session.service.conditions.update('etcd', [{ about: 'etcd', message: 'Failed to read' }]);
  expect(await measurePause(session)).toBe(150);
});

it('repeats slow checks after each read of the pools, and after the interval without one', async () => {
  const session = createSession();
  session.service.conditions.reportSyncStatus(true);
  session.service.intervalMs = 60_000;
  expect(await measurePause(session)).toBe(60);

  const readPools = (second: number) => {
    session.hasNewPools = second === 7;
  };
  expect(await measurePause(session, readPools)).toBe(7);
});
