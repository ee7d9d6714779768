/**
 * Heuristics that tell site files and flannel network configs from the files of other tools, many of
 * which also have a key named `network`.
 */

import { findClosestWord } from '../../util/suggest.ts';
import { findLastEntry, findStringValue, type SourceNode } from '../../util/syntax/ast.ts';
import { findBackendKeys } from '../flannel/backends.ts';
import { CONFIG_FIELDS, type ConfigField, decodeBackendType } from '../flannel/config-fields.ts';
import { foldKey, getEffectiveValue, indexByFoldedKey } from '../flannel/go-decode.ts';

/**
 * Where a value was found, which determines how much evidence it needs to count as a network config.
 * In a `json` document, keys match case-insensitively, as they do for flannel. In a `yaml` document,
 * they must have flannel's exact spelling. A value nested `inside` a document needs two such keys.
 */
export type ValueContext = 'json' | 'yaml' | 'inside';

/** Matches text that is typical of site files, network configs and the values of flannel's Helm chart. */
const DISTINCTIVE_TEXT = /flannel-bigip\/|net-conf\.json|podCidr|subnet(?:len|min|max)/i;

/**
 * Matches flannel's `Network` key. The match is case-sensitive, because other tools write `network`
 * in lower case.
 */
const NETWORK_KEY = /\b(?:IPv6)?Network\\*["']?\s*:/;

/** Matches the two main keys of a network config in JSON. flannel ignores their case. */
const MAIN_JSON_KEYS = [/["']network\\*["']\s*:/i, /["']backend\\*["']\s*:/i] as const;

/** Pairs of patterns that suggest flannel configuration if a text matches both patterns of a pair. */
const DISTINCTIVE_PAIRS = [
  MAIN_JSON_KEYS,
  [/\betcdctl\b/, /\/config\b/],
  [/\bjsonencode\b/, /\bNetwork"?\s*=/],
  [/\bflannel["']?\s*:/, /\bbackend["']?\s*:/],
] as const;

/** Matches flannel's name, its usual etcd key, or its `Network` key in quotes. */
const FLANNEL_HINT = /[Ff]lannel|FLANNEL|\/network\/config\b|["']Network\\*["']\s*:/;

const WELL_KNOWN_FILE_NAME = /(?:^|[^\w])(?:net-conf\.json|flannel-bigip\.(?:ya?ml|json))$/;

/** Matches the start of a config such as `{"Network": "10.244.0.0/16"}`, which may have no other key. */
const MINIMAL_CONFIG_START = /^\s*\{\s*["']?Network["']?\s*:\s*["']?[\d.]+\/\d/;

const SITE_HEADER_OR_NET_CONF_KEY =
  /apiVersion["']?[ \t]{0,9}:[ \t]{0,9}["']?flannel-bigip|net-conf\.json["']?[ \t]*:/;

const FIELD_NAMES = Object.keys(CONFIG_FIELDS) as ConfigField[];
const FIELDS_BY_FOLDED_KEY = indexByFoldedKey(FIELD_NAMES);

/** The keys of a network config that do not identify a file as flannel's, because other tools have settings with the same names. */
const GENERIC_FIELDS: readonly string[] = ['EnableIPv4', 'EnableIPv6', 'EnableNFTables'];

/** Returns whether a text may contain flannel configuration. This is a fast filter that allows false positives. */
export function mayConcernFlannel(text: string): boolean {
  return (
    DISTINCTIVE_TEXT.test(text) ||
    NETWORK_KEY.test(text) ||
    DISTINCTIVE_PAIRS.some((patterns) => patterns.every((pattern) => pattern.test(text)))
  );
}

/** Returns whether a parsed value has enough of flannel's keys to be treated as a network config. */
export function looksLikeNetworkConfig(node: SourceNode, context: ValueContext): boolean {
  if (node.kind !== 'object') return false;
  const flannelKeys = node.entries
    .filter(({ key, value }) => isFlannelSpecific(key, value))
    .map(({ key }) => key);
  const exactKeys = new Set(
    flannelKeys.filter((key) => FIELD_NAMES.some((field) => field === key)),
  );
  if (exactKeys.size > 1) return true;
  if (flannelKeys.length === 0 || context === 'inside') return false;

  const hasCaseInsensitiveMatch =
    context === 'json' && flannelKeys.some((key) => foldKey(key) !== 'network');
  return (
    (exactKeys.size > 0 || hasCaseInsensitiveMatch) && node.entries.every(resemblesConfigField)
  );
}

/** Returns whether an object has any key of a network config, allowing for different case and for typos. */
export function hasNetworkConfigKey(node: SourceNode): boolean {
  return node.kind === 'object' && node.entries.some(resemblesConfigField);
}

function resemblesConfigField({ key }: { readonly key: string }): boolean {
  return FIELDS_BY_FOLDED_KEY.has(foldKey(key)) || findClosestWord(key, FIELD_NAMES) !== undefined;
}

/** Returns whether this combination of key and value is evidence of a flannel network config. */
function isFlannelSpecific(key: string, value: SourceNode): boolean {
  const field = FIELDS_BY_FOLDED_KEY.get(foldKey(key));
  if (field === undefined || GENERIC_FIELDS.includes(field)) return false;
  if (field !== 'Backend') return true;

  const type = getEffectiveValue(decodeBackendType(value).Type);
  return type !== undefined && (key === field || findBackendKeys(type) !== undefined);
}

export const SHELL_SHEBANG = /^#!.*sh\b/;

export function isScriptFile(fileName: string, text: string): boolean {
  return /\.(?:sh|bash|service)$/i.test(fileName) || SHELL_SHEBANG.test(text);
}

export function isScriptOrTerraformFile(fileName: string, text: string): boolean {
  return isScriptFile(fileName, text) || /\.tf$/i.test(fileName);
}

/** Returns whether a file is named `net-conf.json`, or has the default name of a site file. */
export function hasWellKnownFileName(fileName: string): boolean {
  return WELL_KNOWN_FILE_NAME.test(fileName);
}

/** Returns whether a file may contain a site or a network config, based on its name and a fast scan of its text. */
export function mayNeedValidation(text: string, fileName: string): boolean {
  return hasWellKnownFileName(fileName) || mayConcernFlannel(text);
}

/** Returns whether a file that cannot be parsed was evidently meant to contain a site or a network config. */
export function isIntendedAsConfig(text: string, fileName: string): boolean {
  return (
    hasWellKnownFileName(fileName) ||
    MINIMAL_CONFIG_START.test(text) ||
    SITE_HEADER_OR_NET_CONF_KEY.test(text) ||
    mentionsNetworkConfigKeys(text)
  );
}

/**
 * Returns whether a template is likely to render a site or a network config. Only words count, because a template cannot be parsed.
 *
 * @param fileName the template's name without its last extension
 */
export function mayRenderFlannelConfig(text: string, fileName: string): boolean {
  if (!mayNeedValidation(text, fileName)) return false;
  return (
    isIntendedAsConfig(text, fileName) ||
    FLANNEL_HINT.test(`${fileName}\n${text}`) ||
    MAIN_JSON_KEYS.every((pattern) => pattern.test(text))
  );
}

/** Returns whether a text contains at least two keys that are specific to flannel. The text may have syntax errors. */
export function mentionsNetworkConfigKeys(text: string): boolean {
  const keys = [...text.matchAll(/\b(\w+)\\*["']?\s*:/g)].map(([, key]) => key);
  const mentionedFields = FIELD_NAMES.filter(
    (field) => !GENERIC_FIELDS.includes(field) && keys.includes(field),
  );
  return mentionedFields.length > 1;
}

/**
 * Returns whether a document is a site file, even if its `apiVersion` or `kind` is wrong. Neither
 * `bigips` nor `kind: Site` is proof on its own, because other tools and Kubernetes objects use them.
 */
export function looksLikeSite(root: SourceNode): boolean {
  if (root.kind !== 'object') return false;
  const hasKey = (key: string) => findLastEntry(root, key) !== undefined;
  if (hasSiteApiVersion(root) || root.entries.some(({ value }) => isSiteVersionString(value)))
    return true;
  if (hasKey('apiVersion') && hasKey('bigips')) return true;

  const kind = findStringValue(root, 'kind');
  if (kind !== null) return /^site$/i.test(kind) && !hasKey('metadata');

  const network = findLastEntry(root, 'network')?.value;
  return (
    network !== undefined &&
    ['name', 'bigips', 'etcd'].some(hasKey) &&
    looksLikeNetworkConfig(network, 'json')
  );
}

/** Returns whether a document's `apiVersion` declares it to be a site file. */
export function hasSiteApiVersion(root: SourceNode): boolean {
  return findStringValue(root, 'apiVersion')?.startsWith('flannel-bigip') ?? false;
}

function isSiteVersionString(node: SourceNode): boolean {
  return node.kind === 'string' && /^flannel-bigip\/v?\d/.test(String(node.value));
}
