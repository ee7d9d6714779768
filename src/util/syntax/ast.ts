/**
 * The syntax tree of a JSON or YAML document. Each value records its position, so that findings can point to a line
 * and column.
 */

/** A range of the source text, as offsets in UTF-16 code units. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

interface NodeBase {
  readonly span: Span;
  /** The value as JSON text, which is what flannel's Go decoder receives. */
  readonly raw: string;
}

export interface ScalarNode extends NodeBase {
  readonly kind: 'string' | 'number' | 'boolean' | 'null';
  readonly value: string | number | boolean | null;
}

export interface ObjectEntry {
  readonly key: string;
  readonly keySpan: Span;
  readonly value: SourceNode;
}

/** A JSON object or YAML mapping. Its entries are in source order and include duplicate keys. */
export interface ObjectNode extends NodeBase {
  readonly kind: 'object';
  readonly entries: readonly ObjectEntry[];
}

export interface ArrayNode extends NodeBase {
  readonly kind: 'array';
  readonly items: readonly SourceNode[];
}

export type SourceNode = ScalarNode | ObjectNode | ArrayNode;

export interface SyntaxProblem {
  readonly span: Span;
  /** Describes the syntax error in a complete sentence. */
  readonly message: string;
  readonly fix?: string;
  /** True if the text exceeds an input limit of flannel-bigip. Such a text may be valid for other programs. */
  readonly isLimit?: true;
}

/** The result of parsing a text: the syntax tree, or at least one syntax error. */
export type ParsedText =
  | { readonly ok: true; readonly root: SourceNode }
  | { readonly ok: false; readonly problems: readonly SyntaxProblem[] };

export function createParseFailure(problem: SyntaxProblem) {
  return { ok: false, problems: [problem] } as const;
}

export const EMPTY_DOCUMENT: SyntaxProblem = {
  span: { start: 0, end: 0 },
  message: 'The document is empty.',
};

/**
 * The nesting limit for parsed documents. It is far above what any config needs, and far below what overflows the
 * stack.
 */
export const MAX_NESTING_DEPTH = 64;

/** The size limit in MiB for a site file or network config. */
export const MAX_CONFIG_MIB = 4;

/** The maximum number of values in a site file or network config. Real ones have far fewer. */
export const MAX_CONFIG_VALUES = 10_000;

/**
 * The maximum number of values in any parsed file. It exceeds the limit for a config, because
 * Kubernetes manifests can be much larger.
 */
export const MAX_PARSED_VALUES = 200_000;

export const TOO_MANY_VALUES: SyntaxProblem = {
  span: { start: 0, end: 1 },
  message: `The file has more than ${MAX_PARSED_VALUES} values.`,
  fix: 'Check that this is the right file, or split it into smaller files.',
  isLimit: true,
};

export function hasTooManyValues(root: SourceNode): boolean {
  const pendingNodes = [root];
  let count = 0;
  for (let node = pendingNodes.pop(); node !== undefined; node = pendingNodes.pop()) {
    count += 1;
    if (count > MAX_CONFIG_VALUES) return true;
    if (node.kind === 'array') for (const item of node.items) pendingNodes.push(item);
    if (node.kind === 'object') for (const { value } of node.entries) pendingNodes.push(value);
  }
  return false;
}

export function objectNode(entries: readonly ObjectEntry[], span: Span): ObjectNode {
  return {
    kind: 'object',
    entries,
    span,
    // `raw` is computed on demand, because it repeats the text of every nested value.
    get raw() {
      const members = entries.map((entry) => `${JSON.stringify(entry.key)}:${entry.value.raw}`);
      return `{${members.join(',')}}`;
    },
  };
}

export function arrayNode(items: readonly SourceNode[], span: Span): ArrayNode {
  return {
    kind: 'array',
    items,
    span,
    get raw() {
      return `[${items.map((item) => item.raw).join(',')}]`;
    },
  };
}

/**
 * Creates the syntax tree node for a string, number, boolean or null.
 *
 * @param raw the value as written in the source; defaults to its JSON text
 */
export function scalarNode(value: ScalarNode['value'], span: Span, raw?: string): ScalarNode {
  const kind = value === null ? 'null' : (typeof value as 'string' | 'number' | 'boolean');
  return { kind, value, span, raw: raw ?? JSON.stringify(value) };
}

/**
 * Converts a syntax tree into plain JavaScript data. The last duplicate key wins, as in Go and `JSON.parse`. Keys
 * such as `__proto__` become ordinary properties.
 */
export function toPlainValue(node: SourceNode): unknown {
  if (node.kind === 'array') return node.items.map(toPlainValue);
  if (node.kind !== 'object') return node.value;
  const entries = node.entries.map((entry) => [entry.key, toPlainValue(entry.value)] as const);
  return Object.fromEntries(entries);
}

/**
 * Finds a key in an object node, matching case. If the key is repeated, returns the last entry, which is the one
 * that takes effect.
 */
export function findLastEntry(node: SourceNode | undefined, key: string): ObjectEntry | undefined {
  if (node?.kind !== 'object') return undefined;
  return node.entries.findLast((entry) => entry.key === key);
}

/** Returns the string value of a key in an object node, or null if the key is missing or its value is not a string. */
export function findStringValue(node: SourceNode | undefined, key: string): string | null {
  const value = findLastEntry(node, key)?.value;
  return value?.kind === 'string' ? String(value.value) : null;
}

/** Formats a key or index as one segment of a JSON pointer (RFC 6901), escaped and with a leading slash. */
export function formatPointerSegment(key: string | number): string {
  return `/${String(key).replaceAll('~', '~0').replaceAll('/', '~1')}`;
}

/**
 * Resolves a JSON pointer in a syntax tree. If the target does not exist, returns its deepest existing ancestor
 * with `found: false`.
 */
export function followPointer(
  root: SourceNode,
  pointer: string,
): { readonly node: SourceNode; readonly entry: ObjectEntry | undefined; readonly found: boolean } {
  let node = root;
  let entry: ObjectEntry | undefined;
  for (const segment of pointer.split('/').slice(1)) {
    const key = segment.replaceAll('~1', '/').replaceAll('~0', '~');
    const nextEntry = findLastEntry(node, key);
    const next = node.kind === 'array' ? node.items[Number(key)] : nextEntry?.value;
    if (next === undefined) return { node, entry, found: false };
    [node, entry] = [next, nextEntry];
  }
  return { node, entry, found: true };
}

/** A 1-based line and column. Columns count UTF-16 code units, as SARIF and editors do. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** Converts offsets in a text to line and column numbers. */
export class LineIndex {
  readonly text: string;
  #lineStarts: readonly number[] | undefined;
  /** Caches the most recent result of `line`, because many findings can refer to the same very long line. */
  #cachedLine = { number: 0, text: '' };

  constructor(text: string) {
    this.text = text;
  }

  /** The offset at which each line starts, computed on first use. */
  private get lineStarts(): readonly number[] {
    if (this.#lineStarts !== undefined) return this.#lineStarts;
    // Editors do not count a byte-order mark.
    const lineStarts = [this.text.startsWith('\ufeff') ? 1 : 0];
    for (
      let newline = this.text.indexOf('\n');
      newline >= 0;
      newline = this.text.indexOf('\n', newline + 1)
    ) {
      lineStarts.push(newline + 1);
    }
    this.#lineStarts = lineStarts;
    return lineStarts;
  }

  /** Returns the line and column of an offset. Offsets beyond the text are clamped to its end. */
  at(offset: number): Position {
    const clampedOffset = Math.min(offset, this.text.length);
    let [low, high] = [0, this.lineStarts.length - 1];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((this.lineStarts[middle] ?? 0) <= clampedOffset) low = middle;
      else high = middle - 1;
    }
    return { line: low + 1, column: Math.max(clampedOffset - (this.lineStarts[low] ?? 0), 0) + 1 };
  }

  /** Returns the text of a line, by its 1-based number, without the line break. */
  line(number: number): string {
    if (this.#cachedLine.number !== number) {
      const start = this.lineStarts[number - 1] ?? this.text.length;
      const end = (this.lineStarts[number] ?? this.text.length + 1) - 1;
      const endWithoutCr = end > start && this.text[end - 1] === '\r' ? end - 1 : end;
      this.#cachedLine = { number, text: this.text.slice(start, endWithoutCr) };
    }
    return this.#cachedLine.text;
  }
}
