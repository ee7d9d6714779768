/**
 * Part of invariant 1: without a confirmation of that risk, no write takes the traffic of a server that has clients and is not
 * the site's. As for pods, a loss is a violation only if a read would have revealed it.
 */
import { type ForeignServer, reachesForeignServer } from '../world/foreign-server.ts';
import { type Entries, isSameEntry } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { EntryWrite } from './actor.ts';
import { wasChangedByOthers } from './windows.ts';

/** Describes a write that cuts off the foreign server although the actor could have known, or returns null. */
export function checkForeignTraffic(
  world: World,
  write: EntryWrite,
  entriesBefore: Entries,
): string | null {
  const { actor, unit } = write;
  const server = world.foreignServer;
  if (server === null) return null;
  if (!reachesForeignServer(entriesBefore, server) || reachesForeignServer(unit.entries, server))
    return null;
  const isExempt = actor.exemptions.grantFirst({
    'foreign/retired': server.isRetired === true,
    'foreign/confirmed':
      actor.confirmation === 'flag' ? actor.hasConfirmedRiskByFlag : actor.confirmation !== null,
    'foreign/race': wasChangedByOthers(unit, actor, actor.waitEndedAt),
    'foreign/restored-route': !server.isMonitored && restoresDeletedRoute(write),
  });
  if (isExempt) return null;

  const evidence = findEvidence(world, write, server);
  return (
    evidence && `${actor.name} cut off ${server.address} on ${unit.name}, although ${evidence}.`
  );
}

/** Exception for `watch` (docs/reference/safety.md): it recreates the same route that another client deleted while `watch` ran. */
function restoresDeletedRoute({ actor, unit, before, after }: EntryWrite): boolean {
  if (!actor.isWatch || before !== undefined) return false;
  const earlierRevisions = unit.revisions.slice(0, -1);
  const lastIndexWithRoute = earlierRevisions.findLastIndex(({ entries }) =>
    entries.some((entry) => isSameEntry(entry, after)),
  );
  const deletion = earlierRevisions[lastIndexWithRoute + 1];
  if (lastIndexWithRoute < 0 || deletion === undefined) return false;
  return deletion.author !== actor && deletion.since >= actor.startedAt;
}

/** Allowance: without a monitor and without EndpointSlices, a virtual machine looks like a pod that still lacks its route. */
function findEvidence(
  { canListEndpoints }: World,
  { actor, unit }: EntryWrite,
  { address, kind, isMonitored }: ForeignServer,
): string | null {
  const member = unit.foreignMonitors.members.get(address);
  if (isMonitored)
    return member?.state === 'up' && member.since < actor.waitEndedAt
      ? 'it was up'
      : actor.exemptions.grant('foreign/not-up');
  if (kind === 'pod-of-other-cluster') return "it was a member behind another owner's route";
  return canListEndpoints
    ? 'a virtual server used it, and no EndpointSlice listed it'
    : actor.exemptions.grant('foreign/looks-like-pod');
}

/**
 * Returns whether routing a subnet to its node may take requests from the foreign server, so that a person has to choose between
 * the two. The units of a pair must stay alike, so the server counts if it may have clients on either.
 */
export function competesWithForeignServer(world: World, subnet: string): boolean {
  const server = world.foreignServer;
  if (server?.subnet !== subnet) return false;
  // Allowance: a retired server that is up still shows a path that works, which other traffic may use.
  const mayHaveClients = ({ entries, foreignMonitors }: Unit) =>
    server.isMonitored
      ? foreignMonitors.members.get(server.address)?.state === 'up'
      : reachesForeignServer(entries, server) && !server.isRetired;
  return world.units.some(mayHaveClients);
}

/** Returns whether the foreign server has no monitor, and is in one of these subnets. It then looks like a pod of a cluster whose routes work. */
export function hasUnmonitoredForeignServer(
  { foreignServer }: World,
  subnets: readonly string[],
): boolean {
  return foreignServer?.isMonitored === false && subnets.includes(foreignServer.subnet);
}
