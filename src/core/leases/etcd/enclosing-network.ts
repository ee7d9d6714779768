// A prefix that was copied from a lease's key, such as /coreos.com/network/subnets, lies among the leases of the network above it. That
// network's flanneld reads every key there as a lease, and a key that it cannot parse, such as `config`, cuts its node off.

import { dequal } from 'dequal';
import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';
import { isNodeLease } from '../../flannel/lease.ts';
import { isSubnetKey } from '../../flannel/lease-key.ts';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  formatPrefixArgument,
  type Snapshot,
  type StoredKey,
  subnetsFolder,
} from '../../flannel/snapshot.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../model/advice.ts';

/** Lists each prefix whose `subnets/` folder is this prefix or contains it, outermost first. */
export function listEnclosingPrefixes(prefix: string): string[] {
  return [...prefix.matchAll(/\/subnets(?=\/|$)/g)].map(({ index }) => prefix.slice(0, index));
}

/**
 * Lists each prefix whose `subnets` folder this prefix only starts like, such as `/a` for `/a/subnets-old`. In the v3 store, flanneld
 * watches `PREFIX/subnets` without a final slash (`pkg/subnet/etcd/registry.go`), so it reads those keys too.
 */
export function listNeighborPrefixes({ api, prefix }: Snapshot): string[] {
  if (api !== 'v3') return [];
  return [...prefix.matchAll(/\/subnets[^/]/g)].map(({ index }) => prefix.slice(0, index));
}

/**
 * Returns whether the keys under an enclosing or neighboring prefix belong to a flannel network.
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

/** Returns whether to look for an enclosing network again after a change. A renewed lease gives `watch` nothing to write. */
export function needsEnclosingCheck(before: Snapshot, after: Snapshot): boolean {
  if (listEnclosingPrefixes(after.prefix).length === 0) return false;
  const listContents = ({ config, leases }: Snapshot) =>
    [config, ...leases].map((stored) => stored && [stored.key, stored.value, stored.expires]);
  return !dequal(listContents(before), listContents(after));
}

/** Advises how to delete keys that lie among the leases of the network under `enclosingPrefix`. */
export function adviseDeletingMisplacedKeys(
  keys: readonly StoredKey[],
  enclosingPrefix: string,
  { api, prefix }: Snapshot,
): Advice {
  const folderLength = subnetsFolder(enclosingPrefix).length;
  const remove = citeCommand(
    'remove',
    ...keys.map(({ key }) => quoteShellWord(key.slice(folderLength))),
    // `restore --include-nodes` has copied the nodes' leases with a TTL.
    ...(keys.some(({ expires }) => expires) ? ['--force'] : []),
    formatShellOption('prefix', formatPrefixArgument(enclosingPrefix)),
    ...(api === 'file' ? [] : ['--etcd-api', api]),
  );
  return advise`Unless a flanneld uses the prefix ${prefix}, run this command, and then restart flanneld on every node. Pod traffic can stop until that restart.${onOwnLine(remove)}`;
}

/** Warns about a new network beside one that the user may have no permission to read. Returns null for an ordinary prefix. */
export function describeHarmToNeighborNetwork(snapshot: Snapshot): string | null {
  const [neighbor] = listNeighborPrefixes(snapshot);
  if (neighbor === undefined) return null;
  return `If ${formatPrefixArgument(neighbor)} has a flannel network, choose another prefix. That network reads these keys as leases, which can cut its nodes off.`;
}
