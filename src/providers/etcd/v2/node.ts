import type { StoredKey } from '../../../core/flannel/snapshot.ts';
import { isObject } from '../../../util/json-object.ts';
import { MAX_NESTING_DEPTH } from '../../../util/syntax/ast.ts';

/** A key or folder in etcd's v2 store, as the HTTP API returns it. */
export interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  /** The children of a folder. etcdctl writes null if there are none. */
  readonly nodes?: readonly V2Node[] | null;
  readonly modifiedIndex?: number;
  readonly expiration?: string;
  readonly ttl?: number;
}

/** The JSON type of each scalar field of an etcd v2 key or folder. etcd omits empty fields. */
const FIELD_TYPES = Object.entries({
  key: 'string',
  value: 'string',
  dir: 'boolean',
  modifiedIndex: 'number',
  expiration: 'string',
  ttl: 'number',
});

/** Returns whether a parsed JSON value is a valid key or folder of etcd's v2 store, including all of its descendants. */
export function isV2Node(node: unknown, depth = 0): node is V2Node {
  if (!isObject(node) || depth > MAX_NESTING_DEPTH) return false;
  for (const [name, type] of FIELD_TYPES) {
    const value = node[name];
    if (value === undefined) continue;
    if (typeof value !== type || (type === 'number' && !Number.isSafeInteger(value))) return false;
  }

  const { nodes } = node;
  return (
    nodes === undefined ||
    nodes === null ||
    (Array.isArray(nodes) && nodes.every((child) => isV2Node(child, depth + 1)))
  );
}

/** Lists the keys in a folder of etcd's v2 store and in all of its subfolders. */
export function listLeafNodes(folder: V2Node | undefined): V2Node[] {
  return (folder?.nodes ?? []).flatMap((node) => (node.dir ? listLeafNodes(node) : [node]));
}

/**
 * Lists the folders whose content is missing from an etcd v2 response because the request was not
 * recursive. Such folders look empty, so the response counts as recursive only if some folder has
 * content.
 */
export function findFoldersWithOmittedContent({ key = '', dir, nodes }: V2Node): string[] {
  if (!dir) return key.endsWith('/config') ? [key.replace(/config$/, 'subnets')] : [];
  const folders = (nodes ?? []).filter((node) => node.dir);
  const isRecursive = folders.some((folder) => folder.nodes?.length);
  return isRecursive ? [] : folders.map((folder) => folder.key ?? '');
}

export function v2NodeToStoredKey(node: V2Node): StoredKey {
  return {
    key: node.key ?? '',
    value: node.value ?? '',
    revision: String(node.modifiedIndex ?? 0),
    expires: node.expiration !== undefined,
    // etcd omits a TTL of 0, which means that the key has expired and is about to be removed.
    ttl: node.expiration === undefined ? null : (node.ttl ?? 0),
  };
}
