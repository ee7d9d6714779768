import { MAX_NESTING_DEPTH } from '../../../util/syntax/ast.ts';

/** The content between a pair of braces in tmsh output: words, quoted strings and nested blocks. */
export type TmshBlock = readonly (string | TmshBlock)[];

/** The properties of a tmsh object, by their iControl REST names. */
export type TmshFields = Readonly<Record<string, unknown>>;

/** Thrown for text that is not valid output of `tmsh list`. The message is the reason, as a lower-case phrase that follows a colon. */
export class InvalidListingError extends Error {}

/** Thrown for output of `tmsh list` that may be valid, but exceeds an input limit. */
export class ListingLimitError extends InvalidListingError {}

/** Whitespace separates all tokens, including braces, so an object may span one line or many. */
const TOKEN = /\s*(?:"([^"\\]*(?:\\.[^"\\]*)*)"(?=\s|$)|(\S+))/sy;

/** tmsh may print the `blackhole` property of a route without a value. */
const FLAG_PROPERTY = 'blackhole';
const FLAG_VALUE = /^(enabled|disabled|none|yes|no|true|false)$/;

/**
 * Parses the body of a tmsh object up to its closing brace.
 *
 * @param start the offset after the opening brace
 * @returns the block, and the offset after the closing brace
 * @throws InvalidListingError if the block is not closed, or is nested too deeply
 */
export function parseTmshBlock(text: string, start: number): { block: TmshBlock; end: number } {
  const parents: (string | TmshBlock)[][] = [];
  let current: (string | TmshBlock)[] = [];
  TOKEN.lastIndex = start;
  for (;;) {
    const [, quoted, word] = TOKEN.exec(text) ?? [];
    if (quoted !== undefined) {
      current.push(quoted.replace(/\\(["\\])/g, '$1'));
    } else if (word === '{') {
      const child: (string | TmshBlock)[] = [];
      current.push(child);
      parents.push(current);
      checkNestingDepth(parents.length);
      current = child;
    } else if (word === '}') {
      const parent = parents.pop();
      if (parent === undefined) return { block: current, end: TOKEN.lastIndex };
      current = parent;
    } else if (word === undefined || word.startsWith('"')) {
      throw new InvalidListingError('the output is truncated');
    } else {
      current.push(word);
    }
  }
}

function checkNestingDepth(depth: number): void {
  if (depth < MAX_NESTING_DEPTH) return;
  throw new ListingLimitError(`blocks are nested more than ${MAX_NESTING_DEPTH} levels deep`);
}

/**
 * Returns the offset after the closing brace of an object that contains a script, such as an iRule.
 * Only braces are counted, because the quotes in a script need not be balanced.
 */
export function findScriptEnd(text: string, start: number): number {
  let depth = 1;
  for (const { 0: token, index } of text.slice(start).matchAll(/\\.|[{}]/gs)) {
    if (token === '{') depth++;
    if (token === '}') depth--;
    if (depth === 0) return start + index + 1;
  }
  throw new InvalidListingError('the output is truncated');
}

/**
 * Converts a tmsh block into properties with their iControl REST names.
 *
 * @param isStrict require exactly one value per property, as all objects in the `net` module have
 * @throws InvalidListingError in strict mode, if a property has no value or several
 */
export function parseTmshFields(block: TmshBlock, isStrict: boolean): TmshFields {
  const fields: Record<string, unknown> = {};
  for (let index = 0; index < block.length; index++) {
    const name = block[index];
    if (typeof name !== 'string') continue;

    const next = block[index + 1];
    const isFlag = name === FLAG_PROPERTY && !FLAG_VALUE.test(String(next));
    const nextWordNamesBlock =
      !isStrict && typeof next === 'string' && typeof block[index + 2] === 'object';
    if (isStrict && !isFlag) validateProperty(name, next, fields);

    const hasValue = !isFlag && !nextWordNamesBlock;
    fields[toCamelCase(name)] = hasValue ? next : '';
    if (hasValue) index++;
  }
  return fields;
}

function validateProperty(
  name: string,
  value: TmshBlock[number] | undefined,
  earlierFields: TmshFields,
): void {
  if (!/^[a-z][a-z0-9-]*$/.test(name))
    throw new InvalidListingError(`"${name}" is not a property name`);
  if (value === undefined) throw new InvalidListingError(`the property ${name} has no value`);
  if (Object.hasOwn(earlierFields, toCamelCase(name))) {
    throw new InvalidListingError(`the property ${name} has two values`);
  }
  if (String(value).includes('\n')) {
    throw new InvalidListingError(`the value of ${name} is split across two lines`);
  }
}

function toCamelCase(name: string): string {
  return name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
}
