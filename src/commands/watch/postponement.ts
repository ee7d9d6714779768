// Some work covers the whole cluster: the checks of the status page, the findings about Nodes, and the report on a BIG-IP's routes. With
// thousands of nodes it takes seconds, during which no route is written. In a large cluster, it therefore waits while nodes are changing.
// If they never stop, the kinds of work take turns: each starts right after another change has been written, so that the work interrupts
// no write, and the next change waits for at most one kind. The diagnosis is the longest kind, and also pauses between its steps.

import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import { getKnownNodes } from '../../core/model/state.ts';
import type { Steps } from '../../util/steps.ts';
import type { WatchSession } from './session.ts';
import {
  MAX_POSTPONEMENT_MS,
  PAUSE_FOR_CHANGE_MS,
  POSTPONEMENT_UNTIL_NEXT_WRITE_MS,
  QUIET_PERIOD_MS,
} from './timing.ts';

const LARGE_CLUSTER_NODE_COUNT = 250;

/** Decides when one kind of work on the whole cluster may run. Its first run never waits. */
export class Postponement {
  #hasRun = false;
  #waitingSince: number | null = null;
  #extraDelayMs = 0;
  #wakeUp = new AbortController();

  constructor(readonly session: WatchSession) {
    session.onObservedChange(() => this.#wakeUp.abort());
  }

  /** The time until the work that is waiting may run. It is infinite if none is waiting. */
  get remainingMs(): number {
    if (this.#waitingSince === null) return Number.POSITIVE_INFINITY;
    const { leaseVersionAt, routeAttemptsInProgress, clock } = this.session;
    const now = clock.monotonicMs();
    // With thousands of nodes, checking the update of a route can take longer than the quiet period.
    const lastActivityAt = routeAttemptsInProgress > 0 ? now : leaseVersionAt;
    const dueAt = Math.min(
      lastActivityAt + QUIET_PERIOD_MS,
      this.#waitingSince + this.#extraDelayMs + MAX_POSTPONEMENT_MS,
    );
    return dueAt - now;
  }

  /**
   * Returns whether the work must still wait. Ask again after `remainingMs` or a change of the state, and call `recordRun` when the work runs.
   *
   * @param extraDelayMs extends the longest wait while the nodes keep changing
   */
  mustWait(extraDelayMs = 0): boolean {
    this.#extraDelayMs = extraDelayMs;
    if (!this.#hasRun || !this.isClusterLarge()) return false;
    this.#waitingSince ??= this.session.clock.monotonicMs();
    return this.remainingMs > 0 && !this.takeTurnAfterWrite(this.#waitingSince + extraDelayMs);
  }

  recordRun(): void {
    this.#hasRun = true;
    this.#waitingSince = null;
  }

  /** Resolves when the work may run, or when the session has ended. */
  async waitForTurn(): Promise<void> {
    const { session } = this;
    while (!session.hasEnded && this.mustWait()) {
      this.#wakeUp = new AbortController();
      await session.clock.sleep(this.remainingMs, this.#wakeUp.signal);
    }
    this.recordRun();
  }

  /** Runs work step by step. In a large cluster, a change of the nodes is handled before the next step. The duration excludes the pauses. */
  async runInterruptibly<Result>(
    steps: Steps<Result>,
  ): Promise<{ result: Result; durationMs: number }> {
    const { clock } = this.session;
    let durationMs = 0;
    while (true) {
      const startedAt = clock.monotonicMs();
      const step = steps.next();
      durationMs += clock.monotonicMs() - startedAt;
      if (step.done) return { result: step.value, durationMs };
      if (this.isClusterLarge()) await this.giveWayToChanges();
    }
  }

  private async giveWayToChanges(): Promise<void> {
    const { session } = this;
    const { leaseVersion } = session;
    // Node.js reads its sockets between two turns, but not necessarily before the first one.
    await nextEventLoopTurn();
    await nextEventLoopTurn();
    if (session.leaseVersion !== leaseVersion)
      await session.clock.sleep(PAUSE_FOR_CHANGE_MS, session.abortController.signal);
  }

  private takeTurnAfterWrite(waitingSince: number): boolean {
    const { session } = this;
    const { leaseVersion, leaseVersionAt, routeAttemptsInProgress, writer } = session;
    if (leaseVersionAt < waitingSince + POSTPONEMENT_UNTIL_NEXT_WRITE_MS) return false;
    const isIdle = writer.writesInProgress === 0 && routeAttemptsInProgress === 0;
    const isChangeWritten = isIdle && writer.lastWriteAt >= leaseVersionAt;
    if (!isChangeWritten || session.leaseVersionOfLastTurn === leaseVersion) return false;

    session.leaseVersionOfLastTurn = leaseVersion;
    return true;
  }

  private isClusterLarge(): boolean {
    const { nodes, etcd } = this.session.observed;
    const leaseCount = etcd.state === 'read' ? etcd.value.keys.leases.length : 0;
    return Math.max(getKnownNodes(nodes).length, leaseCount) >= LARGE_CLUSTER_NODE_COUNT;
  }
}
