import { DEFAULT_ETCD_PREFIX } from '../../../../core/flannel/lease-key.ts';
import { type FileFinding, fileError } from '../../../../core/model/finding.ts';
import { listOtherPrefixes } from '../../../../core/validate/config-keys.ts';
import { formatShellOption } from '../../../../util/shell-quote.ts';

/** Returns an error if a file writes configs under known prefixes, and no write was found under the default prefix. */
export function checkWritesToDefaultPrefix(configKeys: readonly string[]): FileFinding | null {
  const prefixes = listOtherPrefixes(configKeys, DEFAULT_ETCD_PREFIX);
  if (prefixes.length === 0) return null;

  const message = `This file was not compared with etcd, because it writes a config under ${prefixes.join(' and ')}. No write was found under the default prefix ${DEFAULT_ETCD_PREFIX}, which may have other nodes.`;
  const flags = prefixes.map((prefix) => formatShellOption('prefix', prefix)).join(' or ');
  const fix = `Run this command again with ${flags}, or with the prefix that flanneld uses.`;
  return fileError('no-network-config', '', message, fix);
}
