// Some work covers the whole cluster: the diagnosis, the findings about Nodes, and the report on a BIG-IP's routes. With thousands of
// nodes it takes seconds, during which no route is written. In a large cluster, it therefore waits until no change or route attempt is in
// progress, but no longer than a fixed time. First runs never wait, and neither do the plans that a write needs.

import { getKnownEtcdLeases, getKnownNodes, type ObservedState } from '../../core/model/state.ts';
import type { Clock } from '../../util/clock.ts';
import { MAX_POSTPONEMENT_MS, QUIET_PERIOD_MS } from './timing.ts';

/** A cluster is large if it has this many nodes, or if a BIG-IP has this many pool members. */
const LARGE_NODE_COUNT = 250;
const LARGE_MEMBER_COUNT = 2_500;

/** Knows whether `watch` is busy with the changes of a large cluster. */
export class ClusterActivity {
  readonly clock: Clock;
  #hasManyNodes = false;
  #hasManyMembers = false;
  #changedAt = Number.NEGATIVE_INFINITY;
  #routeAttemptCount = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The time until the cluster counts as quiet, if nothing else happens. It is zero in a small cluster. */
  get timeUntilQuietMs(): number {
    if (!this.#hasManyNodes && !this.#hasManyMembers) return 0;
    if (this.#routeAttemptCount > 0) return QUIET_PERIOD_MS;
    return this.#changedAt + QUIET_PERIOD_MS - this.clock.monotonicMs();
  }

  /** Records that the leases or the Nodes have changed. */
  recordChange({ nodes, etcd }: Pick<ObservedState, 'nodes' | 'etcd'>): void {
    const leaseCount = getKnownEtcdLeases(etcd).length;
    const nodeCount = Math.max(getKnownNodes(nodes).length, leaseCount);
    this.#hasManyNodes = nodeCount >= LARGE_NODE_COUNT;
    this.#changedAt = this.clock.monotonicMs();
  }

  /** Records a read of all pools of a BIG-IP. */
  recordMemberCount(count: number): void {
    this.#hasManyMembers ||= count >= LARGE_MEMBER_COUNT;
  }

  /** Runs the reads and writes for a change of routes. */
  async runRouteAttempt<T>(attempt: () => Promise<T>): Promise<T> {
    this.#routeAttemptCount++;
    try {
      return await attempt();
    } finally {
      this.#routeAttemptCount--;
    }
  }
}

/** Decides when one kind of work on the whole cluster may run. */
export class Postponement {
  readonly activity: ClusterActivity;
  #hasRun = false;
  #waitingSince: number | null = null;

  constructor(activity: ClusterActivity) {
    this.activity = activity;
  }

  /** The time until the work that is waiting may run. It is infinite if none is waiting. */
  get remainingMs(): number {
    if (this.#waitingSince === null) return Number.POSITIVE_INFINITY;
    const waitedMs = this.activity.clock.monotonicMs() - this.#waitingSince;
    return Math.min(this.activity.timeUntilQuietMs, MAX_POSTPONEMENT_MS - waitedMs);
  }

  /** Returns whether the work must still wait. Ask again after `remainingMs`, and call `recordRun` when the work runs. */
  mustWait(): boolean {
    if (!this.#hasRun) return false;
    this.#waitingSince ??= this.activity.clock.monotonicMs();
    return this.remainingMs > 0;
  }

  recordRun(): void {
    this.#hasRun = true;
    this.#waitingSince = null;
  }
}
