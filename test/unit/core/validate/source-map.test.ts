import { expect, it } from 'vitest';
import { createScalarExcerpt } from '../../../../src/core/validate/source-map.ts';

it.each([
  ['\\x4A', 'J'],
  ['\\u00e9', 'é'],
  ['\\u00e9abcd', 'éabcd'],
  ['\\U0001F600', '😀'],
  ['\\U000000e9', 'é'],
])('maps a position after the escape %s to the source', (escaped, decoded) => {
  const source = `"${escaped} word"`;
  const value = `${decoded} word`;
  const excerpt = createScalarExcerpt(value, { start: 0, end: source.length }, source);

  const { start, end } = excerpt.span({ start: value.indexOf('word'), end: value.length });

  expect(source.slice(start, end)).toBe('word');
});
