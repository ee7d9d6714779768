import { isNodeLease } from '../flannel/lease.ts';
import { type DecodedSnapshot, hasFlannelKeys, type Snapshot } from '../flannel/snapshot.ts';
import { type Advice, advise, citeCommand } from '../model/advice.ts';

// A restored etcd has a new ID, so `restore` needs --other-cluster. --include-nodes is omitted, because it can write a node's old MAC.
const RESTORE_COMMAND = citeCommand('restore', 'BACKUP', '--other-cluster');

// A run that has written to the emptied etcd has made a newer backup, which holds none of the lost keys.
const RESTORE_STEP = advise`run ${RESTORE_COMMAND} with its newest backup from before the loss. Do that before you restart any flanneld.`;

/** The fix for an etcd that no longer has flannel's network config. A flanneld that is restarted before that waits for the config. */
export const RESTORE_LOST_KEYS = advise`If etcd has lost its keys, as the v2 store does when a snapshot is restored, ${RESTORE_STEP} ${citeCommand('backup list')} shows the backups.`;

/** The last line of the advice for an etcd without any flannel keys. It is short, because such an etcd is usually new. */
export const RESTORE_EMPTY_ETCD = advise`If etcd has lost its keys, ${RESTORE_STEP}`;

/** Returns whether etcd has no network config or no node lease, which a running cluster always has. */
export function mayHaveLostKeys({ snapshot, leases }: DecodedSnapshot): boolean {
  return snapshot.config === null || !leases.some(isNodeLease);
}

/** Extends the advice about a missing network config. A first `apply` also finds none, so only the v2 store gets the addition. */
export function addRestoreAdviceForV2(advice: Advice, snapshot: Snapshot): Advice {
  if (snapshot.api !== 'v2') return advice;
  return advise`${advice} ${hasFlannelKeys(snapshot) ? RESTORE_LOST_KEYS : RESTORE_EMPTY_ETCD}`;
}
