import type { WriteResult } from '../../../core/model/state.ts';
import { runExclusivelyOnAll } from '../bigip-poller.ts';
import { recordRound, recordSkippedRound } from '../ledger/routing.ts';
import type { Condition } from '../log.ts';
import type { ClusterSupportMonitor } from '../nodes/cluster-support.ts';
import type { NodeFeed } from '../nodes/node-feed.ts';
import type { SliceReader } from '../pools/slice-reader.ts';
import { Postponement } from '../postponement.ts';
import { describeWithheldChanges } from '../route-conditions.ts';
import type { Reconciler, RoundResult } from '../session.ts';
import { MAX_CATCH_UP_MS } from '../timing.ts';
import {
  areRoutesMaintainedByCis,
  listSubnetsAwaitingPoolRead,
  listUnchangedRoutesInSubnets,
} from './route-decision.ts';
import { RouteEvidence, type RouteEvidenceContext } from './route-evidence.ts';
import { RoutePlanner } from './route-planner.ts';
import { type RouteDecision, RouteWriter, type RouteWriterContext } from './route-writer.ts';
import { groupRoutedUnits, type RoutedUnit } from './routed-unit.ts';
import {
  listUnitsWithTimedOutWrite,
  logSlowUnit,
  PeerPatience,
  type SlowUnitsContext,
  SlowUnitsError,
} from './slow-units.ts';

type RouteReconcilerContext = RouteEvidenceContext & RouteWriterContext & SlowUnitsContext;

/**
 * Reconciles the routes, FDB records and ARP entries of an HA group with the leases. Like `apply`, it plans and writes the whole group at
 * once. HA groups are known only after the BIG-IPs are read, so every BIG-IP gets a reconciler, and only the group's first one acts.
 */
export class RouteReconciler implements Reconciler {
  readonly session: RouteReconcilerContext;
  readonly unit: RoutedUnit;
  readonly allUnits: readonly RoutedUnit[];
  readonly clusterSupport: ClusterSupportMonitor | null;
  readonly nodeFeed: NodeFeed | null;
  readonly #writer: RouteWriter;
  readonly #evidence: RouteEvidence;
  readonly #planner: RoutePlanner;
  readonly #patience: PeerPatience;
  readonly #wholePlanPostponement: Postponement;
  /** The conditions of the last whole plan. */
  #conditions: readonly Condition[] = [];
  /** The monotonic time at which the unit returns to its HA group at the latest. Null while it is in the group. */
  #rejoinAt: number | null = null;

  /** @param allUnits every BIG-IP whose routes `watch` reconciles, in the order of the site file */
  constructor(
    session: RouteReconcilerContext,
    unit: RoutedUnit,
    allUnits: readonly RoutedUnit[],
    clusterSupport: ClusterSupportMonitor | null,
    nodeFeed: NodeFeed | null,
    slices: SliceReader,
  ) {
    this.session = session;
    this.unit = unit;
    this.allUnits = allUnits;
    this.clusterSupport = clusterSupport;
    this.nodeFeed = nodeFeed;
    this.#planner = new RoutePlanner(session.watched.site);
    this.#wholePlanPostponement = new Postponement(session.activity);
    this.#patience = new PeerPatience(session);
    this.#evidence = new RouteEvidence(session, slices, unit.name, this.#patience);
    this.#writer = new RouteWriter(session, this.#planner, this.#evidence, this);
  }

  async runRound(): Promise<RoundResult> {
    if (this.unit.isCatchingUp)
      this.#rejoinAt ??= this.session.clock.monotonicMs() + MAX_CATCH_UP_MS;
    else this.#rejoinAt = null;

    const units = this.findHaGroup();
    if (units[0] !== this.unit) {
      this.standDown();
      return { conditions: [], isDone: true };
    }

    try {
      this.#patience.startRound(units);
      await this.#patience.runOnAll(units, ({ poller }) => poller.waitUntilIdle());
      const pollers = units.map(({ poller }) => poller);
      return await runExclusivelyOnAll(pollers, () => this.reconcile(units));
    } catch (error) {
      if (!(error instanceof SlowUnitsError)) throw error;
      for (const unit of error.units) {
        unit.isCatchingUp = true;
        unit.hasOnlyWithheldChanges = false;
        logSlowUnit(this.session, unit.name);
      }
      this.#writer.backoff.reset();
      this.session.wake();
      return { conditions: this.#conditions, isDone: true };
    }
  }

  getTimeUntilNextRoundMs(): number {
    return Math.min(this.#writer.backoff.remainingMs, this.#wholePlanPostponement.remainingMs);
  }

  findHaGroup(): readonly RoutedUnit[] {
    if (this.unit.isCatchingUp) return [this.unit];
    const responsiveUnits = this.allUnits.filter(({ isCatchingUp }) => !isCatchingUp);
    const groups = groupRoutedUnits(responsiveUnits, this.session.observed);
    return groups.find((units) => units.includes(this.unit)) ?? [];
  }

  /** Discards all pending work, in a round in which this reconciler maintains no routes. */
  private standDown(): void {
    this.#writer.backoff.reset();
    this.#wholePlanPostponement.recordRun();
    this.#planner.requireWholePlan();
    recordSkippedRound(this.session.ledger, this.unit.name);
  }

  private async reconcile(units: readonly RoutedUnit[]): Promise<RoundResult> {
    const { session } = this;
    if (
      session.service.dryRun &&
      areRoutesMaintainedByCis(units, session.watched.site, session.observed)
    )
      return this.monitorCisRoutes(units);

    const cachedDecision = this.#writer.decide(units, this.#evidence.getCachedState(units));
    // A slow unit is not recalled for the retry of a failed write. Otherwise, each retry would wait for that unit again.
    const isRetry = units.some(({ hasFailedWrite }) => hasFailedWrite);
    if (!isRetry && this.#writer.isAttemptDue(cachedDecision) && this.recallSlowUnits())
      return { conditions: this.#conditions, isDone: true };

    const { ledger, lastRelistAt } = session;
    const newSubnets = recordRound(ledger, this.unit.name, cachedDecision, lastRelistAt);
    const { decision, results } = await this.#writer.attemptPendingWork(units, cachedDecision);
    const didWrite = results.length > 0;
    // The end of the session interrupts reads, which must not be reported as failures.
    if (session.hasEnded && !didWrite) return { conditions: [], isDone: true };

    if (didWrite) await this.updateAfterWrites(units, results);
    await this.rereadRoutesOfNewSubnets(units, newSubnets, decision);
    if (!decision.isPartial) return this.report(units, decision);

    // The whole plan updates the report and marks the new nodes as settled.
    if ((didWrite || isIdle(decision)) && this.#wholePlanPostponement.mustWait())
      return { conditions: this.#conditions, isDone: true };
    this.#planner.requireWholePlan();
    return this.reconcile(units);
  }

  private async updateAfterWrites(
    units: readonly RoutedUnit[],
    results: readonly WriteResult[],
  ): Promise<void> {
    const silentUnits = units.length > 1 ? listUnitsWithTimedOutWrite(units, results) : [];
    await this.#patience.runOnAll(units, async (unit) => {
      const update = unit.poller.updateAfterWrites(results);
      if (!silentUnits.includes(unit)) await update;
    });
    if (silentUnits.length > 0) throw new SlowUnitsError(silentUnits);
  }

  /** A new subnet may belong to a returning node, whose route may have been deleted since the BIG-IP was last read. */
  private async rereadRoutesOfNewSubnets(
    units: readonly RoutedUnit[],
    newSubnets: readonly string[] | 'unknown',
    { plannedState }: RouteDecision,
  ): Promise<void> {
    const { session } = this;
    if (newSubnets === 'unknown') return this.rereadConfigurations(units);
    if (newSubnets.length === 0) return;
    await this.#patience.runOnAll(units, ({ name, poller }) =>
      poller.rereadRoutes(
        listUnchangedRoutesInSubnets(name, newSubnets, plannedState, session.observed),
      ),
    );
  }

  rereadConfigurations(units: readonly RoutedUnit[]): Promise<void> {
    return this.#patience.runOnAll(units, ({ poller }) => poller.rereadConfiguration());
  }

  /** Updates the polls, the metrics and the conditions from the decision on a whole plan. */
  private report(units: readonly RoutedUnit[], decision: RouteDecision): RoundResult {
    const { session } = this;
    const { plan, withheld, changes, observed } = decision;
    this.#wholePlanPostponement.recordRun();
    this.#planner.recordDecision(decision);
    this.rejoinGroupIfDue(decision);
    this.#evidence.schedulePolls(units, decision, observed);
    this.#conditions = [
      ...units.flatMap((unit) => unit.report(decision, observed)),
      ...withheld.map((item) => describeWithheldChanges(item, plan, session.watched.site)),
    ];
    return {
      conditions: this.#conditions,
      // While writes are paused, repeat the round soon, because no event reports that the `--pause` file was deleted.
      isDone: changes.length === 0 || !session.writer.areWritesDisabled,
    };
  }

  /**
   * Moves slow units back into their HA group if all their remaining changes are withheld, so that the standby unit gets the next writes first.
   * Until there is work to do, such units stay apart, because the reads for their withheld changes would hold up the group again.
   *
   * @returns whether a unit was moved. The group's reconciler then does the work in its next round.
   */
  private recallSlowUnits(): boolean {
    const groups = groupRoutedUnits(this.allUnits, this.session.observed);
    const returningUnits = (groups.find((units) => units.includes(this.unit)) ?? []).filter(
      (unit) => unit.isCatchingUp && unit.hasOnlyWithheldChanges,
    );
    if (returningUnits.length === 0) return false;

    for (const unit of returningUnits) unit.isCatchingUp = false;
    this.session.wake();
    return true;
  }

  private rejoinGroupIfDue(decision: RouteDecision): void {
    if (this.#rejoinAt === null) return;
    const hasWork = decision.changes.length > 0 || listSubnetsAwaitingPoolRead(decision).length > 0;
    this.unit.hasOnlyWithheldChanges = !hasWork;
    if (!isIdle(decision) && this.session.clock.monotonicMs() < this.#rejoinAt) return;

    this.#rejoinAt = null;
    this.unit.isCatchingUp = false;
    this.session.wake();
  }

  /**
   * Reports missing routes during `--dry-run` if CIS maintains the routes. The plan is not logged, because it would list a change for each
   * of them.
   */
  private monitorCisRoutes(units: readonly RoutedUnit[]): RoundResult {
    this.standDown();
    this.unit.isCatchingUp = false;

    const observed = this.session.getStateForPlanning();
    const { plan } = this.#planner.plan(
      units.map(({ name }) => name),
      observed,
    );
    return {
      conditions: units.flatMap((unit) => unit.reportCisRoutes(plan, observed)),
      isDone: true,
    };
  }
}

function isIdle({ changes, withheld }: RouteDecision): boolean {
  return changes.length === 0 && withheld.length === 0;
}
