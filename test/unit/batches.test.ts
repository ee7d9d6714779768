import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { testPropertyInBatches } from '../support/batches.ts';

const anyList = fc.array(fc.integer());
// Vitest clears the calls of a mock before each test, so an array records them.
const coverageChecks: (readonly number[][])[] = [];
const checkCoverage = (lists: readonly number[][]) => coverageChecks.push(lists);

testPropertyInBatches(
  'a property in batches',
  anyList,
  { seed: 1, caseCount: 25, batchSize: 10, examples: [[7]], checkCoverage },
  (list) => list,
);

it('has run the cases of a single fc.assert, and checked their coverage once', async () => {
  const expectedCases: number[][] = [];
  const property = fc.property(anyList, (list) => {
    expectedCases.push(list);
  });
  await fc.assert(property, { seed: 1, numRuns: 25, examples: [[[7]]] });

  expect(coverageChecks).toEqual([expectedCases]);
});
