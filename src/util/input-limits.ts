// A parser needs up to 500 times the memory of its input, so a limit in bytes is not enough. The scans in this file run before a
// parser does. They take linear time and bounded memory. Every rejection names the limit and its value.

export const MIB = 1024 * 1024;

/** The nesting limit for a node list, dump, backup, plan or reply. Kubernetes objects have about 15 levels. */
export const MAX_DATA_DEPTH = 72;

/** Input with at most this many JSON values or lines is always accepted, because parsing it takes little memory. */
const ALWAYS_ALLOWED_VALUES = 1_000_000;

/**
 * Large JSON is rejected if it averages fewer bytes per value than this. Real Kubernetes objects and etcd keys take more than 20
 * bytes per value, even without indentation.
 */
const MIN_BYTES_PER_VALUE = 16;

/**
 * A large text with shorter lines, on average, is rejected to limit memory use. Output of kubectl and etcdctl averages over 20
 * bytes.
 */
const MIN_BYTES_PER_LINE = 12;

/**
 * The limit on object shapes (different lists of keys), because `JSON.parse` allocates memory for each. Real data has a few
 * thousand.
 */
export const MAX_OBJECT_SHAPES = 250_000;

/** Only this many keys of an object count towards its shape, because V8 stores larger objects as cheaper hash tables. */
export const MAX_KEYS_PER_SHAPE = 128;

/**
 * Builds the message for input that exceeds a size or nesting limit of flannel-bigip, although it may be valid.
 *
 * @param excess a phrase without a subject, such as `is nested more than 64 levels deep`
 */
export function describeExceededLimit(subject: string, excess: string): string {
  return `${subject} exceeds an input limit of flannel-bigip: it ${excess}.`;
}

/** Formats a number with thousands separators, e.g. `1,000,000`. */
export function formatLimit(limit: number): string {
  return String(limit).replace(/\B(?=(\d{3})+$)/g, ',');
}

/**
 * Returns whether a pattern matches a text more than `limit` times, without scanning further than necessary.
 *
 * @param pattern must have the `g` flag, and must not match an empty string
 */
export function hasMoreMatchesThan(text: string, pattern: RegExp, limit: number): boolean {
  if (text.length <= limit) return false;
  const matcher = new RegExp(pattern);
  let count = 0;
  while (count <= limit && matcher.test(text)) count++;
  return count > limit;
}

/** Returns the offset of the quote that closes a JSON string, or the length of the text if the string is not closed. */
export function findClosingQuote(text: string, openingQuote: number): number {
  for (
    let offset = text.indexOf('"', openingQuote + 1);
    offset >= 0;
    offset = text.indexOf('"', offset + 1)
  ) {
    let backslashes = 0;
    while (text[offset - backslashes - 1] === '\\') backslashes++;
    if (backslashes % 2 === 0) return offset;
  }
  return text.length;
}

/** Counts values, without parsing, by the commas and opening brackets before them. The scan stops at the first exceeded limit. */
export function countJsonValues(
  text: string,
  maxDepth: number,
  maxValues: number,
): { readonly values: number; readonly exceeded: 'depth' | 'values' | null } {
  const delimiters = /["[\]{},]/g;
  let depth = 0;
  let values = 0;
  while (delimiters.test(text)) {
    const offset = delimiters.lastIndex - 1;
    const delimiter = text[offset];
    if (delimiter === '"') delimiters.lastIndex = findClosingQuote(text, offset) + 1;
    else if (delimiter === '}' || delimiter === ']') depth = Math.max(depth - 1, 0);
    else if (delimiter !== ',' && ++depth > maxDepth) return { values, exceeded: 'depth' };
    else if (!isEmptyCollection(text, offset) && ++values > maxValues)
      return { values, exceeded: 'values' };
  }
  return { values, exceeded: null };
}

function isEmptyCollection(text: string, offset: number): boolean {
  return text.startsWith('{}', offset) || text.startsWith('[]', offset);
}

/**
 * Returns whether a JSON text has more than `MAX_OBJECT_SHAPES` different lists of object keys. The caller must check the nesting
 * depth first.
 */
function hasTooManyObjectShapes(text: string): boolean {
  const delimiters = /["{}]/g;
  const colon = /\s*:/y;
  const shapeHashes = new Set<number>();
  const openObjects: { hash: number; keys: number }[] = [];
  while (shapeHashes.size <= MAX_OBJECT_SHAPES && delimiters.test(text)) {
    const offset = delimiters.lastIndex - 1;
    if (text[offset] === '{') openObjects.push({ hash: 0, keys: 0 });
    if (text[offset] === '}') openObjects.pop();
    if (text[offset] !== '"') continue;

    const end = findClosingQuote(text, offset) + 1;
    delimiters.lastIndex = end;
    colon.lastIndex = end;
    const object = openObjects.at(-1);
    if (object && colon.test(text) && ++object.keys <= MAX_KEYS_PER_SHAPE) {
      object.hash = extendHash(object.hash, text, offset, end);
      shapeHashes.add(object.hash);
    }
  }
  return shapeHashes.size > MAX_OBJECT_SHAPES;
}

/** Adds a range of the text to an FNV-1a hash. */
function extendHash(hash: number, text: string, start: number, end: number): number {
  let extended = hash;
  for (let offset = start; offset < end; offset++)
    extended = Math.imul(extended ^ text.charCodeAt(offset), 16_777_619);
  return extended;
}

/**
 * Checks that machine-generated JSON, which can legitimately be hundreds of megabytes long, is safe to parse.
 *
 * @returns the reason to reject the text, as a phrase without a subject, or null if it is safe
 */
export function checkJsonData(text: string): string | null {
  const { values, exceeded } = countJsonValues(text, MAX_DATA_DEPTH, getMaxJsonValues(text.length));
  if (exceeded !== null) return describeJsonExcess(exceeded, text.length);

  // A text cannot have more shapes than values, so typical input needs no second scan.
  const hasTooManyShapes = values > MAX_OBJECT_SHAPES && hasTooManyObjectShapes(text);
  return hasTooManyShapes ? describeJsonExcess('shapes', text.length) : null;
}

/** Returns how many values machine-generated JSON of this length may have. */
export function getMaxJsonValues(length: number): number {
  return Math.max(ALWAYS_ALLOWED_VALUES, Math.floor(length / MIN_BYTES_PER_VALUE));
}

/** Names the limit that machine-generated JSON of this length exceeds, as a phrase without a subject. */
export function describeJsonExcess(limit: 'depth' | 'values' | 'shapes', length: number): string {
  if (limit === 'depth') return `is nested more than ${MAX_DATA_DEPTH} levels deep`;
  return limit === 'values'
    ? `has more than ${formatLimit(getMaxJsonValues(length))} values, which is the limit for input of this size`
    : `has more than ${formatLimit(MAX_OBJECT_SHAPES)} different combinations of keys`;
}

/**
 * Checks that a node list or etcd dump does not have implausibly many lines for its size.
 *
 * @returns the reason to reject the text, as a phrase without a subject, or null if it is safe
 */
export function findExceededLineLimit(text: string): string | null {
  const maxLines = Math.max(ALWAYS_ALLOWED_VALUES, Math.floor(text.length / MIN_BYTES_PER_LINE));
  return hasMoreMatchesThan(text, /\n/g, maxLines)
    ? `has more than ${formatLimit(maxLines)} lines, which is the limit for input of this size`
    : null;
}
