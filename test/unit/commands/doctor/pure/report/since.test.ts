import { expect, it } from 'vitest';
import type { Check } from '../../../../../../src/commands/doctor/pure/check.ts';
import {
  getProblemStartTime,
  type ProblemStartTimes,
  updateProblemStartTimes,
} from '../../../../../../src/commands/doctor/pure/problem-start-times.ts';

const lease = (status: Check['status'], message = 'it is taken'): Check => {
  return { id: 'etcd-bigip-lease', status, message, subjects: ['bigip-1'] };
};
const at = (minute: number) => new Date(Date.UTC(2026, 0, 2, 3, minute));

/** Since when the lease is wrong, after it was looked at once a minute. */
function sinceAfter(...looks: readonly Check[]): Date | undefined {
  const begin: ProblemStartTimes = new Map();
  const since = looks.reduce(
    (before, check, i) => updateProblemStartTimes(before, [check], at(i)),
    begin,
  );
  return getProblemStartTime(since, lease('fail'));
}

it.each([
  ['its first occurrence, even if the message changes', [lease('fail'), lease('fail', 'x')], 0],
  ['its latest recurrence', [lease('fail'), lease('pass'), lease('warn')], 2],
  ['before the check was skipped', [lease('fail'), lease('skip'), lease('fail')], 0],
])('dates a problem from %s', (_, looks, minute) => {
  expect(sinceAfter(...looks)).toEqual(at(minute));
});

it('forgets the start time once the check passes', () => {
  expect(sinceAfter(lease('fail'), lease('pass'))).toBeUndefined();
});
