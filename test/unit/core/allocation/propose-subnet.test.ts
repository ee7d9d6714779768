import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { proposeAllocationRange } from '../../../../src/core/allocation/narrow-range.ts';
import {
  proposeBigipSubnet,
  proposeSelfIP,
} from '../../../../src/core/allocation/propose-subnet.ts';
import { overlapsAllocationRange } from '../../../../src/core/flannel/allocation.ts';
import {
  type AllocationRange,
  rangeAddresses,
} from '../../../../src/core/flannel/network-config.ts';
import {
  formatAddress,
  formatSubnet,
  parseAddress,
  parseSubnet,
  rangesOverlap,
  type Subnet,
  subnetContains,
  subnetRange,
} from '../../../../src/util/net/address.ts';

/** 64 blocks of /26 in 10.0.0.0/20. */
const NETWORK: Subnet = { family: 4, base: 10n << 24n, length: 20 };
const SIZE = 64n;
const BLOCKS = 64;

function blockAt(n: number, length = 26): Subnet {
  return { family: 4, base: NETWORK.base + BigInt(n) * SIZE, length };
}

function rangeFrom(min: number, max: number): AllocationRange {
  const [subnetMin, subnetMax] = [blockAt(min).base, blockAt(max).base];
  return { family: 4, network: NETWORK, subnetLen: 26, subnetMin, subnetMax };
}

const block = fc.integer({ min: 1, max: BLOCKS - 1 });
const ranges = fc.tuple(block, block).map(([a, b]) => rangeFrom(Math.min(a, b), Math.max(a, b)));
const nodes = fc.uniqueArray(block, { maxLength: 12 }).map((list) => list.map((n) => blockAt(n)));
/** Subnets of any length, as hand-written reservations have them. */
const reservations = fc.array(
  fc.tuple(block, fc.integer({ min: 23, max: 28 })).map(([n, length]) => {
    const { first } = subnetRange(blockAt(n, length));
    return { family: 4, base: first, length } as Subnet;
  }),
  { maxLength: 6 },
);

function overlap(a: Subnet, b: Subnet): boolean {
  return rangesOverlap(subnetRange(a), subnetRange(b));
}

describe('the proposed subnet', () => {
  it('is inside the pod network, is not its first subnet, and overlaps no used subnet', async () => {
    await fc.assert(
      fc.property(ranges, nodes, reservations, (range, nodeSubnets, reserved) => {
        const taken = [...nodeSubnets, ...reserved];
        const subnet = proposeBigipSubnet(range, taken, nodeSubnets);
        if (subnet === null) return;
        expect(subnetContains(NETWORK, subnet)).toBe(true);
        expect(subnet.base).toBeGreaterThan(NETWORK.base);
        expect(taken.filter((takenSubnet) => overlap(takenSubnet, subnet))).toEqual([]);
      }),
      { numRuns: 1000 },
    );
  });

  it('is the highest free one above the range, if there is one', async () => {
    await fc.assert(
      fc.property(ranges, nodes, reservations, (range, nodeSubnets, reserved) => {
        const taken = [...nodeSubnets, ...reserved];
        const free = Array.from({ length: BLOCKS }, (_, n) => blockAt(n))
          .filter((block) => block.base > range.subnetMax && block.base > NETWORK.base)
          .filter((block) => !taken.some((other) => overlap(other, block)));
        const subnet = proposeBigipSubnet(range, taken, nodeSubnets);
        if (free.length > 0) expect(subnet).toEqual(free.at(-1));
        if (subnet !== null && free.length > 0)
          expect(overlapsAllocationRange(subnet, range)).toBe(false);
      }),
      { numRuns: 1000 },
    );
  });

  it('is null only if every subnet is in use', async () => {
    await fc.assert(
      fc.property(ranges, nodes, reservations, (range, nodeSubnets, reserved) => {
        const taken = [...nodeSubnets, ...reserved];
        const free = Array.from({ length: BLOCKS - 1 }, (_, n) => blockAt(n + 1)).filter(
          (block) => !taken.some((other) => overlap(other, block)),
        );
        expect(proposeBigipSubnet(range, taken, nodeSubnets) === null).toBe(free.length === 0);
      }),
    );
    const allBlocks = Array.from({ length: BLOCKS - 1 }, (_, n) => blockAt(n + 1));
    expect(proposeBigipSubnet(rangeFrom(1, BLOCKS - 1), allBlocks, [])).toBe(null);
  });

  it.each<[string, number[], number]>([
    ['the last one without nodes', [], 63],
    ['above all nodes', [5, 40], 63],
    ['below all nodes where the last one is held', [63, 20], 19],
    ['between them where both ends are held', [1, 63], 62],
  ])('for a range that covers the whole network is %s', (_, nodeSubnets, expected) => {
    const subnets = nodeSubnets.map((n) => blockAt(n));
    const subnet = proposeBigipSubnet(rangeFrom(1, 63), subnets, subnets);

    expect(subnet && formatSubnet(subnet)).toBe(formatSubnet(blockAt(expected)));
  });
});

describe('the proposed range', () => {
  it('excludes every BIG-IP, includes every node, and is within the original range', async () => {
    await fc.assert(
      fc.property(ranges, reservations, nodes, (range, bigips, nodeSubnets) => {
        const proposed = proposeAllocationRange(range, bigips, nodeSubnets);
        if (proposed === null) return;
        const next = { ...range, ...proposed };
        const addressRange = rangeAddresses(range);
        const part = rangeAddresses(next);
        expect(bigips.filter((bigip) => overlapsAllocationRange(bigip, next))).toEqual([]);
        const subnetsInRange = nodeSubnets.filter((lease) => overlapsAllocationRange(lease, range));
        expect(subnetsInRange.filter((lease) => !overlapsAllocationRange(lease, next))).toEqual([]);
        expect(part.first >= addressRange.first).toBe(true);
        expect(part.last <= addressRange.last).toBe(true);
        expect(next.subnetMin % SIZE).toBe(0n);
      }),
      { numRuns: 1000 },
    );
  });

  it('is null only if no suitable range exists', async () => {
    await fc.assert(
      fc.property(ranges, reservations, nodes, (range, bigips, nodeSubnets) => {
        const subnetsInRange = nodeSubnets.filter((lease) => overlapsAllocationRange(lease, range));
        const [first, last] = [range.subnetMin, range.subnetMax];
        const bases = subnetsInRange.map((lease) => lease.base).sort((a, b) => Number(a - b));
        // The narrowest range that keeps all nodes, or any single block where there is none.
        const candidates =
          bases.length > 0
            ? [{ ...range, subnetMin: bases[0] ?? first, subnetMax: bases.at(-1) ?? last }]
            : Array.from({ length: Number((last - first) / SIZE) + 1 }, (_, i) => {
                const base = first + BigInt(i) * SIZE;
                return { ...range, subnetMin: base, subnetMax: base };
              });
        const possible = candidates.some(
          (block) => !bigips.some((bigip) => overlapsAllocationRange(bigip, block)),
        );
        expect(proposeAllocationRange(range, bigips, nodeSubnets) !== null).toBe(possible);
      }),
      { numRuns: 1000 },
    );
  });
});

describe('the proposed self IP', () => {
  const address = (text: string) => {
    const parsed = parseAddress(text);
    if (parsed === null) throw new Error(text);
    return parsed;
  };
  const subnetOf = (text: string) => {
    const parsed = parseSubnet(text);
    if (parsed === null) throw new Error(text);
    return parsed;
  };

  it.each<[string, [string, string] | null, string | null]>([
    ['10.244.100.0/24', null, '10.244.100.1'],
    ['10.244.101.0/24', ['10.244.100.0/24', '10.244.100.10'], '10.244.101.10'],
    ['10.244.101.0/29', ['10.244.100.0/24', '10.244.100.10'], '10.244.101.1'],
    ['10.244.101.0/28', ['10.244.100.0/24', '10.244.100.15'], '10.244.101.1'],
    ['10.244.101.0/30', null, '10.244.101.1'],
    ['10.244.101.0/31', null, null],
    ['10.244.101.0/32', null, null],
    ['fd00:10:244:65::/64', ['fd00:10:244:64::/64', 'fd00:10:244:64::a'], 'fd00:10:244:65::a'],
    ['fd00:10:244:65::/127', null, 'fd00:10:244:65::1'],
  ])('of %s after %j is %s', (subnet, previous, expected) => {
    const previousBigip = previous && {
      subnet: subnetOf(previous[0]),
      selfIP: address(previous[1]),
    };
    const proposed = proposeSelfIP(subnetOf(subnet), previousBigip);

    expect(proposed && formatAddress(proposed.family, proposed.value)).toBe(expected);
  });
});
