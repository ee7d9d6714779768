import { isNodeLease } from '../../../flannel/lease.ts';
import { formatPrefixArgument } from '../../../flannel/snapshot.ts';
import { adviseDeletingMisplacedKeys } from '../../../leases/etcd/enclosing-network.ts';
import { advise, citeCommand, onOwnLine } from '../../../model/advice.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { ObservedEtcd } from '../../../model/state.ts';
import { assignFindingToEtcd } from '../../etcd/copy-leases.ts';

/**
 * Explains how to delete the network config that a rollback keeps, if the nodes use another one. Returns null if they may need it, as
 * in a new cluster.
 */
export function reportUnusedConfig(etcd: ObservedEtcd): Finding | null {
  return reportMisplacedConfig(etcd) ?? reportConfigInUnusedStore(etcd);
}

/** Returns null unless the config lies among the leases of another network. */
export function reportMisplacedConfig({
  keys: { snapshot },
  enclosingPrefix,
}: ObservedEtcd): Finding | null {
  const { config } = snapshot;
  if (config === null || enclosingPrefix === undefined) return null;

  const message = `The rollback keeps ${config.key} as it is. The flannel network under ${formatPrefixArgument(enclosingPrefix)} reads that key as an invalid lease, so you must delete it.`;
  const fix = adviseDeletingMisplacedKeys([config], enclosingPrefix, snapshot);
  return assignFindingToEtcd(liveWarning('not-in-backup', config.key, message, fix));
}

function reportConfigInUnusedStore({ keys, other }: ObservedEtcd): Finding | null {
  const { config, api } = keys.snapshot;
  if (config === null || keys.leases.some(isNodeLease) || !other?.leases.some(isNodeLease))
    return null;

  const message = `The rollback keeps the network config in etcd's ${api} store, although the nodes have their leases in the ${other.snapshot.api} store.`;
  const fix = advise`Unless the nodes are about to move to the ${api} store, delete flannel's keys there:${onOwnLine(citeCommand('migrate', '--retire', api))}`;
  return assignFindingToEtcd(liveWarning('not-in-backup', config.key, message, fix));
}
