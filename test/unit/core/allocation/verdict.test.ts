import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatRangeBounds } from '../../../../src/core/allocation/capacity.ts';
import {
  assessAllocationRange,
  listReservations,
} from '../../../../src/core/allocation/verdict.ts';
import type { Lease } from '../../../../src/core/flannel/lease.ts';
import type { AllocationRange } from '../../../../src/core/flannel/network-config.ts';
import type { Subnet } from '../../../../src/util/net/address.ts';

const NETWORK: Subnet = { family: 4, base: 0x0a_f4_00_00n, length: 16 };

const subnetAt = (thirdOctet: number): Subnet => ({
  family: 4,
  base: NETWORK.base + BigInt(thirdOctet * 256),
  length: 24,
});

const rangeFrom = (min: number, max: number): AllocationRange => ({
  family: 4,
  network: NETWORK,
  subnetLen: 24,
  subnetMin: subnetAt(min).base,
  subnetMax: subnetAt(max).base,
});

const leaseOf =
  (holder: Lease['holder']) =>
  (thirdOctet: number): Lease => ({
    name: String(thirdOctet),
    object: String(thirdOctet),
    subnets: [subnetAt(thirdOctet)],
    value: 'not needed',
    holder,
    addresses: [],
  });
const node = leaseOf('node');
const reservation = leaseOf('reservation');

function assess(bigips: number[], leases: Lease[] | null, range = rangeFrom(1, 255)): string {
  const verdict = assessAllocationRange(range, bigips.map(subnetAt), leases);
  return verdict.kind === 'can-narrow' ? formatRangeBounds(verdict.narrowedRange) : verdict.kind;
}

describe('the verdict on an allocation range', () => {
  it.each<[string, number[], Lease[] | null, string]>([
    ['the leases are unknown', [70], null, '10.244.1.0 to 10.244.69.0'],
    ['all nodes are above the BIG-IP', [70], [node(80), node(90)], '10.244.71.0 to 10.244.255.0'],
    ['all nodes are between two BIG-IPs', [70, 100], [node(80)], '10.244.71.0 to 10.244.99.0'],
    [
      'only a lease without TTL is above it',
      [70],
      [reservation(80)],
      '10.244.71.0 to 10.244.255.0',
    ],
    [
      'a lease without TTL is opposite the nodes',
      [70],
      [node(20), reservation(80)],
      '10.244.1.0 to 10.244.69.0',
    ],
    ['nodes are on both sides', [70], [node(69), node(71)], 'between-nodes'],
    ['a node has the subnet', [70], [node(70)], 'held-by-node'],
  ])('if %s', (_, bigips, leases, expected) => {
    expect(assess(bigips, leases)).toBe(expected);
  });

  it('ignores a node that is already outside the range', () => {
    expect(assess([70], [node(20), node(200)], rangeFrom(1, 100))).toBe(
      '10.244.1.0 to 10.244.69.0',
    );
  });

  it('tells a range that ends below the subnet from one that has nothing else', () => {
    expect(assess([70], [node(20)], rangeFrom(1, 69))).toBe('excluded');
    expect(assess([70], [], rangeFrom(70, 70))).toBe('no-room');
  });

  it('names the included subnets that have no lease', () => {
    const leases = [node(20), reservation(70), node(90)];
    expect(assessAllocationRange(rangeFrom(1, 99), [70, 71, 100].map(subnetAt), leases)).toEqual({
      kind: 'between-nodes',
      includedSubnets: [subnetAt(70), subnetAt(71)],
      unleasedSubnets: [subnetAt(71)],
    });
  });

  it('offers a range exactly if one has all nodes and no BIG-IP', async () => {
    const octets = fc.uniqueArray(fc.integer({ min: 1, max: 255 }), { minLength: 1, maxLength: 4 });
    const property = fc.property(octets, octets, (bigips, nodes) => {
      const verdict = assessAllocationRange(
        rangeFrom(1, 255),
        bigips.map(subnetAt),
        nodes.map(node),
      );
      const isEnclosed = (octet: number) =>
        octet >= Math.min(...nodes) && octet <= Math.max(...nodes);
      expect(verdict.kind === 'can-narrow').toBe(!bigips.some(isEnclosed));
      if (verdict.kind !== 'can-narrow') return;

      const { subnetMin, subnetMax } = verdict.narrowedRange;
      const isIncluded = (octet: number) =>
        subnetAt(octet).base >= subnetMin && subnetAt(octet).base <= subnetMax;
      expect(nodes.filter(isIncluded)).toEqual(nodes);
      expect(bigips.filter(isIncluded)).toEqual([]);
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});

it('lists only the leases without TTL that a wider range newly includes', () => {
  const leases = [reservation(50), node(110), reservation(120), reservation(200)];
  const ranges = { inside: rangeFrom(1, 150), outside: rangeFrom(1, 99) };
  expect(listReservations(leases, ranges)).toEqual([reservation(120)]);
});
