/**
 * A cluster ID that differs from the site file has two explanations: the leases are another cluster's, or the site's own store was
 * restored. Only the machines tell the two apart.
 */
import { isSameFamily } from '../world/addresses.ts';
import { type Entries, resolveRoute } from '../world/forwarding.ts';
import { MAX_SHARED_ADDRESSES, type View } from '../world/lease-source.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor } from './actor.ts';
import { findLease, listSiteRoutes } from './drift.ts';
import { getEntriesAt, RELIST_DELAY_MS } from './windows.ts';

/** One of the site's routes, and the address of the machine to which it leads. */
interface Path {
  readonly subnet: string;
  readonly address: string;
}

/** Returns whether the site's routes lead to no machine, or the views have no more of those machines than any other cluster may have. */
export function leadsToOtherMachines(entries: Entries, views: readonly View[]): boolean {
  const paths = listPaths(entries);
  if (paths.length === 0) return true;

  const knownPaths = paths.filter((path) => isShownBy(views, path));
  const sharedAddresses = new Set(knownPaths.map(({ address }) => address));
  return knownPaths.length < paths.length && sharedAddresses.size <= MAX_SHARED_ADDRESSES;
}

/** Returns whether the store has an unexpected ID, and `watch` has not seen that it describes the machines behind a unit's routes. */
export function looksLikeOtherCluster(world: World, unit: Unit, watch: Actor): boolean {
  return (
    world.showsUnexpectedId(world.leaseSource.view) &&
    leadsToOtherMachines(unit.entries, listWitnessedViews(world, watch))
  );
}

/**
 * Returns whether the store has an unexpected ID, and gives most subnets of an address family to other machines, although `watch` did
 * not see them move. A twin would show the same.
 */
export function hasNewIdAndNewNodes(
  world: World,
  unit: Unit,
  watch: Actor,
  subnet: string,
): boolean {
  const { view } = world.leaseSource;
  if (!world.showsUnexpectedId(view)) return false;

  const witnessedViews = listWitnessedViews(world, watch);
  const paths = listPaths(unit.entries).filter((path) => isSameFamily(path.subnet, subnet));
  const movedPaths = paths.filter(
    (path) => findLease(view.records ?? [], path.subnet) && !isShownBy(witnessedViews, path),
  );
  // The route of a node that has joined since the move was written from the same leases, and so does not confirm them.
  const earlierPaths = listPaths(getEntriesAt(unit, findMoveTime(world, movedPaths)));
  const earlierSubnets = new Set(earlierPaths.map((path) => path.subnet));
  const knownPaths = paths.filter(
    (path) => earlierSubnets.has(path.subnet) && isShownBy(witnessedViews, path),
  );
  return movedPaths.length > knownPaths.length;
}

/** Returns when the store stopped showing the first of these paths, or the current time if it never showed them together. */
function findMoveTime({ leaseSource: { views }, now }: World, paths: readonly Path[]): number {
  const index = views.findLastIndex((view) => paths.every((path) => isShownBy([view], path)));
  return index < 0 ? now : (views[index + 1]?.since ?? now);
}

function listPaths(entries: Entries): Path[] {
  return listSiteRoutes(entries).flatMap((route) => {
    const hop = resolveRoute(entries, route);
    return hop ? { subnet: route.match, address: hop.address } : [];
  });
}

/** A machine gets a new MAC with each reboot, so only its address identifies it. */
function isShownBy(views: readonly View[], { subnet, address }: Path): boolean {
  return views.some(({ records }) => findLease(records ?? [], subnet)?.address === address);
}

/** Lists the current view, and the earlier ones from which `watch` has followed every event since. */
function listWitnessedViews({ leaseSource, now }: World, watch: Actor): View[] {
  const interruption = leaseSource.views.findLast(({ breaksWatches }) => breaksWatches);
  const watchingSince = Math.max(
    watch.firstReadAt ?? now,
    watch.reloadedAt ?? 0,
    interruption ? interruption.since + RELIST_DELAY_MS : 0,
  );
  return leaseSource.listViewsSince(watchingSince);
}
