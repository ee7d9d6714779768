import { formatPointerSegment, type SourceNode, type Span } from '../../../util/syntax/ast.ts';
import { findSpecialSpace, hasTypographicQuotes } from '../../../util/typographic.ts';
import { type FileFinding, fileWarning } from '../../model/finding.ts';

/** Warns about typographic quotes and special spaces in a site file, which silently become part of a key or value. */
export function checkTypography(root: SourceNode, source: string): FileFinding[] {
  const checkString = (text: string, span: Span, path: string, label: string): FileFinding[] => {
    if (hasTypographicQuotes(text)) {
      const message = `The typographic quotes in ${text} are read as part of the ${label}.`;
      const fix = 'Use straight quotes, or remove the quotes.';
      // Parsers recognize only ASCII quotes and spaces as delimiters (YAML 1.2, sections 5.7 and 6.1; RFC 8259).
      return [{ ...fileWarning('typographic-character', path, message, fix), span }];
    }

    const space = findSpecialSpace(text);
    if (space === null) return [];
    // Point to the character itself. If it is written as an escape sequence, it is not found, so point to the start of the string.
    const start = span.start + (findSpecialSpace(source.slice(span.start, span.end))?.index ?? 0);
    const message = `The ${label} contains a ${space.name}.`;
    const fix = 'Replace the character with a regular space, or remove it.';
    const finding = fileWarning('typographic-character', path, message, fix);
    return [{ ...finding, span: { start, end: start + 1 } }];
  };

  const checkNode = (node: SourceNode, path: string, label: string): FileFinding[] => {
    if (node.kind === 'array') {
      return node.items.flatMap((item, index) => checkNode(item, `${path}/${index}`, 'value'));
    }
    if (node.kind === 'string') return checkString(String(node.value), node.span, path, label);
    if (node.kind !== 'object') return [];

    return node.entries.flatMap(({ key, keySpan, value }) => {
      const entryPath = `${path}${formatPointerSegment(key)}`;
      // A `reason` is free text, in which typographic characters are harmless.
      const valueFindings = key === 'reason' ? [] : checkNode(value, entryPath, `value of ${key}`);
      return [...checkString(key, keySpan, entryPath, 'key'), ...valueFindings];
    });
  };

  return checkNode(root, '', 'value');
}
