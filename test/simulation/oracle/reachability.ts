/**
 * Invariant 1: without a confirmation of that risk, no write makes a reachable pod unreachable.
 *
 * The oracle knows where each pod truly runs, and an actor does not. A loss is therefore a violation only if a read would have
 * revealed it. Each allowance is stated once below, with its reason.
 */

import { getPodSubnet, isSameFamily, listPodAddresses } from '../world/addresses.ts';
import type { Machine } from '../world/cluster.ts';
import {
  type Entries,
  findNextHop,
  leadsToNode,
  type NextHop,
  POD_ROUTER,
  reachesPod,
  resolveRoute,
  usesBgp,
} from '../world/forwarding.ts';
import type { View } from '../world/lease-source.ts';
import type { Member } from '../world/monitors.ts';
import type { World } from '../world/world.ts';
import type { EntryWrite } from './actor.ts';
import { leadsToOtherMachines } from './cluster-id.ts';
import { compareRoutes, findLease, listSiteRoutes, type Records } from './drift.ts';
import { isTwin } from './lookalikes.ts';
import { looksLikeScaleDown } from './scale-down.ts';
import { isWiderRouteBypassed } from './wider-routes.ts';
import { getEntriesAt, getLeaseWindowStart, WATCH_LAG_MS, wasChangedByOthers } from './windows.ts';

/** `watch` follows a move that it learned from a list once both Nodes have been Ready for this long. */
const READY_PERIOD_MS = 60_000;

/** In a random history, a pool list that is merely slow has arrived after this time. */
const SLOWEST_POOL_LIST_MS = 25_000;

/** A pod that a write cuts off, or takes off a wider route that works. */
interface Loss {
  readonly world: World;
  readonly write: EntryWrite;
  readonly pod: string;
  readonly subnet: string;
  readonly host: Machine;
  readonly hopBefore: NextHop;
  readonly entriesBefore: Entries;
}

/** Describes the first pod that a write cuts off although the actor could have known, or returns null. */
export function checkReachability(
  world: World,
  write: EntryWrite,
  entriesBefore: Entries,
): string | null {
  const { unit, actor } = write;
  for (const loss of listLosses(world, write, entriesBefore)) {
    const isExempt = actor.exemptions.grantFirst({
      'loss/confirm-flag': actor.hasConfirmedRiskByFlag,
      'loss/confirmed-at-prompt': isConfirmed(loss),
      'loss/remove': isRequested(loss),
      'loss/race': isUnavoidable(loss),
    });
    if (isExempt) continue;
    const evidence =
      findClusterIdEvidence(loss) ??
      (loss.hopBefore.address === POD_ROUTER ? findWiderRouteEvidence(loss) : findEvidence(loss));
    if (evidence !== null)
      return `${actor.name} cut off ${loss.pod} on ${unit.name}, although ${evidence}.`;
  }
  return null;
}

function listLosses(world: World, write: EntryWrite, entriesBefore: Entries): Loss[] {
  const { cluster } = world;
  const entriesAfter = write.unit.entries;
  return cluster.subnets.flatMap(listPodAddresses).flatMap((pod) => {
    const subnet = getPodSubnet(pod);
    const host = cluster.findHost(subnet);
    const hopBefore = findNextHop(entriesBefore, pod);
    if (!host || !hopBefore || !reachesPod(entriesBefore, pod, cluster)) return [];

    // A firewall may admit only the path of the wider route, so the oracle assumes that leaving it cuts the pod off.
    const isUnharmed =
      hopBefore.address === POD_ROUTER
        ? findNextHop(entriesAfter, pod)?.address === POD_ROUTER
        : reachesPod(entriesAfter, pod, cluster);
    return isUnharmed ? [] : { world, write, pod, subnet, host, hopBefore, entriesBefore };
  });
}

/** Allowance: the pod arrived, or someone else changed the BIG-IP, after the last check that can precede a write. */
function isUnavoidable({ world, write, host }: Loss): boolean {
  const { actor, unit } = write;
  return (
    host.changedAt >= getLeaseWindowStart(world, write) ||
    wasChangedByOthers(unit, actor, actor.getLastCheckTime(unit))
  );
}

/** A typed confirmation covers the plan that was shown. It does not cover a pod whose lease appeared, or whose member came up, during the prompt. */
function isConfirmed(loss: Loss): boolean {
  const { world, write, pod } = loss;
  const { confirmation, startedAt } = write.actor;
  if (confirmation === null || confirmation === 'flag') return false;

  const viewsBeforePrompt = world.leaseSource
    .listViewsSince(startedAt)
    .filter(({ since }) => since <= confirmation.askedAt);
  if (!viewsBeforePrompt.every((view) => isMisleading(view, loss))) return true;

  const hasLeaseAppeared = listDecisiveViews(loss).every(
    (view) => view.records && !isMisleading(view, loss),
  );
  const member = write.unit.monitors.members.get(pod);
  const hasComeUp =
    member?.state === 'up' &&
    member.since > confirmation.askedAt &&
    member.previousSince < startedAt;
  return !hasLeaseAppeared && !hasComeUp;
}

/** Allowance: the purpose of `remove` is to disconnect the BIG-IP that it names. It must only spare pods that are pool members. */
function isRequested(loss: Loss): boolean {
  const { actor, unit } = loss.write;
  return (
    actor.name === 'remove' &&
    actor.words.includes(unit.name) &&
    ['down', null].includes(getSteadyMemberState(loss))
  );
}

/** Another cluster's ID reveals a loss whatever the pools show, unless that cluster shares the machines behind the routes. */
function findClusterIdEvidence(loss: Loss): string | null {
  const isRevealed = (view: View) =>
    view.source === 'other-cluster' &&
    loss.world.showsUnexpectedId(view) &&
    listEntriesBeforeMisledWrites(loss, view).every((entries) =>
      leadsToOtherMachines(entries, [view]),
    );
  const misleadingViews = listDecisiveViews(loss).filter((view) => isMisleading(view, loss));
  return misleadingViews.length > 0 && misleadingViews.every(isRevealed)
    ? 'the cluster had another ID and other machines'
    : null;
}

/** Names what would have revealed a loss. Allowance: it is null if neither the leases, the monitors nor the other routes would. */
function findEvidence(loss: Loss): string | null {
  const { exemptions } = loss.write.actor;
  const views = listDecisiveViews(loss);
  const misleadingViews = views.filter((view) => isMisleading(view, loss));
  const misleadingRecords = misleadingViews.map(({ records }) => records ?? []);
  if (misleadingRecords.length === 0) {
    return views.some(({ records }) => records)
      ? 'the leases showed where it runs'
      : 'the leases were unreadable';
  }
  if (misleadingViews.some((view) => isMoveBetweenReadyNodes(loss, view)))
    return exemptions.grant('loss/move-between-ready-nodes');

  const isStale = misleadingRecords.every((records) => !findLease(records, loss.subnet));
  const memberState = getSteadyMemberState(loss);
  if (memberState === 'up')
    return `its member was up, and its lease was ${isStale ? 'gone' : 'wrong'}`;
  if (memberState === 'unchecked' && isStale) return 'its member was not down';
  return findWrongLeaseEvidence(loss, misleadingViews, isStale);
}

/** Names what would have revealed that the leases are wrong, for a pod whose own member did not. */
function findWrongLeaseEvidence(
  loss: Loss,
  misleadingViews: readonly View[],
  isStale: boolean,
): string | null {
  const { exemptions } = loss.write.actor;
  const isWrongCluster = misleadingViews.some(({ source }) => source === 'other-cluster');
  if (!misleadingViews.every((view) => isPlainlyWrong(loss, view))) {
    if (!isWrongCluster) return exemptions.grant('loss/plausible-leases');
    return exemptions.grant(
      wasMember(loss) ? 'loss/wrong-cluster-plausible-member' : 'loss/wrong-cluster-plausible',
    );
  }
  if (isStale && looksLikeScaleDown(loss.world, loss.write.actor, loss.write.unit, loss.subnet))
    return exemptions.grant('loss/deleted-nodes');
  // Deleting and rolling back heal nothing, so they must spare even pods that are in no pool.
  if (isStale || loss.write.actor.name === 'restore') return 'the leases were plainly wrong';
  if (misleadingViews.every((view) => endangersMember(loss, view)))
    return 'the leases were plainly wrong, and a pool member depended on the routes';

  const { world, write } = loss;
  if (misleadingViews.every((view) => world.showsUnexpectedId(view)))
    return 'the leases were plainly wrong, and the cluster had another ID';
  if (misleadingViews.some((view) => isTwin(world, write.unit, view)))
    return exemptions.grant('loss/twin');

  const isExempt = exemptions.grantFirst({
    'loss/no-member-at-stake': misleadingViews.some(({ source }) => source !== 'other-cluster'),
    'loss/wrong-cluster-no-member': !wasMember(loss),
    'loss/twin-without-slices': !world.canListEndpoints,
  });
  return isExempt ? null : "it was a member, and the EndpointSlices were another cluster's";
}

/** Returns whether every read of the pools since the actor's last wait would have listed the pod. */
function wasMember({ write, pod }: Loss): boolean {
  const member = write.unit.monitors.members.get(pod);
  return member !== undefined && member.addedAt < write.actor.waitEndedAt;
}

/**
 * Returns whether a view contradicts the BIG-IP as another cluster does, which has at most one node in common with the site. If the
 * view really is another cluster's, it is enough that most routes are wrong.
 *
 * Allowance (docs/reference/safety.md): a few wrong leases among right ones look like nodes that have moved, so only a
 * member that is up protects their routes. The same holds for the only lease in etcd.
 */
function isPlainlyWrong(loss: Loss, view: View): boolean {
  const { world, write, subnet } = loss;
  const { records, source } = view;
  const { unit } = write;
  const leases = records ?? [];
  const isStale = !findLease(leases, subnet);
  // Allowance: if Nodes were really deleted, nothing shows which of them still run pods outside the pools. A route that stays for its
  // members is no part of a mass deletion.
  const isRetained = (other: string) =>
    source === 'truth' &&
    listPodAddresses(other).some(
      (pod) => (unit.monitors.members.get(pod)?.state ?? 'down') !== 'down',
    );
  const isContradicted = (entries: Entries) => {
    const routes = listSiteRoutes(entries).filter(({ match }) => isSameFamily(match, subnet));
    const wrongRoutes = routes.filter((route) => {
      const [lease, hop] = [findLease(leases, route.match), resolveRoute(entries, route)];
      if (isStale) return !lease && !isRetained(route.match);
      return lease && hop && hop.address !== lease.address;
    });
    const otherCount = routes.length - wrongRoutes.length;
    if (wrongRoutes.length === 1) return otherCount === 0 && world.options.leases !== 'etcd';
    if (source === 'other-cluster') return wrongRoutes.length > otherCount;
    return wrongRoutes.length > 1 && otherCount <= 1;
  };
  return listEntriesBeforeMisledWrites(loss, view).every(isContradicted);
}

/** Lists the versions of a unit's entries that the actor may have read. Its writes that follow a false view do not make the view credible. */
function listEntriesBeforeMisledWrites({ world, write }: Loss, { since, source }: View): Entries[] {
  const { actor, unit } = write;
  // A write just after the view began may still follow the last true change.
  const lastTrueView = world.leaseSource.views.findLast(
    (view) => view.source === 'truth' && view.since <= since,
  );
  const misledSince = Math.max(since, (lastTrueView?.since ?? 0) + WATCH_LAG_MS);
  const revisions = unit.revisions
    .slice(0, -1)
    .filter(
      (revision) => source === 'truth' || revision.since < misledSince || revision.author !== actor,
    );
  const firstIndex = revisions.findLastIndex((revision) => revision.since < actor.waitEndedAt);
  return revisions.slice(Math.max(firstIndex, 0)).map(({ entries }) => entries);
}

/**
 * Returns whether a view contradicts the working route of any pool member, and a read would have shown that the member matters.
 * A member that is down because it restarts matters if the EndpointSlices are another cluster's, and so do not list it.
 */
function endangersMember(loss: Loss, view: View): boolean {
  const { records, source } = view;
  const { world, write, entriesBefore, subnet } = loss;
  const { contradicted } = compareRoutes(entriesBefore, records ?? [], subnet);
  const hasForeignSlices =
    source === 'other-cluster' && world.canListEndpoints && !isTwin(world, write.unit, view);
  return contradicted.flatMap(listPodAddresses).some((pod) => {
    const member = write.unit.monitors.members.get(pod);
    if (!member || !reachesPod(entriesBefore, pod, world.cluster)) return false;
    if (hasForeignSlices) return member.addedAt < write.actor.waitEndedAt;
    // Allowance: an old snapshot lists the pods on the nodes that it remembers, and looks as if those had just replaced the others.
    const isListedAsReady =
      world.canListEndpoints && findLease(records ?? [], getPodSubnet(pod))?.isReady;
    if (member.state === 'unchecked' && isListedAsReady) return false;
    return member.state !== 'down' && member.since < write.actor.waitEndedAt;
  });
}

function findWiderRouteEvidence(loss: Loss): string | null {
  const { world, write, subnet } = loss;
  const { unit, actor } = write;
  const memberState = getSteadyMemberState(loss);
  // Allowance: the pod fell back to the wider route only after the actor had read the BIG-IP, and creations are not checked one by one.
  const hopAtRead = findNextHop(getEntriesAt(write.unit, write.actor.waitEndedAt), loss.pod);
  const hasFallenBack =
    hopAtRead?.address !== POD_ROUTER &&
    wasChangedByOthers(write.unit, write.actor, write.actor.waitEndedAt);
  if (memberState === null || memberState === 'down')
    return actor.exemptions.grant('wider-route/no-working-member');
  if (write.before === undefined && hasFallenBack)
    return actor.exemptions.grant('wider-route/race');
  // Allowance: a member stays up for a while after its route was deleted, and `watch` must put that route back at once.
  if (
    world.options.widerRoute === 'unlisted-bgp' &&
    actor.isWatch &&
    hadSiteRoute(world, write, subnet)
  )
    return actor.exemptions.grant('wider-route/restored-route');
  if (world.options.widerRoute === 'unlisted-bgp' && hasWaitedForPoolsInVain(write))
    return actor.exemptions.grant('wider-route/pools-never-listed');
  if (memberState === 'up') return 'its member was up behind a wider route';

  const isExempt = actor.exemptions.grantFirst({
    'wider-route/unmonitored-bgp': usesBgp(world.options),
    'wider-route/race': wasChangedByOthers(unit, actor, actor.waitEndedAt),
    'wider-route/new-or-former-subnet': actor.isWatch && isNewOrFormerSubnet(world, write, subnet),
    'wider-route/bypassed':
      actor.isWatch &&
      isWiderRouteBypassed(unit, actor, subnet, actor.reloadedAt ?? actor.startedAt),
  });
  return isExempt ? null : 'it is a member behind a wider route';
}

function hasWaitedForPoolsInVain({ actor, unit, at }: EntryWrite): boolean {
  const hasWaited = at - actor.startedAt > SLOWEST_POOL_LIST_MS;
  return actor.isWatch && hasWaited && !actor.unitsWithListedPools.has(unit);
}

/** Exception for `watch`: a subnet that appeared after its first read, or that had the site's route earlier, gets a route. */
function isNewOrFormerSubnet(
  world: World,
  write: Pick<EntryWrite, 'actor' | 'unit'>,
  subnet: string,
): boolean {
  const hasAppeared = world.leaseSource
    .listViewsSince(write.actor.startedAt)
    .some(({ records }) => records && !findLease(records, subnet));
  return hasAppeared || hadSiteRoute(world, write, subnet);
}

/** Returns whether a unit has had the site's route to a subnet since the actor started, not counting the write itself. */
function hadSiteRoute(
  world: World,
  { actor, unit }: Pick<EntryWrite, 'actor' | 'unit'>,
  subnet: string,
): boolean {
  const hasRoute = (entries: Entries) =>
    listSiteRoutes(entries).some(({ match }) => match === subnet);
  return world.units.some(
    (other) =>
      hasRoute(getEntriesAt(other, actor.startedAt)) ||
      other.revisions.some(
        ({ since, entries }) =>
          since >= actor.startedAt && entries !== unit.entries && hasRoute(entries),
      ),
  );
}

/**
 * Exception for `watch`: a subnet moves between two Nodes that are both Ready. The store never misleads through watch events,
 * so a misleading move was learned from a list, and both Nodes must have stayed Ready.
 */
function isMoveBetweenReadyNodes(loss: Loss, misleadingView: View): boolean {
  const { world, write, subnet, hopBefore } = loss;
  if (misleadingView.source !== 'snapshot') return false;
  if (world.showsUnexpectedId(misleadingView) && isPlainlyWrong(loss, misleadingView)) return false;

  const target = findLease(misleadingView.records ?? [], subnet);
  if (
    !write.actor.isWatch ||
    world.options.leases === 'etcd' ||
    !target ||
    target.address === hopBefore.address
  )
    return false;

  const trustedSince = write.at - READY_PERIOD_MS;
  const decidedAt = getLeaseWindowStart(world, write);
  const views = world.leaseSource
    .listViewsSince(trustedSince)
    .filter(({ since }) => since <= decidedAt);
  const showsMove = (nodes: Records) => {
    const lease = findLease(nodes, subnet);
    const isSourceReady = nodes.some(
      ({ address, isReady }) => address === hopBefore.address && isReady,
    );
    return isSourceReady && lease?.address === target.address && lease.isReady;
  };
  return (
    write.actor.startedAt <= trustedSince &&
    views.every((view) => view.records === null || showsMove(view.records))
  );
}

/** Lists the views on which the actor may have based a write. */
function listDecisiveViews({ world, write }: Loss): View[] {
  return world.leaseSource.listViewsSince(getLeaseWindowStart(world, write));
}

/** Returns whether a view is readable, and does not show the pod where the BIG-IP reached it. */
function isMisleading({ records }: View, { subnet, hopBefore }: Loss): boolean {
  const lease = records && findLease(records, subnet);
  return records !== null && !(lease && leadsToNode(hopBefore, lease));
}

/** Returns the state that every read of a pod's member since the actor's last wait would have shown, or null if there is none. */
function getSteadyMemberState({ write, pod }: Loss): Member['state'] | null {
  const member = write.unit.monitors.members.get(pod);
  return member && member.since < write.actor.waitEndedAt ? member.state : null;
}
