import { parseLeaseValue } from '../../core/flannel/lease.ts';
import type { StoredKey } from '../../core/flannel/snapshot.ts';
import { MIN_WINDOWS_VNI } from '../../core/flannel/windows-vni.ts';
import {
  DUMP_OF_KUBERNETES_OBJECTS,
  DUMP_WITHOUT_KEYS,
  DUMP_WITHOUT_VALUES,
  type DumpRejection,
  type EtcdDump,
  explainDuplicateKey,
  explainPartialDump,
  NOT_A_DUMP,
  TRUNCATED_DUMP,
} from './dump.ts';

/** Parses the output of `etcdctl get --prefix` for the v3 store, in the default format or with `-w fields`. */
export function readTextDump(text: string): EtcdDump | DumpRejection {
  // Windows PowerShell ends every line with CRLF. In any other file, a carriage return is part of a key.
  const hasOnlyCrlf = !/(^|[^\r])\n/.test(text);
  const lines = (hasOnlyCrlf ? text.replaceAll('\r\n', '\n') : text).replace(/\n$/, '').split('\n');
  const dump = /^"\w+" : /.test(text) ? parseFieldsOutput(lines) : parsePlainOutput(lines);
  if (dump === null) return explainUnrecognizedText(text);
  if ('reason' in dump) return dump;

  const lastValue = dump.keys.at(-1)?.value ?? '';
  // etcdctl ends every line with a newline. Pasted text may omit the last one, but its last value must be complete.
  if (!text.endsWith('\n') && lastValue.startsWith('{') && !isJson(lastValue))
    return TRUNCATED_DUMP;

  const seenKeys = new Set<string>();
  for (const { key } of dump.keys) {
    if (seenKeys.has(key)) return explainDuplicateKey(key);
    seenKeys.add(key);
  }
  const hasValues = dump.keys.length === 0 || dump.keys.some(({ value }) => value !== '');
  return hasValues ? dump : DUMP_WITHOUT_VALUES;
}

function explainUnrecognizedText(text: string): DumpRejection {
  if (/^\s*\{\s*"(network|subnet|backend|public|enable|ipv6)/i.test(text)) return DUMP_WITHOUT_KEYS;
  if (/^\s*\{\s*"(header|action|node)"/.test(text)) return TRUNCATED_DUMP;
  if (/^(apiVersion|kind): /m.test(text)) return DUMP_OF_KUBERNETES_OBJECTS;
  const isDamaged = /^\s*([[{]|$)|flannelBigipStore/.test(text);
  if (!isDamaged) return NOT_A_DUMP;
  return { reason: 'is not valid JSON', fix: 'Check the path, or restore the file from a backup.' };
}

/** Matches a line of etcdctl output that holds a key. It cannot match a line of a JSON value. */
const KEY_LINE = /^\/|^[\w.-]+(\/[\w.-]+)*\/(config$|subnets\/)/;

/** Matches flannel's config key, its lease folder, and any key in that folder. */
const FLANNEL_KEY = /\/(config|subnets(\/.*)?)$/s;

/**
 * Parses etcdctl's default output, in which each key line is followed by one or more value lines. Returns null if
 * the text does not start with a key.
 */
function parsePlainOutput(lines: readonly string[]): EtcdDump | DumpRejection | null {
  if (!KEY_LINE.test(lines[0] ?? '')) return null;
  const pairs: { readonly key: string; readonly value: string[] }[] = [];
  for (const line of lines) {
    const value = pairs.at(-1)?.value;
    const isKey = KEY_LINE.test(line);
    // The line after a key is its value, even if it looks like a key. Other programs may store paths as values.
    if (value === undefined || (isKey && value.length > 0)) pairs.push({ key: line, value: [] });
    else if (isKey && FLANNEL_KEY.test(line)) return DUMP_WITHOUT_VALUES;
    else value.push(line);
  }
  if (pairs.at(-1)?.value.length === 0) return DUMP_WITHOUT_VALUES;

  const ambiguousPair = pairs.find(
    ({ key, value }) => FLANNEL_KEY.test(key) && !isUnambiguousValue(value),
  );
  if (ambiguousPair !== undefined) {
    return {
      reason: `is ambiguous: it is unclear where the value of ${ambiguousPair.key} starts or ends`,
      fix: 'Create the dump with `etcdctl get --prefix PREFIX -w json`.',
    };
  }
  const keys = pairs.map(({ key, value }) => buildKeyWithGuessedExpiry(key, value.join('\n')));
  return { api: 'v3', revision: '0', keys };
}

/**
 * Returns whether these lines of etcdctl output certainly form one value. Several lines must be
 * valid JSON together, which rules out terminal wrapping and keys that contain a line break.
 */
function isUnambiguousValue([first = '', ...laterLines]: readonly string[]): boolean {
  if (laterLines.every((line) => line === '')) return true;
  return first !== '' && isJson([first, ...laterLines].join('\n'));
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Builds a key from etcdctl's default output, which does not show whether the key expires. Only leases that flanneld
 * wrote are assumed to expire.
 */
function buildKeyWithGuessedExpiry(key: string, value: string): StoredKey {
  const isNodeLease = key.includes('/subnets/') && hasFormatOfFlanneld(value);
  return { key, value, revision: '0', expires: isNodeLease, ttl: null };
}

function hasFormatOfFlanneld(leaseValue: string): boolean {
  const lease = parseLeaseValue(leaseValue);
  if (typeof lease === 'string') return false;
  if (lease.backendType !== 'vxlan') return true;
  if (lease.vni === null) return false;

  // If the network can have Windows nodes, a BIG-IP's lease has a VNI too. Every flanneld that uses the v3 store also writes
  // `PublicIPv6`, even without IPv6.
  return lease.vni < MIN_WINDOWS_VNI || leaseValue.includes('"PublicIPv6"');
}

/**
 * Parses `-w fields` output, which has one field per line with Go-quoted strings. The response header comes first,
 * followed by the fields of each key.
 */
function parseFieldsOutput(lines: readonly string[]): EtcdDump | DumpRejection {
  const groups: Record<string, string>[] = [{}];
  for (const line of lines) {
    const [, name, text = ''] = /^"(\w+)" : (.*)$/.exec(line) ?? [];
    if (name === undefined) return TRUNCATED_DUMP;
    if (name === 'Key') groups.push({});
    Object.assign(groups.at(-1) ?? {}, {
      [name]: text.startsWith('"') ? unquoteGoString(text) : text,
    });
  }

  // A complete response ends with the fields `More` and `Count`.
  const { More, Count } = groups.at(-1) ?? {};
  const [header, ...pairs] = groups;
  if (Count === undefined) return TRUNCATED_DUMP;
  if (More === 'true') return explainPartialDump(pairs.length, Count);
  return {
    api: 'v3',
    revision: header?.['Revision'] ?? '0',
    keys: pairs.map(({ Key: key = '', Value: value = '', ModRevision, Lease = '0' }) => {
      return { key, value, revision: ModRevision ?? '0', expires: Lease !== '0', ttl: null };
    }),
  };
}

const GO_ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * Decodes a quoted Go string. Bytes that are not valid UTF-8 become the replacement character, as in other dump
 * formats.
 */
function unquoteGoString(text: string): string {
  return text
    .slice(1, -1)
    .replace(
      /\\(?:x([\da-f]{2})|u([\da-f]{4})|U000([\da-f]{5})|(.))/g,
      (_, byte, short, long, char) => {
        const codePoint = Number.parseInt(byte ?? short ?? long, 16);
        if (char !== undefined) return GO_ESCAPES[char] ?? char;
        return byte !== undefined && codePoint > 0x7f ? '\ufffd' : String.fromCodePoint(codePoint);
      },
    );
}
