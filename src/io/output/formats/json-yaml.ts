import type { Writable } from 'node:stream';
import { writeLine } from '../runtime.ts';
import { escapeUnprintable, escapeUnprintableLines } from '../terminal/style.ts';

/** Writes a value to a stream as indented JSON or as YAML. */
export async function writeDocument(
  stream: Writable,
  format: 'json' | 'yaml',
  document: unknown,
): Promise<void> {
  if (format === 'json') return writeLine(stream, formatJson(document, 2));
  // The YAML library is imported lazily, because it is large and most runs do not need it.
  const { formatYaml } = await import('./yaml.ts');
  stream.write(formatYaml(document));
}

/** Formats a value as JSON that is safe to print on a terminal. `JSON.stringify` alone leaves some control characters unescaped. */
export function formatJson(value: unknown, indent?: number): string {
  const json = JSON.stringify(value, null, indent);
  return indent === undefined ? escapeUnprintable(json) : escapeUnprintableLines(json);
}
