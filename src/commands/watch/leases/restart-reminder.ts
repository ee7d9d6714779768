// A restored etcd continues at the snapshot's revision, while a running flanneld waits for the revision after the last one that it saw. So
// every flanneld needs a restart. flanneld writes its lease when it starts, so the warning lasts while any restored lease is unchanged.

import { isNodeLease } from '../../../core/flannel/lease.ts';
import { hasRevisionFallen, type Snapshot } from '../../../core/flannel/snapshot.ts';
import type { EtcdRead } from '../../../core/model/state.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import type { Condition } from '../log.ts';

const RESTART_CONDITION: Condition = {
  about: CONDITION_KEYS.restoredEtcd,
  message: 'The revision of etcd has fallen',
  reason:
    'That happens when a snapshot is restored. A running flanneld then misses changes of the leases, such as a new node or a new MAC.',
  fix: 'If etcd was restored or rebuilt, restart flanneld on every node.',
  level: 'warn',
  isHarmless: true,
};

export class RestartReminder {
  #lastRead: { readonly at: string; readonly snapshot: Snapshot } | null = null;
  /** True from the fall of the revision until etcd has a network config. A flanneld that is restarted before that would hang. */
  #awaitsConfig = false;
  /** By etcd key, the revision of each node's lease that has not been written since the restore. */
  #restoredRevisions: ReadonlyMap<string, string> = new Map();

  /** Records a state of etcd, and returns the warning if it still applies. */
  update(read: EtcdRead): Condition[] {
    const { snapshot, leases } = read.value.keys;
    if (this.showsRestore(read)) this.#awaitsConfig = true;
    this.#lastRead = { at: read.at, snapshot };
    if (snapshot.config === null) return [];

    const restoredLeases = leases
      .filter(isNodeLease)
      .map(({ stored: { key, revision } }) => [key, revision] as const)
      .filter(
        ([key, revision]) => this.#awaitsConfig || this.#restoredRevisions.get(key) === revision,
      );
    this.#restoredRevisions = new Map(restoredLeases);
    this.#awaitsConfig = false;
    return restoredLeases.length > 0 ? [RESTART_CONDITION] : [];
  }

  /** The provider knows the latest revision, but starts over after a reload of the site file, or after an error such as a rejected login. */
  private showsRestore({ at, value, isRewound }: EtcdRead): boolean {
    const last = this.#lastRead;
    return isRewound ?? (last?.at === at && hasRevisionFallen(value.keys.snapshot, last.snapshot));
  }
}
