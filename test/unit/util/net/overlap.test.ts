import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { subnetsOverlap } from '../../../../src/util/net/address.ts';
import { createOverlapTest, subnetToRange } from '../../../../src/util/net/overlap.ts';

it('finds the same overlaps as a comparison with every subnet', async () => {
  const anySubnet = fc
    .tuple(fc.constantFrom(4 as const, 6 as const), fc.bigInt(0n, 255n), fc.nat(6))
    .map(([family, base, hostBits]) => ({
      family,
      base,
      length: (family === 4 ? 32 : 128) - hostBits,
    }));
  const property = fc.property(fc.array(anySubnet), anySubnet, (subnets, subnet) => {
    const overlaps = createOverlapTest(subnets.map(subnetToRange));
    expect(overlaps(subnetToRange(subnet))).toBe(
      subnets.some((other) => subnetsOverlap(other, subnet)),
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

it('lets text that is no address overlap nothing', () => {
  const everything = subnetToRange({ family: 4, base: 0n, length: 0 });
  expect(createOverlapTest([everything])(null)).toBe(false);
  expect(createOverlapTest([null])(everything)).toBe(false);
});
