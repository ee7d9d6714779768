import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MAX_NESTING_DEPTH } from '../../../../src/util/syntax/ast.ts';
import { parseJsonText } from '../../../../src/util/syntax/json.ts';
import { marked } from '../../marked.ts';

function problemsOf(text: string) {
  const parsed = parseJsonText(text);
  return parsed.ok ? [] : parsed.problems;
}

describe('JSON text', () => {
  it('records the position and spelling of each key and value', () => {
    const text = '{ "a" : 1.0,\r\n "b":[true] }';
    expect(parseJsonText(text)).toEqual({
      ok: true,
      root: {
        kind: 'object',
        span: { start: 0, end: 27 },
        raw: '{"a":1.0,"b":[true]}',
        entries: [
          {
            key: 'a',
            keySpan: { start: 2, end: 5 },
            value: { kind: 'number', value: 1, span: { start: 8, end: 11 }, raw: '1.0' },
          },
          {
            key: 'b',
            keySpan: { start: 15, end: 18 },
            value: {
              kind: 'array',
              span: { start: 19, end: 25 },
              raw: '[true]',
              items: [{ kind: 'boolean', value: true, span: { start: 20, end: 24 }, raw: 'true' }],
            },
          },
        ],
      },
    });
  });

  it('preserves duplicate keys and __proto__', () => {
    const parsed = parseJsonText('{"__proto__":1,"a":2,"a":3}');
    const entries = parsed.ok && parsed.root.kind === 'object' ? parsed.root.entries : [];
    expect(entries.map(({ key, value }) => [key, value.raw])).toEqual([
      ['__proto__', '1'],
      ['a', '2'],
      ['a', '3'],
    ]);
  });

  it.each([
    ['{"a":1,«}', 'JSON does not allow a trailing comma before "}".', 'Remove the comma.'],
    ['[1,\n «]', 'JSON does not allow a trailing comma before "]".', 'Remove the comma.'],
    [
      '«\ufeff{}',
      'The file starts with a byte order mark (BOM), which flannel does not accept.',
      'Save the file as UTF-8 without a BOM.',
    ],
    [
      '{"a":«\u00a01}',
      'JSON does not allow a no-break space (U+00A0) here.',
      'Replace the character with a regular space.',
    ],
    ['{«“:1}', 'Unexpected "“".', 'Use straight double quotes (").'],
  ])('%j is rejected with a fix', (text, message, fix) => {
    const { text: plain, offset } = marked(text);
    expect(problemsOf(plain)).toEqual([{ span: { start: offset, end: offset + 1 }, message, fix }]);
  });

  it.each([
    ['{"a" «1}', '1'],
    ['{«a:1}', 'a'],
    ["{«'a':1}", "'a'"],
    ['{"a":0«1}', '1'],
    ['{"a":«+1}', '+1'],
    ['{"a":«1.}', '1.'],
    ['{"a":«tru}', 'tru'],
    ['{"a":«NaN}', 'NaN'],
    ['{"a":1}«}', '}'],
    ['{"a":1} «{"b":2}', '{'],
    ['{"a":1,«,"b":2}', ','],
    ['{"a":[1«}', '}'],
  ])('%j is rejected at the offending token', (text, found) => {
    const { text: plain, offset } = marked(text);
    const span = { start: offset, end: offset + found.length };
    const message = `Unexpected ${JSON.stringify(found)}.`;
    expect(problemsOf(plain)).toEqual([{ span, message }]);
  });

  it.each([
    ['// comment', 'JSON does not allow comments.'],
    ['"x', 'A closing quote is missing on this line.'],
    ['"\\x"', 'This string has an invalid escape sequence.'],
    ['"\\u12g4"', 'This string has an invalid escape sequence.'],
    ['"a\tb"', 'This string has an unescaped control character.'],
  ])('%j is rejected with a specific message', (token, message) => {
    const span = { start: 5, end: 5 + token.length };
    expect(problemsOf(`{"a":${token}\n}`)).toEqual([{ span, message }]);
  });

  it.each(['{', '{"a"', '{"a":', '{"a":1', '{"a":1,'])('%s ends too early', (text) => {
    const end = { start: text.length, end: text.length };
    expect(problemsOf(text)).toEqual([{ span: end, message: 'The document ends unexpectedly.' }]);
  });

  it('is rejected exactly when JSON.parse rejects it', async () => {
    const scrap = fc.constantFrom(
      ...'{}[],:"\\u0e1.-+ \ntruefalsnx/*\t\u0001\u00a0\u2028'.split(''),
    );
    const changed = fc
      .tuple(fc.json(), fc.nat(), fc.nat(3), fc.array(scrap, { maxLength: 3 }))
      .map(([json, at, removed, added]) => {
        const where = at % (json.length + 1);
        return json.slice(0, where) + added.join('') + json.slice(where + removed);
      });
    const isJson = (text: string) => {
      try {
        JSON.parse(text);
        return true;
      } catch {
        return false;
      }
    };
    await fc.assert(
      fc.property(changed, (text) => parseJsonText(text).ok === isJson(text)),
      { numRuns: 1_000 },
    );
  });

  it.each(['', ' \n\t'])('%j is empty', (text) => {
    expect(problemsOf(text)).toEqual([
      { span: { start: 0, end: 0 }, message: 'The document is empty.' },
    ]);
  });

  it.each([
    ['closed lists', '['.repeat(10_000) + ']'.repeat(10_000)],
    ['open lists', '['.repeat(10_000)],
    ['closed objects', `${'{"a":'.repeat(10_000)}1${'}'.repeat(10_000)}`],
    ['open objects', '{"a":'.repeat(10_000)],
    [
      'one level more than is read',
      '['.repeat(MAX_NESTING_DEPTH + 1) + ']'.repeat(MAX_NESTING_DEPTH + 1),
    ],
  ])('is rejected if nested too deeply: %s', (_, text) => {
    expect(problemsOf(text)).toEqual([
      {
        span: { start: 0, end: 1 },
        message: 'The document is nested more than 64 levels deep.',
        isLimit: true,
      },
    ]);
  });

  it.each([
    [
      'the deepest nesting that is read',
      '['.repeat(MAX_NESTING_DEPTH) + ']'.repeat(MAX_NESTING_DEPTH),
    ],
    ['brackets in a string', `["${'['.repeat(100)}\\"${'{'.repeat(100)}"]`],
    ['a list of many lists', `[${Array(1000).fill('[]').join(',')}]`],
  ])('is read with %s', (_, text) => {
    expect(problemsOf(text)).toEqual([]);
  });
});
