/**
 * A config that is embedded in a string is parsed after removing quotes, escapes and indentation.
 * This module maps positions and edits in that decoded text back to the enclosing source.
 */

import { once } from '../../util/once.ts';
import type { Span } from '../../util/syntax/ast.ts';
import type { TextEdit } from '../site/text-edits.ts';

/**
 * A piece of text that is embedded in a file, such as the JSON in a ConfigMap string, with its
 * quotes and escapes removed. It maps its own positions back to the file.
 */
export interface Excerpt {
  readonly text: string;
  /** Maps a span of the decoded text to the enclosing source. */
  readonly span: (inner: Span) => Span;
  /** Maps an edit of the decoded text to the enclosing source. Returns null if that cannot be done safely. */
  readonly edit: (inner: TextEdit) => TextEdit | null;
}

/**
 * How a string is quoted in its file. `shell` is a double-quoted shell string, and `raw` has no
 * escapes. The others are the scalar styles of YAML and JSON.
 */
type Quoting = 'double' | 'single' | 'block' | 'plain' | 'shell' | 'raw';

/** For each character of a decoded value, the offsets at which its encoded form starts and ends. */
interface Alignment {
  readonly starts: readonly number[];
  readonly ends: readonly number[];
  /** The offset at which the encoded value ends, before any closing quote. */
  readonly end: number;
}

const QUOTING_BY_FIRST_CHARACTER: Readonly<Record<string, Quoting>> = {
  '"': 'double',
  "'": 'single',
  '|': 'block',
  '>': 'block',
};

/** Maps the character after a backslash to its meaning in a double-quoted YAML or JSON string. */
const ESCAPE_SEQUENCES: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  0: '\0',
  a: '\u0007',
  v: '\u000b',
  e: '\u001b',
  N: '\u0085',
  _: '\u00a0',
  L: '\u2028',
  P: '\u2029',
};

/** Matches a hexadecimal escape sequence after its backslash: `x` with 2 digits, `u` with 4, or `U` with 8. */
const HEX_ESCAPE = /^(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4})/;

const WHITESPACE = /^[ \t\r\n]$/;

/** Wraps a whole file as an `Excerpt` in which every position maps to itself. */
export function createWholeTextExcerpt(text: string): Excerpt {
  return { text, span: (inner) => inner, edit: (inner) => inner };
}

/**
 * Chains the position mappings of a string that is embedded in another string. Positions in `inner`
 * then map to the file that contains `outer`.
 */
export function chainExcerptMappings(outer: Excerpt, inner: Excerpt): Excerpt {
  return {
    text: inner.text,
    span: (span) => outer.span(inner.span(span)),
    edit: (edit) => {
      const outerEdit = inner.edit(edit);
      return outerEdit && outer.edit(outerEdit);
    },
  };
}

/** Returns a part of an excerpt, which maps its positions to the same file. */
export function sliceExcerpt(excerpt: Excerpt, start: number, end: number): Excerpt {
  return chainExcerptMappings(excerpt, {
    text: excerpt.text.slice(start, end),
    span: (span) => shiftSpan(span, start),
    edit: (edit) => ({ ...edit, span: shiftSpan(edit.span, start) }),
  });
}

/** Concatenates excerpts of one file, such as the differently quoted parts of a shell word. An edit must lie within one part. */
export function joinExcerpts(parts: readonly Excerpt[]): Excerpt {
  /** Finds the part that has the character at `offset`, or the last part, and that part's own offset in the joined text. */
  const findPart = (offset: number): [part: Excerpt | undefined, partStart: number] => {
    let partStart = 0;
    for (const part of parts.slice(0, -1)) {
      if (offset < partStart + part.text.length) return [part, partStart];
      partStart += part.text.length;
    }
    return [parts.at(-1), partStart];
  };
  const mapWithPartAt = (offset: number, span: Span): Span => {
    const [part, partStart] = findPart(offset);
    const clamp = (position: number) =>
      Math.min(Math.max(position - partStart, 0), part?.text.length ?? 0);
    return part?.span({ start: clamp(span.start), end: clamp(span.end) }) ?? span;
  };

  return {
    text: parts.map(({ text }) => text).join(''),
    span: (span) => {
      const first = mapWithPartAt(span.start, span);
      const { end } = mapWithPartAt(Math.max(span.start, span.end - 1), span);
      // The last part may be the value of a variable, which precedes the first part in the file.
      return { start: first.start, end: Math.max(first.end, end) };
    },
    edit: (edit) => {
      const [part, partStart] = findPart(edit.span.start);
      const span = shiftSpan(edit.span, -partStart);
      return part && span.end <= part.text.length ? part.edit({ ...edit, span }) : null;
    },
  };
}

function shiftSpan({ start, end }: Span, distance: number): Span {
  return { start: start + distance, end: end + distance };
}

/**
 * Pairs the decoded value of a JSON or YAML string with a mapping from its positions back to the
 * source text.
 */
export function createScalarExcerpt(value: string, span: Span, source: string): Excerpt {
  const quoting = QUOTING_BY_FIRST_CHARACTER[source.charAt(span.start)] ?? 'plain';
  if (quoting !== 'block' || value.trim() === '')
    return createExcerpt(value, span, quoting, source);

  // The content of a block scalar starts on the line after its `|` or `>` header.
  const contentStart = source.indexOf('\n', span.start) + 1;
  return createExcerpt(value, { start: contentStart || span.end, end: span.end }, quoting, source);
}

/**
 * Wraps the unescaped value of a YAML or JSON string, so that a finding inside that value can be reported at its position in the file.
 *
 * @param sourceSpan where the string is in `source`, in its quoted and escaped form
 */
export function createExcerpt(
  value: string,
  sourceSpan: Span,
  quoting: Quoting,
  source: string,
): Excerpt {
  const encodedValue = source.slice(sourceSpan.start, sourceSpan.end);
  // The alignment is computed lazily, because only values with findings need it.
  const getAlignment = once(() => alignWithEncodedText(encodedValue, value, quoting));

  const mapSpan = ({ start, end }: Span): Span => {
    const alignment = value.trim() === '' ? null : getAlignment();
    if (alignment === null) return sourceSpan;
    const mappedStart = sourceSpan.start + (alignment.starts[start] ?? alignment.end);
    const endOffset = end > start ? alignment.ends[end - 1] : undefined;
    return {
      start: mappedStart,
      end: endOffset === undefined ? mappedStart : sourceSpan.start + endOffset,
    };
  };

  const mapEdit = ({ span, text }: TextEdit): TextEdit | null => {
    if (getAlignment() === null) return null;
    const encoded =
      quoting === 'block'
        ? indentForBlockScalar(text, value, encodedValue)
        : encodeInline(text, quoting);
    if (encoded === null) return null;
    const hasCrlf = source.includes('\r\n');
    return { span: mapSpan(span), text: hasCrlf ? encoded.replace(/\r?\n/g, '\r\n') : encoded };
  };

  return { text: value, span: mapSpan, edit: mapEdit };
}

/**
 * Matches each character of a decoded value to its encoded form. The two may differ in whitespace,
 * because YAML folds lines and removes indentation. Returns null if they differ in anything else.
 */
function alignWithEncodedText(encoded: string, value: string, quoting: Quoting): Alignment | null {
  const starts: number[] = [];
  const ends: number[] = [];
  const quoteLength = quoting === 'double' || quoting === 'single' ? 1 : 0;
  const contentEnd = encoded.length - quoteLength;
  let offset = quoteLength;
  const record = (decodedLength: number, encodedLength: number) => {
    for (let index = 0; index < decodedLength; index++) {
      starts.push(offset);
      ends.push(offset + encodedLength);
    }
  };

  while (offset < contentEnd && starts.length < value.length) {
    const [encodedLength, decoded] = decodeCharacterAt(encoded, offset, quoting);
    if (value.startsWith(decoded, starts.length)) {
      record(decoded.length, encodedLength);
    } else if (!WHITESPACE.test(decoded)) {
      if (!WHITESPACE.test(value.charAt(starts.length))) return null;
      // The value has a space where the source has a line break, because YAML folds lines.
      record(1, 0);
      continue;
    }
    offset += encodedLength;
  }

  const isFullyAligned = value.slice(starts.length).trim() === '';
  return isFullyAligned ? { starts, ends, end: contentEnd } : null;
}

/** Decodes the character or escape sequence at an offset. */
function decodeCharacterAt(
  encoded: string,
  offset: number,
  quoting: Quoting,
): [encodedLength: number, decoded: string] {
  const character = encoded.charAt(offset);
  if (quoting === 'single' && character === "'") return [2, "'"];
  if (character !== '\\' || (quoting !== 'double' && quoting !== 'shell')) return [1, character];

  const escapedCharacter = encoded.charAt(offset + 1);
  if (/[\r\n]/.test(escapedCharacter)) return [2, ''];
  if (quoting === 'shell') return [2, escapedCharacter];

  const [hexEscape] = HEX_ESCAPE.exec(encoded.slice(offset + 1, offset + 10)) ?? [];
  if (hexEscape !== undefined) {
    return [hexEscape.length + 1, String.fromCodePoint(Number.parseInt(hexEscape.slice(1), 16))];
  }
  return [2, ESCAPE_SEQUENCES[escapedCharacter] ?? escapedCharacter];
}

/** Escapes text for insertion into a string with the given quoting. Returns null if that quoting cannot represent the text. */
function encodeInline(text: string, quoting: Exclude<Quoting, 'block'>): string | null {
  switch (quoting) {
    case 'double':
      return JSON.stringify(text).slice(1, -1);
    case 'shell':
      return text.replace(/["\\$`]/g, '\\$&');
    case 'raw':
      return text;
    case 'single':
      return text.includes('\n') ? null : text.replaceAll("'", "''");
    case 'plain':
      return /[\n#]|: /.test(text) ? null : text;
  }
}

/** Adapts the indentation of `text` for insertion into a YAML block scalar, whose content is `value`. */
function indentForBlockScalar(text: string, value: string, encodedValue: string): string {
  const measureIndent = (lines: string) => /^(?:[ \t]*\r?\n)*( *)/.exec(lines)?.[1]?.length ?? 0;
  const indent = measureIndent(encodedValue) - measureIndent(value);
  return text.replaceAll('\n', `\n${' '.repeat(Math.max(indent, 0))}`);
}
