// Templates and YAML tools often put a number in quotes. In a site file, such a value counts as the number. flannel rejects it in its own
// config, so nothing here may be applied to a network config outside a site file.

import { arrayNode, objectNode, type SourceNode, scalarNode } from '../../util/syntax/ast.ts';
import { BACKEND_KEYS } from '../flannel/backends.ts';
import { CONFIG_FIELDS } from '../flannel/config-fields.ts';
import { foldKey, type GoType } from '../flannel/go-decode.ts';

/** The paths of the keys that take an integer, without list indexes. Each key is folded, because flannel ignores the case of its keys. */
const INTEGER_PATHS: readonly (readonly string[])[] = [
  ['bigips', 'management', 'routeDomain'],
  ...listIntegerKeys(CONFIG_FIELDS).map((key) => ['network', key]),
  ...Object.values(BACKEND_KEYS)
    .flatMap(listIntegerKeys)
    .map((key) => ['network', 'Backend', key]),
].map((path) => path.map(foldKey));

function listIntegerKeys(fields: Readonly<Record<string, GoType>>): string[] {
  return Object.keys(fields).filter((key) => fields[key] === 'int' || fields[key] === 'uint');
}

/** Replaces each quoted integer in the syntax tree of a site file with the number. All nodes keep their positions in the text. */
export function unquoteSiteIntegers(root: SourceNode): SourceNode {
  return unquoteAtPaths(root, INTEGER_PATHS);
}

/** @param paths the paths of the integer keys, relative to `node` */
function unquoteAtPaths(node: SourceNode, paths: readonly (readonly string[])[]): SourceNode {
  if (paths.length === 0) return node;
  if (paths.some((path) => path.length === 0)) return unquoteInteger(node);

  if (node.kind === 'array') {
    const items = node.items.map((item) => unquoteAtPaths(item, paths));
    return arrayNode(items, node.span);
  }
  if (node.kind !== 'object') return node;

  const entries = node.entries.map((entry) => {
    const key = foldKey(entry.key);
    const pathsBelowKey = paths.filter((path) => path[0] === key).map((path) => path.slice(1));
    return { ...entry, value: unquoteAtPaths(entry.value, pathsBelowKey) };
  });
  return objectNode(entries, node.span);
}

/**
 * Converts a string only if it is exactly how the integer is printed. Other spellings stay errors, because programs disagree about them:
 * `024` is 24 in YAML 1.2, but 20 in YAML 1.1.
 */
function unquoteInteger(node: SourceNode): SourceNode {
  if (node.kind !== 'string') return node;
  const number = Number(node.value);
  const isPlainInteger = Number.isSafeInteger(number) && String(number) === node.value;
  return isPlainInteger ? scalarNode(number, node.span) : node;
}
