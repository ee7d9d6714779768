import { type Advice, advise, citeCommand } from '../../../core/model/advice.ts';
import { stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import {
  getObservedDevice,
  type ObservedState,
  type WriteResult,
} from '../../../core/model/state.ts';
import { getKubernetesProvider, getRequiredProvider } from '../../../engine/providers.ts';
import { createRecheck } from '../../../engine/recheck.ts';
import { BackupFolderError } from '../../../io/files/backup.ts';
import { runExclusivelyOnAll } from '../bigip-poller.ts';
import type { Condition } from '../log.ts';
import type { ClusterSupportMonitor } from '../nodes/cluster-support.ts';
import { addPools } from '../pools/pool-cache.ts';
import type { SliceReader } from '../pools/slice-reader.ts';
import { suggestApplyIfMostRoutesAreStale } from '../route-conditions.ts';
import { attemptRead, type Reconciler, type RoundResult, type WatchSession } from '../session.ts';
import { FRESHNESS_MS, RESYNC_INTERVAL_MS, RETRY_INTERVAL_MS } from '../timing.ts';
import { describeTaskFailure, findWriteError } from '../writer.ts';
import { decidePruning, type PruneObjection } from './prune-policy.ts';
import { groupRoutedUnits, type RoutedUnit } from './routed-unit.ts';
import {
  findSubnetsDueForPruning,
  listRoutesOfDepartedNodes,
  type PruneTimers,
  updatePruneTimers,
} from './stale-routes.ts';

type PruneContext = Pick<
  WatchSession,
  | 'clock'
  | 'hasEnded'
  | 'isConnected'
  | 'leaseVersion'
  | 'metrics'
  | 'observed'
  | 'onWake'
  | 'waitForRead'
  | 'watched'
  | 'writer'
>;

const formatStaleRoutesKey = (bigipName: string) => `the stale routes of ${bigipName}`;
const formatPostponedPruningKey = (bigipName: string) => `the postponed pruning of ${bigipName}`;

/**
 * Deletes the routes, FDB records and ARP entries of subnets that have had no node for the duration of `--prune-after`. Watch events only
 * start and reset the timers. They can lag behind, so everything is read again immediately before a deletion.
 */
export class PruneReconciler implements Reconciler {
  readonly session: PruneContext;
  readonly units: readonly RoutedUnit[];
  readonly clusterSupport: ClusterSupportMonitor | null;
  readonly slices: SliceReader;
  readonly pruneAfterMs: number;
  #timers: PruneTimers = new Map();
  /** Lists the subnets that the last attempt did not prune, although their timers had expired. */
  #postponedSubnets: readonly string[] = [];
  #conditions: readonly Condition[] = [];

  constructor(
    session: PruneContext,
    units: readonly RoutedUnit[],
    clusterSupport: ClusterSupportMonitor | null,
    slices: SliceReader,
    pruneAfterMs: number,
  ) {
    this.session = session;
    this.units = units;
    this.clusterSupport = clusterSupport;
    this.slices = slices;
    this.pruneAfterMs = pruneAfterMs;
    // A round can take long, and a node that returns briefly in the meantime must still reset its timer.
    session.onWake(() => this.updateTimers());
  }

  async runRound(): Promise<RoundResult> {
    const startedAt = this.session.clock.monotonicMs();
    if (findSubnetsDueForPruning(this.#timers, startedAt).size > 0) {
      // Retry the postponed subnets too. Each attempt replaces `#conditions`, so their warnings would otherwise disappear.
      this.setTimers(this.#postponedSubnets, startedAt);
      this.#conditions = await this.prune(startedAt);
      this.postponeTimers(findSubnetsDueForPruning(this.#timers, startedAt));
    }

    const conditions = this.#postponedSubnets.length > 0 ? this.#conditions : [];
    for (const { name } of this.units) {
      const keys = [formatPostponedPruningKey(name), formatStaleRoutesKey(name)];
      const isBlocked = conditions.some(({ about }) => keys.includes(about));
      this.session.metrics.isPruningBlocked.set({ bigip: name }, isBlocked ? 1 : 0);
    }
    return { conditions, isDone: true };
  }

  getTimeUntilNextRoundMs(): number {
    return Math.min(...this.#timers.values()) - this.session.clock.monotonicMs();
  }

  private updateTimers(): void {
    const { session } = this;
    // While a watch is disconnected, a node could join and leave unnoticed.
    const isWatching = session.isConnected('kubernetes') && session.isConnected('etcd');
    const subnets = isWatching ? this.listSubnetsOfDepartedNodes(session.observed) : [];
    this.#timers = updatePruneTimers(
      this.#timers,
      subnets,
      this.session.clock.monotonicMs(),
      this.pruneAfterMs,
    );
    this.#postponedSubnets = this.#postponedSubnets.filter((subnet) => this.#timers.has(subnet));
  }

  /** Schedules the next attempt for subnets that were not pruned. Each attempt reads all Nodes and pools, so attempts are spaced out. */
  private postponeTimers(subnets: ReadonlySet<string>): void {
    const delayMs = Math.min(Math.max(this.pruneAfterMs, RETRY_INTERVAL_MS), RESYNC_INTERVAL_MS);
    this.#postponedSubnets = [...subnets];
    this.setTimers(this.#postponedSubnets, this.session.clock.monotonicMs() + delayMs);
  }

  private setTimers(subnets: readonly string[], dueAt: number): void {
    this.#timers = new Map([...this.#timers, ...subnets.map((subnet) => [subnet, dueAt] as const)]);
  }

  private listSubnetsOfDepartedNodes(observed: ObservedState, units = this.units): string[] {
    const { site } = this.session.watched;
    const routes = units.flatMap(({ name }) => listRoutesOfDepartedNodes(name, site, observed));
    return routes.map(({ network }) => stripRouteDomain(network));
  }

  /** @param roundStartedAt timers that expire later are ignored, so that the state is always read after a timer has expired */
  private async prune(roundStartedAt: number): Promise<Condition[]> {
    const dueSubnets = findSubnetsDueForPruning(this.#timers, roundStartedAt);
    if ((await this.clusterSupport?.mayWriteRoutes()) === false) return [];

    const { observed } = this.session;
    const conditions: Condition[] = [];
    for (const units of groupRoutedUnits(this.units, observed)) {
      const subnets = this.listSubnetsOfDepartedNodes(observed, units);
      if (!subnets.some((subnet) => dueSubnets.has(subnet))) continue;
      conditions.push(...(await this.readAndPruneGroup(units, roundStartedAt)));
    }
    return conditions;
  }

  /** The BIG-IPs are read without their locks, so that a slow one does not delay the routes of new nodes. */
  private async readAndPruneGroup(
    units: readonly RoutedUnit[],
    roundStartedAt: number,
  ): Promise<Condition[]> {
    const { session } = this;
    await Promise.all(
      units.map(async ({ name, poller, pools }) => {
        await poller.waitUntilIdle();
        await poller.rereadConfiguration();
        if (getObservedDevice(session.observed, name) !== null) await pools.readAll();
      }),
    );

    const readAt = session.clock.monotonicMs();
    const pollers = units.map(({ poller }) => poller);
    await Promise.all(pollers.map((poller) => poller.waitUntilIdle()));
    const conditions = await runExclusivelyOnAll(pollers, async () => {
      const areReadsOutdated = session.clock.monotonicMs() - readAt > FRESHNESS_MS;
      return areReadsOutdated ? null : this.pruneGroup(units, roundStartedAt);
    });
    return conditions ?? (session.hasEnded ? [] : this.readAndPruneGroup(units, roundStartedAt));
  }

  private async pruneGroup(
    units: readonly RoutedUnit[],
    roundStartedAt: number,
  ): Promise<Condition[]> {
    const { session } = this;
    const { site } = session.watched;
    const names = units.map(({ name }) => name);
    const observed = await session.waitForRead(this.readCurrentState(units));
    if (observed === null) return [];
    this.restartTimersOfReturnedNodes(units, observed);

    // The decision is repeated before a write if the leases change, so that the route of a node that has just returned is not deleted.
    const decide = () =>
      decidePruning(names, {
        site,
        observed,
        dueSubnets: findSubnetsDueForPruning(this.#timers, roundStartedAt),
      });
    const { plan, changes, objections } = decide();
    const recheck = createRecheck(
      session.leaseVersion,
      () => session.leaseVersion,
      () => decide().changes,
    );
    const taskKey = formatStaleRoutesKey(names.join());
    const options = { observed, recheck, needsBackup: true };
    const results = (await session.writer.write(taskKey, changes, options)) ?? [];
    if (results.length > 0)
      await Promise.all(units.map(({ poller }) => poller.updateAfterWrites(results)));

    const fix =
      suggestApplyIfMostRoutesAreStale(names, plan, site) ??
      advise`Wait for the next attempt, or run ${citeCommand('apply')} to review the deletions.`;
    return [
      ...objections.map((objection) => describePostponedPruning(objection, fix)),
      ...names.flatMap((name) => describeFailedPruning(name, results)),
    ];
  }

  /** Reads the rest of what pruning depends on. The slow pools came first, so that the Nodes and leases are as recent as possible. */
  private async readCurrentState(units: readonly RoutedUnit[]): Promise<ObservedState> {
    const { session } = this;
    const poolsByBigip = units.map(({ name, pools }) => [name, pools.latest] as const);
    await session.waitForRead(this.slices.read());
    const slices = this.slices.latest.hasFailed ? {} : this.slices.latest.state;

    const kubernetes = getKubernetesProvider(session.watched.access);
    const etcdProvider = getRequiredProvider(session.watched.access.etcd);
    const [nodes, etcd] = await Promise.all([
      kubernetes ? attemptRead(kubernetes) : session.observed.nodes,
      etcdProvider ? attemptRead(etcdProvider) : session.observed.etcd,
    ]);
    return { ...addPools(session.observed, poolsByBigip), ...slices, nodes, etcd };
  }

  /** Restarts the pruning timer of each subnet whose node has returned according to `current`, although no watch event has shown that yet. */
  private restartTimersOfReturnedNodes(units: readonly RoutedUnit[], current: ObservedState): void {
    if (current.nodes.state === 'failed' || current.etcd.state === 'failed') return;
    const { nodes, etcd } = this.session.observed;
    const stillAbandoned = new Set(this.listSubnetsOfDepartedNodes(current, units));
    const returned = this.listSubnetsOfDepartedNodes({ ...current, nodes, etcd }, units).filter(
      (subnet) => !stillAbandoned.has(subnet),
    );
    this.setTimers(
      returned,
      this.session.clock.monotonicMs() + Math.max(this.pruneAfterMs, RETRY_INTERVAL_MS),
    );
  }
}

function describePostponedPruning(
  { bigip, reason, withheld }: PruneObjection,
  fix: Advice | undefined,
): Condition {
  return {
    about: formatPostponedPruningKey(bigip),
    message: `Postponed pruning stale routes on ${bigip}`,
    reason,
    fix,
    level: 'warn',
    isHarmless: true,
    ...(withheld && { withheld: { ...withheld, place: bigip } }),
  };
}

/** Reports a failed deletion of stale routes. An unwritable backup folder is only a warning, because stale routes do no harm. */
function describeFailedPruning(bigip: string, results: readonly WriteResult[]): Condition[] {
  const error = findWriteError(results.filter(({ change }) => change.place === bigip));
  if (error instanceof BackupFolderError) {
    return [describePostponedPruning({ bigip, reason: error.message }, error.fix)];
  }
  return describeTaskFailure(formatStaleRoutesKey(bigip), { objection: null }, error);
}
