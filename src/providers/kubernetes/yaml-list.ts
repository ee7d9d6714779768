// Parsing YAML typically takes 60 times as much memory as the text itself. A list of Kubernetes objects is therefore
// split, and parsed one object at a time.

import { formatLimit, hasMoreMatchesThan, MIB } from '../../util/input-limits.ts';

const MAX_OBJECTS = 100_000;

const ALWAYS_ALLOWED_SEPARATORS = 1_000_000;

/**
 * Large YAML is rejected if it averages fewer bytes than this per separator (line break, list item, comma or opening
 * bracket). kubectl's output averages about 20.
 */
const MIN_BYTES_PER_SEPARATOR = 8;

/**
 * YAML lists up to this length skip `describeItemWithoutMetadata`. They are cheap to parse, and
 * the parser describes their problems more precisely.
 */
const MAX_LENGTH_WITHOUT_ITEM_CHECK = MIB;

const METADATA_KEY = /\bmetadata["']?:/;
const FIRST_ITEM = /^items:[ \t]*\n(?:[ \t]*(?:#.*)?\n){0,100}( {0,16})- /m;
const ANCHOR = /[:-] &\w/;

/**
 * Checks a YAML list of Kubernetes objects against the size limits.
 *
 * @returns the reason to reject the list, as a phrase without a subject, or null if it is acceptable
 */
export function findYamlListProblem(text: string): string | null {
  const itemStart = new RegExp(`^${findItemIndent(text)}- `, 'gm');
  if (hasMoreMatchesThan(text, itemStart, MAX_OBJECTS)) {
    return `has more than ${formatLimit(MAX_OBJECTS)} objects`;
  }
  const limit = Math.max(
    ALWAYS_ALLOWED_SEPARATORS,
    Math.floor(text.length / MIN_BYTES_PER_SEPARATOR),
  );
  if (hasMoreMatchesThan(text, /[\n,[{]|- /g, limit)) {
    return `has more than ${formatLimit(limit)} values, which is the limit for input of this size`;
  }
  return text.length > MAX_LENGTH_WITHOUT_ITEM_CHECK ? describeItemWithoutMetadata(text) : null;
}

/**
 * Describes the first list item without `metadata`, or returns null. The last item is not checked, because it may just
 * be truncated, which the YAML parser reports.
 */
function describeItemWithoutMetadata(text: string): string | null {
  const completeItems = splitYamlList(text).items.slice(0, -1);
  const index = completeItems.findIndex((item) => !METADATA_KEY.test(item));
  return index < 0 ? null : `has an item that is not a Kubernetes object (item ${index + 1})`;
}

/**
 * Splits the YAML text of a Kubernetes list. Returns each item as a YAML sequence with one element,
 * and the remaining text (`apiVersion`, `kind` and so on) as `envelope`.
 */
export function splitYamlList(text: string): { envelope: string; items: string[] } {
  const indent = findItemIndent(text);
  const itemPrefix = `${indent}- `;
  const partEnd = new RegExp(`\\n(?=[^\\s#]|${itemPrefix})`, 'g');
  const items: string[] = [];
  let envelope = '';
  let isInItems = false;
  for (let start = 0; start < text.length;) {
    const end = partEnd.test(text) ? partEnd.lastIndex : text.length;
    const part = text.slice(start, end);
    if (part.startsWith(itemPrefix) && (isInItems || indent === '')) {
      items.push(part);
    } else {
      envelope += part;
      isInItems = part.startsWith('items:');
    }
    start = end;
  }
  return { envelope, items };
}

/**
 * Returns the indentation of a YAML list's items. kubectl does not indent them, but yq does. If the text has YAML
 * anchors, the result is empty, so that indented items that refer to each other stay together.
 */
function findItemIndent(text: string): string {
  const [, indent = ''] = FIRST_ITEM.exec(text) ?? [];
  return indent !== '' && ANCHOR.test(text) ? '' : indent;
}
