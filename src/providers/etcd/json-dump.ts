import type { StoredKey } from '../../core/flannel/snapshot.ts';
import { validateBackup } from '../../generated/backup-validator.js';
import { isObject, type JsonObject } from '../../util/json-object.ts';
import {
  DUMP_OF_KUBERNETES_OBJECTS,
  DUMP_WITHOUT_KEYS,
  DUMP_WITHOUT_VALUES,
  type DumpRejection,
  type EtcdDump,
  explainPartialDump,
  mergeDumps,
  NOT_A_DUMP,
} from './dump.ts';
import {
  findFoldersWithOmittedContent,
  isV2Node,
  listLeafNodes,
  v2NodeToStoredKey,
} from './v2/node.ts';

/** Parses the JSON documents in a file as etcd dumps or backups, and merges their keys. */
export function readJsonDumps(documents: readonly unknown[]): EtcdDump | DumpRejection {
  const dumps: EtcdDump[] = [];
  for (const document of documents) {
    const dump = readJsonDump(document) ?? explainUnrecognizedDocument(document);
    if ('reason' in dump) return dump;
    dumps.push(dump);
  }
  return mergeDumps(dumps);
}

function explainUnrecognizedDocument(document: unknown): DumpRejection {
  if (!isObject(document)) return NOT_A_DUMP;
  if ('apiVersion' in document && 'kind' in document) return DUMP_OF_KUBERNETES_OBJECTS;
  const isFlannelValue = ['Network', 'IPv6Network', 'PublicIP', 'PublicIPv6'].some(
    (name) => name in document,
  );
  return isFlannelValue ? DUMP_WITHOUT_KEYS : NOT_A_DUMP;
}

/**
 * Parses a backup, the output of `etcdctl get --prefix -w json` (v3, with base64 keys and values), or the response
 * to `GET /v2/keys/...?recursive=true` (v2). Returns null for any other document.
 */
function readJsonDump(document: unknown): EtcdDump | DumpRejection | null {
  if (!isObject(document)) return null;
  if (validateBackup(document)) {
    const { api, revision, config, leases } = document;
    return {
      api: api === 'v2' ? 'v2' : 'v3',
      revision,
      keys: [...(config ? [config] : []), ...leases],
    };
  }

  const { header, kvs, node, errorCode, index } = document;
  if (isObject(header) && (kvs === undefined || Array.isArray(kvs))) return readV3Dump(document);
  // Error 100 (key not found) is the v2 response for a prefix that has no keys.
  if (errorCode === 100) return { api: 'v2', revision: parseInteger(index) ?? '0', keys: [] };
  if (!isObject(node)) return null;
  if (!isV2Node(node)) return explainCorruptDump('v2', 'it contains an invalid key or folder');
  const keys = listLeafNodes({ nodes: [node] }).map(v2NodeToStoredKey);
  return { api: 'v2', revision: '0', keys, unlisted: findFoldersWithOmittedContent(node) };
}

function explainCorruptDump(api: string, detail: string): DumpRejection {
  return { reason: `is a corrupt etcd ${api} dump: ${detail}`, fix: 'Create the dump again.' };
}

function readV3Dump({ header, kvs, more: hasMore, count }: JsonObject): EtcdDump | DumpRejection {
  const pairs = Array.isArray(kvs) ? kvs : [];
  const keys: StoredKey[] = [];
  for (const [index, pair] of pairs.entries()) {
    const keyOrError = parseV3KeyValue(pair);
    if (typeof keyOrError === 'string')
      return explainCorruptDump('v3', `kvs[${index}]${keyOrError}`);
    keys.push(keyOrError);
  }

  const storeRevision = parseInteger((header as JsonObject)['revision']);
  if (storeRevision === null) return explainCorruptDump('v3', 'header.revision is not a number');
  if (hasMore || (pairs.length === 0 && Number(count) > 0)) {
    return explainPartialDump(pairs.length, count);
  }
  if (pairs.length > 0 && pairs.every((pair) => pair.value === undefined))
    return DUMP_WITHOUT_VALUES;
  return { api: 'v3', revision: storeRevision, keys };
}

/** Parses one element of `kvs` in an etcd v3 dump. If it is invalid, returns the problem, such as ".key is not base64". */
function parseV3KeyValue(pair: unknown): StoredKey | string {
  if (!isObject(pair)) return ' is not a key-value pair';
  const [key, value] = [decodeBase64(pair['key']), decodeBase64(pair['value'] ?? '')];
  if (key === null || key === '') return '.key is not base64';
  if (value === null) return '.value is not base64';

  const [revision, lease] = [parseInteger(pair['mod_revision']), parseInteger(pair['lease'])];
  if (revision === null) return '.mod_revision is not a number';
  if (lease === null) return '.lease is not a number';
  return { key, value, revision, expires: lease !== '0', ttl: null };
}

/** Returns null for invalid base64, which Node.js would otherwise decode partially without an error. */
function decodeBase64(text: unknown): string | null {
  if (typeof text !== 'string') return null;
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes.toString('utf8') : null;
}

/**
 * Returns a 64-bit integer as text, or null if it is invalid. etcdctl writes these as numbers, HTTP gateways write
 * them as strings, and both omit 0.
 */
function parseInteger(value: unknown): string | null {
  if (value === undefined) return '0';
  if (typeof value !== 'number' && typeof value !== 'string') return null;
  const text = String(value);
  return /^-?\d{1,20}$/.test(text) ? text : null;
}
