import { expect, it } from 'vitest';
import { checkJsonData } from '../../../src/util/input-limits.ts';
import { JsonStreamCheck } from '../../../src/util/json-stream-limits.ts';

const repeat = (count: number, item: (index: number) => string) =>
  `[${Array.from({ length: count }, (_, index) => item(index)).join()}]`;

it.each([
  ['the deepest allowed nesting', () => '['.repeat(72), false],
  ['deeper nesting', () => '['.repeat(73), true],
  ['brackets in a string', () => JSON.stringify([`"${'['.repeat(99)}`]), false],
  ['brackets after an escaped backslash', () => `["\\\\",${'['.repeat(99)}`, true],
  ['the most values allowed', () => repeat(1_000_000, () => '[]'), false],
  ['more values', () => repeat(1_000_001, () => '[]'), true],
  ['many objects with the same keys', () => repeat(260_000, (index) => `{"k":"${index}"}`), false],
  ['many objects with different keys', () => repeat(260_000, (index) => `{"${index}":0}`), true],
])('judges %s in chunks as it does the whole text', (_, build, isRejected) => {
  const text = build();
  const bytes = Buffer.from(text);
  const check = new JsonStreamCheck();
  const chunkSize = Math.ceil(bytes.length / 1_000);
  for (let offset = 0; offset < bytes.length; offset += chunkSize)
    check.add(bytes.subarray(offset, offset + chunkSize));

  expect(check.findExcess()).toBe(checkJsonData(text));
  expect(check.findExcess() !== null).toBe(isRejected);
});
