import type { PoolMember } from '../../../core/model/bigip/objects.ts';
import { getReadValue } from '../../../core/model/reading.ts';
import { listRisksWith, RISK_TRAITS } from '../../../core/model/risk-traits.ts';
import {
  addWatchHistory,
  getObservedDevice,
  type ObservedState,
} from '../../../core/model/state.ts';
import type { WriteDecision } from '../../../core/plan/gate/gate.ts';
import type { BigIp } from '../../../core/site/site.ts';
import { isMarkedUp, isUntested } from '../../../core/traffic/member-state.ts';
import { createOverlapTest, parseRange } from '../../../util/net/overlap.ts';
import { collectLongDownMembers } from '../ledger/down-members.ts';
import { getTimeSinceJoinMs } from '../ledger/routing.ts';
import { listNewUnusedSubnets, needsLongPoolWait } from '../ledger/unread-pools.ts';
import { addPools, hasMemberIn, mayOmitPartitions } from '../pools/pool-cache.ts';
import { getPoolReadPeriodMs, type ReadLimit, type ReadTimes } from '../pools/pool-reader.ts';
import type { SliceReader } from '../pools/slice-reader.ts';
import type { WatchSession } from '../session.ts';
import {
  FULL_READ_INTERVAL_MS,
  MEMBER_POLL_INTERVAL_MS,
  MEMBER_POLL_MS_PER_POOL,
  RESYNC_INTERVAL_MS,
  SLICE_READ_PATIENCE_MS,
  SLOW_BIGIP_PATIENCE_MS,
} from '../timing.ts';
import {
  groupSiteMembersBySubnet,
  listOtherPaths,
  listSubnetsAwaitingPoolRead,
  listSubnetsWithheldOnlyBy,
  listSuspicions,
  listWithheldSubnets,
  requiresSuccessfulRead,
} from './route-decision.ts';
import type { RoutedUnit } from './routed-unit.ts';
import type { PeerPatience } from './slow-units.ts';

export type RouteEvidenceContext = Pick<
  WatchSession,
  | 'clock'
  | 'getStateForPlanning'
  | 'ledger'
  | 'observed'
  | 'service'
  | 'waitForRead'
  | 'wake'
  | 'watched'
>;

/** Members that are up through a wider route or a routing protocol are polled this many times less often. */
const OTHER_PATH_SLOWDOWN = 5;

/** Supplies the pools and EndpointSlices for the route decisions of an HA group, and has them polled while they hold back a change. */
export class RouteEvidence {
  readonly session: RouteEvidenceContext;
  readonly slices: SliceReader;
  readonly firstUnitName: string;
  readonly patience: PeerPatience;
  /** What the last decision on fresh state needed. Later rounds get the latest read of the same, and so reach the same decision. */
  #needs: 'nothing' | 'pools' | 'pools-and-slices' = 'nothing';
  #decidedAt = 0;
  #isHoldingBackChange = false;
  /** The pod subnets whose route changes are currently withheld because of their pool members. */
  #withheldSubnets: ReadonlySet<string> = new Set();
  #slicesFailSince: number | null = null;
  /** The new subnets for whose routes the wait for a read was last cut short. */
  #expeditedSubnets: ReadonlySet<string> = new Set();

  constructor(
    session: RouteEvidenceContext,
    slices: SliceReader,
    firstUnitName: string,
    patience: PeerPatience,
  ) {
    this.session = session;
    this.slices = slices;
    this.firstUnitName = firstUnitName;
    this.patience = patience;
  }

  /** Returns a state that shows whether there is work to do. Its pools may be old, so no write may rest on it. */
  getCachedState(units: readonly RoutedUnit[]): ObservedState {
    const wasPolled = units.some(({ poller }) => poller.lastPollAt > this.#decidedAt);
    if (wasPolled && !this.#isHoldingBackChange) this.#needs = 'nothing';
    if (this.#needs !== 'pools-and-slices') this.#slicesFailSince = null;
    return this.getState(units);
  }

  /**
   * Decides without pools, and then again with as much as the gate asks for. Everything that it passes to `decide` is read anew,
   * except that the route of a new node may rest on recent pools.
   */
  async decideOnFreshReads<Decision extends WriteDecision>(
    units: readonly RoutedUnit[],
    decide: (observed: ObservedState) => Decision,
  ): Promise<Decision> {
    this.#needs = 'nothing';
    let decision = decide(this.getState(units));
    const subnets = listSubnetsAwaitingPoolRead(decision);
    if (subnets.length === 0) return decision;

    if (this.areRecentPoolsEnough(units, decision, subnets)) {
      for (const { pools } of units) pools.renewRecent();
      await this.readCisPartitionsIfNeeded(units);
      this.#needs = 'pools';
      const decisionOnRecentPools = decide(this.getState(units));
      this.#decidedAt = this.session.clock.monotonicMs();
      if (onlyCreates(decisionOnRecentPools) && decisionOnRecentPools.withheld.length === 0)
        return decisionOnRecentPools;
    }

    // These reads take the place of the next poll of all pools.
    for (const { pools } of units) pools.schedule('guard-evidence', null);
    const readableUnits = this.selectReadable(units);
    const limit = this.chooseReadLimit(readableUnits, decision);
    const readAllPools = () =>
      this.patience.runOnAll(readableUnits, ({ name, pools }) => {
        const mustWait = needsLongPoolWait(this.session.ledger, name, decision);
        const read = mustWait ? pools.readAllPatiently() : pools.readAll(limit);
        return pools.warnIfLate(read, subnets);
      });
    const needsSlices = listSuspicions(decision).length > 0;
    // It is known which pools have members in a subnet only while a change to that subnet is withheld.
    const readsAllPools =
      needsSlices ||
      subnets.some((subnet) => !this.#withheldSubnets.has(subnet)) ||
      readableUnits.some(({ pools }) => pools.latest.state !== 'read');
    if (readsAllPools) await readAllPools();
    else
      await this.patience.runOnAll(readableUnits, (unit) =>
        this.readPoolsInSubnets(unit, subnets, limit),
      );
    await this.readCisPartitionsIfNeeded(readableUnits);

    this.#needs = 'pools';
    if (!needsSlices) decision = decide(this.getState(units));
    if (listSuspicions(decision).some(({ reason }) => needsSlices || reason === 'not-read')) {
      if (!readsAllPools) await readAllPools();
      await this.session.waitForRead(this.slices.read());
      this.#needs = 'pools-and-slices';
      decision = decide(this.getState(units));
    }
    this.#decidedAt = this.session.clock.monotonicMs();
    this.session.wake();
    return decision;
  }

  /**
   * A change that needs the pools waits for as long as the read takes, unless that holds up a new node that can do without them. Each
   * node cuts the wait short only once, so that a slow read ends eventually.
   */
  private chooseReadLimit(units: readonly RoutedUnit[], decision: WriteDecision): ReadLimit {
    const { session } = this;
    const listSubnetsOf = ({ name }: RoutedUnit) =>
      listNewUnusedSubnets(session.ledger, name, session.observed);
    const requiresRead = (unit: RoutedUnit) =>
      requiresSuccessfulRead(decision, unit.name, new Set(listSubnetsOf(unit)));
    if (!units.some(requiresRead)) return SLOW_BIGIP_PATIENCE_MS;

    const expeditedEarlier = this.#expeditedSubnets;
    return () => {
      const subnets = units.flatMap(listSubnetsOf);
      this.#expeditedSubnets = new Set(subnets);
      return subnets.some((subnet) => !expeditedEarlier.has(subnet));
    };
  }

  /** The CIS Deployments show whether a restricted account sees the partitions that matter. */
  private async readCisPartitionsIfNeeded(units: readonly RoutedUnit[]): Promise<void> {
    if (units.some(({ pools }) => mayOmitPartitions(getReadValue(pools.latest))))
      await this.slices.refreshDeployments();
  }

  /**
   * Returns whether the routes of new nodes may be created without reading the pools again. A new subnet that had no pool members at the
   * last poll normally has no traffic to divert. If the Node's event arrived late, however, its pods may have become members since that
   * poll. The pools are therefore read again if a routing protocol, or any route but the default route, may already reach those pods.
   */
  private areRecentPoolsEnough(
    units: readonly RoutedUnit[],
    decision: WriteDecision,
    subnets: readonly string[],
  ): boolean {
    const { observed, watched, ledger, service } = this.session;
    // A node may get its address only after its subnet.
    const hasJustJoined = (subnet: string) =>
      getTimeSinceJoinMs(ledger, this.firstUnitName, subnet) <= service.intervalMs;
    const overlapsSubnets = createOverlapTest(subnets.map(parseRange));
    const mayHaveOtherPath = (bigip: BigIp) => {
      const otherPaths = listOtherPaths(bigip, observed);
      return otherPaths === 'unknown' || otherPaths.some(overlapsSubnets);
    };
    const bigips = watched.site.bigips.filter(({ name }) =>
      units.some((unit) => unit.name === name),
    );
    return (
      onlyCreates(decision) &&
      subnets.every(hasJustJoined) &&
      units.every(({ pools: { recent } }) => recent && !hasMemberIn(recent, overlapsSubnets)) &&
      !bigips.some(mayHaveOtherPath)
    );
  }

  /** Schedules the polls that notice when a withheld change becomes safe. A failed read is not polled, because the reconciler retries it. */
  schedulePolls(units: readonly RoutedUnit[], decision: WriteDecision, observed: ObservedState) {
    const liveTrafficRisks = listRisksWith('cause', 'live-traffic');
    this.#withheldSubnets = new Set(listWithheldSubnets(decision, liveTrafficRisks));
    this.#isHoldingBackChange =
      this.#withheldSubnets.size > 0 ||
      listSuspicions(decision).length > 0 ||
      (this.#needs === 'pools-and-slices' && decision.withheld.length > 0);
    for (const unit of this.selectReadable(units)) {
      this.pollMembersBehindRoutes(unit, decision, observed);
      this.pollEvidenceOfGuards(unit, decision);
      this.pollForeignMembers(unit, decision);
    }
  }

  /** In each subnet, one member that is up shows that the subnet still gets traffic. If it changes, the subnet's other pools are read. */
  private pollMembersBehindRoutes(
    unit: RoutedUnit,
    decision: WriteDecision,
    observed: ObservedState,
  ): void {
    const urgentSubnets = listSubnetsWithheldOnlyBy(decision, listRisksWith('poll', 'members'));
    const slowSubnets = listSubnetsWithheldOnlyBy(
      decision,
      listRisksWith('poll', 'members-slowly'),
    );
    const slowdown = urgentSubnets.length > 0 ? 1 : OTHER_PATH_SLOWDOWN;
    const subnets = urgentSubnets.length > 0 ? urgentSubnets : slowSubnets;

    const { site } = this.session.watched;
    const subnetByMember = new Map<PoolMember, string>();
    for (const [subnet, members] of groupSiteMembersBySubnet(unit.name, site, observed, subnets)) {
      const [member] = members.filter(isMarkedUp).toSorted((a, b) => a.pool.localeCompare(b.pool));
      if (member) subnetByMember.set(member, subnet);
    }

    const members = [...subnetByMember.keys()];
    const poolCount = new Set(members.map(({ pool }) => pool)).size;
    const intervalMs = Math.max(MEMBER_POLL_INTERVAL_MS, poolCount * MEMBER_POLL_MS_PER_POOL);
    unit.pools.observe('routes', members, slowdown * intervalMs, (changedMembers) => {
      const changedSubnets = changedMembers.flatMap((member) => subnetByMember.get(member) ?? []);
      return this.readPoolsInSubnets(unit, changedSubnets);
    });
  }

  /** While a pool member keeps a guard in force, it is enough to poll that member. Without a monitor result, any pool or pod may decide. */
  private pollEvidenceOfGuards({ name, pools }: RoutedUnit, decision: WriteDecision): void {
    const suspicions = listSuspicions(decision).filter(
      ({ riskId, reason }) => reason !== 'not-read' && RISK_TRAITS[riskId].poll === 'suspicion',
    );
    const read = () => pools.readAll().then(() => this.slices.poll());
    const polledMembers = suspicions
      .filter(({ place }) => place === name)
      .flatMap(({ members }) => members.find(isMarkedUp) ?? members.slice(0, 1));
    pools.observe('guard-members', polledMembers, MEMBER_POLL_INTERVAL_MS, read);

    const hasSlices = this.slices.latest.state.serviceSlices.state === 'read';
    const needsFullReads = suspicions.some(({ members }) =>
      members.every((member) => hasSlices && isUntested(member)),
    );
    pools.schedule(
      'guard-evidence',
      needsFullReads ? { getDueAt: getEvidencePollDueAt, read } : null,
    );
  }

  /** Foreign members have no monitor result to watch. Their risk ends if they leave their pools, or appear in the EndpointSlices. */
  private pollForeignMembers(unit: RoutedUnit, decision: WriteDecision): void {
    const subnets = listWithheldSubnets(decision, listRisksWith('poll', 'pools-and-slices'));
    const read = () => this.readPoolsInSubnets(unit, subnets).then(() => this.slices.poll());
    unit.pools.schedule(
      'foreign-members',
      subnets.length > 0 ? { getDueAt: getEvidencePollDueAt, read } : null,
    );
  }

  private async readPoolsInSubnets(
    unit: RoutedUnit,
    subnets: readonly string[],
    limit?: ReadLimit,
  ): Promise<unknown> {
    const { name, pools } = unit;
    if (pools.latest.state !== 'read') return pools.readAll(limit);
    const observed = addPools(this.session.observed, [[name, pools.latest]]);
    const members = groupSiteMembersBySubnet(name, this.session.watched.site, observed, subnets);
    return pools.readPoolsOf([...members.values()].flat(), limit);
  }

  private selectReadable(units: readonly RoutedUnit[]): readonly RoutedUnit[] {
    return units.filter(({ name }) => getObservedDevice(this.session.observed, name) !== null);
  }

  private getState(units: readonly RoutedUnit[]): ObservedState {
    const observed = this.session.getStateForPlanning();
    if (this.#needs === 'nothing') return observed;
    const poolsByBigip = units.map(({ name, pools }) => [name, pools.latest] as const);
    const withPools = addPools(observed, poolsByBigip);
    if (this.#needs === 'pools') return withPools;

    const { state, startedAt, hasFailed } = this.slices.latest;
    const failsSince = this.#slicesFailSince ?? startedAt;
    this.#slicesFailSince = hasFailed ? failsSince : null;
    const isWorthWaiting = hasFailed && startedAt - failsSince < SLICE_READ_PATIENCE_MS;
    if (isWorthWaiting) return withPools;

    const longDownMembers = new Map(
      units.map(({ name }) => [name, collectLongDownMembers(this.session.ledger, name)]),
    );
    return addWatchHistory({ ...withPools, ...state }, { longDownMembers });
  }
}

function getEvidencePollDueAt(previous: ReadTimes): number {
  const periodMs = getPoolReadPeriodMs(FULL_READ_INTERVAL_MS, previous);
  return Math.min(previous.startedAt + periodMs, previous.endedAt + RESYNC_INTERVAL_MS);
}

function onlyCreates({ changes, withheld }: WriteDecision): boolean {
  const requested = [...changes, ...withheld.flatMap((withholding) => withholding.changes)];
  return requested.every(({ action }) => action === 'create');
}
