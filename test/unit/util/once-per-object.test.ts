import { expect, it, vi } from 'vitest';
import { oncePerObject, oncePerObjectAndSettings } from '../../../src/util/once-per-object.ts';

it('computes once for each object, even if the result is null', () => {
  const compute = vi.fn((items: number[]) => items[0] ?? null);
  const findFirst = oncePerObject(compute);
  const empty: number[] = [];

  expect([findFirst(empty), findFirst(empty), findFirst([7])]).toEqual([null, null, 7]);
  expect(compute).toHaveBeenCalledTimes(2);
});

it('computes once for each object and each value of the settings', () => {
  const compute = vi.fn((items: number[], { factor }: { factor: number }) =>
    items.map((item) => item * factor),
  );
  const scale = oncePerObjectAndSettings(compute);
  const items = [1, 2];
  const doubled = scale(items, { factor: 2 });

  expect(scale(items, { factor: 3 })).toEqual([3, 6]);
  expect(scale(items, { factor: 2 })).toBe(doubled);
  expect(scale([1, 2], { factor: 2 })).not.toBe(doubled);
  expect(compute).toHaveBeenCalledTimes(3);
});
