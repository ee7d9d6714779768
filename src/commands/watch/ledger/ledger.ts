// The ledger is what `watch` remembers about the pod subnets. It refers to no session or connection. Subnets are in CIDR notation without
// a route domain, unless a field says otherwise.

import { stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState, PoolListing } from '../../../core/model/bigip/device-state.ts';
import type { StaticRoute } from '../../../core/model/bigip/objects.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { type BigIp, hasPodRoutes, type Site } from '../../../core/site/site.ts';
import type { Clock } from '../../../util/clock.ts';
import { createOverlapTest, type FamilyRange, parseRange } from '../../../util/net/overlap.ts';
import { SubnetHolders } from './holders.ts';
import { LeaseOrigins } from './origins.ts';
import { ShownRisks } from './shown-risks.ts';

/** Some CNI plugins rarely reuse a subnet. Of the subnets that have neither a node nor a route, only this many are remembered. */
const MAX_VACATED_SUBNETS = 500;

/** The history of the pod subnets on one BIG-IP. */
interface BigipRecord {
  /** The pool members that were down at the last read of all pools, by member key. Times are monotonic. */
  downMembers?: { readonly readAt: number; readonly downSince: ReadonlyMap<string, number> };
  lastDevice?: DeviceState | null;
  /** The site's routes at the last successful read. */
  lastRoutes?: readonly StaticRoute[];
  /** The destinations of the site's routes at the first read, with their route domain. */
  routedAtStart?: ReadonlySet<string>;
  /** The destinations of all routes that the site has had since startup. */
  readonly routedEarlier: Map<string, FamilyRange | null>;
  /**
   * The subnets that existed at startup and have had no route since. Absent until the leases are read. An entry outlasts its lease,
   * because a Calico block may be missing only briefly.
   */
  unroutedSinceStart?: Set<string>;
  /** The subnets that had a node in the previous round of the BIG-IP's reconciler. Null if the leases were unknown. */
  plannedSubnets: Set<string> | null;
  /** The session's `lastRelistAt` in the previous round. Absent if that round ignored the subnets. */
  plannedRelistAt?: number;
  /** The monotonic time of the round in which each subnet appeared. */
  readonly joinedAt: Map<string, number>;
  /** The result of the last successful read of all pools, however old it is. */
  lastPools?: PoolListing;
  /** True if a long wait for the pools has ended without a result. Routes then get only the short wait, until a read succeeds. */
  hasLongPoolWaitExpired?: boolean;
}

export class Ledger {
  readonly site: Site;
  readonly clock: Clock;
  readonly holders: SubnetHolders;
  readonly origins: LeaseOrigins;
  readonly shownRisks = new ShownRisks();
  readonly #bigips = new Map<string, BigipRecord>();

  constructor(site: Site, clock: Clock) {
    this.site = site;
    this.clock = clock;
    this.holders = new SubnetHolders(site);
    this.origins = new LeaseOrigins(site, clock);
  }

  /** Only the files of this folder use the record. Other code calls their functions. */
  getBigip(name: string): BigipRecord {
    return this.#bigips.getOrInsertComputed(name, () => ({
      routedEarlier: new Map(),
      plannedSubnets: null,
      joinedAt: new Map(),
    }));
  }

  /** Call this after every update of the observed state. */
  recordState(observed: ObservedState): void {
    const vacatedCount = this.holders.vacatedSubnets.size;
    this.holders.recordState(observed);
    if (this.holders.vacatedSubnets.size > vacatedCount) this.forgetOldestSubnets();
  }

  /**
   * Copies what reads of the pools have shown before the site file was reloaded, because the next read may fail. The history of the
   * subnets starts over, because the file may now name another cluster.
   */
  inheritPoolEvidence(previous: Ledger): void {
    if (this.site.name !== previous.site.name) return;
    const isSameDevice = ({ name, management }: BigIp) =>
      previous.site.bigips.some(
        (bigip) => bigip.name === name && bigip.management?.url === management?.url,
      );

    for (const { name } of this.site.bigips.filter(hasPodRoutes).filter(isSameDevice)) {
      const { lastPools } = previous.getBigip(name);
      if (lastPools) this.getBigip(name).lastPools = lastPools;
      for (const risk of previous.shownRisks.list(name)) this.shownRisks.record(risk);
    }
  }

  /** A subnet that still has a route stays, because its history shows that the route is stale for a known reason. */
  private forgetOldestSubnets(): void {
    const oldestSubnets = [...this.holders.vacatedSubnets].slice(0, -MAX_VACATED_SUBNETS);
    if (oldestSubnets.length === 0) return;
    const bigips = [...this.#bigips.values()];
    const routes = bigips.flatMap(({ lastRoutes = [] }) => lastRoutes);
    const hasRoute = createOverlapTest(
      routes.map(({ network }) => parseRange(stripRouteDomain(network))),
    );

    for (const subnet of oldestSubnets.filter((subnet) => !hasRoute(parseRange(subnet)))) {
      this.holders.forgetSubnet(subnet);
      this.origins.forgetSubnet(subnet);
      for (const { routedEarlier, joinedAt } of bigips) {
        routedEarlier.delete(subnet);
        joinedAt.delete(subnet);
      }
    }
  }
}
