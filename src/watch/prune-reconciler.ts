import { getActiveProvider, getKubernetesProvider } from '../engine/providers.ts';
import { advise, citeCommand } from '../model/advice.ts';
import { CliError } from '../model/errors.ts';
import type { ObservedState, Provider, ReadResult } from '../model/state.ts';
import { findStandbyPeers } from '../plan/bigip/ha-pair.ts';
import type { BigipReconciler } from './bigip-reconciler.ts';
import type { Condition } from './log.ts';
import { decidePruning, listHaUnits, type PruneDecision } from './prune-policy.ts';
import {
  RESYNC_INTERVAL_MS,
  RETRY_INTERVAL_MS,
  type Reconciler,
  type RoundResult,
  type WatchSession,
} from './session.ts';
import {
  findDueSubnets,
  getRouteSubnet,
  listAbandonedRoutes,
  type PruneTimers,
  updatePruneTimers,
} from './stale-routes.ts';

/** Returns the reconciler for `--prune-after`, or an empty list without that flag. */
export function createPruneReconcilers(
  session: WatchSession,
  bigips: ReadonlyMap<string, BigipReconciler>,
): Reconciler[] {
  const { pruneAfterMs } = session.service;
  return pruneAfterMs === undefined ? [] : [new PruneReconciler(session, bigips, pruneAfterMs)];
}

/**
 * Deletes the routes and tunnel entries of subnets that have had no node for the duration of `--prune-after`. The watched state
 * only drives the timers. Each deletion is decided on state that is read immediately before it, because a watch can lag behind.
 */
class PruneReconciler implements Reconciler {
  #timers: PruneTimers = new Map();
  /** Lists the subnets of the last attempt that still have a stale route. */
  #attemptedSubnets: readonly string[] = [];
  #conditions: readonly Condition[] = [];

  constructor(
    readonly session: WatchSession,
    readonly bigips: ReadonlyMap<string, BigipReconciler>,
    readonly pruneAfterMs: number,
  ) {
    // A round can take long, and a node that returns briefly in the meantime must still reset its timer.
    session.onObservedChange(() => this.updateTimers());
  }

  async round(): Promise<RoundResult> {
    const startedAt = this.session.clock.monotonicMs();
    const dueSubnets = findDueSubnets(this.#timers, startedAt);
    if (dueSubnets.size > 0) {
      this.#conditions = await this.prune(dueSubnets, startedAt);
      this.#attemptedSubnets = [...dueSubnets];
      this.postponeTimers(findDueSubnets(this.#timers, startedAt));
    }

    this.#attemptedSubnets = this.#attemptedSubnets.filter((subnet) => this.#timers.has(subnet));
    return { conditions: this.#attemptedSubnets.length > 0 ? this.#conditions : [], isDone: true };
  }

  getMaxDelayMs(): number {
    return Math.min(...this.#timers.values()) - this.session.clock.monotonicMs();
  }

  private updateTimers(): void {
    const { session } = this;
    // While a watch is disconnected, a node could join and leave unnoticed.
    const isWatching = session.isConnected('kubernetes') && session.isConnected('etcd');
    const subnets = isWatching ? this.listAbandonedSubnets(session.observed) : [];
    this.#timers = updatePruneTimers(
      this.#timers,
      subnets,
      this.session.clock.monotonicMs(),
      this.pruneAfterMs,
    );
  }

  /** Schedules the next attempt for subnets that were not pruned. Each attempt reads all Nodes and pools, so attempts are spaced out. */
  private postponeTimers(subnets: ReadonlySet<string>): void {
    const delayMs = Math.min(Math.max(this.pruneAfterMs, RETRY_INTERVAL_MS), RESYNC_INTERVAL_MS);
    this.setTimers([...subnets], this.session.clock.monotonicMs() + delayMs);
  }

  private setTimers(subnets: readonly string[], dueAt: number): void {
    this.#timers = new Map([...this.#timers, ...subnets.map((subnet) => [subnet, dueAt] as const)]);
  }

  private listAbandonedSubnets(
    observed: ObservedState,
    names: readonly string[] = this.listPrunedBigips(),
  ): string[] {
    const { site } = this.session.watched;
    return names.flatMap((name) => listAbandonedRoutes(name, site, observed).map(getRouteSubnet));
  }

  private listPrunedBigips(): string[] {
    const { only: isSelected } = this.session.watched;
    return [...this.bigips]
      .filter(([name, { managesRoutes }]) => managesRoutes && isSelected(name))
      .map(([name]) => name);
  }

  /** @param now the time before the reads, so that no timer counts that expires during them */
  private async prune(dueSubnets: ReadonlySet<string>, now: number): Promise<Condition[]> {
    const { observed: watchedState, watched } = this.session;
    const names = this.listPrunedBigips().filter((name) =>
      this.listAbandonedSubnets(watchedState, [name]).some((subnet) => dueSubnets.has(subnet)),
    );
    const observed = await this.readCurrentState(names);
    this.restartTimersOfReturnedNodes(names, observed);

    const countStandbys = (name: string) => findStandbyPeers(name, observed).length;
    const conditions: Condition[] = [];
    const failedBigips = new Set<string>();
    for (const name of names.toSorted((a, b) => countStandbys(a) - countStandbys(b))) {
      const failedStandby = findStandbyPeers(name, observed).find((peer) => failedBigips.has(peer));
      const decide = (): PruneDecision =>
        failedStandby === undefined
          ? decidePruning(name, { site: watched.site, observed, timers: this.#timers, now })
          : { changes: [], objection: `The standby unit ${failedStandby} must be pruned first.` };

      const result = await this.bigips.get(name)?.prune(decide);
      if (result?.hasFailed) failedBigips.add(name);
      if (result?.objection) conditions.push(describePostponedPruning(name, result.objection));
      conditions.push(...(result?.conditions ?? []));
    }
    return conditions;
  }

  /** Reads the pools first, because that is slow, and the Nodes and leases last. */
  private async readCurrentState(names: readonly string[]): Promise<ObservedState> {
    const { session } = this;
    const { access } = session.watched;
    const bigips = new Map(session.observed.bigips);
    const unitNames = new Set(names.flatMap((name) => listHaUnits(name, session.observed)));
    await Promise.all(
      [...unitNames].map(async (name) => {
        const result = await this.bigips.get(name)?.readWithPools();
        if (result) bigips.set(name, result);
      }),
    );

    const kubernetes = getKubernetesProvider(access);
    const etcdProvider = getActiveProvider(access.etcd);
    const [nodes, etcd] = await Promise.all([
      kubernetes ? attemptRead(kubernetes) : session.observed.nodes,
      etcdProvider ? attemptRead(etcdProvider) : session.observed.etcd,
    ]);
    return { ...session.observed, bigips, nodes, etcd };
  }

  /** Restarts the timers of subnets that have a node, although no watch has reported it yet. */
  private restartTimersOfReturnedNodes(names: readonly string[], current: ObservedState): void {
    if (current.nodes.state === 'failed' || current.etcd.state === 'failed') return;
    const { nodes, etcd } = this.session.observed;
    const stillAbandoned = new Set(this.listAbandonedSubnets(current, names));
    const returned = this.listAbandonedSubnets({ ...current, nodes, etcd }, names).filter(
      (subnet) => !stillAbandoned.has(subnet),
    );
    this.setTimers(
      returned,
      this.session.clock.monotonicMs() + Math.max(this.pruneAfterMs, RETRY_INTERVAL_MS),
    );
  }
}

async function attemptRead<T>(provider: Provider<T>): Promise<ReadResult<T>> {
  try {
    return { state: 'read', at: provider.at, value: await provider.read() };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { state: 'failed', at: provider.at, why: error };
  }
}

function describePostponedPruning(bigipName: string, reason: string): Condition {
  return {
    about: `the postponed pruning of ${bigipName}`,
    message: `Postponed pruning stale routes on ${bigipName}`,
    reason,
    fix: advise`Wait for the next attempt, or run ${citeCommand('apply')} to review the deletions.`,
    level: 'warn',
    isHarmless: true,
  };
}
