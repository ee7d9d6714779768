import { expect } from 'vitest';
import { FIX_KINDS, testConvergence, testFixes } from '../unit/core/plan/bigip/walks.ts';

for (const store of ['etcd', 'kubernetes'] as const) {
  testConvergence(store, 150);
  testFixes(store, {
    caseCount: 101,
    checkCoverage: (followedKinds) =>
      expect(new Set(followedKinds.flat())).toEqual(new Set(FIX_KINDS)),
  });
}
