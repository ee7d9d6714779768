/**
 * Users often paste command output from a terminal, an email or a web page. These functions recover the original
 * output.
 */

/**
 * Removes email quoting (`>`), Markdown code fences and HTML `<pre>` tags from pasted text. Markup is left in place
 * if there seems to be data outside it, so that no data is lost.
 */
export function stripPasteMarkup(text: string): string {
  return extractPreBlocks(extractFencedBlocks(stripEmailQuoting(text)));
}

/** Distinguishes data from prose: matches a brace, or the `apiVersion` line of a YAML object. */
const DATA_PATTERN = /[{}]|^[ \t]*(?:- )?apiVersion:/m;

/** The maximum number of non-empty lines that may precede the quoted part of an email. */
const MAX_INTRODUCTION_LINES = 3;

/** The maximum number of email quoting levels to remove. Removing a level copies the whole text. */
const MAX_QUOTE_DEPTH = 16;

function stripEmailQuoting(text: string, depth = 0): string {
  const hasQuotedLine = text.includes('>') && /^>/m.test(text);
  if (depth === MAX_QUOTE_DEPTH || !hasQuotedLine) return text;
  const lines = text.split('\n');
  const quoteStart = lines.findIndex((line) => line.startsWith('>'));
  const introduction = lines.slice(0, quoteStart).filter((line) => line.trim() !== '');
  const quotedLines = lines.slice(quoteStart);
  const isAllDataQuoted =
    quotedLines.every((line) => line.startsWith('>') || line.trim() === '') &&
    introduction.length <= MAX_INTRODUCTION_LINES &&
    !introduction.some((line) => DATA_PATTERN.test(line));
  return isAllDataQuoted
    ? stripEmailQuoting(quotedLines.map((line) => line.replace(/^> ?/, '')).join('\n'), depth + 1)
    : text;
}

const FENCED_BLOCK = /^[ \t]*(```+|~~~+)[^`\n]*\n(.*?)(?:^[ \t]*\1[ \t\r]*$\n?|$(?!\n))/gms;

function extractFencedBlocks(text: string): string {
  // The pattern is slow on a large, indented node list.
  if (!text.includes('```') && !text.includes('~~~')) return text;

  const blocks = [...text.matchAll(FENCED_BLOCK)].map(([, , block = '']) => block);
  if (blocks.length === 0 || DATA_PATTERN.test(text.replace(FENCED_BLOCK, ''))) return text;
  return blocks.join('');
}

const PRE_BLOCK = /<pre\b[^<>]*>(?:\s*<code\b[^<>]*>)?(.*?)(?:(?:<\/code>\s*)?<\/pre>|$)/gis;

const HTML_ENTITIES: Readonly<Record<string, string>> = {
  '&quot;': '"',
  '&#34;': '"',
  '&apos;': "'",
  '&#39;': "'",
  '&#x27;': "'",
  '&lt;': '<',
  '&gt;': '>',
  '&nbsp;': ' ',
  '&amp;': '&',
};

/** Returns the decoded content of HTML `<pre>` blocks, unless there is data outside them. */
function extractPreBlocks(text: string): string {
  const blocks = [...text.matchAll(PRE_BLOCK)].map(([, block = '']) => block);
  if (blocks.length === 0 || DATA_PATTERN.test(text.replace(PRE_BLOCK, ''))) return text;
  return blocks.join('\n').replace(/&#?\w+;/g, (entity) => HTML_ENTITIES[entity] ?? entity);
}

/**
 * Matches a line with a shell prompt and captures the typed command, e.g. `[root@bigip1:Active:Standalone] ~ # tmsh
 * list net route` or `PS C:\>`.
 */
export const SHELL_PROMPT_PATTERN =
  /^(?:\[[^\]]+\](?: \S+ )?[#$]|[^\s{}]*[#$%]|(?:PS )?[^\s{}]+>)(?: +(.*))?$/;

/** Matches the first line, including continuation lines after a trailing backslash. */
const FIRST_LINE = /^(?:[^\n]*\\\r?\n)*[^\n]*\n/;

/** Matches the start of JSON or of an etcd key. Such a line is data, even if it mentions a program. */
const DATA_START = /^(?:[{"/]|\[\s*[{\]])/;

/** Matches a `//` comment, but not an etcd key with a doubled slash. */
const COMMENT = /^\/\/(?![^\s/]+\/)/;

/** Matches an output format option. It identifies a command line that uses an alias, such as `k` for kubectl. */
const OUTPUT_OPTION = / (?:-o|--output)[ =]?(?:json|yaml)\b/;

/** Removes the blank lines, `//` comments and command lines that precede a program's output. */
function stripPreamble(commandNamePattern: string, text: string): string {
  const programName = new RegExp(`\\b(?:${commandNamePattern})\\b`);
  const isCommandLine = (line: string) =>
    !DATA_START.test(line) &&
    [programName, SHELL_PROMPT_PATTERN, OUTPUT_OPTION].some((pattern) => pattern.test(line));

  let remaining = text;
  for (;;) {
    const [rawLine] = FIRST_LINE.exec(remaining) ?? [];
    if (rawLine === undefined) return remaining;
    const line = rawLine.replace(/\\\r?\n/g, ' ').trim();
    const isPreamble = line === '' || COMMENT.test(line) || isCommandLine(line);
    if (!isPreamble) return remaining;
    remaining = remaining.slice(rawLine.length);
  }
}

/**
 * Extracts a command's output from pasted text, by removing markup, the command line above it and the prompt below
 * it.
 *
 * @param commandNamePattern the names of the commands to recognize, separated by `|`
 */
export function extractCommandOutput(commandNamePattern: string, text: string): string {
  const output = stripPreamble(commandNamePattern, stripPasteMarkup(text));
  const lastLine = output.slice(output.trimEnd().lastIndexOf('\n') + 1);
  const isPrompt = lastLine !== output && SHELL_PROMPT_PATTERN.test(lastLine.trim());
  return isPrompt ? output.slice(0, -lastLine.length) : output;
}
