// Edits YAML and JSON as text, which preserves the user's quotes, comments, key order and
// indentation. A function returns no edits if it cannot make its change safely.

import {
  findLastEntry,
  followPointer,
  type ObjectEntry,
  type SourceNode,
  type Span,
} from '../../util/syntax/ast.ts';
import { foldKey } from '../flannel/go-decode.ts';
import type { FileFinding } from '../model/finding.ts';

/** Replaces a span of the source text. An empty span inserts the text. */
export interface TextEdit {
  readonly span: Span;
  readonly text: string;
}

export interface EditableDocument {
  readonly text: string;
  /** The parsed document, against which the JSON pointers of findings are resolved. */
  readonly root: SourceNode;
  /** The flannel network config within the document. */
  readonly network: SourceNode;
}

type Field = readonly [name: string, value: string];

/**
 * Computes the text edits that apply a finding's automatic correction. Returns no edits if the
 * finding has no correction, or if the text has to be edited manually.
 */
export function computeCorrectionEdits(
  { correction, path }: FileFinding,
  { text, root, network }: EditableDocument,
): TextEdit[] {
  if (correction === undefined) return [];
  if ('fields' in correction) return editNetworkFields(correction.fields, network, text);

  const { node, entry, found: exists } = followPointer(root, path);
  if (!exists || entry === undefined) return [];
  if ('value' in correction) return editStringValue(text, node, correction.value);

  // Do not rename a key that also exists in another case, such as `network` and `Network`. The user must decide which to keep.
  const parent = followPointer(root, path.slice(0, path.lastIndexOf('/'))).node;
  if (findEntriesIgnoringCase(parent, correction.key).length > 1) return [];
  return replaceWithinSpan(text, entry.keySpan, entry.key, correction.key);
}

function findEntriesIgnoringCase(node: SourceNode, name: string): ObjectEntry[] {
  if (node.kind !== 'object') return [];
  return node.entries.filter(({ key }) => foldKey(key) === foldKey(name));
}

/** Replaces `from` with `to` inside a span, and keeps any quotes around it. Returns no edit if `from` is written with escapes. */
function replaceWithinSpan(text: string, span: Span, from: string, to: string): TextEdit[] {
  const start = text.indexOf(from, span.start);
  const end = start + from.length;
  return start < 0 || end > span.end ? [] : [{ span: { start, end }, text: to }];
}

/**
 * Computes the edit that changes a string value while preserving its quotes. Returns no edit if the
 * node is not a string or is written with escapes.
 */
export function editStringValue(text: string, node: SourceNode, newValue: string): TextEdit[] {
  if (node.kind !== 'string') return [];
  return replaceWithinSpan(text, node.span, String(node.value), newValue);
}

/** Computes the edits that set fields of a network config. Returns no edits unless all can be set. */
export function editNetworkFields(
  fields: Readonly<Record<string, string>>,
  network: SourceNode,
  text: string,
): TextEdit[] {
  const editGroups: TextEdit[][] = [];
  const newFields: Field[] = [];
  for (const [name, value] of Object.entries(fields)) {
    const [entry, duplicate] = findEntriesIgnoringCase(network, name);
    if (duplicate !== undefined) return [];
    if (entry === undefined) newFields.push([name, value]);
    else editGroups.push(editStringValue(text, entry.value, value));
  }

  if (newFields.length > 0) editGroups.push(insertNetworkFields(newFields, network, text));
  return editGroups.some((edits) => edits.length === 0) ? [] : editGroups.flat();
}

/** Inserts fields after `Network`, or after `IPv6Network` if they include an IPv6 field. */
function insertNetworkFields(
  fields: readonly Field[],
  network: SourceNode,
  text: string,
): TextEdit[] {
  const isIpv6 = fields.some(([name]) => name.startsWith('IPv6'));
  const anchor = findLastEntry(network, isIpv6 ? 'IPv6Network' : 'Network');
  return anchor === undefined ? [] : insertFieldsAfter(anchor, fields, network, text);
}

/**
 * Computes the edit that inserts fields after an existing entry of a mapping, with that entry's
 * quoting and indentation. Returns no edit if the insertion point is ambiguous.
 */
export function insertFieldsAfter(
  anchor: ObjectEntry,
  fields: readonly Field[],
  mapping: SourceNode,
  text: string,
): TextEdit[] {
  const keyStart = anchor.keySpan.start;
  const quote = /^["']/.exec(text.slice(keyStart))?.[0] ?? '';
  // YAML would read an unquoted IPv6 address that ends with a colon as a key.
  const formatValue = (value: string) => (quote || value.includes(':') ? `"${value}"` : value);
  const pairs = fields.map(([name, value]) => `${quote}${name}${quote}: ${formatValue(value)}`);
  const insertAt = (offset: number, separator: string) => [
    { span: { start: offset, end: offset }, text: pairs.map((pair) => separator + pair).join('') },
  ];

  // The dash before the first key of a list item counts as indentation.
  const linePrefix = text.slice(text.lastIndexOf('\n', keyStart) + 1, keyStart);
  const startsLine = /^[ \t-]*$/.test(linePrefix);
  const lineBreak = text.includes('\r\n') ? '\r\n' : '\n';
  const newLine = `${lineBreak}${linePrefix.replaceAll('-', ' ')}`;

  const valueEnd = anchor.value.span.end;
  const isFlowMapping = text[mapping.span.start] === '{';
  if (isFlowMapping) return insertAt(valueEnd, `,${startsLine ? newLine : ' '}`);
  if (!startsLine) return [];
  const lineEnd = valueEnd + text.slice(valueEnd).search(/\r?\n|$/);
  return insertAt(lineEnd, newLine);
}

/** Applies edits to a text. An edit that overlaps an earlier one is skipped, and needs another pass. */
export function applyTextEdits(text: string, edits: readonly TextEdit[]): string {
  const sorted = edits.toSorted((a, b) => a.span.start - b.span.start || a.span.end - b.span.end);
  let result = '';
  let copiedUpTo = 0;
  let previousStart = -1;
  for (const { span, text: replacement } of sorted) {
    if (span.start < copiedUpTo || span.start === previousStart) continue;
    result += text.slice(copiedUpTo, span.start) + replacement;
    copiedUpTo = span.end;
    previousStart = span.start;
  }
  return result + text.slice(copiedUpTo);
}
