import { expect, it } from 'vitest';
import type { Risk, Suspicion } from '../../../../../src/core/model/risk.ts';
import type { SubnetFact } from '../../../../../src/core/plan/gate/approval.ts';
import { createRiskExceptionPredicate } from '../../../../../src/core/plan/gate/exceptions.ts';

const SUBNETS = ['10.244.21.0/24', '10.244.22.0/24'];

const READDRESSED_NODES = SUBNETS.map(
  (subnet): SubnetFact => ({ kind: 'node-readdressed', place: 'bigip-1', subnet }),
);

const REDIRECTION: Risk = {
  id: 'most-routes-redirected',
  place: 'bigip-1',
  objects: SUBNETS,
  message: 'Most routes would get another gateway.',
};

it('allows a change to several subnets only if the exception applies to each of them', () => {
  const isExceptedWith = (facts: readonly SubnetFact[]) =>
    createRiskExceptionPredicate(facts)(REDIRECTION, SUBNETS);

  expect(isExceptedWith(READDRESSED_NODES)).toBe(true);
  expect(isExceptedWith(READDRESSED_NODES.slice(0, 1))).toBe(false);
  expect(isExceptedWith(READDRESSED_NODES.slice(1))).toBe(false);
});

it("makes no exception if the cluster's ID differs from the site's", () => {
  const isExcepted = createRiskExceptionPredicate(READDRESSED_NODES);
  const isExceptedDespite = (reason: Suspicion['reason']) =>
    isExcepted({ ...REDIRECTION, suspicion: { reason, members: [] } }, SUBNETS);

  expect(isExceptedDespite('members-in-use')).toBe(true);
  expect(isExceptedDespite('other-cluster-id')).toBe(false);
});
