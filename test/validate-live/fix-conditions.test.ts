// Checks `validate --live --fix` on random clusters, against plain arithmetic on the subnets' third octets.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { configOf, createWorkspace, type Range, readRange, subnetOf } from './cluster.ts';

const octet = fc.integer({ min: 1, max: 24 });
const range = fc.tuple(octet, octet).map(([a, b]): Range => [Math.min(a, b), Math.max(a, b)]);
const octets = (maxLength: number, minLength = 0) =>
  fc.uniqueArray(octet, { minLength, maxLength });
const mostly = <T>(usual: fc.Arbitrary<T>, rare: T) =>
  fc.oneof({ arbitrary: usual, weight: 9 }, { arbitrary: fc.constant(rare), weight: 1 });

const cluster = fc.record({
  nodes: mostly(octets(4, 1), []),
  otherReservations: octets(1),
  bigips: mostly(octets(2, 1), []),
  leasedBigipCount: fc.nat(2),
  fileRange: range,
  etcdRange: range,
  isIgnored: fc.boolean(),
});

const isIn = ([min, max]: Range, subnet: number) => subnet >= min && subnet <= max;

/** Returns the widest range around the nodes that stays within the given bounds, and stops before each barrier. */
function growAround([first, last]: Range, bounds: number[], barriers: number[]): Range {
  const lowest = barriers.filter((subnet) => subnet < first).map((subnet) => subnet + 1);
  const highest = barriers.filter((subnet) => subnet > last).map((subnet) => subnet - 1);
  return [
    Math.max(Math.min(first, ...bounds), ...lowest),
    Math.min(Math.max(last, ...bounds), ...highest),
  ];
}

/** The range has run full below the BIG-IP, which random clusters rarely do. */
const FULL_RANGE = {
  nodes: [1, 2],
  otherReservations: [],
  bigips: [3],
  leasedBigipCount: 1,
  fileRange: [2, 20] as Range,
  etcdRange: [1, 2] as Range,
};

it('writes a range only if nothing is guessed, and changes nothing in a second run', async () => {
  const outcomes = { written: 0, withheld: 0, passed: 0 };

  const property = fc.property(cluster, async (world) => {
    const { nodes, bigips, fileRange, etcdRange } = world;
    const reserved = [
      ...world.otherReservations,
      ...bigips.slice(0, world.leasedBigipCount),
    ].filter((subnet) => !nodes.includes(subnet));
    const others = reserved.filter((subnet) => !bigips.includes(subnet));
    const workspace = createWorkspace({
      nodes,
      reserved,
      config: configOf(etcdRange),
      file: configOf(fileRange),
    });
    const flags = [
      ...bigips.map((subnet) => `--bigip-subnet ${subnetOf(subnet)}`),
      world.isIgnored ? '--ignore range-includes-bigip --fix' : '--fix',
    ].join(' ');

    const { code, text } = await workspace.validate(flags);
    const fixedFile = workspace.readFile();
    const fixedRange = readRange(fixedFile);
    const isWritten = !workspace.isFileUnchanged();

    const nodeSpan: Range = [Math.min(...nodes), Math.max(...nodes)];
    const narrowed = growAround(nodeSpan, [...fileRange], bigips);
    const [min, max] = growAround(narrowed, [...etcdRange], [...bigips, ...others]);
    const leased = new Set([...nodes, ...reserved].filter((subnet) => isIn([min, max], subnet)));
    const acceptsWiderRange = world.isIgnored && nodes.length > 0 && leased.size === max - min + 1;
    const mayBeIncluded = (bigip: number) =>
      isIn(nodeSpan, bigip) || (acceptsWiderRange && isIn(fileRange, bigip));
    const isSafe =
      nodes.every((node) => isIn(fixedRange, node) && !bigips.includes(node)) &&
      bigips.every(
        (bigip) => !isIn(fixedRange, bigip) || (reserved.includes(bigip) && mayBeIncluded(bigip)),
      );
    expect(code).toBe(isSafe ? 0 : 3);

    const canKnowEverything =
      bigips.length > 0 &&
      nodes.length > 0 &&
      bigips.every((bigip) => reserved.includes(bigip) || !isIn(nodeSpan, bigip));
    if (isWritten) {
      expect(canKnowEverything && isSafe).toBe(true);
      const keptLeases = others.filter((lease) => isIn(fileRange, lease) || isIn(etcdRange, lease));
      expect(keptLeases.filter((lease) => !isIn(fixedRange, lease))).toEqual([]);
    } else if (!isSafe) {
      expect(canKnowEverything && others.length === 0).toBe(false);
      expect(text).toMatch(/--fix does not write|No range is suggested|flannel-bigip add/);
    }

    expect((await workspace.validate(flags)).code).toBe(code);
    expect(workspace.readFile()).toBe(fixedFile);
    expect(workspace.isEtcdUnchanged()).toBe(true);
    outcomes.written += Number(isWritten);
    outcomes.passed += Number(isSafe && !isWritten);
    outcomes.withheld += Number(!isSafe);
  });

  await fc.assert(property, {
    numRuns: 300,
    examples: [[{ ...FULL_RANGE, isIgnored: true }], [{ ...FULL_RANGE, isIgnored: false }]],
  });
  expect(Math.min(...Object.values(outcomes))).toBeGreaterThan(5);
});
