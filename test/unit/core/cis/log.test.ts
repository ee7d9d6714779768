import { expect, test } from 'vitest';
import { mentionsResource, selectErrorLines } from '../../../../src/core/cis/log.ts';

test('keeps the last of repeated errors, masks secrets, and drops other levels', () => {
  const log = [
    '10:00 [ERROR] [Request: 1] failed',
    '10:01 [ERROR] password=hunter22',
    '10:02 [DEBUG] body [ERROR] key',
    '10:03 [ERROR] [Request: 2] failed',
  ];
  expect(selectErrorLines(log.join('\n'))).toEqual([
    '[ERROR] password=********',
    '[ERROR] [Request: 2] failed',
  ]);
});

test('limits the number and length of lines', () => {
  const log = Array.from({ length: 50 }, (_, index) => `[ERROR] ${index} ${'x '.repeat(999)}`);
  expect(selectErrorLines(log.join('\n')).map(({ length }) => length)).toEqual(Array(10).fill(400));
});

test.each([
  ['for ingress front,', true],
  ['ingress shop/front: bad', true],
  ['ingress other/front', false],
  ['in namespace other for ingress front', false],
  ['ingress front-2', false],
  ['Service shop/front', false],
])('decides whether "%s" names the Ingress shop/front', (line, expected) => {
  expect(
    mentionsResource(line, { kind: 'Ingress', name: 'shop/front', hasF5Sign: true, rules: [] }),
  ).toBe(expected);
});
