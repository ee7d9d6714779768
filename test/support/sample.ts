import * as fc from 'fast-check';

/** Generates the cases of a seed, without the preference for small and extreme values that fast-check has in its first runs. */
export function sampleUnbiased<Case>(
  arbitrary: fc.Arbitrary<Case>,
  seed: number,
  count = 1,
): Promise<Case[]> {
  return fc.sample<Case>(arbitrary, { seed, numRuns: count, plugins: [fc.unbiased()] });
}
