import { expect, it } from 'vitest';
import { parseAge, parseDuration } from '../../../../src/io/command-line/duration.ts';

const DAY_MS = 86_400_000;

it.each([
  ['300ms', 300],
  ['90s', 90_000],
  ['10m', 600_000],
  ['1.5h', 5_400_000],
  ['99999d', 99_999 * DAY_MS],
  ['4w', 28 * DAY_MS],
])('--prune-after and --older-than both accept %s', (text, milliseconds) => {
  expect(parseAge(text, 'prune-after', 's')).toBe(milliseconds);
  expect(parseAge(text, 'older-than', 'd')).toBe(milliseconds);
});

it('a bare number has the default unit of its flag', () => {
  expect(parseAge('30', 'prune-after', 's')).toBe(30_000);
  expect(parseAge('30', 'older-than', 'd')).toBe(30 * DAY_MS);
  expect(parseDuration('30', 'timeout')).toBe(30_000);
});

it.each(['', '-1d', '1y', '1h30m', '1M'])('%j is not an age', (text) => {
  expect(() => parseAge(text, 'older-than', 'd')).toThrow('is not a valid age');
});

it('a value that is too long is rejected with the limit', () => {
  const withFix = (fix: string) => expect.objectContaining({ fix });
  expect(() => parseDuration('4w', 'timeout')).toThrow(withFix('Use at most 596h.'));
  expect(() => parseAge('99999w', 'older-than', 'd')).toThrow(withFix('Use at most 100000d.'));
});
