// Checks `validate --live --fix` on random clusters, against plain arithmetic on the subnets' third octets.
import fc from 'fast-check';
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

it('writes a range only if nothing is guessed, and changes nothing in a second run', async () => {
  const outcomes = { written: 0, withheld: 0, passed: 0 };

  const property = fc.asyncProperty(cluster, async (world) => {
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
    const isSafe =
      nodes.every((node) => isIn(fixedRange, node) && !bigips.includes(node)) &&
      bigips.every(
        (bigip) => !isIn(fixedRange, bigip) || (reserved.includes(bigip) && isIn(nodeSpan, bigip)),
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

  await fc.assert(property, { numRuns: 300 });
  expect(Math.min(...Object.values(outcomes))).toBeGreaterThan(5);
});
