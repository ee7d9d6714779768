/** Defines how old the knowledge behind a write may be. Events inside these windows are no violation. */
import type { Entries } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor, EntryWrite } from './actor.ts';

/** A command may rely on leases that it read this long before its last check. */
const COMMAND_LEASE_AGE_MS = 5_000;

/** A change in the store takes at most this long to reach `watch`, which polls etcd every second. */
export const WATCH_LAG_MS = 1_100;

/** After its watch was broken, `watch` lists again within its longest backoff. */
export const RELIST_DELAY_MS = 16_000;

/** Returns the earliest time at which the leases may have been read for a write. */
export function getLeaseWindowStart(
  { leaseSource }: World,
  { actor, unit, before }: EntryWrite,
): number {
  // Only updates and deletions are checked one by one.
  const checkedAt = before === undefined ? actor.waitEndedAt : actor.getLastCheckTime(unit);
  if (!actor.isWatch) return Math.max(actor.waitEndedAt, checkedAt - COMMAND_LEASE_AGE_MS);

  const start = checkedAt - WATCH_LAG_MS;
  const interruption = leaseSource.views.find(
    ({ since, breaksWatches }) => breaksWatches && since > start - RELIST_DELAY_MS,
  );
  return Math.max(actor.startedAt, Math.min(start, interruption?.since ?? start));
}

export function wasChangedByOthers(unit: Unit, actor: Actor, time: number): boolean {
  return unit.revisions.some(({ since, author }) => since >= time && author !== actor);
}

/** Returns the entries that a unit had just before a point in time. */
export function getEntriesAt(unit: Unit, time: number): Entries {
  return unit.revisions.findLast(({ since }) => since < time)?.entries ?? [];
}
