import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { formatJson } from '../../../../src/io/output/formats/json-yaml.ts';
import { formatYaml } from '../../../../src/io/output/formats/yaml.ts';

/** Control characters of both kinds, and what turns the direction of text. */
const CONTROL_CHARACTERS = '\u001b[2J\u0007\u007f\u0085\u009b\u202e\u2069';

const DOCUMENT = {
  plain: 'text',
  [CONTROL_CHARACTERS]: [
    CONTROL_CHARACTERS,
    `${CONTROL_CHARACTERS}\n${CONTROL_CHARACTERS}`,
    'two\nlines\n',
    'a\ttab',
    '',
  ],
  long: `${'word '.repeat(60)}${CONTROL_CHARACTERS}`,
};

describe('a document that is printed', () => {
  it('escapes control characters in JSON without changing the value', () => {
    for (const indent of [undefined, 2]) {
      const text = formatJson(DOCUMENT, indent);
      expect(JSON.parse(text)).toEqual(DOCUMENT);
      expect(text).toMatch(/^[\x20-\x7e\n]*$/);
    }
    expect(formatJson('\u009b')).toBe('"\\u009b"');
  });

  it('escapes control characters in YAML without changing the value', () => {
    const text = formatYaml(DOCUMENT);
    expect(parse(text)).toEqual(DOCUMENT);
    expect(text).toMatch(/^[\x20-\x7e\n]*$/);
  });

  it('uses block and plain YAML scalars if nothing needs escaping', () => {
    expect(formatYaml({ a: 'two\nlines\n', b: 'Zürich' })).toBe(
      'a: |\n  two\n  lines\nb: Zürich\n',
    );
  });
});
