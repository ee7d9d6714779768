import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import { EMPTY_PLAN, identifyWrite } from '../../../core/model/change.ts';
import { markOutdated, type ObservedState, type WriteResult } from '../../../core/model/state.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import { decideWrites, type WriteDecision } from '../../../core/plan/gate/gate.ts';
import { createRecheck } from '../../../engine/recheck.ts';
import { truncatedList } from '../../../util/wording.ts';
import { listFacts } from '../ledger/routing.ts';
import { listFactsFromLastPools } from '../ledger/unread-pools.ts';
import type { ClusterSupportMonitor } from '../nodes/cluster-support.ts';
import type { NodeFeed } from '../nodes/node-feed.ts';
import { getPoolReadFailure } from '../pools/pool-cache.ts';
import { RetryBackoff } from '../retry-backoff.ts';
import type { WatchSession } from '../session.ts';
import {
  listCreatedRouteNetworks,
  listSubnetsAwaitingPoolRead,
  listSubnetsWithAlteredObjects,
  onlyAddsSameRoutesToEachBigip,
} from './route-decision.ts';
import type { RouteEvidence } from './route-evidence.ts';
import type { RoutePlanner, RoutePlanning } from './route-planner.ts';
import type { RoutedUnit } from './routed-unit.ts';

export type RouteWriterContext = Pick<
  WatchSession,
  | 'activity'
  | 'clock'
  | 'getStateForPlanning'
  | 'lastRelistAt'
  | 'leaseVersion'
  | 'ledger'
  | 'service'
  | 'watched'
  | 'writer'
>;

/** The changes that the safety gate allows and withholds, with the observed state from which they were planned. */
export interface RouteDecision extends WriteDecision, RoutePlanning {
  readonly observed: ObservedState;
  /** The session's count of lease and Node changes at the time of the decision. A higher count means that the decision may be outdated. */
  readonly leaseVersion: number;
}

interface Attempt {
  readonly decision: RouteDecision;
  /** The result of each write that was attempted. */
  readonly results: readonly WriteResult[];
}

interface GroupContext {
  /** The first unit of the group. */
  readonly unit: RoutedUnit;
  readonly clusterSupport: ClusterSupportMonitor | null;
  readonly nodeFeed: NodeFeed | null;
  findHaGroup(): readonly RoutedUnit[];
  rereadConfigurations(units: readonly RoutedUnit[]): Promise<void>;
}

/** Obtains the safety gate's decision on the routes of an HA group, reads whatever a write must rest on, and writes. */
export class RouteWriter {
  readonly session: RouteWriterContext;
  readonly planner: RoutePlanner;
  readonly evidence: RouteEvidence;
  readonly context: GroupContext;
  readonly backoff: RetryBackoff;

  constructor(
    session: RouteWriterContext,
    planner: RoutePlanner,
    evidence: RouteEvidence,
    context: GroupContext,
  ) {
    this.session = session;
    this.planner = planner;
    this.evidence = evidence;
    this.context = context;
    this.backoff = new RetryBackoff(session.clock);
  }

  decide(units: readonly RoutedUnit[], observed: ObservedState): RouteDecision {
    const { ledger } = this.session;
    const bigipNames = units.map(({ name }) => name);
    const planning = this.planner.plan(bigipNames, observed);
    const { plan: applyPlan, plannedState } = planning;
    const rivalRisks = units.flatMap((unit) => unit.assessRivalSite(applyPlan));
    const retainedRisks = ledger.shownRisks.recordPlan(bigipNames, applyPlan, observed);
    const plan = { ...applyPlan, risks: [...applyPlan.risks, ...rivalRisks, ...retainedRisks] };

    const needsFacts = plan.risks.length > 0 && plan.changes.length > 0;
    const facts = needsFacts
      ? bigipNames.flatMap((name) => [
          ...listFacts(ledger, name, plannedState),
          ...listFactsFromLastPools(ledger, name, observed),
        ])
      : [];
    const decision = decideWrites(plan, plannedState, { level: 'unattended', facts });
    return { ...planning, ...decision, observed, leaseVersion: this.session.leaseVersion };
  }

  /** Returns whether a decision calls for writes or pool reads, and no backoff delays them. */
  isAttemptDue(decision: RouteDecision): boolean {
    const work = this.formatPendingWorkKey(decision);
    return work !== '' && this.backoff.isDue(work);
  }

  /** Performs the pool reads and route writes that `cachedDecision` requires. Repeating the same work is subject to a backoff. */
  async attemptPendingWork(
    units: readonly RoutedUnit[],
    cachedDecision: RouteDecision,
  ): Promise<Attempt> {
    const withoutWrites = { decision: cachedDecision, results: [] };
    const work = this.formatPendingWorkKey(cachedDecision);
    if (work === '') {
      this.backoff.reset();
      for (const unit of units) unit.recordWrites(EMPTY_PLAN, []);
    }

    if (this.isAttemptDue(cachedDecision)) {
      const attempt = await this.session.activity.runRouteAttempt(async () =>
        (await this.mayWriteRoutes()) ? this.decideAndWrite(units, cachedDecision) : withoutWrites,
      );
      this.backoff.recordAttempt(work);
      return attempt;
    }
    if (!this.session.writer.areWritesDisabled) return withoutWrites;

    if (cachedDecision.changes.length > 0 && !(await this.mayWriteRoutes())) return withoutWrites;
    // The pause may have ended during the wait.
    if (!this.session.writer.areWritesDisabled) return this.decideAndWrite(units, cachedDecision);
    // The writer logs the changes during `--dry-run`, and ignores them during `--pause`.
    return { decision: cachedDecision, results: await this.write(units, cachedDecision) };
  }

  /** Returns a key for the writes and pool reads that a decision calls for, so that retries can be recognized. The key is empty if there are none. */
  private formatPendingWorkKey(decision: RouteDecision): string {
    const writes = this.session.writer.areWritesDisabled ? [] : decision.changes.map(identifyWrite);
    return [...writes, ...listSubnetsAwaitingPoolRead(decision)].join();
  }

  /** Returns false for an unsupported cluster. `ClusterSupportMonitor` logs the reason, once for all BIG-IPs. */
  private async mayWriteRoutes(): Promise<boolean> {
    return (await this.context.clusterSupport?.mayWriteRoutes()) !== false;
  }

  /** Reads the BIG-IPs again and repeats the safety gate's decision, so that no write is based on outdated routes or pool members. */
  private async decideAndWrite(
    units: readonly RoutedUnit[],
    cachedDecision: RouteDecision,
  ): Promise<Attempt> {
    // A new node's route can be created without reading the BIG-IP first, because a BIG-IP rejects a duplicate route.
    const bigipNames = units.map(({ name }) => name);
    const isFromEvent = units.every(({ poller }) => poller.lastReadAt > this.session.lastRelistAt);
    if (!isFromEvent || !onlyAddsSameRoutesToEachBigip(cachedDecision, bigipNames))
      await this.context.rereadConfigurations(units);

    const decide = (observed: ObservedState) => this.decide(units, observed);
    const freshDecision = await this.evidence.decideOnFreshReads(units, decide);
    const decision = await this.confirmNodes(units, freshDecision);
    return { decision, results: await this.write(units, decision) };
  }

  /**
   * Withholds updates and deletions unless the Nodes that they rest on are current. A route that another client has changed may be
   * correct, if this process has missed an event. etcd needs no such check, because it is read every second.
   */
  private async confirmNodes(
    units: readonly RoutedUnit[],
    decision: RouteDecision,
  ): Promise<RouteDecision> {
    const { session } = this;
    const { nodeFeed } = this.context;
    if (nodeFeed === null || !storesSubnetsInKubernetes(session.watched.site)) return decision;
    const subnets = listSubnetsWithAlteredObjects(decision, decision.observed);
    if (subnets.size === 0 || (await nodeFeed.isCurrent(subnets))) return decision;

    const { observed, leaseVersion } = decision;
    const outdatedState = { ...observed, nodes: markOutdated(observed.nodes) };
    return { ...this.decide(units, outdatedState), leaseVersion };
  }

  private async write(
    units: readonly RoutedUnit[],
    decision: RouteDecision,
  ): Promise<readonly WriteResult[]> {
    const { session } = this;
    // If an HA peer has just become reachable, leave the writes to the next round, which updates the standby unit first.
    if (this.context.findHaGroup().some((unit) => !units.includes(unit))) return [];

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
    const taskKey = CONDITION_KEYS.routes(this.context.unit.name);
    const options = { observed, recheck };
    const results = await session.writer.write(taskKey, changes, options);
    if (results === null) return [];
    for (const unit of units) unit.recordWrites(decision, results);
    for (const { name } of units) this.warnOfUncheckedRoutes(name, observed, results);
    return results;
  }

  private warnOfUncheckedRoutes(
    bigipName: string,
    observed: ObservedState,
    results: readonly WriteResult[],
  ): void {
    const failure = getPoolReadFailure(observed, bigipName);
    if (failure === null) return;
    const written = results.filter(({ status }) => status === 'done').map(({ change }) => change);
    const networks = listCreatedRouteNetworks(written, bigipName);
    if (networks.length === 0) return;

    this.session.service.conditions.log(
      'warn',
      `Could not check the pools of ${bigipName} before adding routes`,
      {
        source: bigipName,
        reason: `The routes to ${truncatedList(networks)} override any other path to pool members in these subnets, such as BGP. ${failure}`,
        fix: advise`Run ${citeCommand('doctor')} to check the pool members.`,
      },
    );
  }
}
