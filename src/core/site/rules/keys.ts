import { didYouMean, findClosestWord } from '../../../util/suggest.ts';
import {
  formatPointerSegment,
  type ObjectEntry,
  type SourceNode,
} from '../../../util/syntax/ast.ts';
import { ALL_BACKEND_KEYS, findBackendKeys } from '../../flannel/backends.ts';
import {
  CONFIG_FIELDS,
  type DecodedConfig,
  decodeBackendType,
} from '../../flannel/config-fields.ts';
import {
  describeReleasesReadingKey,
  type FlannelRelease,
  formatFlannelRelease,
} from '../../flannel/flannel-release.ts';
import {
  type FieldEntry,
  foldKey,
  getEffectiveValue,
  indexByFoldedKey,
} from '../../flannel/go-decode.ts';
import { isRemark } from '../../flannel/remarks.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';

const CONFIG_KEYS = Object.keys(CONFIG_FIELDS);

/**
 * Reports unknown, duplicate and wrongly capitalized keys in a network config and its backend.
 *
 * @param configPath the JSON pointer of the network config
 */
export function checkConfigKeys(
  root: SourceNode,
  decoded: DecodedConfig,
  configPath: string,
): FileFinding[] {
  const findings = checkObjectKeys(root, CONFIG_KEYS, configPath);
  const backend = decoded.Backend.at(-1)?.entry;
  if (!backend) return findings;

  const backendPath = `${configPath}${formatPointerSegment(backend.key)}`;
  return [
    ...findings,
    ...checkObjectKeys(backend.value, ALL_BACKEND_KEYS, backendPath),
    ...checkKeysOfOtherBackends(backend.value, backendPath),
  ];
}

/** Warns if flannel ignores `IPv6Network` because `EnableIPv6` is missing. An explicit `false` is considered intentional. */
export function checkIPv6Enabled(decoded: DecodedConfig, configPath: string): FileFinding[] {
  const network = decoded.IPv6Network.at(-1)?.entry;
  if (network === undefined || network.value.kind === 'null') return [];
  if (decoded.EnableIPv6.length > 0) return [];

  const message = `flannel ignores ${network.key} because EnableIPv6 is not set. Pods get no IPv6 addresses.`;
  const fix = 'Set EnableIPv6 to true, or remove the IPv6 keys.';
  const path = `${configPath}${formatPointerSegment(network.key)}`;
  return [fileWarning('ipv6-not-enabled', path, message, fix)];
}

/** Warns about correctly spelled keys that only a different backend type reads. */
function checkKeysOfOtherBackends(backend: SourceNode, backendPath: string): FileFinding[] {
  const type = getEffectiveValue(decodeBackendType(backend).Type) ?? '';
  const backendKeys = findBackendKeys(type);
  if (!backendKeys || backend.kind !== 'object') return [];

  const supportedKeys = indexByFoldedKey(backendKeys);
  const knownKeys = indexByFoldedKey(ALL_BACKEND_KEYS);
  return backend.entries
    .filter(({ key }) => knownKeys.has(foldKey(key)) && !supportedKeys.has(foldKey(key)))
    .filter(({ key }) => foldKey(key) !== 'type')
    .map(({ key, keySpan: span }) => {
      const path = `${backendPath}${formatPointerSegment(key)}`;
      const message = `flannel's ${type} backend ignores ${key}.`;
      // The list of keys that each backend reads (`BACKEND_KEYS`) is valid for flannel v0.12 to v0.28.
      return { ...fileWarning('backend-key-unread', path, message), span };
    });
}

/** Warns if the config sets a key that is newer than the flannel release. The caller must have checked that the key is newer. */
export function warnIfUnsupportedKeyIsSet(
  release: FlannelRelease,
  canonicalKey: string,
  occurrences: readonly FieldEntry[],
  parentPath: string,
): FileFinding[] {
  const key = occurrences[0]?.entry.key;
  if (key === undefined) return [];
  const message = `flannel ${formatFlannelRelease(release)} ignores ${key}. Only ${describeReleasesReadingKey(canonicalKey)} support this key.`;
  // Which releases read a key is taken from flannel's source (`subnet/config.go` and `subnet/kube`).
  return [fileWarning('key-unread', `${parentPath}${formatPointerSegment(key)}`, message)];
}

function checkObjectKeys(
  node: SourceNode,
  knownKeys: readonly string[],
  parentPath: string,
): FileFinding[] {
  if (node.kind !== 'object') return [];
  const canonicalKeys = indexByFoldedKey(knownKeys);
  const seenKeys = new Map<string, string>();

  return node.entries.flatMap((entry) => {
    const { key, keySpan: span } = entry;
    const path = `${parentPath}${formatPointerSegment(key)}`;
    const canonicalKey = canonicalKeys.get(foldKey(key));
    // To find duplicates, compare flannel's own keys case-insensitively, as flannel does, and all other keys exactly.
    const identity = canonicalKey === undefined ? `=${key}` : foldKey(key);
    const earlierKey = seenKeys.get(identity);
    seenKeys.set(identity, key);

    const findings: FileFinding[] = [];
    if (earlierKey !== undefined) findings.push(createDuplicateKeyError(key, earlierKey, path));
    if (canonicalKey === undefined) findings.push(reportUnknownKey(entry, knownKeys, path));
    else if (canonicalKey !== key) findings.push(createKeyCaseWarning(key, canonicalKey, path));
    return findings.map((finding) => ({ ...finding, span }));
  });
}

function reportUnknownKey(
  entry: ObjectEntry,
  knownKeys: readonly string[],
  path: string,
): FileFinding {
  const { key } = entry;
  // Go's JSON decoder silently ignores an unknown key.
  const message = `Unknown key ${JSON.stringify(key)}. flannel silently ignores it.`;
  if (isRemark(entry)) {
    const fix = `If it is a remark, it can stay. For a setting, use one of these keys: ${knownKeys.join(', ')}.`;
    return fileWarning('unknown-key', path, message, fix);
  }

  const fix = didYouMean(key, knownKeys) ?? `Use one of these keys: ${knownKeys.join(', ')}.`;
  return {
    ...fileError('unknown-key', path, message, fix),
    intendedKey: findClosestWord(key, knownKeys),
  };
}

function createDuplicateKeyError(key: string, earlierKey: string, path: string): FileFinding {
  const spellingNote = key === earlierKey ? '' : ` (also written as ${JSON.stringify(earlierKey)})`;
  const message = `Duplicate key ${JSON.stringify(key)}${spellingNote}. flannel silently uses the last value.`;
  // Go's JSON decoder uses the last value of a repeated key, but other parsers may not (RFC 8259, section 4).
  return fileError('duplicate-key', path, message, 'Remove one of the duplicates.');
}

function createKeyCaseWarning(key: string, canonicalKey: string, path: string): FileFinding {
  const message = `The key ${key} should be spelled ${canonicalKey}. flannel ignores case, but other tools do not.`;
  // Go's JSON decoder matches keys case-insensitively.
  const finding = fileWarning('key-case', path, message, `Rename it to ${canonicalKey}.`);
  return { ...finding, correction: { key: canonicalKey } };
}
