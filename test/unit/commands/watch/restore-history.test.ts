import { expect, it } from 'vitest';
import { RestoreHistory } from '../../../../src/commands/watch/restore-history.ts';
import { systemClock } from '../../../../src/system-clock.ts';

function createHistory(restoreTimes: readonly number[]) {
  const clock = { time: 0 };
  const history = new RestoreHistory({ ...systemClock, monotonicMs: () => clock.time });
  for (const time of restoreTimes) {
    clock.time = time;
    history.record('lease');
  }
  return { history, clock };
}

it.each([
  [[0, 1, 2], 599_999, ['lease']],
  [[0, 1, 2], 600_000, []],
  [[1, 2], 3, []],
])('after restores at %j ms, the contested objects at %d ms are %j', (times, now, contested) => {
  const { history, clock } = createHistory(times);
  clock.time = now;
  expect(history.listRepeatedlyRestored()).toEqual(contested);
});

it('counts restores to different values separately', () => {
  const { history } = createHistory([]);
  for (const gateway of ['10.1.10.1', '10.1.10.2', '10.1.10.3']) history.record('route', gateway);
  expect(history.listRepeatedlyRestored()).toEqual([]);
});

it.each(['resume', 'clear'] as const)('suspends a contested object until %s is called', (end) => {
  const { history, clock } = createHistory([0, 1, 2]);
  expect(history.suspendIfRepeatedlyRestored('lease')).toBe(true);
  expect(history.suspendIfRepeatedlyRestored('other')).toBe(false);

  clock.time = 3_600_000;
  expect(history.suspendIfRepeatedlyRestored('lease')).toBe(true);

  history[end]('lease');
  expect(history.suspendIfRepeatedlyRestored('lease')).toBe(false);
});
