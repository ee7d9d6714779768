import { hasFlannelKeys, type Snapshot } from '../flannel/snapshot.ts';
import { type Advice, advise, citeCommand } from '../model/advice.ts';

// A restored etcd has a new ID, so `restore` needs --other-cluster. Without their leases, nodes may take other subnets.
const RESTORE_COMMAND = citeCommand('restore', 'BACKUP', '--include-nodes', '--other-cluster');

/** The fix for an etcd that no longer has flannel's network config. A flanneld that is restarted before that waits for the config. */
export const RESTORE_LOST_KEYS = advise`If etcd has lost its keys, as the v2 store does when a snapshot is restored, run ${RESTORE_COMMAND} before you restart any flanneld. ${citeCommand('backup list')} shows the backups.`;

/** The last line of the advice for an etcd without any flannel keys. It is short, because such an etcd is usually new. */
export const RESTORE_EMPTY_ETCD = advise`If etcd has lost its keys, run ${RESTORE_COMMAND} before you restart any flanneld.`;

/** Extends the advice about a missing network config. A first `apply` also finds none, so only the v2 store gets the addition. */
export function addRestoreAdviceForV2(advice: Advice, snapshot: Snapshot): Advice {
  if (snapshot.api !== 'v2') return advice;
  return advise`${advice} ${hasFlannelKeys(snapshot) ? RESTORE_LOST_KEYS : RESTORE_EMPTY_ETCD}`;
}
