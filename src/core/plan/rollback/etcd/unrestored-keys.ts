// After etcd has lost its keys, a user may pass a run's ID to `restore`, instead of the run's backup file. That rollback removes what still
// works, such as the tunnel, and leaves etcd empty. It stays possible with confirmation, because the cluster may be gone on purpose.

import type { DecodedSnapshot } from '../../../flannel/snapshot.ts';
import { mayHaveLostKeys } from '../../../leases/etcd/lost-keys.ts';
import { advise, citeCommand, onOwnLine } from '../../../model/advice.ts';
import { type Backup, sortBackupsByAge } from '../../../model/backup.ts';
import { isEtcdChange, type Plan } from '../../../model/change.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { Risk } from '../../../model/risk.ts';
import type { ObservedState } from '../../../model/state.ts';
import { assignFindingToEtcd } from '../../etcd/copy-leases.ts';
import { splitBackupsByKind } from '../request.ts';
import { decodeEtcdBackup } from './decode-backup.ts';
import { listLostNodeLeases } from './lost-leases.ts';
import { simulateKeyChanges } from './run-rollback.ts';

export interface EtcdBackupFiles {
  /** For the ID of each named run, the argument that selects its backup of etcd in `restore FILE`. It is quoted for the shell. */
  readonly etcdBackupFiles: ReadonlyMap<string, string>;
}

/**
 * Adds a warning and a risk if etcd had a network config and node leases before one of the runs, and would lack either after the rollback.
 *
 * @param backups the backups of the runs that the plan undoes
 */
export function warnIfKeysStayLost(
  plan: Plan,
  backups: readonly Backup[],
  { etcdBackupFiles, otherCluster }: EtcdBackupFiles & { readonly otherCluster: boolean },
  { etcd }: ObservedState,
): Plan {
  if (etcd.state !== 'read') return plan;
  const after = simulateKeyChanges(etcd.value.keys, plan.changes.filter(isEtcdChange));
  const newestBackup = sortBackupsByAge(splitBackupsByKind(backups).etcdBackups).findLast(
    (backup) => hasLostKeys(decodeEtcdBackup(backup, after.snapshot.prefix), after),
  );
  const file = etcdBackupFiles.get(newestBackup?.origin?.run ?? '');
  if (file === undefined) return plan;

  const warning = reportLostKeys(after, [file, ...(otherCluster ? ['--other-cluster'] : [])]);
  const risk: Risk = { id: 'keys-lost', place: 'etcd', objects: [], message: warning.message };
  return {
    ...plan,
    findings: [...plan.findings, warning],
    risks: plan.changes.length > 0 ? [...plan.risks, risk] : plan.risks,
  };
}

export function isLostKeysWarning({ rule }: Finding): boolean {
  return rule === 'config-missing' || rule === 'no-node-leases';
}

/** The node leases are not lost if they have become reservations. */
function hasLostKeys(before: DecodedSnapshot, after: DecodedSnapshot): boolean {
  if (mayHaveLostKeys(before) || !mayHaveLostKeys(after)) return false;
  return after.snapshot.config === null || listLostNodeLeases(before, after).length > 0;
}

function reportLostKeys({ snapshot }: DecodedSnapshot, restoreArgs: readonly string[]): Finding {
  const hasConfig = snapshot.config !== null;
  const missingKeys = hasConfig ? 'any node lease' : 'a network config';
  const message = `etcd had a network config and node leases before the run, but no longer has ${missingKeys}. A rollback brings back no lost key, and only undoes the changes of the run.`;
  const fix = advise`Roll back only if the cluster is gone on purpose. To bring back the keys, restore the run's backup of etcd instead:${onOwnLine(citeCommand('restore', ...restoreArgs))}`;
  const rule = hasConfig ? 'no-node-leases' : 'config-missing';
  return assignFindingToEtcd(liveWarning(rule, undefined, message, fix));
}
