import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  countFreeSubnets,
  keepsSubnetOnRestart,
  overlapsAllocationRange,
} from '../../../../src/core/flannel/allocation.ts';
import type { AllocationRange } from '../../../../src/core/flannel/network-config.ts';
import { filterNodeLeases } from '../../../../src/core/leases/bigip-lease.ts';
import {
  formatSubnet,
  rangesOverlap,
  type Subnet,
  subnetRange,
} from '../../../../src/util/net/address.ts';
import { subnetOf } from '../../addresses.ts';
import {
  buildSite,
  buildSnapshot,
  DUAL_NETWORK,
  NETWORK,
  node,
  RESERVATION,
  reservation,
} from '../../snapshots.ts';

const network: Subnet = { family: 4, base: 10n << 24n, length: 20 };

/** Up to 64 subnets of /26 in 10.0.0.0/20. */
const ranges = fc.tuple(fc.integer({ min: 0, max: 63 }), fc.integer({ min: 0, max: 63 })).map(
  ([min, max]): AllocationRange => ({
    family: 4,
    network,
    subnetLen: 26,
    subnetMin: network.base + BigInt(min) * 64n,
    subnetMax: network.base + BigInt(max) * 64n,
  }),
);

const leases = fc.array(
  fc
    .record({
      base: fc.integer({ min: -512, max: 5000 }),
      length: fc.integer({ min: 21, max: 30 }),
    })
    .map(({ base, length }): Subnet => ({ family: 4, base: network.base + BigInt(base), length })),
  { maxLength: 12 },
);

function blocksOf(range: AllocationRange) {
  const count = Math.max(0, Number((range.subnetMax - range.subnetMin) / 64n) + 1);
  return Array.from({ length: count }, (_, i) => {
    const first = range.subnetMin + BigInt(i) * 64n;
    return { first, last: first + 63n };
  });
}

describe('the allocation range', () => {
  it('has the same number of free subnets as a brute-force count', async () => {
    await fc.assert(
      fc.property(ranges, leases, (range, subnets) => {
        const blocks = blocksOf(range);
        const free = blocks.filter(
          (block) => !subnets.some((subnet) => rangesOverlap(subnetRange(subnet), block)),
        );
        expect(countFreeSubnets(range, subnets)).toEqual({
          free: BigInt(free.length),
          total: BigInt(blocks.length),
        });
      }),
      { numRuns: 1000 },
    );
  });

  it('overlaps a subnet exactly when one of its blocks does', async () => {
    await fc.assert(
      fc.property(ranges, leases, (range, subnets) => {
        const blocks = blocksOf(range);
        expect(subnets.map((subnet) => overlapsAllocationRange(subnet, range))).toEqual(
          subnets.map((subnet) =>
            blocks.some((block) => rangesOverlap(subnetRange(subnet), block)),
          ),
        );
      }),
    );
  });

  it('never overlaps a subnet of the other address family', async () => {
    await fc.assert(
      fc.property(ranges, subnetOf(6, { min: 0, max: 127 }), (range, subnet) => {
        expect(overlapsAllocationRange(subnet, range)).toBe(false);
      }),
    );
  });
});

describe('a node whose flanneld restarts', () => {
  const { config } = buildSite().network;
  const dual = buildSite({ network: DUAL_NETWORK, bigips: [] }).network.config;

  it.each([
    ['10.244.10.0-24', true],
    ['10.244.99.0-24', true],
    ['10.244.9.0-24', false],
    ['10.244.100.0-24', false],
    ['10.244.50.0-25', false],
    ['10.244.50.0-23', false],
    ['bigip', false],
  ])('keeps %s: %s', (name, keeps) => {
    const [lease] = buildSnapshot({ leases: [node(50, {}, name)] }).leases;
    expect(lease && keepsSubnetOnRestart(lease, config)).toBe(keeps);
  });

  it.each([
    ['10.244.50.0-24&fd00:10:244:32::-64', true],
    ['10.244.50.0-24&fd00:10:244:64::-64', false],
    ['10.244.50.0-24&fd00:10:244:32::-65', false],
    ['10.244.50.0-24', false],
    ['10.244.100.0-24&fd00:10:244:32::-64', false],
  ])('keeps %s in a dual-stack network: %s', (name, keeps) => {
    const [lease] = buildSnapshot({ config: DUAL_NETWORK, leases: [node(50, {}, name)] }).leases;
    expect(lease && keepsSubnetOnRestart(lease, dual)).toBe(keeps);
  });
});

describe('node leases', () => {
  it('are the leases that have a TTL', () => {
    const { leases } = buildSnapshot({
      config: NETWORK,
      leases: [node(20), reservation('10.244.100.0-24', RESERVATION), node(30)],
    });
    expect(
      filterNodeLeases(leases, []).flatMap(({ subnets }) => subnets.map(formatSubnet)),
    ).toEqual(['10.244.20.0/24', '10.244.30.0/24']);
  });
});
