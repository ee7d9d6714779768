import { filterNodeLeases } from '../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import type { Change } from '../../../core/model/change.ts';
import { hasFailedTemporarily } from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { runsOnEveryNode, wouldReplaceNodeMac } from '../../../core/plan/nodes/leftover-leases.ts';
import { checkLeftoverLeases } from '../../../core/plan/nodes/subnet-manager.ts';
import { vxlanBigips } from '../../../core/site/site.ts';
import { getKubernetesProvider } from '../../../engine/providers.ts';
import type { Clock } from '../../../util/clock.ts';
import type { WatchedSite, WatchService } from '../service.ts';
import { OPTIONAL_READ_PATIENCE_MS, RECENT_ETCD_CHANGE_MS, RESYNC_INTERVAL_MS } from '../timing.ts';

interface LeftoverContext {
  readonly clock: Clock;
  readonly hasEnded: boolean;
  readonly observed: ObservedState;
  readonly service: WatchService;
  readonly watched: WatchedSite;
  isConnected(source: string): boolean;
  updateObserved(update: Partial<ObservedState>): void;
  waitForRead<T>(read: Promise<T>, timeLimitMs?: number): Promise<T | null>;
}

interface Check extends Pick<ObservedState, 'etcd' | 'nodes'> {
  readonly startedAt: number;
  readonly finished: Promise<void>;
}

/** A check that waits for the previous one. It reads the state only when it starts, so it serves all callers until then. */
interface QueuedCheck {
  replacesMac: boolean;
  readonly finished: Promise<void>;
}

/** Marks the leases in etcd as leftovers of a move to `--kube-subnet-mgr`, by the same evidence as `apply`. Plans then ignore them. */
export class LeftoverLeaseMonitor {
  readonly session: LeftoverContext;
  #lastCheck: Check | null = null;
  #queuedCheck: QueuedCheck | null = null;
  /** The monotonic time at which etcd last changed. The first read is no change. */
  #etcdChangedAt = Number.NEGATIVE_INFINITY;
  /** The state of etcd in which the leases were found to be leftovers. */
  #leftoverEtcd: ObservedState['etcd'] | null = null;

  constructor(session: LeftoverContext) {
    this.session = session;
  }

  recordEtcdChange(): void {
    this.#etcdChangedAt = this.session.clock.monotonicMs();
  }

  /** Returns whether changes must not be written, because they may have been planned from leftovers. */
  async preventsWrite(changes: readonly Change[]): Promise<boolean> {
    const { session } = this;
    const { site } = session.watched;
    if (storesSubnetsInKubernetes(site) || vxlanBigips(site).length === 0) return false;

    const deviceChanges = changes.filter((change) => change.kind === 'device');
    if (deviceChanges.some(({ target }) => target === 'saved-config') && changes.length === 1)
      return false;
    // Only the Nodes show that a lease has an outdated MAC, so nothing on a BIG-IP is replaced before their first list succeeds or fails.
    const awaitsNodes =
      session.observed.nodes.state === 'pending' && session.isConnected('kubernetes');
    if (awaitsNodes && deviceChanges.some(({ action }) => action !== 'create')) return true;

    // The reconciler of the Nodes has made this check with its own plan.
    if (changes.some(({ kind }) => kind !== 'node')) await this.checkBeforeWrite();
    return session.observed.leftoverLeases !== undefined;
  }

  /** A change in etcd suggests that the leases are in use, so a slow API server must not delay the repair. The last answer then holds. */
  private async checkBeforeWrite(): Promise<void> {
    const { session } = this;
    const followsChange = session.clock.monotonicMs() - this.#etcdChangedAt < RECENT_ETCD_CHANGE_MS;
    await session.waitForRead(this.check(), followsChange ? OPTIONAL_READ_PATIENCE_MS : undefined);
  }

  /**
   * Updates the mark in the session's observed state. The DaemonSets are listed only if a lease would replace the MAC of a Node.
   *
   * @param replacesMac true if the caller's plan replaces such a MAC, which saves planning the annotations again
   */
  check(replacesMac = false): Promise<void> {
    const { etcd, nodes } = this.session.observed;
    const now = this.session.clock.monotonicMs();
    const last = this.#lastCheck;
    const isSameState = last?.etcd === etcd && last.nodes === nodes;
    if (isSameState && now - last.startedAt < RESYNC_INTERVAL_MS) return last.finished;

    this.#queuedCheck ??= this.queueCheck();
    this.#queuedCheck.replacesMac ||= replacesMac;
    const { finished } = this.#queuedCheck;
    this.#lastCheck = { etcd, nodes, startedAt: now, finished };
    return finished;
  }

  private queueCheck(): QueuedCheck {
    const start = () => {
      this.#queuedCheck = null;
      return this.updateMark(queued.replacesMac);
    };
    const finished = Promise.resolve(this.#lastCheck?.finished).then(start);
    const queued: QueuedCheck = { replacesMac: false, finished };
    return queued;
  }

  private async updateMark(replacesMac: boolean): Promise<void> {
    const { session } = this;
    const { observed, watched } = session;
    const answer = await this.findLeftovers(observed, replacesMac);
    if (answer === null || session.hasEnded) return;

    const { leftoverLeases } = answer;
    this.#leftoverEtcd = leftoverLeases ? observed.etcd : null;
    if (leftoverLeases?.daemonSet === observed.leftoverLeases?.daemonSet) return;
    session.updateObserved({ leftoverLeases });

    const error = checkLeftoverLeases(session.observed, watched.site.bigips);
    const summary = { about: 'leftover leases', message: 'Not copying the leases in etcd' };
    const conditions = error ? [{ ...summary, reason: error.message, fix: error.fix }] : [];
    session.service.conditions.update(this, conditions);
  }

  /** Returns null if the list of DaemonSets has failed, and the last answer holds. */
  private async findLeftovers(
    observed: ObservedState,
    replacesMac: boolean,
  ): Promise<Pick<ObservedState, 'leftoverLeases'> | null> {
    const { leftoverLeases, ...unmarked } = observed;
    const { site, access } = this.session.watched;
    const cluster = getKubernetesProvider(access);
    if (cluster === null || !(replacesMac || wouldReplaceNodeMac(unmarked, site))) return {};
    // A flanneld that returns to etcd writes its lease. Until then, a pod that is briefly not ready changes nothing.
    if (observed.etcd === this.#leftoverEtcd) return { leftoverLeases };

    const reading = await this.session.waitForRead(cluster.readKubeSubnetManager());
    if (reading === null || hasFailedTemporarily(reading)) return null;
    // A denied list may never succeed again, so the leases themselves must show that they are in use.
    if (reading.state !== 'read') return this.hasNodeWrittenLease(observed) ? {} : null;

    const daemonSet = reading.value;
    return daemonSet && runsOnEveryNode(daemonSet, observed)
      ? { leftoverLeases: { daemonSet: daemonSet.name } }
      : {};
  }

  /** Returns whether a node's lease was created or renewed since the leases were found to be leftovers. Leftovers only expire. */
  private hasNodeWrittenLease({ etcd }: ObservedState): boolean {
    if (etcd.state !== 'read' || this.#leftoverEtcd?.state !== 'read') return false;

    const leftovers = this.#leftoverEtcd.value.keys.leases;
    const revisionByKey = new Map(leftovers.map(({ stored }) => [stored.key, stored.revision]));
    return filterNodeLeases(etcd.value.keys.leases, this.session.watched.site.bigips).some(
      ({ stored }) => stored.revision !== revisionByKey.get(stored.key),
    );
  }
}
