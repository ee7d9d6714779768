// The product computes these results with ip-num. The expected values come from listing the addresses of a small network one by one.

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findRangeGaps } from '../../../../src/core/allocation/narrow-range.ts';
import { isBigipSubnetInRange } from '../../../../src/core/flannel/allocation.ts';
import {
  type AllocationRange,
  countAllocatableSubnets,
  getDefaultAllocationRange,
} from '../../../../src/core/flannel/network-config.ts';
import type { Subnet } from '../../../../src/util/net/address.ts';

function listSteps(first: bigint, last: bigint, step: bigint): bigint[] {
  const values = [];
  for (let value = first; value <= last; value += step) values.push(value);
  return values;
}

describe.each([
  ['the lowest IPv4 addresses', 4, 32, 0n],
  ['the highest IPv4 addresses', 4, 32, 2n ** 32n - 64n],
  ['the lowest IPv6 addresses', 6, 128, 0n],
  ['the highest IPv6 addresses', 6, 128, 2n ** 128n - 64n],
] as const)('an allocation range in %s', (_, family, bits, base) => {
  // The network has 16 node subnets of 4 addresses each.
  const network = { family, base, length: bits - 6 };
  const subnetLen = bits - 2;
  const bounds = fc.constantFrom(...listSteps(base, base + 60n, 4n));
  const ranges = fc
    .record({ subnetMin: bounds, subnetMax: bounds })
    .map((ends): AllocationRange => ({ family, network, subnetLen, ...ends }));
  const subnets = fc.record({
    family: fc.constant(family),
    base: fc.bigInt(base, base + 63n),
    length: fc.integer({ min: bits - 6, max: bits }),
  });

  const listNodeSubnets = (range: AllocationRange) =>
    listSteps(range.subnetMin, range.subnetMax, 4n);
  const sharesAddress = (nodeBase: bigint, subnet: Subnet) => {
    const hostBits = BigInt(bits - subnet.length);
    const addresses = listSteps(nodeBase, nodeBase + 3n, 1n);
    return addresses.some((address) => address >> hostBits === subnet.base >> hostBits);
  };

  it('reaches from the second subnet to the last by default', () => {
    expect(getDefaultAllocationRange(network, subnetLen)).toMatchObject({
      subnetMin: base + 4n,
      subnetMax: base + 60n,
    });
  });

  it('counts each node subnet once, and none if its bounds are reversed', async () => {
    await fc.assert(
      fc.property(ranges, (range) => {
        expect(countAllocatableSubnets(range)).toBe(BigInt(listNodeSubnets(range).length));
      }),
    );
  });

  it("includes a BIG-IP's subnet exactly if they share an address", async () => {
    await fc.assert(
      fc.property(ranges, subnets, (range, subnet) => {
        const isShared = listNodeSubnets(range).some((node) => sharesAddress(node, subnet));
        expect(isBigipSubnetInRange(subnet, range)).toBe(isShared);
      }),
      { numRuns: 500 },
    );
  });

  it('includes no subnet of the other address family', () => {
    const everything: Subnet = { family: family === 4 ? 6 : 4, base: 0n, length: 0 };
    const range = getDefaultAllocationRange(network, subnetLen);
    expect(isBigipSubnetInRange(everything, range)).toBe(false);
  });

  it('has one gap for each run of node subnets that no BIG-IP uses', async () => {
    await fc.assert(
      fc.property(ranges, fc.array(subnets, { maxLength: 4 }), (range, bigipSubnets) => {
        const freeBases = listNodeSubnets(range).filter(
          (node) => !bigipSubnets.some((subnet) => sharesAddress(node, subnet)),
        );
        const starts = freeBases.filter((node) => !freeBases.includes(node - 4n));
        const ends = freeBases.filter((node) => !freeBases.includes(node + 4n));
        expect(findRangeGaps(bigipSubnets, range)).toEqual(
          starts.map((subnetMin, index) => ({ subnetMin, subnetMax: ends[index] })),
        );
      }),
      { numRuns: 500 },
    );
  });
});
