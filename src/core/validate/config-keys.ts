// A network config belongs to the etcd key in front of it. That key shows for which flannel network, or other program, the JSON is meant.

import { parseJsonText } from '../../util/syntax/json.ts';
import { formatPrefixArgument } from '../flannel/snapshot.ts';
import { hasNetworkConfigKey } from './detect.ts';

export const FLANNEL_PREFIX = /network|flannel/i;

/** A prefix that contains this word is a placeholder, such as `__PREFIX__`. Like a variable, it may stand for any prefix. */
export const PREFIX_PLACEHOLDER = 'PREFIX';

function hasKnownPrefix(key: string): boolean {
  return /^[\w./-]*\/config$/.test(key) && !key.includes(PREFIX_PLACEHOLDER);
}

/** Returns whether a text is a JSON object for another program that has an etcd key named `config`, as SkyDNS has. */
export function isOtherProgramsConfig(key: string | undefined, text: string): boolean {
  if (!key || !hasKnownPrefix(key) || FLANNEL_PREFIX.test(key)) return false;
  const parsed = parseJsonText(text);
  return parsed.ok && parsed.root.kind === 'object' && !hasNetworkConfigKey(parsed.root);
}

/** Lists the prefixes of the keys, if all of them are known, and none is the given prefix. Otherwise, the list is empty. */
export function listOtherPrefixes(configKeys: readonly string[], prefix: string): string[] {
  if (!configKeys.every(hasKnownPrefix)) return [];
  const prefixes = configKeys.map((key) => formatPrefixArgument(key.replace(/\/config$/, '')));
  // etcd's v2 store ignores a missing or doubled slash.
  const normalize = (text: string) => text.split('/').filter(Boolean).join('/');
  return prefixes.map(normalize).includes(normalize(prefix)) ? [] : prefixes;
}
