/** Invariant 2: a change reaches the active unit only after the standby unit has it. The roles are those that the actor last read. */
import { isDeepStrictEqual } from 'node:util';
import { isWholeSubnet, listPodAddresses } from '../world/addresses.ts';
import {
  DEFAULT_GATEWAY,
  type Entries,
  type Entry,
  findEntry,
  findNextHop,
  hasTunnel,
  isSameEntry,
  resolveRoute,
} from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { EntryWrite } from './actor.ts';
import { compareRoutes, followsLease, isOwned, listSiteRoutes } from './drift.ts';
import { getEntriesAt, wasChangedByOthers } from './windows.ts';

/** Describes a write that reached the active unit too early, or returns null. */
export function checkStandbyFirst(
  world: World,
  write: EntryWrite,
  earlierWrites: readonly EntryWrite[],
): string | null {
  const { actor, unit } = write;
  const { peer } = unit;
  const entry = write.after ?? write.before;
  // `remove` changes only the unit that it names.
  if (peer === null || entry === undefined || actor.name === 'remove' || !isNodeEntry(entry))
    return null;

  const isTooEarly =
    actor.name === 'restore'
      ? followsActiveUnit(write, earlierWrites)
      : precedesStandbyUnit(world, write, peer);
  return isTooEarly
    ? `${actor.name} changed ${entry.id} on the active unit before the standby unit.`
    : null;
}

/** Selects the entries that both units need for each node. Temporary routes are left out, because each unit removes its own. */
function isNodeEntry({ kind, match }: Entry): boolean {
  return kind === 'route' ? isWholeSubnet(match) : kind === 'fdb';
}

/** Describes a deletion by `watch` on a unit whose peer is not in the site file, and so cannot have had it first. */
export function checkUndeclaredPeer(
  { options }: World,
  { actor, unit, before, after }: EntryWrite,
): string | null {
  const isPruned =
    actor.isWatch && after === undefined && before?.kind === 'route' && isNodeEntry(before);
  return isPruned && options.units === 'undeclared-peer'
    ? `watch pruned ${before.id} on ${unit.name}, although its HA peer is unknown.`
    : null;
}

function precedesStandbyUnit(world: World, write: EntryWrite, standby: Unit): boolean {
  const { actor, unit } = write;
  const isActive =
    actor.rolesRead.get(unit) === 'active' && actor.rolesRead.get(standby) !== 'active';
  if (!isActive || hasChange(standby.entries, write)) return false;

  return !actor.exemptions.grantFirst({
    'standby/unreadable': (actor.unreadableUntil.get(standby) ?? -1) >= actor.waitEndedAt,
    'standby/cannot-take-change': isPlanRejected(world, standby, write),
    'standby/slow': actor.isWatch && actor.wasKeptWaitingBy(standby, actor.waitEndedAt),
    'standby/slow-active': actor.isWatch && actor.wasKeptWaitingBy(unit, write.at),
    'standby/withheld': isWithheldOnStandby(world, standby, write),
    'standby/fdb-record-in-use': isStillUsedOnStandby(standby, write),
    'standby/route-bypasses-tunnel': isLeftoverOnStandby(world, standby, write),
    'standby/members-up': isKeptForMembers(standby, write),
    'standby/race': wasChangedByOthers(standby, actor, actor.waitEndedAt),
  });
}

/** The backups of two units may hold different changes, so `restore` is checked only for the order of those that it makes on both. */
function followsActiveUnit(write: EntryWrite, earlierWrites: readonly EntryWrite[]): boolean {
  const { actor, unit } = write;
  const isSameChange = (other: EntryWrite) =>
    isSameEntry(other.before, write.before) && isSameEntry(other.after, write.after);
  const activeWrite = earlierWrites.find(
    (other) => other.actor === actor && other.unit === unit.peer && isSameChange(other),
  );
  return (
    activeWrite !== undefined &&
    actor.rolesRead.get(unit) === 'standby' &&
    actor.rolesRead.get(activeWrite.unit) === 'active'
  );
}

function hasChange(entries: Entries, { before, after }: EntryWrite): boolean {
  const entry = after ?? before;
  const counterpart = entry && findEntry(entries, entry.kind, entry.match);
  if (after === undefined)
    return !isSameEntry(counterpart, before && { ...before, target: counterpart?.target ?? null });
  // Each unit has its own next hops in the tunnel.
  const isTunnelRoute = after.kind === 'route' && after.target?.startsWith('10.244.');
  return counterpart !== undefined && (isTunnelRoute || counterpart.target === after.target);
}

/** Returns whether the standby unit cannot take a change, because it has no tunnel or another owner's route is in the way. */
function isPlanRejected(
  { options }: World,
  standby: Unit,
  { actor, before, after }: EntryWrite,
): boolean {
  if (actor.isWatch && options.mode === 'vxlan' && !hasTunnel(standby.entries)) return true;
  const route = findEntry(standby.entries, 'route', (after ?? before)?.match ?? null);
  if (route === undefined || isOwned(route)) return false;
  // An adoption deletes the manual routes of both units, but never a blackhole route.
  return after !== undefined || route.target === null;
}

/**
 * Exception for `watch` (docs/guides/ha-pairs.md): the active unit does not wait for a change that the standby unit has reason to withhold.
 * It does wait with a deletion, and with an update while the standby unit reaches a member on the old path.
 */
function isWithheldOnStandby(world: World, standby: Unit, write: EntryWrite): boolean {
  const { actor, unit, before, after } = write;
  if (!actor.isWatch || after === undefined) return false;
  const views = world.leaseSource.listViewsSince(actor.waitEndedAt);
  const subnets =
    after.kind === 'route'
      ? [after.match]
      : views
          .flatMap((view) => view.records ?? [])
          .filter(({ mac }) => mac === after.match)
          .flatMap((record) => record.subnets);
  const pods = subnets.flatMap(listPodAddresses);
  const hasSteadyState = (pod: string, state: string) => {
    const member = standby.monitors.members.get(pod);
    return member?.state === state && member.since < actor.waitEndedAt;
  };

  if (before !== undefined) {
    const activeVersions = [actor.waitEndedAt, write.at].map((time) => getEntriesAt(unit, time));
    const differsFromActive = (pod: string) =>
      activeVersions.some(
        (entries) =>
          !isDeepStrictEqual(findNextHop(standby.entries, pod), findNextHop(entries, pod)),
      );
    const lagsBehind = (subnet: string) =>
      views.some(({ records }) => !followsLease(standby.entries, records ?? [], subnet)) &&
      listPodAddresses(subnet).some(differsFromActive);
    // The guards count only the site's own routes, so a route that someone has taken over on the standby unit also changes its verdict.
    const isManualOnStandby = (route: Entry) => {
      const counterpart = findEntry(standby.entries, 'route', route.match);
      return counterpart !== undefined && !isOwned(counterpart);
    };
    const isDifferent =
      world.cluster.subnets.some(lagsBehind) ||
      listSiteRoutes(unit.entries).some(isManualOnStandby);
    // A member that the standby unit reaches through a wider route says nothing about the old path.
    const podsOnOldPath = subnets
      .filter((subnet) => findEntry(standby.entries, 'route', subnet))
      .flatMap(listPodAddresses);
    return isDifferent && !podsOnOldPath.some((pod) => hasSteadyState(pod, 'up'));
  }

  const mayBeInUse = (pod: string) => {
    const hop = findNextHop(standby.entries, pod);
    const isUnused = !standby.monitors.members.has(pod) || hasSteadyState(pod, 'down');
    const followsDefaultRoute =
      hop?.address === DEFAULT_GATEWAY && world.options.widerRoute === 'default';
    return hop !== null && !followsDefaultRoute && !isUnused;
  };
  // While the store is unreachable, `watch` creates missing routes from the leases that it last read.
  const lastReadableView = world.leaseSource.views.filter(({ records }) => records).slice(-1);
  const doubtsLeases = (subnet: string) =>
    [...views, ...lastReadableView].some(
      ({ records }) =>
        records && compareRoutes(standby.entries, records, subnet).contradicted.length > 0,
    );
  return pods.some(mayBeInUse) || subnets.some(doubtsLeases);
}

/**
 * Allowance (docs/guides/ha-pairs.md): only `apply --prune` changes a route that bypasses the tunnel. If the standby unit has such a route
 * where the active unit has a stale route through the tunnel, the standby unit has no such deletion to make. The same holds for
 * the FDB record of that route, which is unused on the standby unit, and is deleted there apart from pruning.
 */
function isLeftoverOnStandby(
  { options, cluster }: World,
  { entries }: Unit,
  { before, after }: EntryWrite,
): boolean {
  if (options.mode !== 'vxlan' || before === undefined || after !== undefined) return false;
  const bypassesTunnel = (route: Entry) => resolveRoute(entries, route)?.mac === null;
  const isBypassed = (subnet: string) =>
    listSiteRoutes(entries).some((route) => route.match === subnet && bypassesTunnel(route));
  if (before.kind === 'route') return isBypassed(before.match) && !bypassesTunnel(before);
  const machine = cluster.machines.find(({ record }) => record.mac === before.match);
  return machine?.record.subnets.some(isBypassed) ?? false;
}

/**
 * Allowance (docs/guides/ha-pairs.md): a stale route stays while members behind it are up. If someone has edited the route on the active
 * unit only, its members are down there, and the standby unit has no such deletion to make.
 */
function isKeptForMembers({ entries, monitors }: Unit, { before, after }: EntryWrite): boolean {
  if (before?.kind !== 'route' || after !== undefined) return false;
  const route = findEntry(entries, 'route', before.match);
  const hasMemberUp = listPodAddresses(before.match).some(
    (pod) => monitors.members.get(pod)?.state === 'up',
  );
  return route !== undefined && route.target !== before.target && hasMemberUp;
}

/** Allowance: someone removed the route that used an FDB record on the active unit only, so the standby unit has no such deletion to make. */
function isStillUsedOnStandby({ entries }: Unit, { before, after }: EntryWrite): boolean {
  if (before?.kind !== 'fdb' || after !== undefined) return false;
  return listSiteRoutes(entries).some(
    (route) => resolveRoute(entries, route)?.mac === before.match,
  );
}
