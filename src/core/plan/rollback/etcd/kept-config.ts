import { isNodeLease } from '../../../flannel/lease.ts';
import { adviseDeletingMisplacedKeys } from '../../../leases/enclosing-network.ts';
import { advise, citeCommand, onOwnLine } from '../../../model/advice.ts';
import type { EtcdChange, Plan } from '../../../model/change.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { ObservedEtcd } from '../../../model/state.ts';
import { assignFindingToEtcd } from '../../etcd/copy-leases.ts';

/**
 * Explains how to delete the network config that a rollback keeps, if the nodes use another one. Returns null if they may need it, as
 * in a new cluster.
 */
export function reportUnusedConfig({ keys, other, enclosingPrefix }: ObservedEtcd): Finding | null {
  const { config, api } = keys.snapshot;
  if (config === null) return null;

  if (enclosingPrefix !== undefined) {
    const message = `The network config that the run created stays. It lies among the leases of the flannel network under ${enclosingPrefix || '/'}, where flanneld cannot parse it.`;
    const fix = advise`Delete it, unless a flanneld uses the prefix ${keys.snapshot.prefix}. ${adviseDeletingMisplacedKeys([config], enclosingPrefix, api)}`;
    return assignFindingToEtcd(liveWarning('not-in-backup', config.key, message, fix));
  }

  if (keys.leases.some(isNodeLease) || !other?.leases.some(isNodeLease)) return null;
  const message = `The network config that the run created stays in etcd's ${api} store, but the nodes have their leases in the ${other.snapshot.api} store.`;
  const fix = advise`Unless the nodes are about to move to the ${api} store, delete flannel's keys there:${onOwnLine(citeCommand('migrate', '--retire', api))}`;
  return assignFindingToEtcd(liveWarning('not-in-backup', config.key, message, fix));
}

/** Omits the rollback of a config that lies among another network's leases. With that write, the gate would refuse the deletions too. */
export function skipMisplacedConfig(plan: Plan<EtcdChange>): Plan<EtcdChange> {
  const configChange = plan.changes.find(({ kind }) => kind === 'config');
  if (configChange === undefined) return plan;

  const message =
    'The network config is not rolled back, because it lies among the leases of another flannel network.';
  const fix = 'Roll back the run that created the config, to learn how to delete it.';
  const warning = liveWarning('rollback-incomplete', configChange.object, message, fix);
  return {
    ...plan,
    changes: plan.changes.filter((change) => change !== configChange),
    findings: [...plan.findings, assignFindingToEtcd(warning)],
  };
}
