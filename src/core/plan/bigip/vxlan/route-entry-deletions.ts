import type { Attributes } from '../../../model/bigip/attributes.ts';
import { type Change, isDeviceChange } from '../../../model/change.ts';

/**
 * Finds the changes that delete the ARP entries and FDB records of the routes in `routeDeletions`. A caller that keeps those routes
 * must omit these changes too.
 */
export function findArpAndFdbDeletionsOfRoutes(
  routeDeletions: readonly Change[],
  changes: readonly Change[],
): ReadonlySet<Change> {
  const deletions = changes.filter(({ action }) => action === 'delete');
  const getOldAttributes = ({ before }: Change) => (before ?? {}) as Attributes;

  const nextHops = new Set(routeDeletions.map((change) => getOldAttributes(change)['gateway']));
  const arpDeletions = deletions.filter(
    (change) =>
      isDeviceChange(change, 'arp-entry') &&
      nextHops.has(getOldAttributes(change)['ipAddress'] ?? null),
  );
  const macs = new Set(
    arpDeletions.map((change) => String(getOldAttributes(change)['macAddress'])),
  );
  const fdbDeletions = deletions.filter(
    (change) => isDeviceChange(change, 'fdb-record') && macs.has(change.object.replace(/^.* /, '')),
  );
  return new Set([...arpDeletions, ...fdbDeletions]);
}
