import type { PoolMember } from '../model/bigip/objects.ts';
import type { WriteDecision } from '../plan/gate/gate.ts';
import {
  listPoolsInSubnets,
  listSiteMembers,
  listSubnetsWithheldForPoolMembers,
  listSubnetsWithheldOnlyBy,
  listSuspicions,
  pickLivePoolPerSubnet,
} from './route-decision.ts';
import type { RoutedUnit } from './routed-unit.ts';
import type { WatchSession } from './session.ts';

/** The interval for polling the pools that delay a change of a route's next hop, because they still have members up behind that route. */
export const MEMBER_POLL_INTERVAL_MS = 4_000;
/** The poll interval is at least this long for each polled pool, which limits the load on the BIG-IP. */
const MEMBER_POLL_MS_PER_POOL = 500;
/** Members that are up through a wider route or a routing protocol are polled this many times less often. */
const OTHER_PATH_SLOWDOWN = 5;

/** Reads the pool members behind the routes that `watch` wants to change on an HA group, and polls them while such a change is withheld. */
export class MemberPoller {
  /** The pod subnets whose route changes are currently withheld because of their pool members. */
  #withheldSubnets: ReadonlySet<string> = new Set();
  /** The pod subnets whose change is withheld until their pool members are down, and whose pools are polled. */
  #polledSubnets: readonly string[] = [];
  #intervalMs = MEMBER_POLL_INTERVAL_MS;
  #lastReadAt = Number.NEGATIVE_INFINITY;

  constructor(readonly session: WatchSession) {}

  get remainingMs(): number {
    if (this.#polledSubnets.length === 0) return Number.POSITIVE_INFINITY;
    return this.#lastReadAt + this.#intervalMs - this.session.clock.monotonicMs();
  }

  /** Schedules polls of the pools whose members made the safety gate withhold a route change. */
  schedule(units: readonly RoutedUnit[], decision: WriteDecision): void {
    this.#withheldSubnets = new Set(listSubnetsWithheldForPoolMembers(decision));
    // The pods behind a redirection have probably moved, so their members should go down soon. Another path may work for months.
    const redirectedSubnets = listSubnetsWithheldOnlyBy(decision, ['members-redirected']);
    const slowdown = redirectedSubnets.length > 0 ? 1 : OTHER_PATH_SLOWDOWN;
    this.#polledSubnets =
      redirectedSubnets.length > 0
        ? redirectedSubnets
        : listSubnetsWithheldOnlyBy(decision, ['wider-route-in-use', 'dynamic-route-overridden']);
    const needsPools = this.#withheldSubnets.size > 0 || listSuspicions(decision).length > 0;
    for (const { poller } of units) poller.isPoolPollNeeded = needsPools;
    if (this.#polledSubnets.length === 0) return;

    const poolCounts = units.map(
      (unit) => new Set(this.pickPoolPerPolledSubnet(unit).values()).size,
    );
    const intervalForPoolsMs = Math.max(...poolCounts) * MEMBER_POLL_MS_PER_POOL;
    this.#intervalMs = slowdown * Math.max(MEMBER_POLL_INTERVAL_MS, intervalForPoolsMs);
  }

  stop(): void {
    this.#withheldSubnets = new Set();
    this.#polledSubnets = [];
  }

  async poll(units: readonly RoutedUnit[]): Promise<void> {
    await Promise.all(units.map((unit) => this.pollUnit(unit)));
    this.#lastReadAt = this.session.clock.monotonicMs();
  }

  /** Reads the pools with members in the given subnets. If any subnet has no withheld change, its pools are unknown, so all pools are read. */
  async readPools(units: readonly RoutedUnit[], subnets: readonly string[]): Promise<void> {
    const arePoolsKnown = subnets.every((subnet) => this.#withheldSubnets.has(subnet));
    await Promise.all(
      units.map((unit) =>
        unit.poller.rereadPools(arePoolsKnown ? this.listPools(unit, subnets) : undefined),
      ),
    );
    this.#lastReadAt = this.session.clock.monotonicMs();
  }

  /** For each polled subnet, reads one pool whose members there were up. If they no longer are, reads the subnet's other pools too. */
  private async pollUnit(unit: RoutedUnit): Promise<void> {
    const polledPools = this.pickPoolPerPolledSubnet(unit);
    if (polledPools.size === 0) return;
    await unit.poller.rereadPools([...new Set(polledPools.values())]);

    const poolsStillUp = this.pickPoolPerPolledSubnet(unit);
    const changedSubnets = [...polledPools]
      .filter(([subnet, pool]) => poolsStillUp.get(subnet) !== pool)
      .map(([subnet]) => subnet);
    if (changedSubnets.length === 0) return;
    await unit.poller.rereadPools(this.listPools(unit, changedSubnets));
  }

  private pickPoolPerPolledSubnet(unit: RoutedUnit): ReadonlyMap<string, string> {
    return pickLivePoolPerSubnet(this.listMembers(unit), this.#polledSubnets);
  }

  private listPools(unit: RoutedUnit, subnets: readonly string[]): string[] {
    return listPoolsInSubnets(this.listMembers(unit), subnets);
  }

  private listMembers({ name }: RoutedUnit): readonly PoolMember[] {
    return listSiteMembers(name, this.session.watched.site, this.session.observed);
  }
}
