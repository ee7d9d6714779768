import type { ErrorObject } from 'ajv';
import { type Node, type ParseError, parseTree, printParseErrorCode, visit } from 'jsonc-parser';
import { countJsonValues, findClosingQuote, formatLimit } from '../input-limits.ts';
import { findSpecialSpace } from '../typographic.ts';
import {
  arrayNode,
  createParseFailure,
  EMPTY_DOCUMENT,
  MAX_NESTING_DEPTH,
  MAX_PARSED_VALUES,
  objectNode,
  type ParsedText,
  type SourceNode,
  type Span,
  type SyntaxProblem,
  scalarNode,
  TOO_MANY_VALUES,
} from './ast.ts';

/**
 * Parses JSON into a syntax tree with positions. It is as strict as RFC 8259 and Go's encoding/json, so it rejects
 * a byte-order mark and trailing text.
 */
export function parseJsonText(text: string): ParsedText {
  const { exceeded } = countJsonValues(text, MAX_NESTING_DEPTH, MAX_PARSED_VALUES);
  if (exceeded === 'values') return createParseFailure(TOO_MANY_VALUES);
  if (exceeded === 'depth') {
    return createParseFailure({
      span: { start: 0, end: 1 },
      message: `The document is nested more than ${MAX_NESTING_DEPTH} levels deep.`,
      isLimit: true,
    });
  }
  // Check a long text for errors first, because `parseTree` continues after an error and could collect millions of them.
  const earlyError = text.length > MAX_PARSED_VALUES ? findFirstJsonError(text) : null;
  if (earlyError !== null) return createParseFailure(explainParseError(text, earlyError));

  const errors: ParseError[] = [];
  const tree = parseTree(text, errors, { disallowComments: true });
  const [error] = errors;
  if (error !== undefined) return createParseFailure(explainParseError(text, error));
  if (tree === undefined) return createParseFailure(EMPTY_DOCUMENT);
  return { ok: true, root: toSourceNode(tree, text) };
}

/** If a text is too deeply nested or too large for `parseJsonText`, returns a phrase such as "has more than 200,000 values". */
export function findExceededParseLimit(text: string): string | null {
  const { exceeded } = countJsonValues(text, MAX_NESTING_DEPTH, MAX_PARSED_VALUES);
  if (exceeded === 'depth') return `is nested more than ${MAX_NESTING_DEPTH} levels deep`;
  return exceeded === 'values' ? `has more than ${formatLimit(MAX_PARSED_VALUES)} values` : null;
}

class FirstErrorFound extends Error {
  readonly parseError: ParseError;

  constructor(parseError: ParseError) {
    super();
    this.parseError = parseError;
  }
}

/** Locates the first syntax error without building a tree. The caller must check the nesting depth first. */
export function findFirstJsonError(text: string): ParseError | null {
  // The library's `visit` can only be stopped by throwing an exception.
  const onError = (error: ParseError['error'], offset: number, length: number): never => {
    throw new FirstErrorFound({ error, offset, length });
  };
  try {
    visit(text, { onError }, { disallowComments: true });
    return null;
  } catch (error) {
    if (error instanceof FirstErrorFound) return error.parseError;
    throw error;
  }
}

/**
 * Parses a text that holds one or more concatenated JSON values, such as the output of several runs of a command.
 * Returns null if it holds anything else.
 */
export function parseJsonValues(text: string): unknown[] | null {
  try {
    return [JSON.parse(text)];
  } catch {
    return /^\s*[{[]/.test(text) ? parseConcatenatedValues(text) : null;
  }
}

function parseConcatenatedValues(text: string): unknown[] | null {
  const values: unknown[] = [];
  let [depth, start] = [0, 0];
  const delimiters = /["[\]{}]/g;
  for (let match = delimiters.exec(text); match !== null; match = delimiters.exec(text)) {
    const [delimiter] = match;
    if (delimiter === '"') delimiters.lastIndex = findClosingQuote(text, match.index) + 1;
    else depth += delimiter === '{' || delimiter === '[' ? 1 : -1;

    if (depth > 0) continue;
    try {
      values.push(JSON.parse(text.slice(start, delimiters.lastIndex)));
    } catch {
      return null;
    }
    start = delimiters.lastIndex;
  }
  return values.length > 0 && text.slice(start).trim() === '' ? values : null;
}

/** The messages for errors inside a token. Every other parser error means that a valid token is misplaced. */
const TOKEN_ERRORS: Readonly<Record<string, string>> = {
  InvalidCommentToken: 'JSON does not allow comments.',
  UnexpectedEndOfString: 'A closing quote is missing on this line.',
  InvalidEscapeCharacter: 'This string has an invalid escape sequence.',
  InvalidUnicode: 'This string has an invalid escape sequence.',
  InvalidCharacter: 'This string has an unescaped control character.',
};

function explainParseError(text: string, { error, offset, length }: ParseError): SyntaxProblem {
  if (text.trim() === '') return EMPTY_DOCUMENT;
  if (text.startsWith('\ufeff')) {
    return {
      span: { start: 0, end: 1 },
      message: 'The file starts with a byte order mark (BOM), which flannel does not accept.',
      fix: 'Save the file as UTF-8 without a BOM.',
    };
  }

  const span = { start: offset, end: offset + length };
  if (offset === text.length) return { span, message: 'The document ends unexpectedly.' };
  const message = TOKEN_ERRORS[printParseErrorCode(error)];
  if (message !== undefined) return { span, message };

  const quotedToken = JSON.stringify(text.slice(offset, offset + Math.min(length, 20)));
  const specialSpace = findSpecialSpace(text.charAt(offset));
  if (specialSpace !== null) {
    const fix = 'Replace the character with a regular space.';
    return {
      span: { start: offset, end: offset + 1 },
      message: `JSON does not allow a ${specialSpace.name} here.`,
      fix,
    };
  }
  if (/^"[“”„‟«»‘’‚‛´＂]/.test(quotedToken)) {
    return { span, message: `Unexpected ${quotedToken}.`, fix: 'Use straight double quotes (").' };
  }
  return /,\s*$/.test(text.slice(0, offset)) && /^"[}\]]/.test(quotedToken)
    ? {
        span,
        message: `JSON does not allow a trailing comma before ${quotedToken}.`,
        fix: 'Remove the comma.',
      }
    : { span, message: `Unexpected ${quotedToken}.` };
}

function toSourceNode(node: Node, text: string): SourceNode {
  const span: Span = { start: node.offset, end: node.offset + node.length };
  const children = node.children ?? [];
  if (node.type === 'array')
    return arrayNode(
      children.map((child) => toSourceNode(child, text)),
      span,
    );
  if (node.type !== 'object') {
    return scalarNode(node.value, span, text.slice(span.start, span.end));
  }

  const entries = children.flatMap((property) => {
    const [key, value] = property.children ?? [];
    if (key === undefined || value === undefined) return [];
    const keySpan = { start: key.offset, end: key.offset + key.length };
    return [{ key: String(key.value), keySpan, value: toSourceNode(value, text) }];
  });
  return objectNode(entries, span);
}

/**
 * Summarizes the first JSON Schema validation error as a lower-case phrase, to follow a colon. Intended
 * for generated files such as backups and plans.
 */
export function describeSchemaError(errors: readonly ErrorObject[] | null | undefined): string {
  const [error] = errors ?? [];
  const subject = error?.instancePath || 'the document';
  const { additionalProperty, allowedValue } = error?.params ?? {};
  if (additionalProperty !== undefined) {
    return `${subject} has the unknown key ${JSON.stringify(additionalProperty)}`;
  }
  if (allowedValue !== undefined) return `${subject} is not ${JSON.stringify(allowedValue)}`;
  return `${subject} ${error?.message ?? 'has an unexpected structure'}`;
}
