import { formatShellOption } from '../../../util/shell-quote.ts';
import { isNodeLease } from '../../flannel/lease.ts';
import {
  configKey,
  type DecodedSnapshot,
  formatEtcdPrefix,
  formatPrefixArgument,
  hasFlannelKeys,
} from '../../flannel/snapshot.ts';
import type { EtcdRead, NetworkConfigLocation, ObservedEtcd } from '../../model/state.ts';

/** Matches a key that flanneld can read as its network config. flanneld removes repeated slashes from its prefix. */
const CONFIG_KEY_PATTERN = /^(?!.*\/\/)(.*)\/config$/s;

const MAX_SUGGESTED_PREFIXES = 5;

/** The keys under the selected prefix, and the network configs that a search of etcd has found under any prefix. */
export type PrefixSearch = Pick<ObservedEtcd, 'keys' | 'networks'>;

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
    .map((prefix) => `  ${formatShellOption('prefix', formatPrefixArgument(prefix))}`);
  return [introduction, ...optionLines].join('\n');
}

/** Matches a prefix that ends with a name that flannel appends itself, as when it was copied from a key. */
const KEY_AS_PREFIX = /^(?<parent>.*)(?<ending>\/(?:config|subnets))$/s;

/**
 * Advises the right `--prefix` if one without keys ends in `/config` or `/subnets`. Returns null for any other prefix. No advice to
 * start or restore a network may follow, because flanneld would not find it.
 */
export function suggestParentPrefix(
  prefix: string,
  configs: readonly NetworkConfigLocation[],
): string | null {
  const { parent, ending } = KEY_AS_PREFIX.exec(prefix)?.groups ?? {};
  if (parent === undefined) return null;

  const advice = `flannel appends ${ending} to the prefix itself, so pass:\n  ${formatShellOption('prefix', formatPrefixArgument(parent))}`;
  const otherPrefixAdvice = suggestPrefixes(configs.filter(({ key }) => key !== configKey(parent)));
  return otherPrefixAdvice === null ? advice : `${advice}\n${otherPrefixAdvice}`;
}

export function describeMissingConfig({ address, value: etcd }: EtcdRead): {
  message: string;
  fix: string;
} {
  return {
    message: `${address ?? 'etcd'} has no network config under ${formatEtcdPrefix(etcd.keys.snapshot.prefix)}.`,
    fix:
      suggestOtherPrefixes(etcd) ??
      'If flanneld already runs, compare --endpoints and --prefix with its settings.',
  };
}

/** Names the prefixes of other flannel networks in this etcd. Returns null if none was found. */
export function suggestOtherPrefixes({ keys, networks }: ObservedEtcd): string | null {
  return suggestPrefixes(networks.filter(({ key }) => key !== configKey(keys.snapshot.prefix)));
}

/** Returns whether nothing shows that flanneld uses a prefix. A BIG-IP's lease does not count, because it may have been misplaced. */
export function isPrefixUnused({ snapshot, leases }: DecodedSnapshot): boolean {
  return snapshot.config === null && !leases.some(isNodeLease);
}

/**
 * Advises the `--prefix` that the user may have meant instead of an unused one. Returns null if none was found, or if the selected prefix
 * has a network config in etcd's other store, because the mistake is then the choice of the store.
 */
export function suggestIntendedPrefix({ keys, networks }: PrefixSearch): string | null {
  const { snapshot } = keys;
  const hasConfigInOtherStore = networks.some(({ key }) => key === configKey(snapshot.prefix));
  if (!isPrefixUnused(keys) || hasConfigInOtherStore) return null;

  const parentAdvice = hasFlannelKeys(snapshot)
    ? null
    : suggestParentPrefix(snapshot.prefix, networks);
  return parentAdvice ?? suggestPrefixes(networks);
}
