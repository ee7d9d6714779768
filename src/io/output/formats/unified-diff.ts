import { createTwoFilesPatch } from 'diff';
import { escapeUnprintable, type Style } from '../terminal/style.ts';

/** Formats the difference between two versions of a file as a coloured unified diff. */
export function formatUnifiedDiff(
  file: string,
  before: string,
  after: string,
  style: Style,
): string {
  // An unescaped line break in the file name would add a line to the patch.
  const name = escapeUnprintable(file.replace(/^\/+/, ''));
  const patch = createTwoFilesPatch(`a/${name}`, `b/${name}`, before, after, '', '', {
    context: 2,
  });
  return patch
    .split('\n')
    .filter((line) => !/^=+$/.test(line))
    .map((line) => formatPatchLine(line, style))
    .join('\n');
}

function formatPatchLine(line: string, { colour }: Style): string {
  const text = escapeUnprintable(line.replace(/\r$/, '').replaceAll('\t', '    '));
  if (/^(\+\+\+|---) /.test(line)) return colour.bold(text);
  if (line.startsWith('+')) return colour.green(text);
  if (line.startsWith('-')) return colour.red(text);
  return line.startsWith('@@') ? colour.cyan(text) : text;
}
