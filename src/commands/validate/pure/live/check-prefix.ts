import { DEFAULT_ETCD_PREFIX } from '../../../../core/flannel/lease-key.ts';
import { formatPrefixArgument } from '../../../../core/flannel/snapshot.ts';
import { type FileFinding, fileError } from '../../../../core/model/finding.ts';
import { formatShellOption } from '../../../../util/shell-quote.ts';

const KEY_WITH_KNOWN_PREFIX = /^[\w./-]*\/config$/;

/** Returns an error if a file is certain to write its network configs only under other prefixes than the default one. */
export function checkWritesToDefaultPrefix(configKeys: readonly string[]): FileFinding | null {
  if (!configKeys.every((key) => KEY_WITH_KNOWN_PREFIX.test(key))) return null;
  const prefixes = configKeys.map((key) => formatPrefixArgument(key.replace(/\/config$/, '')));
  // etcd's v2 store ignores a missing or doubled slash.
  const normalize = (prefix: string) => `/${prefix.split('/').filter(Boolean).join('/')}`;
  if (prefixes.length === 0 || prefixes.map(normalize).includes(DEFAULT_ETCD_PREFIX)) return null;

  const message = `This file was not compared with etcd, because it writes a config only under ${prefixes.join(' and ')}. The default prefix ${DEFAULT_ETCD_PREFIX} may have other nodes.`;
  const flags = prefixes.map((prefix) => formatShellOption('prefix', prefix)).join(' or ');
  const fix = `Run this command again with ${flags}, or with the prefix that flanneld uses.`;
  return fileError('no-network-config', '', message, fix);
}
