import { parseAddressAsRange } from '../../../core/model/bigip/addresses.ts';
import type { PoolListing } from '../../../core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../core/model/bigip/objects.ts';
import { POOLS_NOT_REQUESTED } from '../../../core/model/bigip/restricted-access.ts';
import {
  createFailedReading,
  createReading,
  explainFailedReading,
  type RequestedReading,
} from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { groupBy } from '../../../util/group-by.ts';
import { createOverlapTest, type OverlapTest, parseRange } from '../../../util/net/overlap.ts';
import { oncePerObject } from '../../../util/once-per-object.ts';

/**
 * The pools of one BIG-IP as last read. Reads may overlap, so each is numbered when it starts, and no result replaces that of a read
 * that started later.
 */
export class PoolCache {
  #readCount = 0;
  #all: { readId: number; listing: PoolListing } = { readId: -1, listing: { members: [] } };
  #failure = { readId: 0, reason: POOLS_NOT_REQUESTED };
  /** The latest read of each pool that was read individually. */
  readonly #singlePools = new Map<string, { readId: number; members: readonly PoolMember[] }>();

  /** After a failure, only a read of all pools makes them known again. */
  get pools(): RequestedReading<PoolListing> {
    const { readId, listing } = this.#all;
    // A read that has exceeded its time limit counts as failed until its result arrives.
    if (this.#failure.readId > readId) return createFailedReading(this.#failure.reason);
    if (this.#singlePools.size === 0) return createReading(listing);

    // The pools keep their order. Otherwise, a message that lists members would change with each poll, and be logged again.
    const membersByPool = new Map<string, readonly PoolMember[]>([
      ...groupBy(listing.members, ({ pool }) => pool),
      ...(listing.emptyPools ?? []).map((pool) => [pool, []] as const),
      ...[...this.#singlePools].map(([pool, { members }]) => [pool, members] as const),
    ]);
    const emptyPools = [...membersByPool.keys()].filter((pool) => !membersByPool.get(pool)?.length);
    return createReading({ ...listing, members: [...membersByPool.values()].flat(), emptyPools });
  }

  /** Returns the `readId` with which the result of the read must be recorded. */
  startRead(): number {
    return ++this.#readCount;
  }

  /** Returns whether a read of all pools that started later has already succeeded. */
  isSuperseded(readId: number): boolean {
    return readId < this.#all.readId;
  }

  recordAll(readId: number, listing: PoolListing): void {
    if (this.isSuperseded(readId)) return;
    this.#all = { readId, listing };
    for (const [pool, read] of this.#singlePools)
      if (read.readId < readId) this.#singlePools.delete(pool);
  }

  recordPools(readId: number, pools: readonly string[], members: readonly PoolMember[]): void {
    const membersByPool = groupBy(members, ({ pool }) => pool);
    for (const pool of pools) {
      if (readId > (this.#singlePools.get(pool) ?? this.#all).readId)
        this.#singlePools.set(pool, { readId, members: membersByPool.get(pool) ?? [] });
    }
  }

  recordFailure(readId: number, reason: string): void {
    if (readId > this.#failure.readId) this.#failure = { readId, reason };
  }
}

/** Adds the pools of some BIG-IPs to the session's observed state, which has none. */
export function addPools(
  observed: ObservedState,
  poolsByBigip: Iterable<readonly [string, RequestedReading<PoolListing>]>,
): ObservedState {
  const bigips = new Map(observed.bigips);
  for (const [name, pools] of poolsByBigip) {
    const result = bigips.get(name);
    if (result?.state !== 'read') continue;
    const { unreadPools: _, ...bigip } = result.value;
    const value =
      pools.state === 'read'
        ? { ...bigip, device: { ...bigip.device, ...pools.value } }
        : { ...bigip, unreadPools: pools };
    bigips.set(name, { ...result, value });
  }
  return { ...observed, bigips };
}

/** Returns why a read of a BIG-IP's pools has failed. Null if the state has the pools, or no read was attempted for it. */
export function getPoolReadFailure(observed: ObservedState, bigipName: string): string | null {
  const bigip = observed.bigips.get(bigipName);
  if (bigip?.state !== 'read' || bigip.value.unreadPools === undefined) return null;
  return explainFailedReading(bigip.value.unreadPools);
}

/** Returns whether pools were listed by an account that is not known to see all partitions. */
export function mayOmitPartitions(pools: PoolListing | null): boolean {
  return pools?.partitionAccess !== undefined;
}

/** Several decisions use the same read of the pools, and parsing thousands of members takes longer than the rest of a decision. */
const parseMemberAddresses = oncePerObject((members: readonly PoolMember[]) =>
  members.map(({ address }) => parseAddressAsRange(address)),
);

/**
 * Returns whether the address of a pool member passes a test. Unlike `groupMembersByNetwork`, it ignores route domains and nested
 * subnets, because it serves as a quick check that no member can be affected.
 */
export function hasMemberIn(pools: PoolListing, overlaps: OverlapTest): boolean {
  return parseMemberAddresses(pools.members).some(overlaps);
}

export function omitSubnetsWithMembers(subnets: readonly string[], pools: PoolListing): string[] {
  if (subnets.length === 0) return [];
  const overlapsSubnet = createOverlapTest(subnets.map(parseRange));
  const containsMember = createOverlapTest(
    parseMemberAddresses(pools.members).filter(overlapsSubnet),
  );
  return subnets.filter((subnet) => !containsMember(parseRange(subnet)));
}
