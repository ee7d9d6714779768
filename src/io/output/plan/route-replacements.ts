/**
 * A BIG-IP allows one route per prefix, and cannot rename a route. A plan therefore replaces a route in several writes: it
 * creates two temporary more-specific routes, deletes the old route, creates the new one, and deletes the
 * temporary routes. This file recognizes those writes, so that the text plan can show them as one change.
 */

import { parseBigipSubnet, parseRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { Attributes } from '../../../core/model/bigip/attributes.ts';
import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import { type Change, type DeviceChange, isDeviceChange } from '../../../core/model/change.ts';
import { formatRouteNetwork, parseOwnerTag } from '../../../core/traffic/site-objects.ts';
import { groupBy } from '../../../util/group-by.ts';
import { clearHostBits } from '../../../util/net/address.ts';

/**
 * The reasons for deleting and recreating a route. `adopt` takes over a manually created route, and
 * `restore` reverses that. `finish` creates the new route after an interrupted run deleted the old one.
 */
export const REPLACEMENT_KINDS = [
  'adopt',
  'rename',
  'move',
  'restore',
  'replace',
  'finish',
] as const;

export interface RouteReplacement {
  readonly kind: (typeof REPLACEMENT_KINDS)[number];
  /** The deletion of the old route, or null if an interrupted run has already deleted that route. */
  readonly deletion: DeviceChange | null;
  /** The deletions of temporary routes that an interrupted run left behind. Traffic currently follows these routes. */
  readonly leftovers: readonly DeviceChange[];
  readonly usesTemporaryRoutes: boolean;
}

/**
 * Finds each new route in a plan that replaces an existing route to the same network.
 *
 * @param lasting the changes of objects that exist before or after the plan
 * @param transient the changes of objects that the plan both creates and deletes
 * @returns the replacements, keyed by the creation of the new route
 */
export function findRouteReplacements(
  lasting: readonly Change[],
  transient: readonly Change[],
): ReadonlyMap<Change, RouteReplacement> {
  const creations = filterRouteChanges(lasting, 'create');
  const deletions = filterRouteChanges(lasting, 'delete');
  const createdNetworks = new Set(creations.map(formatNetworkKey));
  const deletionByNetwork = new Map(deletions.map((route) => [formatNetworkKey(route), route]));
  const networksWithTemporaryRoutes = new Set(
    filterRouteChanges(transient, 'create').map(formatParentNetworkKey),
  );
  const leftoversByNetwork = groupBy(
    deletions.filter(
      (route) =>
        findOwnerSite(route.before) !== null && !createdNetworks.has(formatNetworkKey(route)),
    ),
    formatParentNetworkKey,
  );

  const replacements = new Map<Change, RouteReplacement>();
  for (const creation of creations) {
    const key = formatNetworkKey(creation);
    const deletion = deletionByNetwork.get(key) ?? null;
    const leftovers = leftoversByNetwork.get(key) ?? [];
    // With no route to delete, this is a replacement only if an interrupted run already deleted it. Such a run leaves both temporary
    // routes.
    if (deletion === null && leftovers.length < 2) continue;

    const kind = deletion === null ? 'finish' : classifyReplacement(deletion, creation);
    const usesTemporaryRoutes = leftovers.length > 0 || networksWithTemporaryRoutes.has(key);
    replacements.set(creation, { kind, deletion, leftovers, usesTemporaryRoutes });
  }
  return replacements;
}

function classifyReplacement(
  deletion: DeviceChange,
  creation: DeviceChange,
): RouteReplacement['kind'] {
  const oldOwner = findOwnerSite(deletion.before);
  const newOwner = findOwnerSite(creation.after);
  if (oldOwner === null && newOwner !== null) return 'adopt';
  if (oldOwner !== null && newOwner === null) return 'restore';
  if (oldOwner !== newOwner || getObjectName(deletion.object) !== getObjectName(creation.object)) {
    return 'rename';
  }
  return deletion.object === creation.object ? 'replace' : 'move';
}

function filterRouteChanges(changes: readonly Change[], action: Change['action']): DeviceChange[] {
  return changes
    .filter((change) => isDeviceChange(change, 'route'))
    .filter((change) => change.action === action);
}

/** Returns the site name that flannel-bigip wrote into a route's description, or null if the description has none. */
function findOwnerSite(route: Attributes | null): string | null {
  const description = route?.['description'];
  return typeof description === 'string' ? parseOwnerTag(description) : null;
}

function getDestination({ before, after, object }: DeviceChange): string {
  return String((after ?? before)?.['network'] ?? object);
}

/** Returns a map key for a route's destination. It includes the BIG-IP's name, because each unit of an HA pair has its own routes. */
function formatNetworkKey(route: DeviceChange): string {
  return `${route.place} ${getDestination(route)}`;
}

/** Returns the map key of the network that a temporary route is one half of, such as the /24 for a /25. It is empty for a default route. */
function formatParentNetworkKey(route: DeviceChange): string {
  const destination = getDestination(route);
  const subnet = parseBigipSubnet(destination);
  if (subnet === null || subnet.length === 0) return '';
  const parent = clearHostBits({ ...subnet, length: subnet.length - 1 });
  return `${route.place} ${formatRouteNetwork(parent, parseRouteDomain(destination))}`;
}
