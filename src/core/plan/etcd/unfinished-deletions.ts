// flanneld deletes a MAC's FDB entry together with any lease that has the MAC, so the deletion of a lease ends with a rewrite of the
// others. If a run is interrupted in between, the keys in etcd look correct. Only the run's backup shows that the rewrite is missing.

import type { BackupDocument } from '../../../generated/documents.ts';
import type { DecodedSnapshot, StoredLease } from '../../flannel/snapshot.ts';
import { formatPendingWrite } from '../../model/backup.ts';
import { decodeEtcdBackup } from '../rollback/etcd/decode-backup.ts';
import { isLikelyFromEtcd } from '../rollback/origin.ts';
import { rewriteReservationsSharingMac } from './key-changes.ts';

/**
 * Lists the leases that the latest runs on this etcd deleted before they were interrupted. Returns none if no lease needs a rewrite.
 * The search covers all runs since the last one that left no rewrite pending, because a repeated command can be interrupted too.
 *
 * @param backups newest first
 * @param location the description of this etcd, from `Provider.at`
 */
export function listUnfinishedDeletions(
  backups: Iterable<BackupDocument>,
  keys: DecodedSnapshot,
  location: string,
): StoredLease[] {
  const deleted: StoredLease[] = [];
  for (const backup of backups) {
    if (!isLikelyFromEtcd(backup, keys, location)) continue;
    if (!hasPendingRewrite(backup)) break;
    deleted.push(...listDeletedLeases(backup, keys));
  }
  return rewriteReservationsSharingMac(deleted, keys).length > 0 ? deleted : [];
}

/** Explains the rewrites in a plan that finishes earlier deletions. */
export function explainUnfinishedDeletions(deleted: readonly StoredLease[]): string[] {
  return [...new Set(deleted.map(({ name }) => name))].map(
    (name) =>
      `An interrupted run deleted the lease ${name}. Leases with the same MAC must be rewritten, so that the nodes recreate their FDB entry.`,
  );
}

function hasPendingRewrite({ changes = [], origin, store }: BackupDocument): boolean {
  return changes.some(({ key }) =>
    origin?.pending?.includes(formatPendingWrite('rewrite', key, store)),
  );
}

/** Lists the leases that a run planned to delete, and that are gone. Another lease may have taken the key since. */
function listDeletedLeases(backup: BackupDocument, keys: DecodedSnapshot): StoredLease[] {
  const isPlannedDeletion = ({ object }: StoredLease) =>
    backup.changes?.some(({ key, value }) => key === object && value === null);
  const exists = ({ object, stored }: StoredLease) =>
    keys.leases.some((lease) => lease.object === object && lease.stored.value === stored.value);

  const { leases } = decodeEtcdBackup(backup, backup.prefix);
  return leases.filter((lease) => isPlannedDeletion(lease) && !exists(lease));
}
