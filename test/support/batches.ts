/** Spreads the cases of a long property test over several tests, so that each stays far below its time limit on a slow machine. */
import * as fc from 'fast-check';
import { describe, it } from 'vitest';

export interface BatchOptions<Result> {
  readonly caseCount: number;
  /** Choose a size that takes about five seconds or less. */
  readonly batchSize: number;
  /** Asserts that the cases together reached the situations of interest. It runs with the last batch, if all batches have passed. */
  readonly checkCoverage?: (results: readonly Result[]) => void;
}

/** Defines one test for each batch. The cases are numbered from 1, so their numbers can serve as seeds. */
export function testInBatches<Result>(
  title: string,
  { caseCount, batchSize, checkCoverage }: BatchOptions<Result>,
  runBatch: (caseNumbers: readonly number[]) => Promise<readonly Result[]>,
): void {
  describe(title, () => {
    const results: Result[] = [];
    let finishedCount = 0;
    for (let first = 1; first <= caseCount; first += batchSize) {
      const last = Math.min(first + batchSize - 1, caseCount);
      const caseNumbers = Array.from({ length: last - first + 1 }, (_, index) => first + index);

      it(`cases ${first} to ${last}`, async () => {
        results.push(...(await runBatch(caseNumbers)));
        finishedCount += caseNumbers.length;
        if (finishedCount === caseCount) checkCoverage?.(results);
      });
    }
  });
}

interface PropertyOptions<Input, Result> extends BatchOptions<Result> {
  readonly seed: number;
  /** These inputs run first, and count as cases. */
  readonly examples?: readonly Input[];
}

/** Runs the same cases as one call of `fc.assert` with that seed. `check` fails by throwing, and its results go to `checkCoverage`. */
export function testPropertyInBatches<Input, Result>(
  title: string,
  arbitrary: fc.Arbitrary<Input>,
  { seed, examples = [], ...options }: PropertyOptions<Input, Result>,
  check: (input: Input) => Result,
): void {
  testInBatches(title, options, async (caseNumbers) => {
    const [firstCase = 1] = caseNumbers;
    const results: Result[] = [];
    const property = fc.property(arbitrary, (input) => {
      results.push(check(input));
    });
    await fc.assert(property, {
      seed,
      examples: examples.map((example): [Input] => [example]),
      // A path without a colon skips that many cases.
      path: String(firstCase - 1),
      numRuns: caseNumbers.length,
    });
    return results;
  });
}
