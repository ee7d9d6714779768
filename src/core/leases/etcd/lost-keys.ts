import { isNodeLease } from '../../flannel/lease.ts';
import { type DecodedSnapshot, hasFlannelKeys, type Snapshot } from '../../flannel/snapshot.ts';
import { type Advice, advise, citeCommand, ifSiteFile } from '../../model/advice.ts';

// A restored etcd has a new ID, so `restore` needs --other-cluster. --include-nodes is omitted, because it can write a node's old MAC.
const RESTORE_COMMAND = citeCommand('restore', 'BACKUP', '--other-cluster');

// A run that has written to the emptied etcd has made a newer backup, which holds none of the lost keys. The advice asks for a file,
// because the ID of a run would roll that run back.
const RESTORE_FILE = advise`run ${RESTORE_COMMAND} with the file of its newest backup from before the loss`;
const BEFORE_RESTART = 'Do that before you restart any flanneld.';
const RESTORE_STEP = advise`${RESTORE_FILE}, which ${citeCommand('backup list')} shows. ${BEFORE_RESTART}`;

// These commands advise the restart of flanneld once they have written the config.
const WRITE_CONFIG_AGAIN = advise`Without a backup, let ${ifSiteFile(citeCommand('apply'), citeCommand('add'))} write the network config again.`;

/** Precedes the advice to start or restart flanneld, which is all that remains to do without a backup. It must fit the last screen. */
export const RESTORE_BEFORE_RESTART = advise`If etcd has lost its keys, ${RESTORE_FILE}, if you have one. ${BEFORE_RESTART}`;

/** The fix for an etcd that no longer has flannel's network config. A flanneld that is restarted before that waits for the config. */
export const RESTORE_LOST_KEYS = advise`If etcd has lost its keys, as the v2 store does when a snapshot is restored, ${RESTORE_STEP} ${WRITE_CONFIG_AGAIN}`;

/** The last line of the advice for an etcd without any flannel keys. It names no cause, because such an etcd is usually new. */
export const RESTORE_EMPTY_ETCD = advise`If etcd has lost its keys, ${RESTORE_STEP} ${WRITE_CONFIG_AGAIN}`;

/** The fix for a backup without keys. The run that made such a backup has usually written the network config already. */
export const RESTORE_EARLIER_BACKUP = advise`If etcd has lost its keys, ${RESTORE_STEP} Without such a backup, make sure that etcd has the network config, and then restart flanneld on every node.`;

/** The advice about lost keys for a site with `etcd.manageConfig: false`, whose network config `apply` does not write. */
export const RESTORE_UNMANAGED_CONFIG = advise`If etcd has lost its keys, ${RESTORE_STEP} Without a backup, write the network config again with the tool that manages it, and then restart flanneld.`;

/** Returns whether etcd has no network config or no node lease, which a running cluster always has. */
export function mayHaveLostKeys({ snapshot, leases }: DecodedSnapshot): boolean {
  return snapshot.config === null || !leases.some(isNodeLease);
}

/** Extends the advice about a missing network config. A first `apply` also finds none, so only the v2 store gets the addition. */
export function addRestoreAdviceForV2(advice: Advice, snapshot: Snapshot): Advice {
  if (snapshot.api !== 'v2') return advice;
  return advise`${advice} ${hasFlannelKeys(snapshot) ? RESTORE_LOST_KEYS : RESTORE_EMPTY_ETCD}`;
}
