import { SECRET_BACKEND_KEYS } from '../../core/flannel/backends.ts';
import { type Advice, isVerbatimLine } from '../../core/model/advice.ts';
import type { FileFinding } from '../../core/model/finding.ts';
import type { LineIndex } from '../../util/syntax/ast.ts';
import { type AdviceStyle, escapeUnprintable, type Style } from './terminal/style.ts';
import {
  chooseEllipsis,
  displayWidth,
  splitGraphemes,
  takeFittingGraphemes,
  truncateToWidth,
  wrapLine,
} from './terminal/width.ts';

/** The width limits, in terminal columns, for the source line that is shown below a finding. */
const MAX_SNIPPET_WIDTH = 120;
const MIN_SNIPPET_WIDTH = 20;
const GUTTER_WIDTH = 8;

/** The forms of a line that may contain a password. */
const LINES_WITH_PASSWORD: readonly RegExp[] = [
  // A key such as `password`, but not `passwordFile`
  /(?:pas+(?:w\w{0,4}|phrase)?|pwd|secret|token|credentials?|auth|login)["']?\s*[:=]/i,
  // `password secret`, in which the colon is missing
  /password\s+\S/i,
  // `user: name:secret`
  /user["']?\s*:\s*["']?[^\s:,]{1,99}:/i,
  // `admin:secret@host`
  /(?:\/\/|\w:)\S[^\n]{0,300}@/,
  // `https://admin:secret`, but not `https://host:443`
  /\/\/[\w.-]{1,99}:(?!\d*(?:[\s"',/\]}]|$))/,
];

/**
 * Formats a finding like a compiler diagnostic: position, message, source line with carets, and fix.
 *
 * @param file the file name, or null for a finding about the command line
 */
export function formatFileFinding(
  file: string | null,
  finding: FileFinding,
  lines: LineIndex | null,
  style: AdviceStyle,
): string {
  const { colour } = style;
  const { severity, message, rule, span } = finding;
  const highlight = severity === 'error' ? colour.red : colour.yellow;

  const position = lines && span ? lines.at(span.start) : null;
  const location = position ? `${file}:${position.line}:${position.column}` : file;
  const prefix = location === null ? '' : `${colour.bold(escapeUnprintable(location))}: `;
  const heading = `${prefix}${highlight(severity)}: ${escapeUnprintable(message)} ${colour.dim(`[${rule}]`)}`;

  return [
    wrapLine(heading, style, 2),
    ...formatSnippet(finding, lines, highlight, style),
    ...formatFixLines(finding, 4, style),
  ].join('\n');
}

/** Formats the fix of a finding. Prose is wrapped, and lines that are meant to be pasted are not. */
export function formatFixLines(
  { fix }: { readonly fix?: Advice | undefined },
  indent: number,
  style: AdviceStyle,
): string[] {
  if (fix === undefined) return [];
  return style
    .formatAdvice(fix)
    .split('\n')
    .map((line) => {
      const text = ' '.repeat(indent) + escapeUnprintable(line);
      return isVerbatimLine(line) ? text : wrapLine(text, style, indent);
    });
}

/** Formats the source line of a finding, and a second line with carets below the offending text. */
function formatSnippet(
  { span }: FileFinding,
  lines: LineIndex | null,
  highlight: (text: string) => string,
  style: Style,
): string[] {
  if (lines === null || span === undefined) return [];
  const start = lines.at(span.start);
  const end = lines.at(span.end);
  const line = lines.line(start.line);
  // Reports end up in logs, so a line that may contain a secret is not shown.
  if (line.trim() === '' || mayContainSecret(line)) return [];

  // If a value spans several lines, only its first character gets a caret.
  const caretStart = start.column - 1;
  const caretEnd = end.line === start.line ? Math.max(end.column - 1, start.column) : start.column;
  const availableWidth = style.width ? style.width - GUTTER_WIDTH : MAX_SNIPPET_WIDTH;
  const width = Math.max(Math.min(MAX_SNIPPET_WIDTH, availableWidth), MIN_SNIPPET_WIDTH);
  const maxPrefixWidth = Math.floor(width / 2);

  // A very long line can have thousands of findings, so only a window around this one is processed.
  const windowStart = Math.max(caretStart - maxPrefixWidth, 0);
  const windowEnd = caretStart + width;
  const extract = (from: number, to: number) =>
    escapeUnprintable(line.slice(from, to).replaceAll('\t', ' '));
  const offendingText = extract(caretStart, Math.min(caretEnd, windowEnd));

  const ellipsis = chooseEllipsis(style);
  const prefix = truncateStart(
    extract(windowStart, caretStart),
    maxPrefixWidth,
    windowStart > 0,
    ellipsis,
  );
  const remainingWidth = width - displayWidth(prefix);
  const remainder = truncateEnd(
    offendingText + extract(caretEnd, windowEnd),
    remainingWidth,
    line.length > windowEnd,
    ellipsis,
  );
  const carets = '^'.repeat(Math.min(Math.max(displayWidth(offendingText), 1), remainingWidth));
  return [
    `${String(start.line).padStart(5)} | ${prefix}${remainder}`,
    `${' '.repeat(5)} | ${' '.repeat(displayWidth(prefix))}${highlight(carets)}`,
  ];
}

/** @param isSlice true if the text was sliced from a longer one, so that its first grapheme may be incomplete */
function truncateStart(text: string, maxWidth: number, isSlice: boolean, ellipsis: string): string {
  if (!isSlice && displayWidth(text) <= maxWidth) return text;
  const graphemesFromEnd = splitGraphemes(text)
    .slice(isSlice ? 1 : 0)
    .toReversed();
  const fitting = takeFittingGraphemes(graphemesFromEnd, maxWidth - ellipsis.length);
  return ellipsis + fitting.toReversed().join('');
}

/** @param isSlice true if the text was sliced from a longer one, so that its last grapheme may be incomplete */
function truncateEnd(text: string, maxWidth: number, isSlice: boolean, ellipsis: string): string {
  if (!isSlice) return truncateToWidth(maxWidth, text, ellipsis);
  const graphemes = splitGraphemes(text).slice(0, -1);
  return takeFittingGraphemes(graphemes, maxWidth - ellipsis.length).join('') + ellipsis;
}

/** Caches the last result of `mayContainSecret`, because consecutive findings are often on the same line. */
let lastSecretCheck = { line: '', result: false };

function mayContainSecret(line: string): boolean {
  if (lastSecretCheck.line !== line) {
    const lowerCaseLine = line.toLowerCase();
    const hasSecretKey = SECRET_BACKEND_KEYS.some((key) =>
      lowerCaseLine.includes(key.toLowerCase()),
    );
    const hasPassword = LINES_WITH_PASSWORD.some((pattern) => pattern.test(line));
    lastSecretCheck = { line, result: hasSecretKey || hasPassword };
  }
  return lastSecretCheck.result;
}
