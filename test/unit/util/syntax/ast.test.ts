import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  findLastEntry,
  followPointer,
  formatPointerSegment,
  LineIndex,
  type SourceNode,
  toPlainValue,
} from '../../../../src/util/syntax/ast.ts';
import { parseJsonText } from '../../../../src/util/syntax/json.ts';

function rootOf(text: string): SourceNode {
  const parsed = parseJsonText(text);
  if (!parsed.ok) throw new Error(`no JSON: ${text}`);
  return parsed.root;
}

describe('a parsed document', () => {
  it('has the value that JSON.parse gives', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const text = JSON.stringify(value, null, 1);
        expect(toPlainValue(rootOf(text))).toEqual(JSON.parse(text));
      }),
    );
  });

  it('has compact JSON as its raw text', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const text = JSON.stringify(value);
        expect(rootOf(text).raw).toBe(text);
      }),
    );
  });

  it('resolves JSON pointers with arbitrary keys', async () => {
    await fc.assert(
      fc.property(fc.string(), fc.string(), (first, second) => {
        const root = rootOf(JSON.stringify({ [first]: [{ [second]: 'here' }] }));
        const { node, entry, found } = followPointer(
          root,
          `${formatPointerSegment(first)}${formatPointerSegment(0)}${formatPointerSegment(second)}`,
        );
        expect(found).toBe(true);
        expect(entry?.key).toEqual(second);
        expect(node.kind === 'string' && node.value).toBe('here');
      }),
    );
  });

  it('returns the deepest existing node for a pointer that does not resolve', () => {
    const root = rootOf('{"network":{"Network":"x"}}');
    const { node, entry, found } = followPointer(root, '/network/SubnetMax/deeper');
    expect({ found, key: entry?.key, toValue: toPlainValue(node) }).toEqual({
      found: false,
      key: 'network',
      toValue: { Network: 'x' },
    });
  });

  it('returns the last duplicate key, and no entry for a non-object', () => {
    const last = findLastEntry(rootOf('{"a":1,"b":2,"a":3}'), 'a');
    expect({ raw: last?.value.raw, start: last?.keySpan.start }).toEqual({ raw: '3', start: 13 });
    expect({
      lastEntry: findLastEntry(rootOf('[1]'), '0'),
      undefined: findLastEntry(undefined, 'a'),
    }).toEqual({ lastEntry: undefined, undefined });
  });

  it('treats __proto__ as an ordinary property', () => {
    const value = toPlainValue(rootOf('{"__proto__":{"x":1},"constructor":2}')) as object;
    expect(Object.getPrototypeOf(value)).toBe(Object.prototype);
    expect(Object.entries(value)).toEqual([
      ['__proto__', { x: 1 }],
      ['constructor', 2],
    ]);
  });
});

describe('line and column', () => {
  it('match a manual count', async () => {
    const textAndOffset = fc
      .array(fc.constantFrom('a', '\n', '\r\n', 'é', '😀', ' '), { minLength: 1 })
      .map((parts) => parts.join(''))
      .chain((text) => fc.tuple(fc.constant(text), fc.nat(text.length)));
    await fc.assert(
      fc.property(textAndOffset, ([text, offset]) => {
        const lines = text.slice(0, offset).split('\n');
        expect(new LineIndex(text).at(offset)).toEqual({
          line: lines.length,
          column: (lines.at(-1) ?? '').length + 1,
        });
      }),
    );
  });

  it('are clamped to the end of the text', () => {
    expect(new LineIndex('a\nbc').at(99)).toEqual({ line: 2, column: 3 });
  });

  it('give the text of each line without its break', () => {
    const index = new LineIndex('one\r\n\ntwo\n');
    expect([1, 2, 3, 4, 5].map((line) => index.line(line))).toEqual(['one', '', 'two', '', '']);
  });
});

it('columns do not count a byte-order mark, as in editors', () => {
  const lines = new LineIndex('\ufeffname: a\nb');
  expect(lines.at(0)).toEqual({ line: 1, column: 1 });
  expect(lines.at(1)).toEqual({ line: 1, column: 1 });
  expect(lines.at(9)).toEqual({ line: 2, column: 1 });
  expect(lines.line(1)).toBe('name: a');
});
