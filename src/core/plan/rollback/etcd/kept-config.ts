import { isNodeLease } from '../../../flannel/lease.ts';
import {
  adviseDeletingMisplacedKeys,
  formatEnclosingPrefix,
} from '../../../leases/enclosing-network.ts';
import { advise, citeCommand, onOwnLine } from '../../../model/advice.ts';
import type { EtcdChange, Plan } from '../../../model/change.ts';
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

function reportMisplacedConfig({
  keys: { snapshot },
  enclosingPrefix,
}: ObservedEtcd): Finding | null {
  const { config } = snapshot;
  if (config === null || enclosingPrefix === undefined) return null;

  const message = `The rollback keeps ${config.key} as it is. The flannel network under ${formatEnclosingPrefix(enclosingPrefix)} reads that key as an invalid lease, so you must delete it.`;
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

/** Omits the rollback of a config that lies among another network's leases. With that write, the gate would refuse the deletions too. */
export function skipMisplacedConfig(plan: Plan<EtcdChange>, etcd: ObservedEtcd): Plan<EtcdChange> {
  const warning = reportMisplacedConfig(etcd);
  if (warning === null || plan.changes.every(({ kind }) => kind !== 'config')) return plan;

  const otherFindings = plan.findings.filter(({ object }) => object !== warning.object);
  // Every rollback keeps a config that its runs created. Skipping the change of an older config makes the rollback incomplete.
  const isCreated = plan.findings.some(
    ({ rule, object }) => rule === warning.rule && object === warning.object,
  );
  return {
    ...plan,
    changes: plan.changes.filter(({ kind }) => kind !== 'config'),
    findings: [...otherFindings, isCreated ? warning : { ...warning, rule: 'rollback-incomplete' }],
    // Only a change of the config has risks.
    risks: [],
  };
}
