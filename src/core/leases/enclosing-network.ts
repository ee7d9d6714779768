// A prefix that was copied from a lease's key, such as /coreos.com/network/subnets, lies among the leases of the network above it. That
// network's flanneld reads every key there as a lease, and a key that it cannot parse, such as `config`, cuts its node off.

import { formatShellOption, quoteShellWord } from '../../util/shell-quote.ts';
import { isNodeLease } from '../flannel/lease.ts';
import { isSubnetKey } from '../flannel/lease-key.ts';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  type Snapshot,
  type StoredKey,
  subnetsFolder,
} from '../flannel/snapshot.ts';
import { describeInvalidLeaseImpact } from '../flannel/unreadable-entry.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../model/advice.ts';

/** Lists each prefix whose `subnets/` folder is this prefix or contains it, outermost first. */
export function listEnclosingPrefixes(prefix: string): string[] {
  return [...prefix.matchAll(/\/subnets(?=\/|$)/g)].map(({ index }) => prefix.slice(0, index));
}

/**
 * Returns whether the keys under an enclosing prefix belong to a flannel network.
 *
 * @param inner the keys under the prefix that the user has selected
 */
export function isEnclosingNetwork(outer: Snapshot, inner: DecodedSnapshot): boolean {
  const folderLength = subnetsFolder(outer.prefix).length;
  if (outer.leases.some(({ key }) => isSubnetKey(key.slice(folderLength)))) return true;
  if (outer.config === null) return false;

  // If nodes run under the inner prefix, a `config` that flannel rejects belongs to another program.
  const isUsedByNodes = inner.leases.some(isNodeLease);
  return !isUsedByNodes || decodeSnapshot({ ...outer, leases: [] }).config !== null;
}

/** Advises how to delete keys that lie among the leases of the network under `enclosingPrefix`. */
export function adviseDeletingMisplacedKeys(
  keys: readonly StoredKey[],
  enclosingPrefix: string,
  api: Snapshot['api'],
): Advice {
  const folderLength = subnetsFolder(enclosingPrefix).length;
  const names = keys.map(({ key }) => quoteShellWord(key.slice(folderLength)));
  const prefixFlag = formatShellOption('prefix', enclosingPrefix || '/');
  const storeFlags = api === 'file' ? [] : ['--etcd-api', api];
  const remove = citeCommand('remove', ...names, prefixFlag, ...storeFlags);
  return advise`The deletion can interrupt pod traffic, because ${describeInvalidLeaseImpact(api)}. Run this command, and then restart flanneld on every node:${onOwnLine(remove)}`;
}
