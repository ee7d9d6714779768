import type { Writable } from 'node:stream';
import { type Advice, isVerbatimLine } from '../../../core/model/advice.ts';
import { type Runtime, writeLine } from '../runtime.ts';
import { detectStyle, escapeUnprintable, type Style, type StyleSource } from './style.ts';
import { wrapLine } from './width.ts';

/** Writes text to a stream, and wraps it at the terminal's width. Indented lines are never wrapped, because they hold commands to paste. */
export function writeWrapped(
  stream: Writable & StyleSource,
  text: string,
  env: Readonly<Record<string, string | undefined>>,
): void {
  writeLine(stream, wrapText(text, detectStyle(stream, env)));
}

/** Returns a text as `writeWrapped` prints it. */
export function wrapText(text: string, style: Pick<Style, 'width'>): string {
  const lines = text.split('\n').map(escapeUnprintable);
  return lines.map((line) => (isVerbatimLine(line) ? line : wrapLine(line, style, 2))).join('\n');
}

/** Like `writeWrapped`, for text that may recommend commands. */
export function writeAdvice(
  stream: Writable & StyleSource,
  advice: Advice,
  runtime: Runtime,
): void {
  writeWrapped(stream, runtime.formatAdvice(advice), runtime.env);
}
