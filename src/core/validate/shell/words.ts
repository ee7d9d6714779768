// Expands the words of a command as the shell would. An expansion whose value is unknown leaves a placeholder such as `$NAME`.

import type { CommandArgument, HereDoc, WordPart } from 'unbash';
import {
  chainExcerptMappings,
  createExcerpt,
  type Excerpt,
  joinExcerpts,
  sliceExcerpt,
} from '../source-map.ts';
import type { ParsedScript } from './parse-script.ts';
import { parseVariableName, ShellVariables } from './variables.ts';

export interface ShellWord extends Excerpt {
  /** True if missing quotes make the shell split the word into several arguments. `text` is then only the first part. */
  readonly isSplit?: boolean;
  /** True if `text` has the value of a variable that may have changed. */
  readonly isUncertain?: boolean;
  /** Set for a variable of the script in single quotes, which the shell does not expand. It is that variable's value, or empty if unknown. */
  readonly unexpandedValue?: string | undefined;
  /** True for a backslash and a space at the end of a line. They end the command instead of continuing it. */
  readonly isBrokenContinuation?: boolean;
}

/** A script, with what decides how its words are expanded. */
export interface Script extends ParsedScript {
  /** True if the script names bash as its interpreter, which splits an unquoted `{a,b}` into two words. */
  readonly expandsBraces: boolean;
  /** False if an unquoted variable may stay one word despite its spaces, because the script sets `IFS` or runs in zsh. */
  readonly splitsVariables: boolean;
  readonly variables: ShellVariables;
}

export function prepareExpansion(script: ParsedScript): Script {
  const { text } = script.source;
  return {
    ...script,
    expandsBraces: /^#!.*\bbash\b/.test(text),
    splitsVariables: !/^#!.*\bzsh\b|\bIFS=\S*\s*(?:;|$)/m.test(text),
    variables: new ShellVariables(script),
  };
}

/** Expands an argument of a command, which the shell may split. */
export function readArgument(argument: CommandArgument, script: Script): ShellWord {
  const { source, format, variables } = script;
  const isUncertain = variables.hasUncertainValue(argument);
  const pieces: Excerpt[] = [];
  for (const part of listParts(argument)) {
    const piece = readPart(part, script);
    const splitOffset = findSplitOffset(part, piece.text, script);
    if (splitOffset >= 0) {
      return {
        isUncertain,
        isSplit: true,
        ...joinExcerpts([...pieces, sliceExcerpt(piece, 0, splitOffset)]),
      };
    }
    pieces.push(piece);
  }

  // systemd and Docker have their own rules for variables and continued lines.
  const isScript = format === 'script';
  const [, quotedText = ''] = /^'([^']*)'$/.exec(argument.text) ?? [];
  const followingText = source.text.slice(argument.end, argument.end + 80);
  return {
    isUncertain,
    unexpandedValue:
      isScript && variables.isAssigned(parseVariableName(quotedText) ?? '')
        ? (variables.find({ text: quotedText })?.text ?? '')
        : undefined,
    isBrokenContinuation:
      isScript && /^\\[ \t]$/.test(argument.text) && /^[ \t]*\n/.test(followingText),
    ...joinExcerpts(pieces),
  };
}

/** Expands words that the shell does not split, such as an assigned value, and joins them. */
export function readUnsplit(words: readonly CommandArgument[], script: Script): ShellWord {
  const isUncertain = words.some((word) => script.variables.hasUncertainValue(word));
  return {
    isUncertain,
    ...joinExcerpts(words.flatMap(listParts).map((part) => readPart(part, script))),
  };
}

/** Expands a here-document. Quotes have no meaning in it, and a backslash escapes only a few characters. */
export function readHereDoc({ body, delimiter }: HereDoc, script: Script): ShellWord {
  const { source, variables } = script;
  if (delimiter?.quoted) return sliceExcerpt(source, body.pos, body.end);

  const readLiteral = ({ pos, text }: Pick<WordPart, 'pos' | 'text'>): Excerpt[] => {
    const pieces: Excerpt[] = [];
    let start = 0;
    for (const { 0: escaped, index } of text.matchAll(/\\[\\$`\n]/g)) {
      pieces.push(sliceExcerpt(source, pos + start, pos + index));
      start = index + (escaped.endsWith('\n') ? 2 : 1);
    }
    return [...pieces, sliceExcerpt(source, pos + start, pos + text.length)];
  };
  const pieces =
    body.parts?.flatMap((part) =>
      part.type === 'Literal' ? readLiteral(part) : readPart(part, script),
    ) ?? readLiteral(body);
  return { isUncertain: variables.hasUncertainValue(body), ...joinExcerpts(pieces) };
}

/** Returns the offset at which the shell splits the expanded text of an unquoted part of a word, or -1. */
function findSplitOffset(part: WordPart, text: string, script: Script): number {
  if (part.type === 'BraceExpansion') return script.expandsBraces ? text.indexOf(',') : -1;
  return script.splitsVariables && script.variables.find(part) ? text.search(/(?<=\S)\s+\S/) : -1;
}

function listParts(word: CommandArgument): readonly WordPart[] {
  if (word.type !== 'Word') return [];
  const { text, value, pos, end } = word;
  return word.parts ?? [{ type: 'Literal', text, value, pos, end }];
}

/** Returns the text that a part of a word expands to. */
function readPart(part: WordPart, script: Script, isQuoted = false): Excerpt {
  const { source, format, variables } = script;
  const decode = (value: string, quoting: 'raw' | 'shell', start: number, end: number): Excerpt => {
    const encoded = source.text.slice(start, end);
    // systemd reads escapes inside single quotes too. If the text has none, an edit adds none, so that it also works in a shell.
    const hasUnitEscapes = format === 'unit' && (quoting === 'shell' || encoded.includes('\\'));
    const excerpt = hasUnitEscapes
      ? createExcerpt(encoded.replace(/\\(["'\\])/g, '$1'), { start, end }, 'shell', source.text)
      : createExcerpt(value, { start, end }, quoting, source.text);
    return chainExcerptMappings(source, excerpt);
  };

  switch (part.type) {
    case 'SingleQuoted':
      return decode(part.value, 'raw', part.pos + 1, part.end - 1);
    case 'AnsiCQuoted':
      return decode(part.value, 'shell', part.pos + 2, part.end - 1);
    case 'DoubleQuoted':
    case 'LocaleString':
      return joinExcerpts(part.parts.map((child) => readPart(child, script, true)));
    case 'Literal':
    case 'Glob': {
      const literal = decode(part.value, 'shell', part.pos, part.end);
      return isQuoted ? literal : allowEdits(literal, (text) => /^[\w./:-]*$/.test(text));
    }
    case 'BraceExpansion': {
      const { pos, end, text, parts } = part;
      const content = parts
        ? joinExcerpts(parts.map((child) => readPart(child, script)))
        : decode(text.slice(1, -1).replace(/\\(.)/gs, '$1'), 'shell', pos + 1, end - 1);
      const openingBrace = sliceExcerpt(source, pos, pos + 1);
      const closingBrace = sliceExcerpt(source, end - 1, end);
      return allowEdits(joinExcerpts([openingBrace, content, closingBrace]), () => false);
    }
    default: {
      const variable = variables.expand(part);
      // Other commands may use a variable that holds only a part of the config, so --fix must not change it.
      if (variable) return allowEdits(variable, () => variable.text.trimStart().startsWith('{'));
      return replaceText(
        sliceExcerpt(source, part.pos, part.end),
        `$${parseVariableName(part.text) ?? 'UNKNOWN'}`,
      );
    }
  }
}

function allowEdits(excerpt: Excerpt, isAllowed: (newText: string) => boolean): Excerpt {
  return { ...excerpt, edit: (edit) => (isAllowed(edit.text) ? excerpt.edit(edit) : null) };
}

/** Returns text that stands for a whole excerpt, and cannot be edited. */
export function replaceText(excerpt: Excerpt, text: string): Excerpt {
  return {
    text,
    span: () => excerpt.span({ start: 0, end: excerpt.text.length }),
    edit: () => null,
  };
}
