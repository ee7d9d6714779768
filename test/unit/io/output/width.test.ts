import * as fc from 'fast-check';
import stringWidth from 'fast-string-width';
import { describe, expect, it } from 'vitest';
import {
  chooseEllipsis,
  displayWidth,
  splitGraphemes,
  truncateToWidth,
} from '../../../../src/io/output/terminal/width.ts';

const FAMILY = '👨‍👩‍👧';
/** What cutters tear or count wrongly, among plain letters. */
const PIECES = [
  ...'、（）：；「」…–𠮷野家αжa ',
  FAMILY,
  'e\u0301',
  '🇨🇳',
  '\u001b[31m',
  '\u001b[39m',
];

describe('the display width', () => {
  it.each([
    ['ASCII', 'abc', 3],
    ['wide letters', '上海（浦东）', 12],
    ['one letter of several code points', `${FAMILY}e\u0301`, 3],
    ['a colour', '\u001b[31mabc\u001b[39m', 3],
  ])('of %s', (_, text, columns) => {
    expect(displayWidth(text)).toBe(columns);
  });
});

describe('truncating a text', () => {
  it.each([
    [11, '上海（浦东）机房（一号', '上海（浦东…'],
    [6, '𠮷野家𠮷野家', '𠮷野…'],
    [4, '𠮷野家𠮷野家', '𠮷…'],
    [5, 'αβγδεζ', 'αβγδ…'],
    [4, `${FAMILY}${FAMILY}${FAMILY}`, `${FAMILY}…`],
    [3, 'e\u0301e\u0301e\u0301e\u0301', 'e\u0301e\u0301…'],
    [3, 'abc', 'abc'],
    [3, '\u001b[31mabcd\u001b[39m', '\u001b[31mab…'],
    [1, 'abc', '…'],
    [0, 'abc', ''],
  ])('%i: %s', (limit, text, shown) => {
    expect(truncateToWidth(limit, text, '…')).toBe(shown);
  });

  it('never exceeds the width or splits a grapheme', async () => {
    const texts = fc.array(fc.constantFrom(...PIECES)).map((pieces) => pieces.join(''));
    await fc.assert(
      fc.property(texts, fc.nat(30), fc.constantFrom('…', '...'), (text, limit, ellipsis) => {
        const cut = truncateToWidth(limit, text, ellipsis);
        expect(stringWidth(cut)).toBeLessThanOrEqual(limit);
        const isCut = stringWidth(text) > limit && limit >= ellipsis.length;
        const remaining = isCut ? splitGraphemes(cut.slice(0, -ellipsis.length)) : [];
        expect(remaining).toEqual(splitGraphemes(text).slice(0, remaining.length));
        if (stringWidth(text) <= limit) expect(cut).toBe(text);
      }),
    );
  });

  it('never exceeds the width, for any text', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), fc.nat(30), (text, limit) => {
        expect(stringWidth(truncateToWidth(limit, text, '…'))).toBeLessThanOrEqual(limit);
      }),
    );
  });

  it.each([
    [true, '…'],
    [false, '...'],
  ])('with Unicode support %s, uses the ellipsis %s', (unicode, ellipsis) => {
    expect(chooseEllipsis({ unicode })).toBe(ellipsis);
  });
});
