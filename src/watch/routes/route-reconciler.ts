import { isDeepStrictEqual } from 'node:util';
import { createRecheck } from '../../engine/recheck.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { EMPTY_PLAN, identifyWrite, type Plan } from '../../model/change.ts';
import { markOutdated, type ObservedState } from '../../model/state.ts';
import { CONDITION_KEYS } from '../../model/watch-status.ts';
import { decideWrites, type WriteDecision } from '../../plan/gate/gate.ts';
import { runExclusivelyOnAll } from '../bigip-poller.ts';
import type { ClusterSupportMonitor } from '../nodes/cluster-support.ts';
import type { NodeFeed } from '../nodes/node-feed.ts';
import type { SliceReader } from '../pools/slice-reader.ts';
import { describeWithheldChanges } from '../route-conditions.ts';
import type { Reconciler, RoundResult, WatchSession } from '../session.ts';
import { listPodSubnets } from '../subnet-facts.ts';
import { RetainedRisks } from './retained-risks.ts';
import { RetryBackoff } from './retry-backoff.ts';
import {
  areRoutesMaintainedByCis,
  listSubnetsAwaitingPoolRead,
  listSubnetsWithAlteredObjects,
  onlyAddsSameRoutesToEachBigip,
  planBigips,
} from './route-decision.ts';
import { RouteEvidence } from './route-evidence.ts';
import { groupRoutedUnits, type RoutedUnit } from './routed-unit.ts';

/** The changes that the safety gate allows and withholds, with the observed state from which they were planned. */
interface RouteDecision extends WriteDecision {
  readonly observed: ObservedState;
  /** The session's count of lease and Node changes at the time of the decision. A higher count means that the decision may be outdated. */
  readonly leaseVersion: number;
}

interface Attempt {
  readonly decision: RouteDecision;
  readonly didWrite: boolean;
}

/**
 * Reconciles the routes, FDB records and ARP entries of an HA group with the leases. Like `apply`, it plans and writes the whole group at
 * once. HA groups are known only after the BIG-IPs are read, so every BIG-IP gets a reconciler, and only the group's first one acts.
 */
export class RouteReconciler implements Reconciler {
  readonly #backoff: RetryBackoff;
  readonly #evidence: RouteEvidence;
  readonly #retainedRisks = new RetainedRisks();
  /** The pod subnets as of the previous round. Null until the leases are read. */
  #knownSubnets: ReadonlySet<string> | null = null;
  /** When the Nodes were last listed or a connection was restored (`session.lastRelistAt`), as seen in the previous round. */
  #knownRelistAt = Number.NEGATIVE_INFINITY;
  #lastPlan: { readonly inputs: unknown; readonly plan: Plan } | null = null;

  /** @param allUnits every BIG-IP whose routes `watch` reconciles, in the order of the site file */
  constructor(
    readonly session: WatchSession,
    readonly unit: RoutedUnit,
    readonly allUnits: readonly RoutedUnit[],
    readonly clusterSupport: ClusterSupportMonitor | null,
    readonly nodeFeed: NodeFeed | null,
    slices: SliceReader,
  ) {
    this.#backoff = new RetryBackoff(session.clock);
    this.#evidence = new RouteEvidence(session, slices);
  }

  async runRound(): Promise<RoundResult> {
    const units = this.findHaGroup();
    if (units[0] !== this.unit) {
      this.#backoff.reset();
      return { conditions: [], isDone: true };
    }
    const pollers = units.map(({ poller }) => poller);
    return runExclusivelyOnAll(pollers, () => this.reconcile(units));
  }

  getTimeUntilNextRoundMs(): number {
    return this.#backoff.remainingMs;
  }

  private findHaGroup(): readonly RoutedUnit[] {
    const groups = groupRoutedUnits(this.allUnits, this.session.observed);
    return groups.find((units) => units.includes(this.unit)) ?? [];
  }

  private async reconcile(units: readonly RoutedUnit[]): Promise<RoundResult> {
    const { session } = this;
    if (
      session.service.dryRun &&
      areRoutesMaintainedByCis(units, session.watched.site, session.observed)
    )
      return this.monitorCisRoutes(units);

    const mayHaveNewSubnets = this.detectNewSubnetsSinceLastCall();

    const decisionOnCachedState = this.decide(units, this.#evidence.getCachedState(units));
    const { decision, didWrite } = await this.attemptPendingWork(units, decisionOnCachedState);
    // The end of the session interrupts reads, which must not be reported as failures.
    if (session.hasEnded && !didWrite) return { conditions: [], isDone: true };
    // A new subnet may belong to a returning node, whose route may have been deleted since the BIG-IP was last read.
    if (didWrite || mayHaveNewSubnets) await rereadConfigurations(units);

    this.#evidence.schedulePolls(units, decision, decision.observed);
    const { plan, withheld, changes } = decision;
    return {
      conditions: [
        ...units.flatMap((unit) => unit.report(decision, decision.observed)),
        ...withheld.map((item) => describeWithheldChanges(item, plan, session.watched.site)),
      ],
      // While writes are paused, repeat the round soon, because no event reports that the `--pause` file was deleted.
      isDone: changes.length === 0 || !session.writer.areWritesDisabled,
    };
  }

  /**
   * Reports missing routes during `--dry-run` if CIS maintains the routes. The plan is not logged, because it would list a change for each
   * of them.
   */
  private monitorCisRoutes(units: readonly RoutedUnit[]): RoundResult {
    this.#backoff.reset();

    const observed = this.session.getStateForPlanning();
    const plan = this.planWithCache(
      units.map(({ name }) => name),
      observed,
    );
    return {
      conditions: units.flatMap((unit) => unit.reportCisRoutes(plan, observed)),
      isDone: true,
    };
  }

  private decide(units: readonly RoutedUnit[], observed: ObservedState): RouteDecision {
    const bigipNames = units.map(({ name }) => name);
    const applyPlan = this.planWithCache(bigipNames, observed);
    const rivalRisks = units.flatMap((unit) => unit.assessRivalSite(applyPlan));
    const retainedRisks = this.#retainedRisks.update(applyPlan, observed);
    const plan = { ...applyPlan, risks: [...applyPlan.risks, ...rivalRisks, ...retainedRisks] };
    const facts = plan.risks.length > 0 ? units.flatMap((unit) => unit.facts.list(observed)) : [];
    const decision = decideWrites(plan, observed, { level: 'unattended', facts });
    return { ...decision, observed, leaseVersion: this.session.leaseVersion };
  }

  /** Returns the previous plan if the observed state is unchanged. Most polls find nothing new, and comparing states is much faster than planning. */
  private planWithCache(bigipNames: readonly string[], observed: ObservedState): Plan {
    const inputs = [bigipNames, observed];
    if (this.#lastPlan === null || !isDeepStrictEqual(this.#lastPlan.inputs, inputs)) {
      this.#lastPlan = {
        inputs,
        plan: planBigips(bigipNames, this.session.watched.site, observed),
      };
    }
    return this.#lastPlan.plan;
  }

  /**
   * Returns whether a pod subnet has appeared since the previous call. Also returns true after a reconnect to etcd or Kubernetes, because a
   * node may have left and returned unnoticed.
   */
  private detectNewSubnetsSinceLastCall(): boolean {
    const previous = this.#knownSubnets;
    const current = listPodSubnets(this.session.watched.site, this.session.observed);
    this.#knownSubnets = current;
    const wasInterrupted = this.session.lastRelistAt !== this.#knownRelistAt;
    this.#knownRelistAt = this.session.lastRelistAt;
    if (previous === null) return false;
    return wasInterrupted || [...(current ?? [])].some((subnet) => !previous.has(subnet));
  }

  /** Performs the pool reads and route writes that `cachedDecision` requires. Repeating the same work is subject to a backoff. */
  private async attemptPendingWork(
    units: readonly RoutedUnit[],
    cachedDecision: RouteDecision,
  ): Promise<Attempt> {
    const work = this.formatPendingWorkKey(cachedDecision);
    if (work === '') {
      this.#backoff.reset();
      for (const unit of units) unit.recordWrites(EMPTY_PLAN, []);
    }

    if (work !== '' && this.#backoff.isDue(work)) {
      const attempt = (await this.mayWriteRoutes())
        ? await this.decideAndWrite(units, cachedDecision)
        : toAttemptWithoutWrites(cachedDecision);
      this.#backoff.recordAttempt(work);
      return attempt;
    }
    return this.session.writer.areWritesDisabled
      ? this.logChangesWithoutWriting(units, cachedDecision)
      : toAttemptWithoutWrites(cachedDecision);
  }

  /** Returns a key for the writes and pool reads that a decision calls for, so that retries can be recognized. The key is empty if there are none. */
  private formatPendingWorkKey(decision: RouteDecision): string {
    const writes = this.session.writer.areWritesDisabled ? [] : decision.changes.map(identifyWrite);
    return [...writes, ...listSubnetsAwaitingPoolRead(decision)].join();
  }

  /** Returns false for an unsupported cluster. `ClusterSupportMonitor` logs the reason, once for all BIG-IPs. */
  private async mayWriteRoutes(): Promise<boolean> {
    return (await this.clusterSupport?.mayWriteRoutes()) !== false;
  }

  /** Passes the changes to the writer while writes are disabled. It logs them during `--dry-run`, and ignores them during `--pause`. */
  private async logChangesWithoutWriting(
    units: readonly RoutedUnit[],
    cachedDecision: RouteDecision,
  ): Promise<Attempt> {
    if (cachedDecision.changes.length > 0 && !(await this.mayWriteRoutes()))
      return toAttemptWithoutWrites(cachedDecision);
    // The pause may have ended during the wait.
    if (!this.session.writer.areWritesDisabled) return this.decideAndWrite(units, cachedDecision);
    return { decision: cachedDecision, didWrite: await this.write(units, cachedDecision) };
  }

  private async decideAndWrite(
    units: readonly RoutedUnit[],
    cachedDecision: RouteDecision,
  ): Promise<Attempt> {
    const freshDecision = await this.decideOnFreshState(units, cachedDecision);
    const decision = await this.confirmNodes(units, freshDecision);
    return { decision, didWrite: await this.write(units, decision) };
  }

  /**
   * Withholds updates and deletions unless the Nodes that they rest on are current. A route that another client has changed may be
   * correct, if this process has missed an event. etcd needs no such check, because it is read every second.
   */
  private async confirmNodes(
    units: readonly RoutedUnit[],
    decision: RouteDecision,
  ): Promise<RouteDecision> {
    const { nodeFeed, session } = this;
    if (nodeFeed === null || !storesSubnetsInKubernetes(session.watched.site)) return decision;
    const subnets = listSubnetsWithAlteredObjects(decision, decision.observed);
    if (subnets.size === 0 || (await nodeFeed.isCurrent(subnets))) return decision;

    const { observed, leaseVersion } = decision;
    const outdatedState = { ...observed, nodes: markOutdated(observed.nodes) };
    return { ...this.decide(units, outdatedState), leaseVersion };
  }

  /** Reads the BIG-IPs again and repeats the safety gate's decision, so that no write is based on pool members from an earlier round. */
  private async decideOnFreshState(
    units: readonly RoutedUnit[],
    cachedDecision: RouteDecision,
  ): Promise<RouteDecision> {
    const { session } = this;
    // A new node's route can be created without reading the BIG-IP first, because a BIG-IP rejects a duplicate route.
    const bigipNames = units.map(({ name }) => name);
    const isFromEvent = units.every(({ poller }) => poller.lastReadAt > session.lastRelistAt);
    if (!isFromEvent || !onlyAddsSameRoutesToEachBigip(cachedDecision, bigipNames))
      await rereadConfigurations(units);

    return this.#evidence.decideOnFreshReads(units, (observed) => this.decide(units, observed));
  }

  /** @returns whether a write was attempted */
  private async write(units: readonly RoutedUnit[], decision: RouteDecision): Promise<boolean> {
    const { session } = this;
    // If an HA peer has just become reachable, leave the writes to the next round, which updates the standby unit first.
    if (this.findHaGroup().some((unit) => !units.includes(unit))) return false;

    const { changes, observed, leaseVersion } = decision;
    const recheck = createRecheck(
      leaseVersion,
      () => session.leaseVersion,
      () =>
        this.decide(units, {
          ...observed,
          ...session.getStateForPlanning(),
          bigips: observed.bigips,
        }).changes,
    );
    const taskKey = CONDITION_KEYS.routes(this.unit.name);
    const options = { observed, recheck };
    const results = await session.writer.write(taskKey, changes, CONDITION_KEYS.routes, options);
    if (results === null) return false;
    for (const unit of units) unit.recordWrites(decision, results);
    return results.length > 0;
  }
}

function toAttemptWithoutWrites(decision: RouteDecision): Attempt {
  return { decision, didWrite: false };
}

async function rereadConfigurations(units: readonly RoutedUnit[]): Promise<void> {
  await Promise.all(units.map(({ poller }) => poller.rereadConfiguration()));
}
