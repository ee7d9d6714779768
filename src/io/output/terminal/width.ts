import stringWidth from 'fast-string-width';
import { PRINTABLE_ASCII_PATTERN, type Style } from './style.ts';

// biome-ignore lint/suspicious/noControlCharactersInRegex: ANSI colour codes start with ESC
const COLOUR_CODE = /(\u001b\[[\d;]*m)/;

/** Matches leading spaces and a token that must stay on one line: a word, a flannel-bigip command, or text in backticks. */
const SPACES_AND_TOKEN = /( *)((?:`[^`]*`|flannel-bigip(?: \S*[^\s.,;:)])+(?: \S+)?|\S)+)/g;

/** The grapheme segmenter is created on first use, because creating it is slow and ASCII text does not need it. */
let segmenter: Intl.Segmenter | undefined;

/** Returns the number of terminal columns that a text occupies. Wide characters count as two, and colour codes as none. */
export function displayWidth(text: string): number {
  return PRINTABLE_ASCII_PATTERN.test(text) ? text.length : stringWidth(text);
}

export function chooseEllipsis({ unicode }: Pick<Style, 'unicode'>): string {
  return unicode ? '…' : '...';
}

/** Truncates a text to `maxWidth` columns, including the ellipsis. Graphemes and colour codes are never split. */
export function truncateToWidth(maxWidth: number, text: string, ellipsis: string): string {
  if (displayWidth(text) <= maxWidth) return text;
  const textWidth = maxWidth - ellipsis.length;
  if (textWidth < 0) return ellipsis.slice(0, maxWidth);
  return `${takeFittingGraphemes(splitGraphemes(text), textWidth).join('')}${ellipsis}`;
}

/** Returns as many leading graphemes as fit in `maxWidth` terminal columns. */
export function takeFittingGraphemes(
  graphemes: readonly string[],
  maxWidth: number,
): readonly string[] {
  let width = 0;
  for (const [index, grapheme] of graphemes.entries()) {
    width += displayWidth(grapheme);
    if (width > maxWidth) return graphemes.slice(0, index);
  }
  return graphemes;
}

/** Splits a text into graphemes (user-perceived characters). Each ANSI colour code becomes a separate element. */
export function splitGraphemes(text: string): readonly string[] {
  if (PRINTABLE_ASCII_PATTERN.test(text)) return [...text];

  segmenter ??= new Intl.Segmenter('en');
  const graphemes: string[] = [];
  for (const chunk of text.split(COLOUR_CODE)) {
    if (chunk.startsWith('\u001b')) graphemes.push(chunk);
    else for (const { segment } of segmenter.segment(chunk)) graphemes.push(segment);
  }
  return graphemes;
}

/**
 * Wraps a line at the terminal's width, or returns it unchanged if there is no terminal. Words,
 * commands and text in backticks are never broken, so that they can be copied.
 *
 * @param text a single line, including its indentation
 * @param hangingIndent the number of spaces before each continuation line
 */
export function wrapLine(
  text: string,
  { width }: Pick<Style, 'width'>,
  hangingIndent: number,
): string {
  if (!width || displayWidth(text) <= width) return text;

  const indent = ' '.repeat(hangingIndent);
  const lines: string[] = [];
  let line = '';
  let freeWidth = width;
  for (const [, spaces = '', token = ''] of text.matchAll(SPACES_AND_TOKEN)) {
    for (const [index, fragment] of splitAtCjkBreaks(token).entries()) {
      const separator = index === 0 ? spaces : '';
      const neededWidth = separator.length + displayWidth(fragment);
      if (neededWidth > freeWidth && line.trim() !== '') {
        lines.push(line);
        line = fitIndent(indent, fragment, width) + fragment;
        freeWidth = width - displayWidth(line);
      } else {
        line += separator + fragment;
        freeWidth -= neededWidth;
      }
    }
  }
  return [...lines, line].join('\n');
}

/** Shortens the indentation before a text in backticks, if that makes the text fit the terminal. */
function fitIndent(indent: string, text: string, width: number): string {
  const spareWidth = width - displayWidth(text);
  return text.startsWith('`') && spareWidth >= 0 ? indent.slice(0, spareWidth) : indent;
}

/**
 * Wraps a text as a column to the right of its label. If the label takes more than half of the
 * terminal's width, a text that does not fit is moved below the label instead.
 *
 * @param label the label, including its trailing spaces
 */
export function wrapAfterLabel(label: string, text: string, style: Pick<Style, 'width'>): string {
  const { width } = style;
  const labelWidth = displayWidth(label);
  if (!width || labelWidth + displayWidth(text) <= width) return label + text;
  if (labelWidth * 2 > width) return `${label.trimEnd()}\n${wrapLine(`    ${text}`, style, 4)}`;

  const column = wrapLine(text, { width: width - labelWidth }, 0);
  return label + column.replaceAll('\n', `\n${' '.repeat(labelWidth)}`);
}

/**
 * Chinese and Japanese have no spaces between words, so a line may break between two characters,
 * except after opening or before closing punctuation. Paths and commands are not split.
 */
function splitAtCjkBreaks(token: string): readonly string[] {
  if (PRINTABLE_ASCII_PATTERN.test(token) || /[/ ]/.test(token)) return [token];
  return token.split(
    // The characters are escaped because anything beyond Latin-1 would double the load time of the startup bundle.
    /(?<=[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\u3001\u3002\uff0c\uff0e\uff1a\uff1b\uff01\uff1f\uff09\u300d\u300f\u3011\u300b\u3009])(?=[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\uff08\u300c\u300e\u3010\u300a\u3008])/u,
  );
}
