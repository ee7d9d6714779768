import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import type { Change } from '../../../core/model/change.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { runsOnEveryNode, wouldReplaceNodeMac } from '../../../core/plan/nodes/leftover-leases.ts';
import { checkLeftoverLeases } from '../../../core/plan/nodes/subnet-manager.ts';
import { vxlanBigips } from '../../../core/site/site.ts';
import { getKubernetesProvider } from '../../../engine/providers.ts';
import type { Clock } from '../../../util/clock.ts';
import type { WatchedSite, WatchService } from '../service.ts';
import { RESYNC_INTERVAL_MS } from '../timing.ts';

interface LeftoverContext {
  readonly clock: Clock;
  readonly hasEnded: boolean;
  readonly observed: ObservedState;
  readonly service: WatchService;
  readonly watched: WatchedSite;
  isConnected(source: string): boolean;
  updateObserved(update: Partial<ObservedState>): void;
  waitForRead<T>(read: Promise<T>): Promise<T | null>;
}

interface Check extends Pick<ObservedState, 'etcd' | 'nodes'> {
  readonly startedAt: number;
  readonly finished: Promise<void>;
}

/** Marks the leases in etcd as leftovers of a move to `--kube-subnet-mgr`, by the same evidence as `apply`. Plans then ignore them. */
export class LeftoverLeaseMonitor {
  #lastCheck: Check | null = null;
  /** The state of etcd in which the leases were found to be leftovers. */
  #leftoverEtcd: ObservedState['etcd'] | null = null;

  constructor(readonly session: LeftoverContext) {}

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
    if (changes.some(({ kind }) => kind !== 'node')) await this.check();
    return session.observed.leftoverLeases !== undefined;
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

    const finished = Promise.resolve(last?.finished).then(() => this.updateMark(replacesMac));
    this.#lastCheck = { etcd, nodes, startedAt: now, finished };
    return finished;
  }

  private async updateMark(replacesMac: boolean): Promise<void> {
    const { session } = this;
    const { observed, watched } = session;
    const leftoverLeases = await this.findLeftovers(observed, replacesMac);
    if (session.hasEnded) return;

    this.#leftoverEtcd = leftoverLeases ? observed.etcd : null;
    if (leftoverLeases?.daemonSet === observed.leftoverLeases?.daemonSet) return;
    session.updateObserved({ leftoverLeases });

    const error = checkLeftoverLeases(session.observed, watched.site.bigips);
    const summary = { about: 'leftover leases', message: 'Not copying the leases in etcd' };
    const conditions = error ? [{ ...summary, reason: error.message, fix: error.fix }] : [];
    session.service.conditions.update(this, conditions);
  }

  private async findLeftovers(
    observed: ObservedState,
    replacesMac: boolean,
  ): Promise<ObservedState['leftoverLeases']> {
    const { leftoverLeases, ...unmarked } = observed;
    const { site, access } = this.session.watched;
    const cluster = getKubernetesProvider(access);
    if (cluster === null || !(replacesMac || wouldReplaceNodeMac(unmarked, site))) return undefined;
    // A flanneld that returns to etcd writes its lease. Until then, a pod that is briefly not ready or a failed request changes nothing.
    if (observed.etcd === this.#leftoverEtcd) return leftoverLeases;

    const daemonSet = await this.session.waitForRead(cluster.findKubeSubnetManager());
    return daemonSet && runsOnEveryNode(daemonSet, observed)
      ? { daemonSet: daemonSet.name }
      : undefined;
  }
}
