import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { testPropertyInBatches } from '../support/batches.ts';

const anyList = fc.array(fc.integer());
const checkCoverage = vi.fn();

testPropertyInBatches(
  'a property in batches',
  anyList,
  { seed: 1, caseCount: 25, batchSize: 10, examples: [[7]], checkCoverage },
  (list) => list,
);

it('has run the cases of a single fc.assert, and checked their coverage once', () => {
  const expectedCases: number[][] = [];
  const property = fc.property(anyList, (list) => {
    expectedCases.push(list);
  });
  fc.assert(property, { seed: 1, numRuns: 25, examples: [[[7]]] });

  expect(checkCoverage).toHaveBeenCalledExactlyOnceWith(expectedCases);
});
