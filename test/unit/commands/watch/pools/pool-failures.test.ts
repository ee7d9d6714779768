import { expect, it } from 'vitest';
import {
  confirmPoolFailures,
  hasUnconfirmedLoss,
  type PoolFailure,
} from '../../../../../src/commands/watch/pools/pool-failures.ts';

const losing = (...members: string[]): PoolFailure => ({
  pool: '/k8s/web',
  service: 'shop/web',
  problem: 'stale',
  description: '',
  servesNobody: false,
  losesTraffic: true,
  lostMembers: new Map(members.map((member) => [member, null])),
});
const NOT_READY: PoolFailure = {
  ...losing(),
  problem: 'pods-not-ready',
  servesNobody: true,
  losesTraffic: false,
};
const EMPTY: PoolFailure = { ...losing(), problem: 'empty', servesNobody: true };

it('confirms only the members that have lost traffic in both reads, as a rollout replaces them', () => {
  expect(confirmPoolFailures([losing('b')], [losing('a')])).toEqual([]);
  expect(confirmPoolFailures([losing('a', 'b')], [losing('a')])).toEqual([losing('a')]);
});

it('does not page when the pods have just become ready, and CIS has yet to add them', () => {
  const confirmed = confirmPoolFailures([EMPTY], [NOT_READY]);

  expect(confirmed).toEqual([NOT_READY]);
  expect(hasUnconfirmedLoss([EMPTY], confirmed)).toBe(true);
  expect(hasUnconfirmedLoss([EMPTY], confirmPoolFailures([EMPTY], [EMPTY]))).toBe(false);
});
