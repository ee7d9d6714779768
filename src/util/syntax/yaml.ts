import {
  type Alias,
  Composer,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  type YAMLError,
  type YAMLMap,
} from 'yaml';
import { SECRET_NAME } from '../redact.ts';
import { findSpecialSpaceInYamlSyntax } from '../typographic.ts';
import { withFullStop } from '../wording.ts';
import {
  arrayNode,
  createParseFailure,
  EMPTY_DOCUMENT,
  MAX_CONFIG_VALUES,
  MAX_NESTING_DEPTH,
  type ObjectEntry,
  type ObjectNode,
  objectNode,
  type ParsedText,
  type ScalarNode,
  type SourceNode,
  type Span,
  type SyntaxProblem,
  scalarNode,
  TOO_MANY_VALUES,
} from './ast.ts';
import {
  hasTooManyYamlTokens,
  parseTokensWithDepthLimit,
  TOO_DEEP_MESSAGE,
  YamlProblemError,
} from './yaml-limits.ts';

/** The maximum number of aliases resolved in one document, which bounds memory use. */
const MAX_ALIASES = 100;

/** The maximum number of documents in one text. Even empty documents take time to parse. */
const MAX_DOCUMENTS = 10_000;

/** The result of parsing YAML: the syntax trees of one or more documents, or the syntax errors. */
export type ParsedDocuments =
  | { readonly ok: true; readonly roots: readonly [SourceNode, ...SourceNode[]] }
  | (ParsedText & { readonly ok: false });

/**
 * Parses YAML 1.2 (core schema) into one syntax tree per document. Duplicate keys are preserved so that validation
 * can report them. Empty documents are skipped, and a text with no content is an error.
 */
export function parseYamlDocuments(text: string): ParsedDocuments {
  const controlIndex = text.search(FORBIDDEN_CONTROL_CHARACTER);
  if (controlIndex >= 0) return createParseFailure(explainControlCharacter(text, controlIndex));
  if (hasTooManyYamlTokens(text)) return createParseFailure(TOO_MANY_VALUES);
  try {
    const documents = composeDocuments(text);
    // The library only warns about an unknown tag, but the resulting value is wrong, so treat that as an error.
    const errors = documents.flatMap(({ errors, warnings }) => [
      ...errors,
      ...warnings.filter(({ code }) => TAG_WARNINGS.includes(code)),
    ]);
    // Report only the first error, because later ones are usually its consequences.
    const [firstError] = errors;
    if (firstError !== undefined) {
      return createParseFailure(
        findSpecialSpaceProblem(text) ?? explainYamlError(text, firstError),
      );
    }

    const [root, ...laterRoots] = documents.flatMap((document) =>
      isEmptyDocument(document, text)
        ? []
        : [new SyntaxTreeBuilder(document).convert(document.contents, 0)],
    );
    // If the colons are followed by special spaces instead of plain ones, the whole document parses as one string.
    const separatorProblem = root?.kind === 'string' ? findSpecialSpaceProblem(text) : null;
    if (separatorProblem !== null) return createParseFailure(separatorProblem);
    if (root !== undefined) return { ok: true, roots: [root, ...laterRoots] };
    return createParseFailure(EMPTY_DOCUMENT);
  } catch (error) {
    if (error instanceof YamlProblemError) return createParseFailure(error.problem);
    throw error;
  }
}

/** Characters that YAML forbids (YAML 1.2, 5.1) but the library accepts. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are forbidden
const FORBIDDEN_CONTROL_CHARACTER = /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/;

function explainControlCharacter(text: string, index: number): SyntaxProblem {
  const code = text.charCodeAt(index).toString(16).toUpperCase().padStart(4, '0');
  return {
    span: { start: index, end: index + 1 },
    message: `YAML does not allow the control character U+${code}.`,
    fix: 'Remove the character, or write it as an escape sequence in a double-quoted string.',
  };
}

function findSpecialSpaceProblem(text: string): SyntaxProblem | null {
  const specialSpace = findSpecialSpaceInYamlSyntax(text);
  return (
    specialSpace && {
      span: { start: specialSpace.index, end: specialSpace.index + 1 },
      message: `YAML does not treat a ${specialSpace.name} as whitespace.`,
      fix: 'Replace the character with a regular space, here and on all other lines.',
    }
  );
}

const TAG_WARNINGS: readonly string[] = ['TAG_RESOLVE_FAILED', 'BAD_COLLECTION_TYPE'];

/** Returns the only document of a YAML file, or a syntax error if the file has more than one. */
export function requireSingleDocument([root, second]: readonly [
  SourceNode,
  ...SourceNode[],
]): ParsedText {
  if (second === undefined) return { ok: true, root };
  const { start, end } = second.span;
  return createParseFailure({
    span: { start, end: Math.max(end, start + 1) },
    message: 'The file has more than one YAML document.',
    fix: 'Put each document in its own file.',
  });
}

function isEmptyDocument({ contents, range }: Document.Parsed, text: string): boolean {
  if (contents === null) return true;
  // The library parses an empty document as null. Check the source text to tell that from an explicit `null`.
  return (
    isScalar(contents) && contents.source === '' && !/\S/.test(stripMarkersAndComments(range, text))
  );
}

function stripMarkersAndComments([start, end]: Document.Parsed['range'], text: string): string {
  return text.slice(start, end).replace(/^---.*$|^[ \t]*#.*$/gm, '');
}

function composeDocuments(text: string): Document.Parsed[] {
  const composer = new Composer({ uniqueKeys: false });
  const documents: Document.Parsed[] = [];
  for (const document of composer.compose(parseTokensWithDepthLimit(text), true, text.length)) {
    const [start = 0] = document.range ?? [];
    if (documents.push(document as Document.Parsed) > MAX_DOCUMENTS) {
      const span = { start, end: start + 1 };
      throw new YamlProblemError({
        span,
        message: `The file has more than ${MAX_DOCUMENTS} YAML documents.`,
        isLimit: true,
      });
    }
  }
  return documents;
}

type YamlError = Pick<YAMLError, 'code' | 'message' | 'pos'>;

/** Common mistakes that can be recognized from the text of a line, regardless of the error that the library reports. */
const COMMON_MISTAKES: readonly (readonly [RegExp, Omit<SyntaxProblem, 'span'>])[] = [
  // YAML reads `IPv6SubnetMin: fd00::` as a key named `fd00:`.
  [
    /::\s*(#.*)?$/,
    {
      message: 'YAML reads this IPv6 address as a key, because it ends with a colon.',
      fix: 'Put the address in quotes.',
    },
  ],
  [
    /^\s*[\u2010-\u2015\u2212]\s/,
    {
      message: 'This line starts with a typographic dash.',
      fix: 'Replace the dash with a hyphen (-).',
    },
  ],
  [
    /^\s*(```|~~~)/,
    {
      message: 'This line is a Markdown code fence.',
      fix: 'Remove the Markdown fence lines (``` or ~~~) around the YAML.',
    },
  ],
  [
    /^[\s-]*[\w-]+\uff1a/,
    {
      message: 'This line has a full-width colon.',
      fix: 'Replace the full-width colon with a regular colon (:) and a space.',
    },
  ],
];

/** Converts an error from the YAML library into a syntax problem, and replaces messages that are hard to understand. */
function explainYamlError(text: string, { code, message, pos }: YamlError): SyntaxProblem {
  const span = { start: pos[0], end: Math.max(pos[1], pos[0] + 1) };
  const lineStart = text.lastIndexOf('\n', span.start - 1) + 1;
  const line = text.slice(lineStart, text.indexOf('\n', span.start) >>> 0);
  const mistake = COMMON_MISTAKES.find(([pattern]) => pattern.test(line));
  if (mistake !== undefined) return { span, ...mistake[1] };

  if (code === 'MULTILINE_IMPLICIT_KEY' || code === 'MISSING_CHAR') {
    if (/^[\s-]*[\w-]+:[^\s"]/.test(line)) {
      return { span, message: 'A space is missing after the colon.' };
    }
    if (code === 'MULTILINE_IMPLICIT_KEY')
      return { span, message: 'A colon is missing after the key.' };
  }
  if (code === 'BLOCK_AS_IMPLICIT_KEY') {
    return /: .*: /.test(line)
      ? {
          span,
          message: 'The value on this line contains a colon, so YAML reads it as another key.',
          fix: 'Put values that contain a colon in quotes.',
        }
      : { span, message: 'The next line is indented too far.' };
  }
  if (/start at the same column$|without - indicator$/.test(message)) {
    return { span, message: 'This line is indented differently from the surrounding lines.' };
  }

  const [, bracket] = /end with a ([\]}])$/.exec(message) ?? [];
  if (bracket) return { span, message: `A closing ${bracket} is missing before this line.` };
  const [, quote] = /^Missing closing (['"])quote/.exec(message) ?? [];
  if (quote) return { span, message: `A closing quote (${quote}) is missing.` };
  // After a word with a colon, the library quotes the source. That may be a password that starts with `!` or `|`.
  return { span, message: withFullStop(message.replace(/(?<=\w): .*/s, '')) };
}

/** Converts a document from the YAML library into `SourceNode`s, resolving aliases and merge keys within limits. */
class SyntaxTreeBuilder {
  readonly document: Document.Parsed;
  #aliasCount = 0;
  /** The number of values that were copied while resolving aliases. */
  #aliasedValueCount = 0;
  /** The position of the outermost alias that is being resolved, or null outside of aliases. */
  #outermostAlias: Span | null = null;

  constructor(document: Document.Parsed) {
    this.document = document;
  }

  convert(node: Node | null, depth: number, fallback: Span = { start: 0, end: 0 }): SourceNode {
    const span = node?.range ? { start: node.range[0], end: node.range[1] } : fallback;
    if (depth > MAX_NESTING_DEPTH)
      throw new YamlProblemError({ span, message: TOO_DEEP_MESSAGE, isLimit: true });
    if (this.#outermostAlias !== null && ++this.#aliasedValueCount > MAX_CONFIG_VALUES) {
      const message = `YAML aliases expand to more than ${MAX_CONFIG_VALUES} values.`;
      throw new YamlProblemError({
        span: this.#outermostAlias,
        message,
        fix: 'Replace the aliases with their values.',
        isLimit: true,
      });
    }

    if (node === null) return scalarNode(null, span);
    if (isAlias(node)) return this.convertAlias(node, depth, span);
    if (isMap(node)) return this.convertMap(node, depth, span);
    if (isSeq(node)) {
      const items = node.items.map((item) => this.convert(item as Node | null, depth + 1, span));
      return arrayNode(items, span);
    }
    const value = isScalar(node) ? node.value : undefined;
    if (value !== null && !/string|boolean/.test(typeof value) && !Number.isFinite(value)) {
      throw new YamlProblemError({
        span,
        message: 'This value must be a string, a finite number, true, false or null.',
      });
    }
    return scalarNode(value as ScalarNode['value'], span);
  }

  private convertAlias(alias: Alias, depth: number, span: Span): SourceNode {
    const target = alias.resolve(this.document);
    if (target === undefined)
      throw new YamlProblemError({
        span,
        message: 'This YAML alias refers to an undefined anchor.',
      });
    if (++this.#aliasCount > MAX_ALIASES) {
      throw new YamlProblemError({
        span,
        message: `The document has more than ${MAX_ALIASES} YAML aliases.`,
        isLimit: true,
      });
    }

    const enclosingAlias = this.#outermostAlias;
    this.#outermostAlias ??= span;
    const value = this.convert(target as Node, depth + 1, span);
    this.#outermostAlias = enclosingAlias;
    return value;
  }

  private convertMap(map: YAMLMap, depth: number, span: Span): SourceNode {
    const entries: ObjectEntry[] = [];
    const mergedEntries: ObjectEntry[] = [];
    for (const pair of map.items as Pair<Node | null, Node | null>[]) {
      rejectSplitSecret(entries.at(-1), pair);
      const entry = this.convertPair(pair, depth, span);
      const isMerge = entry.key === '<<' && isScalar(pair.key) && pair.key.type === 'PLAIN';
      const sources = isMerge ? resolveMergeSources(entry.value) : null;
      if (sources === null) entries.push(entry);
      else mergedEntries.push(...sources.flatMap((source) => source.entries));
    }

    // Keys written in the mapping take precedence over merged keys, and earlier merge sources over later ones.
    const seenKeys = new Set(entries.map(({ key }) => key));
    const inheritedEntries = mergedEntries.filter(
      ({ key }) => !seenKeys.has(key) && seenKeys.add(key),
    );
    return objectNode([...inheritedEntries, ...entries], span);
  }

  private convertPair(
    pair: Pair<Node | null, Node | null>,
    depth: number,
    span: Span,
  ): ObjectEntry {
    const key = pair.key;
    const keySpan = key?.range ? { start: key.range[0], end: key.range[1] } : span;
    if (!isScalar(key)) {
      throw new YamlProblemError({ span: keySpan, message: 'A key must be a string.' });
    }
    // YAML reads `{ Type:vxlan }` as a key without a value.
    if (pair.value === null && key.type === 'PLAIN' && /^\w+:\S/.test(String(key.value))) {
      throw new YamlProblemError({ span: keySpan, message: 'A space is missing after the colon.' });
    }
    const value = this.convert(pair.value, depth + 1, { start: keySpan.end, end: keySpan.end });
    return { key: String(key.value), keySpan, value };
  }
}

/** YAML reads `{ password: a,b }` as the password `a` and the key `b`. An error about that key would reveal a part of the password. */
function rejectSplitSecret(
  previous: ObjectEntry | undefined,
  { key, value }: Pair<Node | null, Node | null>,
): void {
  if (previous === undefined || value !== null || !SECRET_NAME.test(previous.key)) return;
  const commaEnd = previous.value.span.end + 1;
  if (key?.range?.[0] !== commaEnd) return;
  throw new YamlProblemError({
    span: previous.keySpan,
    message: 'The value of this key contains a comma, so YAML reads the rest as another key.',
    fix: 'Put values that contain a comma in quotes.',
  });
}

/**
 * Returns the mappings that a merge key (`<<: *base`) refers to, or null if its value is not a mapping or a list of
 * mappings.
 */
function resolveMergeSources(value: SourceNode): readonly ObjectNode[] | null {
  if (value.kind === 'object') return [value];
  if (value.kind !== 'array') return null;
  const objects = value.items.filter((item) => item.kind === 'object');
  return objects.length === value.items.length ? objects : null;
}
