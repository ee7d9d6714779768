// Selects the kinds of change that `watch` may make: those that restore the BIG-IP's lease or Node, routes, ARP entries and FDB
// records. All others are left to `apply`. The gate then withholds any selected change that has a risk.

import { groupBy } from '../../../util/group-by.ts';
import { stripRouteDomain } from '../../model/bigip/addresses.ts';
import type { Attributes } from '../../model/bigip/attributes.ts';
import { RESOURCE_KINDS } from '../../model/bigip/kinds.ts';
import type { Named, StaticRoute } from '../../model/bigip/objects.ts';
import { type Change, isDeviceChange } from '../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findEnclosingNetwork } from '../../traffic/route-subnets.ts';
import { findRouteSite } from '../../traffic/site-objects.ts';
import { findArpAndFdbDeletionsOfRoutes } from '../bigip/vxlan/route-entry-deletions.ts';
import type { UnattendedApproval } from './approval.ts';

/** Returns the changes that `watch` is responsible for, in their original order. */
export function selectUnattendedChanges(
  changes: readonly Change[],
  observed: ObservedState,
  { subnetsToPrune }: UnattendedApproval,
): Change[] {
  const selected = [...groupBy(changes, ({ place }) => place)].flatMap(([name, ownChanges]) => {
    if (needsNewTunnel(ownChanges)) return [];
    if (subnetsToPrune) return selectPruningChanges(ownChanges, subnetsToPrune);
    return selectRestoringChanges(ownChanges, getObservedDevice(observed, name)?.routes ?? []);
  });
  const selectedChanges = new Set(selected);
  return changes.filter((change) => selectedChanges.has(change));
}

/** Returns whether the changes create a tunnel or its self IP. Until both exist, a BIG-IP rejects routes through the tunnel. */
export function needsNewTunnel(changes: readonly Change[]): boolean {
  return changes.some(
    (change) =>
      change.action === 'create' &&
      (isDeviceChange(change, 'tunnel') || isDeviceChange(change, 'self-ip')),
  );
}

function isAllowedUnattendedKind(change: Change): boolean {
  switch (change.kind) {
    case 'lease': {
      const { about, value, configRevision, awaits } = change;
      return about !== null && value !== null && configRevision !== null && awaits === undefined;
    }
    case 'node':
      // `watch` recreates a BIG-IP's Node only if it knows the previous pod CIDR. Kubernetes would otherwise allocate a different
      // one.
      return (
        (change.action === 'update' || (change.action === 'create' && change.podCIDR !== null)) &&
        change.awaits === undefined
      );
    case 'device':
      return RESOURCE_KINDS[change.target].followsNodes || change.target === 'saved-config';
    default:
      return false;
  }
}

/**
 * Selects the changes with which `watch` repairs drift. The route of a node that has left is not deleted, because running pods
 * may still need it. A more-specific route inside a node's subnet is deleted, because it would divert traffic.
 */
function selectRestoringChanges(
  changes: readonly Change[],
  currentRoutes: readonly Named<StaticRoute>[],
): Change[] {
  const routeDeletions = listRouteChanges(changes, 'delete');
  const retainedNetworks = findNetworksThatKeepTheirRoute(currentRoutes, routeDeletions, changes);
  const deferredDeletions = routeDeletions.filter(
    ({ before }) => findEnclosingNetwork(before as StaticRoute, retainedNetworks) === null,
  );
  const deferredChanges = new Set<Change>([
    ...deferredDeletions,
    ...findArpAndFdbDeletionsOfRoutes(deferredDeletions, changes),
  ]);
  // BIG-IP allows one route per network, so a route cannot be created while the deletion of its predecessor is deferred.
  const occupiedNetworks = new Set(deferredDeletions.map(({ before }) => getNetwork(before)));
  return changes.filter(
    (change) =>
      isAllowedUnattendedKind(change) &&
      !deferredChanges.has(change) &&
      !occupiedNetworks.has(getNetwork(change.after)),
  );
}

/** Selects the deletions of the routes to some subnets, and of the ARP entries and FDB records that no remaining route needs. */
function selectPruningChanges(changes: readonly Change[], subnets: ReadonlySet<string>): Change[] {
  const deletions = listRouteChanges(changes, 'delete');
  const candidates = deletions.filter(({ before }) =>
    subnets.has(stripRouteDomain(getNetwork(before))),
  );

  // A stale route that contains a new node's subnet may carry that node's traffic, so it stays until the node has its own route.
  const candidateNetworks = new Set(candidates.map(({ before }) => getNetwork(before)));
  const stillNeededNetworks = new Set(
    listRouteChanges(changes, 'create').map(({ after }) =>
      findEnclosingNetwork({ network: getNetwork(after) }, candidateNetworks),
    ),
  );
  const prunedRoutes = new Set<Change>(
    candidates.filter(({ before }) => !stillNeededNetworks.has(getNetwork(before))),
  );

  const remainingRoutes = deletions.filter((change) => !prunedRoutes.has(change));
  const prunedEntries = findArpAndFdbDeletionsOfRoutes([...prunedRoutes], changes);
  const remainingEntries = findArpAndFdbDeletionsOfRoutes(remainingRoutes, changes);
  return changes.filter(
    (change) =>
      prunedRoutes.has(change) || (prunedEntries.has(change) && !remainingEntries.has(change)),
  );
}

function listRouteChanges(changes: readonly Change[], action: Change['action']): Change[] {
  return changes.filter((change) => isDeviceChange(change, 'route') && change.action === action);
}

/** Returns the destinations of the site's routes that still exist after the changes, possibly in another folder. */
function findNetworksThatKeepTheirRoute(
  routes: readonly Named<StaticRoute>[],
  deletions: readonly Change[],
  changes: readonly Change[],
): ReadonlySet<string> {
  const writtenNetworks = new Set(changes.map(({ after }) => getNetwork(after)));
  const deletedNetworks = new Set(deletions.map(({ before }) => getNetwork(before)));
  const siteNames = new Set(
    deletions.map(({ object, before }) =>
      findRouteSite({ ...(before as StaticRoute), path: object }),
    ),
  );
  const ownedNetworks = routes
    .filter((route) => siteNames.has(findRouteSite(route)))
    .map(({ network }) => network);
  return new Set(
    ownedNetworks.filter(
      (network) => writtenNetworks.has(network) || !deletedNetworks.has(network),
    ),
  );
}

/** Returns the destination in the attributes of a route, or an empty string for any other value. */
function getNetwork(attributes: unknown): string {
  return String((attributes as Attributes | null)?.['network'] ?? '');
}
