// Some work covers the whole cluster: the checks of the status page, the findings about Nodes, and the report on a BIG-IP's routes. With
// thousands of nodes it takes seconds, during which no route is written. In a large cluster, it therefore waits while nodes are changing.

import { getKnownNodes } from '../model/state.ts';
import type { WatchSession } from './session.ts';
import { MAX_POSTPONEMENT_MS, QUIET_PERIOD_MS } from './timing.ts';

const LARGE_CLUSTER_NODE_COUNT = 250;

/** Decides when one kind of work on the whole cluster may run. Its first run never waits. */
export class Postponement {
  #hasRun = false;
  #waitingSince: number | null = null;

  constructor(readonly session: WatchSession) {}

  /** The time until the work that is waiting may run. It is infinite if none is waiting. */
  get remainingMs(): number {
    if (this.#waitingSince === null) return Number.POSITIVE_INFINITY;
    const { leaseVersionAt, clock } = this.session;
    const dueAt = Math.min(
      leaseVersionAt + QUIET_PERIOD_MS,
      this.#waitingSince + MAX_POSTPONEMENT_MS,
    );
    return dueAt - clock.monotonicMs();
  }

  /** Returns whether the work must still wait. Ask again after `remainingMs`, and call `recordRun` when the work runs. */
  mustWait(): boolean {
    if (!this.#hasRun || this.countNodes() < LARGE_CLUSTER_NODE_COUNT) return false;
    this.#waitingSince ??= this.session.clock.monotonicMs();
    return this.remainingMs > 0;
  }

  recordRun(): void {
    this.#hasRun = true;
    this.#waitingSince = null;
  }

  /** Resolves when the work may run, or when the session has ended. */
  async waitForTurn(): Promise<void> {
    const { session } = this;
    while (!session.hasEnded && this.mustWait())
      await session.clock.sleep(this.remainingMs, session.abortController.signal);
    this.recordRun();
  }

  private countNodes(): number {
    const { nodes, etcd } = this.session.observed;
    const leaseCount = etcd.state === 'read' ? etcd.value.keys.leases.length : 0;
    return Math.max(getKnownNodes(nodes).length, leaseCount);
  }
}
