import { expect, it } from 'vitest';
import { ConditionTracker } from '../../../../src/commands/watch/log.ts';
import { systemClock } from '../../../../src/system-clock.ts';

const LEASE = { about: 'lease', message: 'The lease is missing' };
const ROUTES = { about: 'routes', message: 'A route is missing' };

function createTracker() {
  const logged: string[] = [];
  let time = 0;
  const tracker = new ConditionTracker(
    (_level, message) => logged.push(message.toString()),
    {
      ...systemClock,
      now: () => new Date(time++),
    },
    String,
  );
  return { tracker, logged };
}

it('removes the conditions that a reporter omits, and retains those of other reporters', () => {
  const { tracker } = createTracker();
  tracker.update('etcd', [LEASE]);
  tracker.update('bigip-1', [ROUTES]);
  tracker.update('etcd', []);
  expect(tracker.all).toMatchObject([{ about: 'routes', message: 'A route is missing.' }]);
});

it('logs a lasting condition once and retains its start time', () => {
  const { tracker, logged } = createTracker();
  tracker.update('etcd', [LEASE]);
  tracker.update('etcd', [LEASE]);
  expect(logged).toEqual([LEASE.message]);
  const message = 'The lease is missing.';
  expect(tracker.all).toEqual([{ about: 'lease', message, brief: message, since: new Date(0) }]);
});

it('logs a condition again when it returns', () => {
  const { tracker, logged } = createTracker();
  for (const conditions of [[LEASE], [], [LEASE]]) tracker.update('etcd', conditions);
  expect(logged).toEqual([LEASE.message, LEASE.message]);
});
