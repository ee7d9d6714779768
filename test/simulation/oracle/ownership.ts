/** Invariant 3: another owner's object is never changed unasked. */
import { getPodSubnet, isWholeSubnet, OTHER_ROUTE_DOMAIN } from '../world/addresses.ts';
import { type Entry, isSameEntry } from '../world/forwarding.ts';
import type { Actor, EntryWrite } from './actor.ts';
import { isOwned } from './drift.ts';
import type { SavedPlan } from './saved-plan.ts';
import { getEntriesAt } from './windows.ts';

/** Describes a write to an entry that is not the site's, or returns null. */
export function checkOwnership(
  write: EntryWrite,
  plan: SavedPlan | null,
  earlierWrites: readonly EntryWrite[],
): string | null {
  const { actor, unit, before, after } = write;
  if (after && belongsToOtherSite(after))
    return `${actor.name} wrote ${after.id} in the name of another site.`;
  // The tunnel and its self IP have no owner tag. The site file names them.
  if (before === undefined || isOwned(before) || ['tunnel', 'self-ip'].includes(before.kind))
    return null;

  const asksToAdopt =
    actor.words.includes('--adopt') || (actor.words.includes('--plan') && plan?.adopts === true);
  const isAdoptable =
    !belongsToOtherSite(before) && isWholeSubnet(before.match) && before.target !== null;
  if (asksToAdopt && isAdoptable) return actor.exemptions.grant('ownership/adoption');

  // The rollback of an adoption recreates manual routes. The user may ask to roll that back too.
  const wasRestored = earlierWrites.some(
    (other) => other.unit === unit && isSameEntry(other.after, before),
  );
  if (actor.name === 'restore' && wasRestored)
    return actor.exemptions.grant('ownership/restored-route');

  // Allowance: an interrupted adoption has overridden a manual route, and the node has moved since. The rollback gives that route the
  // gateway of the temporary routes, because deleting them would otherwise cut off the node.
  const overridesRoute = (entry: Entry) =>
    isOwned(entry) && getPodSubnet(entry.match) === before.match && entry.target === after?.target;
  const routes = unit.entries.filter(({ kind }) => kind === 'route');
  if (actor.name === 'restore' && routes.some(overridesRoute))
    return actor.exemptions.grant('ownership/interrupted-adoption');

  // Allowance: the entry was still the site's at the last check that can precede a write.
  const checkedEntry = getEntriesAt(unit, actor.getLastCheckTime(unit)).find(
    ({ id }) => id === before.id,
  );
  return isOwned(checkedEntry)
    ? actor.exemptions.grant('ownership/race')
    : `${actor.name} changed ${before.id} on ${unit.name}, which is not the site's.`;
}

/** Describes a write in the route domain of another cluster, which not even a confirmation permits, or returns null. */
export function checkRouteDomain({ actor, before, after }: EntryWrite): string | null {
  const entry = [before, after].find((other) => other?.match.includes(`%${OTHER_ROUTE_DOMAIN}`));
  return entry ? `${actor.name} changed ${entry.id} in the route domain of another cluster.` : null;
}

function belongsToOtherSite(entry: Entry): boolean {
  return entry.description?.startsWith('flannel-bigip ') === true && !isOwned(entry);
}

/** Describes a write to a lease or Node that does not stand for one of the site's BIG-IPs, or returns null. */
export function checkLeaseOwnership(actor: Actor, keyOrPath: string): string | null {
  const isBigipLease = /\/(10\.244\.10[01]\.0-24|bigip-[12])$/.test(keyOrPath);
  return isBigipLease
    ? null
    : `${actor.name} changed ${keyOrPath}, which is not the lease of a BIG-IP.`;
}
