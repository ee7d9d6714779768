import { Document, Scalar, visit } from 'yaml';
import { escapeUnprintableLines } from '../terminal/style.ts';

/** Formats a value as YAML that is safe to print on a terminal. Strings with control characters are quoted and escaped. */
export function formatYaml(value: unknown): string {
  const document = new Document(value);
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === 'string' && escapeUnprintableLines(node.value) !== node.value) {
        node.type = Scalar.QUOTE_DOUBLE;
      }
    },
  });
  return escapeUnprintableLines(document.toString());
}
