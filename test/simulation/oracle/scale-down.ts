/** When a cluster shrinks, its own store reports each deleted node to a running `watch`, and the node's pods leave their pools. */
import { listPodAddresses } from '../world/addresses.ts';
import type { View } from '../world/lease-source.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor } from './actor.ts';
import { findLease, followsLease } from './drift.ts';
import { WATCH_LAG_MS } from './windows.ts';

/** Returns whether `watch` may have seen the node of a stale subnet being deleted, and no pod of that subnet is in a pool. */
export function looksLikeScaleDown(
  world: World,
  actor: Actor,
  unit: Unit,
  subnet: string,
): boolean {
  const [, departure] = listViewsFromLastLease(world, subnet);
  if (!actor.isWatch || departure === undefined) return false;
  const wasEvent = departure.source === 'truth' && !departure.breaksWatches;
  const hasMember = listPodAddresses(subnet).some((pod) => unit.monitors.members.has(pod));
  return wasEvent && departure.since >= actor.startedAt && !hasMember;
}

/** Like `looksLikeScaleDown`, but `watch` cannot have missed the deletion, and nothing else can depend on the route. */
export function isPlainScaleDown(world: World, watch: Actor, unit: Unit, subnet: string): boolean {
  const [lastLease, departure] = listViewsFromLastLease(world, subnet);
  if (!lastLease?.records || !departure || watch.firstReadAt === null) return false;

  const watchingSince = Math.max(watch.firstReadAt, watch.reloadedAt ?? 0);
  const wasInterrupted = world.leaseSource
    .listViewsSince(watchingSince)
    .some(({ breaksWatches }) => breaksWatches);
  return (
    looksLikeScaleDown(world, watch, unit, subnet) &&
    departure.since > watchingSince + WATCH_LAG_MS &&
    !wasInterrupted &&
    followsLease(unit.entries, lastLease.records, subnet) &&
    world.foreignServer?.subnet !== subnet
  );
}

/** Lists the last true view in which a subnet had a lease, and the views after it. */
function listViewsFromLastLease({ leaseSource: { views } }: World, subnet: string): View[] {
  const index = views.findLastIndex(
    ({ source, records }) => source === 'truth' && findLease(records ?? [], subnet),
  );
  return index < 0 ? [] : views.slice(index);
}
