import { formatShellOption } from '../../util/shell-quote.ts';
import type { NetworkConfigLocation } from '../model/state.ts';

/** Matches a key that flanneld can read as its network config. flanneld removes repeated slashes from its prefix. */
const CONFIG_KEY_PATTERN = /^(?!.*\/\/)(.*)\/config$/s;

const MAX_SUGGESTED_PREFIXES = 5;

/** Advises the `--prefix` of each flannel network that a search of etcd has found. Returns null if there is none. */
export function suggestPrefixes(configs: readonly NetworkConfigLocation[]): string | null {
  const prefixes = new Set(configs.flatMap(({ key }) => CONFIG_KEY_PATTERN.exec(key)?.[1] ?? []));
  if (prefixes.size === 0) return null;

  const introduction =
    prefixes.size === 1
      ? 'Another prefix has a network config. To use that network, pass:'
      : `${prefixes.size} other prefixes have a network config. To use one of those networks, pass its prefix, such as:`;
  const optionLines = [...prefixes]
    .slice(0, MAX_SUGGESTED_PREFIXES)
    .map((prefix) => `  ${formatShellOption('prefix', prefix || '/')}`);
  return [introduction, ...optionLines].join('\n');
}
