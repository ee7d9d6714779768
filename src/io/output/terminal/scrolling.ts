import type { Runtime } from '../runtime.ts';
import { detectStyle, type StyleSource } from './style.ts';
import { displayWidth } from './width.ts';
import { wrapText } from './write-wrapped.ts';

/** Returns whether the first row of the texts that end a command's output has left the screen. The shell's prompt takes a row too. */
export function hasScrolledAway(
  texts: readonly string[],
  stream: StyleSource & { readonly rows?: number },
  env: Runtime['env'],
): boolean {
  const { width } = detectStyle(stream, env);
  if (width === null) return false;
  const lines = wrapText(texts.join('\n').trimStart(), { width }).split('\n');
  const rows = lines.reduce((sum, line) => sum + (Math.ceil(displayWidth(line) / width) || 1), 0);
  return rows >= (stream.rows || 24);
}
