import { isDeepStrictEqual } from 'node:util';
import { createRecheck } from '../engine/recheck.ts';
import { EMPTY_PLAN, identifyWrite, type Plan } from '../model/change.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { CONDITION_KEYS } from '../model/watch-status.ts';
import { decideWrites, type WriteDecision } from '../plan/gate/gate.ts';
import { runExclusivelyOnAll, withoutPoolMembers } from './bigip-poller.ts';
import type { ClusterSupportMonitor } from './cluster-support.ts';
import { RetryBackoff } from './retry-backoff.ts';
import { describeWithholding } from './route-conditions.ts';
import {
  chooseWitnessPools,
  listPoolsInSubnets,
  listSubnetsAwaitingPools,
  listSubnetsAwaitingRedirect,
  listSubnetsHeldByMembers,
  onlyAddsRoutes,
  planBigips,
} from './route-decision.ts';
import { groupRoutedUnits, type RoutedUnit } from './routed-unit.ts';
import type { Reconciler, RoundResult, WatchSession } from './session.ts';
import { listPodSubnets } from './subnet-facts.ts';

/** While a redirection is withheld because pool members are up, their pools are read at this interval. */
const MEMBER_POLL_INTERVAL_MS = 4_000;
/** Many pools lengthen the interval, which limits the load on the BIG-IP. */
const MEMBER_POLL_MS_PER_POOL = 500;

/** A decision of the gate, with the state that it is based on. */
interface RouteDecision extends WriteDecision {
  readonly observed: ObservedState;
  /** The session's `leaseVersion` at the time of the decision. */
  readonly leaseVersion: number;
}

/**
 * Reconciles the routes, FDB records and ARP entries of an HA group with the leases. The group is planned and written as a
 * whole, as `apply` does it. Groups are known only after a read, so each BIG-IP has a reconciler, which acts only while its
 * BIG-IP is the first of a group.
 */
export class RouteReconciler implements Reconciler {
  readonly #backoff: RetryBackoff;
  /** The pod subnets as of the previous round. Null until the leases are read. */
  #knownSubnets: ReadonlySet<string> | null = null;
  /** The session's `lastRelistAt` as of the previous round. */
  #knownRelistAt = Number.NEGATIVE_INFINITY;
  /** The subnets whose changes the previous round withheld because of their pool members. */
  #heldSubnets: readonly string[] = [];
  /** Those of the held subnets whose pools are polled quickly. The others rely on the regular reads of the BIG-IP. */
  #polledSubnets: readonly string[] = [];
  #memberPollIntervalMs = MEMBER_POLL_INTERVAL_MS;
  #lastMemberPollAt = Number.NEGATIVE_INFINITY;
  #lastPlan: { readonly inputs: unknown; readonly plan: Plan } | null = null;

  /** @param allUnits every BIG-IP whose routes `watch` reconciles, in the order of the site file */
  constructor(
    readonly session: WatchSession,
    readonly unit: RoutedUnit,
    readonly allUnits: readonly RoutedUnit[],
    readonly clusterSupport: ClusterSupportMonitor | null,
  ) {
    this.#backoff = new RetryBackoff(session.clock);
  }

  async round(): Promise<RoundResult> {
    const units = this.findGroup();
    if (units[0] !== this.unit) {
      this.#backoff.reset();
      this.#heldSubnets = [];
      this.#polledSubnets = [];
      return { conditions: [], isDone: true };
    }
    const pollers = units.map(({ poller }) => poller);
    return runExclusivelyOnAll(pollers, () => this.reconcile(units));
  }

  getMaxDelayMs(): number {
    return Math.min(this.#backoff.remainingMs, this.getTimeUntilMemberPollMs());
  }

  private findGroup(): readonly RoutedUnit[] {
    const groups = groupRoutedUnits(this.allUnits, this.session.observed);
    return groups.find((units) => units.includes(this.unit)) ?? [];
  }

  private async reconcile(units: readonly RoutedUnit[]): Promise<RoundResult> {
    const { session } = this;
    if (this.getTimeUntilMemberPollMs() <= 0) await this.pollHeldMembers(units);
    const mayHaveNewSubnets = this.takeNewSubnets();

    const knownDecision = this.decide(units, session.getStateForPlanning());
    const { decision, didWrite } = await this.act(units, knownDecision);
    // The routes of a node that returns may have been deleted since the last read.
    if (didWrite || mayHaveNewSubnets) await rereadConfigurations(units);

    this.#heldSubnets = listSubnetsHeldByMembers(decision);
    this.scheduleMemberPolls(units, listSubnetsAwaitingRedirect(decision));
    for (const { poller } of units) poller.isPoolPollNeeded = this.#heldSubnets.length > 0;
    const { plan, observed, withheld, changes } = decision;
    return {
      conditions: [
        ...units.flatMap((unit) => unit.report(plan, observed)),
        ...withheld.map((item) => describeWithholding(item, plan, session.watched.site)),
      ],
      // Only a new round notices that the pause file is gone.
      isDone: changes.length === 0 || !session.writer.areWritesDisabled,
    };
  }

  private decide(units: readonly RoutedUnit[], observed: ObservedState): RouteDecision {
    const names = units.map(({ name }) => name);
    const plan = this.plan(names, observed);
    const facts = plan.risks.length > 0 ? units.flatMap((unit) => unit.facts.list(observed)) : [];
    const decision = decideWrites(plan, observed, { level: 'unattended', facts });
    return { ...decision, observed, leaseVersion: this.session.leaseVersion };
  }

  /** Most polls find nothing new, and comparing two states is much faster than planning again. */
  private plan(names: readonly string[], observed: ObservedState): Plan {
    const inputs = [names, observed];
    if (this.#lastPlan === null || !isDeepStrictEqual(this.#lastPlan.inputs, inputs)) {
      this.#lastPlan = { inputs, plan: planBigips(names, this.session.watched.site, observed) };
    }
    return this.#lastPlan.plan;
  }

  /** Returns whether a pod subnet may have appeared since the previous call. While a watch is interrupted, a node can leave and return unnoticed. */
  private takeNewSubnets(): boolean {
    const previous = this.#knownSubnets;
    const current = listPodSubnets(this.session.watched.site, this.session.observed);
    this.#knownSubnets = current;
    const wasInterrupted = this.session.lastRelistAt !== this.#knownRelistAt;
    this.#knownRelistAt = this.session.lastRelistAt;
    if (previous === null) return false;
    return wasInterrupted || [...(current ?? [])].some((subnet) => !previous.has(subnet));
  }

  /**
   * Does the work that the known state suggests, unless the same work was attempted a moment ago.
   *
   * @returns the latest decision
   */
  private async act(units: readonly RoutedUnit[], known: RouteDecision) {
    const { areWritesDisabled } = this.session.writer;
    const writes = areWritesDisabled ? [] : known.changes.map(identifyWrite);
    const work = [...writes, ...listSubnetsAwaitingPools(known)].join();
    const isWorkDue = work !== '' && this.#backoff.isDue(work);
    if (work === '') {
      this.#backoff.reset();
      for (const unit of units) unit.recordWrites(EMPTY_PLAN, []);
    }
    // Without work, the writer only logs the changes of a dry run.
    if (!isWorkDue && !areWritesDisabled) return { decision: known, didWrite: false };

    // The monitor reports the reason for a rejection, once for all BIG-IPs.
    const hasChanges = isWorkDue || known.changes.length > 0;
    const isAllowed = !hasChanges || (await this.clusterSupport?.allowsRoutes()) !== false;
    // The pause may have ended during the wait.
    const needsFreshState = isWorkDue || !this.session.writer.areWritesDisabled;
    const decision =
      isAllowed && needsFreshState ? await this.decideOnFreshState(units, known) : known;
    const didWrite = isAllowed && (await this.write(units, decision));
    if (isWorkDue) this.#backoff.recordAttempt(work);
    return { decision, didWrite };
  }

  /** Reads what the known state may have missed, and decides again. No write is based on pool members from an earlier round. */
  private async decideOnFreshState(
    units: readonly RoutedUnit[],
    known: RouteDecision,
  ): Promise<RouteDecision> {
    const { session } = this;
    // A BIG-IP rejects a second route to a network, so the route of a new node need not wait for a read.
    const names = units.map(({ name }) => name);
    const isFromEvent = units.every(({ poller }) => poller.lastReadAt > session.lastRelistAt);
    if (!isFromEvent || !onlyAddsRoutes(known, names)) await rereadConfigurations(units);

    const observed = session.getStateForPlanning();
    const withoutPools = this.decide(units, forgetPoolMembers(observed));
    const subnets = listSubnetsAwaitingPools(withoutPools);
    if (subnets.length === 0) return withoutPools;

    const heldSubnets = new Set(this.#heldSubnets);
    const arePoolsKnown = subnets.every((subnet) => heldSubnets.has(subnet));
    await Promise.all(
      units.map(({ name, poller }) => {
        const device = getObservedDevice(observed, name);
        return poller.rereadPools(arePoolsKnown ? listPoolsInSubnets(device, subnets) : undefined);
      }),
    );
    this.#lastMemberPollAt = session.clock.monotonicMs();
    return this.decide(units, session.getStateForPlanning());
  }

  /** @returns whether a write was attempted */
  private async write(units: readonly RoutedUnit[], decision: RouteDecision): Promise<boolean> {
    const { session } = this;
    // A standby unit that has just become reachable must be written first, which the next round does.
    if (this.findGroup().some((unit) => !units.includes(unit))) return false;

    const { changes, observed, leaseVersion } = decision;
    const recheck = createRecheck(
      leaseVersion,
      () => session.leaseVersion,
      () =>
        this.decide(units, { ...session.getStateForPlanning(), bigips: observed.bigips }).changes,
    );
    const taskKey = CONDITION_KEYS.routes(this.unit.name);
    const options = { observed, recheck };
    const results = await session.writer.write(taskKey, changes, CONDITION_KEYS.routes, options);
    if (results === null) return false;
    for (const unit of units) unit.recordWrites(decision, results);
    return results.length > 0;
  }

  private scheduleMemberPolls(units: readonly RoutedUnit[], subnets: readonly string[]): void {
    this.#polledSubnets = subnets;
    if (subnets.length === 0) return;
    const poolCounts = units.map(({ name }) => {
      const device = getObservedDevice(this.session.observed, name);
      return new Set(chooseWitnessPools(device, subnets).values()).size;
    });
    const intervalForPoolsMs = Math.max(...poolCounts) * MEMBER_POLL_MS_PER_POOL;
    this.#memberPollIntervalMs = Math.max(MEMBER_POLL_INTERVAL_MS, intervalForPoolsMs);
  }

  private getTimeUntilMemberPollMs(): number {
    if (this.#polledSubnets.length === 0) return Number.POSITIVE_INFINITY;
    return this.#lastMemberPollAt + this.#memberPollIntervalMs - this.session.clock.monotonicMs();
  }

  /** Reads one pool for each subnet that is held by a member, and the subnet's other pools once that one has no member up. */
  private async pollHeldMembers(units: readonly RoutedUnit[]): Promise<void> {
    const { session } = this;
    const subnets = this.#polledSubnets;
    const pollUnit = async ({ name, poller }: RoutedUnit) => {
      const getDevice = () => getObservedDevice(session.observed, name);
      const witnessPools = chooseWitnessPools(getDevice(), subnets);
      if (witnessPools.size === 0) return;
      await poller.rereadPools([...new Set(witnessPools.values())]);

      const remainingWitnesses = chooseWitnessPools(getDevice(), subnets);
      const changedSubnets = [...witnessPools]
        .filter(([subnet, pool]) => remainingWitnesses.get(subnet) !== pool)
        .map(([subnet]) => subnet);
      if (changedSubnets.length === 0) return;
      await poller.rereadPools(listPoolsInSubnets(getDevice(), changedSubnets));
    };
    await Promise.all(units.map(pollUnit));
    this.#lastMemberPollAt = session.clock.monotonicMs();
  }
}

async function rereadConfigurations(units: readonly RoutedUnit[]): Promise<void> {
  await Promise.all(units.map(({ poller }) => poller.rereadConfiguration()));
}

function forgetPoolMembers(observed: ObservedState): ObservedState {
  const bigips = [...observed.bigips].map(
    ([name, result]) => [name, withoutPoolMembers(result)] as const,
  );
  return { ...observed, bigips: new Map(bigips) };
}
