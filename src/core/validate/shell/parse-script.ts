// Parses a shell script, or the commands of a systemd unit or Dockerfile, with unbash.

import { forEachChild, parse, type SyntaxNode } from 'unbash';
import type { Span } from '../../../util/syntax/ast.ts';
import { chainExcerptMappings, createExcerpt, type Excerpt } from '../source-map.ts';

export interface ParsedScript {
  /** The text that was parsed. The positions of the nodes refer to it. */
  readonly source: Excerpt;
  /** In a `unit`, a backslash is an escape inside single quotes too. */
  readonly format: 'script' | keyof typeof COMMAND_FILES;
  /** All nodes, in the order of the source. */
  readonly nodes: readonly SyntaxNode[];
  /** Lists the nodes that enclose a node, innermost first. */
  listAncestors(node: SyntaxNode): SyntaxNode[];
  /** The place in `source` from which on the text was not parsed, or null. */
  readonly unparsed: Span | null;
}

/** The file formats that have commands on some of their lines: how such a file starts, and what precedes a command. */
const COMMAND_FILES = {
  unit: { start: /^\s*\[\w+\]/, commandPrefix: /^\s*Exec\w+\s*=[-@+!:]*/ },
  dockerfile: { start: /^\s*(?:FROM|ARG)\s/i, commandPrefix: /^\s*(?:RUN|CMD|ENTRYPOINT)\s/i },
};

/** A syntax tree can need a kilobyte for each word or symbol, so only this many are parsed. An ordinary script of 250 kB has fewer. */
const MAX_PARSED_TOKENS = 60_000;

/** A longer here-document that does not mention etcdctl holds data, such as an archive, and is not parsed. */
const MAX_HERE_DOC_LENGTH = 50_000;

const HERE_DOC_START = /(?<!<)<<-?[ \t]*['"\\]?(\w+)/;

const toSpaces = (text: string): string => ' '.repeat(text.length);

/** Parses a script up to its first syntax error, such as an archive at its end, or up to the size limit. */
export function parseScript(file: Excerpt): ParsedScript {
  const { source, format } = extractCommands(removeCarriageReturns(file));
  const text = blankLongHereDocs(source.text);
  const findLineStart = (offset: number) => text.lastIndexOf('\n', offset - 1) + 1;

  const limit = findSizeLimit(text);
  let end = limit === null ? text.length : findLineStart(limit);
  let root = parse(text.slice(0, end));
  const [error] = root.errors ?? [];
  if (error !== undefined) {
    end = findLineStart(error.pos);
    root = parse(text.slice(0, end));
  }

  const parents = new Map<SyntaxNode, SyntaxNode>();
  return {
    source: { ...source, text },
    format,
    nodes: root.errors?.length ? [] : listNodes(root, parents),
    listAncestors(node) {
      const ancestors: SyntaxNode[] = [];
      for (let parent = parents.get(node); parent; parent = parents.get(parent))
        ancestors.push(parent);
      return ancestors;
    },
    unparsed: limit === null && error === undefined ? null : { start: end, end: end + 1 },
  };
}

function removeCarriageReturns(file: Excerpt): Excerpt {
  const { text } = file;
  if (!text.includes('\r\n')) return file;
  const wholeFile = { start: 0, end: text.length };
  return chainExcerptMappings(
    file,
    createExcerpt(text.replaceAll('\r\n', '\n'), wholeFile, 'raw', text),
  );
}

/** Replaces everything but the commands of a unit or Dockerfile with spaces. */
function extractCommands(source: Excerpt): Pick<ParsedScript, 'source' | 'format'> {
  const joinedLines = source.text.replace(/^\ufeff?[ \t]*[#;].*\n|\\\n/gm, toSpaces);
  const format = (['unit', 'dockerfile'] as const).find((name) =>
    COMMAND_FILES[name].start.test(joinedLines),
  );
  if (format === undefined) return { source, format: 'script' };

  const { commandPrefix } = COMMAND_FILES[format];
  const text = joinedLines.replace(/.+/g, (line) =>
    commandPrefix.test(line) ? line.replace(commandPrefix, toSpaces) : toSpaces(line),
  );
  return { source: { ...source, text }, format };
}

/** Replaces the body of each long here-document with spaces. It is found without the parser, which must not see it. */
function blankLongHereDocs(text: string): string {
  if (text.length <= MAX_HERE_DOC_LENGTH) return text;
  const pieces: string[] = [];
  let copiedUpTo = 0;
  let open: { readonly delimiter: string; readonly bodyStart: number } | null = null;
  for (const { 0: line, index } of text.matchAll(/.+/g)) {
    if (open === null) {
      const [, delimiter] = HERE_DOC_START.exec(line) ?? [];
      if (delimiter !== undefined) open = { delimiter, bodyStart: index + line.length + 1 };
    } else if (line.trimStart() === open.delimiter) {
      const isLong = index - open.bodyStart > MAX_HERE_DOC_LENGTH;
      if (isLong && !text.slice(open.bodyStart, index).includes('etcdctl')) {
        pieces.push(text.slice(copiedUpTo, open.bodyStart), ' '.repeat(index - open.bodyStart - 1));
        copiedUpTo = index - 1;
      }
      open = null;
    }
  }
  return [...pieces, text.slice(copiedUpTo)].join('');
}

/** Returns the offset of the first word or symbol that exceeds `MAX_PARSED_TOKENS`, or null. */
function findSizeLimit(text: string): number | null {
  let count = 0;
  for (const { index } of text.matchAll(/[\w./-]+|\S/g)) {
    if (++count > MAX_PARSED_TOKENS) return index;
  }
  return null;
}

/** Lists a node and its descendants in the order of the source, and records the parent of each in `parents`. */
export function listNodes(root: SyntaxNode, parents?: Map<SyntaxNode, SyntaxNode>): SyntaxNode[] {
  const nodes: SyntaxNode[] = [];
  const pending = [root];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    nodes.push(node);
    const children: SyntaxNode[] = [];
    forEachChild(node, (child) => children.push(child));
    for (const child of children.reverse()) {
      pending.push(child);
      parents?.set(child, node);
    }
  }
  return nodes;
}

/** Lists the names of the functions that enclose a node. */
export function listEnclosingFunctions(node: SyntaxNode, script: ParsedScript): string[] {
  return script
    .listAncestors(node)
    .flatMap((ancestor) => (ancestor.type === 'Function' ? ancestor.name.text : []));
}
