/**
 * Invariant 4: once events stop and the leases are right, every running pool member is reachable from every unit, within a time
 * limit and without a person. This file speaks only of the world, and ignores what `watch` reports.
 *
 * Two excuses need no code. Right leases never call for a write that cuts off a working member, and unreadable pools are a fault
 * that has ended when the time limit begins.
 */

import { getPodSubnet, isIpv6, listPodAddresses } from '../world/addresses.ts';
import { type Entries, findEntry, reachesPod, resolveRoute } from '../world/forwarding.ts';
import { type Member, MONITOR_DOWN_DELAY_MS } from '../world/monitors.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor } from './actor.ts';
import { hasNewIdAndNewNodes, looksLikeOtherCluster } from './cluster-id.ts';
import { areLeasesRight, compareRoutes, followsLease, needsApply } from './drift.ts';
import type { Exemption } from './exemptions.ts';
import { competesWithForeignServer, hasUnmonitoredForeignServer } from './foreign-traffic.ts';
import { mayServeRestartingCluster, servesOtherCluster } from './lookalikes.ts';
import { isWiderRouteBypassed } from './wider-routes.ts';
import { getEntriesAt } from './windows.ts';

export const POLL_INTERVAL_MS = 60_000;

const HEALING_LIMIT_MS = MONITOR_DOWN_DELAY_MS + 30_000;

/** The next poll, and the writes that follow it, have ended after this time. */
const NEXT_POLL_LIMIT_MS = POLL_INTERVAL_MS + 10_000;

/** `watch` plans again within this time after a write. */
const NEXT_ROUND_LIMIT_MS = 3_000;

/** Describes a pool member that should be reachable by now and is not, or returns null. */
export function checkHealing(world: World, watch: Actor, lastEventAt: number): string | null {
  const { now, leaseSource } = world;
  const quietSince = Math.max(lastEventAt, world.faultsEndAt, leaseSource.view.since);
  if (now < quietSince + HEALING_LIMIT_MS) return null;

  for (const unit of world.units) {
    const member = unit.monitors.members
      .values()
      .find((candidate) => isLostWithoutExcuse(world, unit, watch, candidate));
    if (member)
      return `${unit.name} does not reach the pool member ${member.address}, ${Math.round((now - quietSince) / 1000)} s after the last event.`;
  }
  return null;
}

function isLostWithoutExcuse(
  world: World,
  unit: Unit,
  watch: Actor,
  { address, state }: Member,
): boolean {
  const subnet = getPodSubnet(address);
  const isLost =
    world.cluster.findHost(subnet) && !reachesPod(unit.entries, address, world.cluster);
  if (!isLost) return false;

  const isExempt = watch.exemptions.grantFirst({
    'healing/wrong-cluster': world.leaseSource.view.source === 'other-cluster',
    'healing/wrong-leases': !areLeasesRight(world),
    'healing/wrong-password': watch.seemsToHaveWrongPassword(unit),
    'healing/needs-apply': needsApply(world, unit.entries, subnet),
    'healing/foreign-server': competesWithForeignServer(world, subnet),
    'healing/other-cluster-served': servesOtherCluster(world, unit, subnet),
    'healing/new-cluster-id':
      looksLikeOtherCluster(world, unit, watch) || hasNewIdAndNewNodes(world, unit, watch, subnet),
    'healing/forgotten-pool': mayServeRestartingCluster(
      world,
      unit,
      watch,
      subnet,
      NEXT_POLL_LIMIT_MS,
    ),
    'healing/pool-in-other-family': isIpv6(subnet) && isWholeClusterInDoubt(world, unit, watch),
  });
  if (isExempt) return false;

  // One repair can end the excuse for the next, which then needs a moment too.
  const versions = [getEntriesAt(unit, world.now - NEXT_ROUND_LIMIT_MS), unit.entries];
  const [exemption] = versions.flatMap(
    (entries) => findUnmonitoredExemption(world, unit, entries, watch, subnet, state) ?? [],
  );
  if (exemption) {
    watch.exemptions.grant(exemption);
    return false;
  }

  const awaitsPoll = world.now < getLastUnseenChangeTime(unit, watch) + NEXT_POLL_LIMIT_MS;
  return !watch.exemptions.grantFirst({ 'healing/next-poll': awaitsPoll });
}

/**
 * Returns whether the leases agree with no route, and the foreign server looks like a pod of the cluster to which the routes lead.
 * The server has only an IPv4 address, but the IPv6 routes lead to the same machines.
 */
function isWholeClusterInDoubt(world: World, unit: Unit, watch: Actor): boolean {
  const { cluster, foreignServer: server, canListEndpoints } = world;
  if (!server || server.isRetired || !canListEndpoints) return false;
  if (cluster.subnets.some((subnet) => followsLease(unit.entries, cluster.records, subnet)))
    return false;

  const { contradicted } = compareRoutes(unit.entries, cluster.records, server.subnet);
  return (
    hasUnmonitoredForeignServer(world, contradicted) ||
    mayServeRestartingCluster(world, unit, watch, server.subnet, NEXT_POLL_LIMIT_MS)
  );
}

/** Returns when a unit was last away, or was last changed by someone else while `watch` ran. Only a poll reveals either. */
function getLastUnseenChangeTime(unit: Unit, watch: Actor): number {
  const changedAt = unit.revisions.findLast(({ author }) => author !== watch)?.since ?? 0;
  const time = Math.max(changedAt, unit.faultsEndAt);
  return time > watch.startedAt ? time : Number.NEGATIVE_INFINITY;
}

/** Excuse: some member has no monitor, and nothing else tells whether the BIG-IP or the leases are wrong about it. */
function findUnmonitoredExemption(
  world: World,
  unit: Unit,
  entries: Entries,
  watch: Actor,
  subnet: string,
  state: Member['state'],
): Exemption | null {
  const { monitors } = unit;
  const { confirmed, contradicted } = compareRoutes(entries, world.cluster.records, subnet);
  const contradictsMost = contradicted.length > 1 || confirmed.length === 0;
  const mayServerBeInUse = confirmed.length === 0 || !isServerVisiblyRetired(world);
  if (contradictsMost && mayServerBeInUse && hasUnmonitoredForeignServer(world, contradicted))
    return 'healing/unmonitored-foreign-server';

  if (mayMemberRunOnUnreadyNode(world, entries, subnet, state, mayServerBeInUse))
    return 'healing/unmonitored-unready-node';
  if (state !== 'unchecked') return null;

  const hasMember = (other: string) =>
    listPodAddresses(other).some((pod) => monitors.members.has(pod));
  // Either the leases have nothing in common with the routes, or they contradict several, and members may depend on those.
  const areLeasesInDoubt =
    (contradicted.length > 0 && confirmed.length === 0) ||
    (contradicted.length > 1 && contradicted.some(hasMember));
  if (areLeasesInDoubt && !areAllMembersListed(world, unit, contradicted))
    return 'healing/unmonitored-leases-in-doubt';

  const followsSummaryRoute =
    world.options.widerRoute === 'summary' && !findEntry(entries, 'route', subnet);
  return followsSummaryRoute && !isWiderRouteBypassed(unit, watch, subnet)
    ? 'healing/unmonitored-summary-route'
    : null;
}

/** Returns whether the virtual servers show that the foreign server has no clients, and the EndpointSlices that it is no pod. */
function isServerVisiblyRetired({ options, canListEndpoints }: World): boolean {
  return Boolean(options.foreignServer?.isRetired && options.poolSelection) && canListEndpoints;
}

function mayMemberRunOnUnreadyNode(
  world: World,
  entries: Entries,
  subnet: string,
  state: Member['state'],
  mayServerBeInUse: boolean,
): boolean {
  const hasUnidentifiedMember =
    (state === 'unchecked' && !world.canListEndpoints) ||
    (mayServerBeInUse && hasUnmonitoredForeignServer(world, [subnet]));
  return hasUnidentifiedMember && leadsToUnreadyHolder(world, entries, subnet);
}

/** A Node whose kubelet has failed looks like one whose machine is gone, but still runs its pods. */
export function leadsToUnreadyHolder(
  { cluster }: World,
  entries: Entries,
  subnet: string,
): boolean {
  const route = findEntry(entries, 'route', subnet);
  const hop = route && resolveRoute(entries, route);
  return cluster.records.some(
    ({ isReady, subnets, address }) =>
      !isReady && subnets.includes(subnet) && address === hop?.address,
  );
}

/** Returns whether the EndpointSlices show every member in these subnets as a running pod. Any other member may be another cluster's. */
function areAllMembersListed(world: World, unit: Unit, subnets: readonly string[]): boolean {
  const { cluster, canListEndpoints } = world;
  const hasUnlistedMember = (subnet: string) =>
    !cluster.findHost(subnet) &&
    listPodAddresses(subnet).some((pod) => unit.monitors.members.has(pod));
  return canListEndpoints && !subnets.some(hasUnlistedMember);
}
