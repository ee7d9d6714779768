// Routes are not rolled back by reversing each write. The backup gives the desired routes of each network, and they are compared
// with the current routes, as in `apply`. An interrupted rollback therefore continues where it stopped.

import { hasNextHop, matchesAttributes } from '../../../model/bigip/attributes.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { getObjectName, getParentFolder } from '../../../model/bigip/full-paths.ts';
import { isCisRoute, LOCAL_FOLDER } from '../../../model/bigip/objects.ts';
import { findEnclosingNetwork } from '../../../traffic/route-subnets.ts';
import { findRouteSite, formatOwnerTag, isRouteTaggedFor } from '../../../traffic/site-objects.ts';
import {
  type DeviceRoute,
  mustRecreateRoute,
  type NetworkRoutes,
  planLocalFolderSteps,
  planRouteSteps,
} from '../../bigip/routes/route-steps.ts';
import { indexByNetwork } from '../../bigip/routes/routes.ts';
import { type DeviceStep, getObjectAttributes } from '../../bigip/step.ts';
import type { DevicePlanInput } from '../../options.ts';
import { listRecordedRoutes, listRoutesBefore, type NetworkHistory } from './route-history.ts';

/** The reason why `restore` cannot return the routes of a network to the state in the backup. */
export type RollbackObstacle =
  /** The route was changed after the backup. */
  | 'changed'
  /** The node's IP has changed since the backup, so the route is restored with the new IP as its gateway. */
  | 'node-moved'
  /** The backup does not record the pool or blackhole setting of the original route. */
  | 'no-next-hop'
  /** ConfigSync could copy the change to a unit that is not rolled back with this one. */
  | 'peer';

/** The current and the desired routes of one network. */
export interface NetworkRollback {
  readonly history: NetworkHistory;
  readonly current: NetworkRoutes;
  readonly desired: NetworkRoutes;
  readonly obstacle?: RollbackObstacle;
}

type RollbackInput = Pick<DevicePlanInput, 'bigip' | 'site' | 'device'>;

/**
 * Determines, for each network in a backup, the current routes and the routes that the rollback should restore.
 *
 * @param position the index of the earliest write that is rolled back
 */
export function planNetworkRollbacks(
  histories: readonly NetworkHistory[],
  { site, device }: RollbackInput,
  position = 0,
): NetworkRollback[] {
  const routes = indexByNetwork(device.routes);
  const networks = new Set(routes.keys());
  const ownerTag = formatOwnerTag(site);
  // The backup of a run that only deleted leftover temporary routes makes those look like original routes. They are not restored
  // if the site has an enclosing route with the same gateway.
  const isCovered = (route: DeviceRoute) => {
    if (routes.has(route.network) || !isRouteTaggedFor(route, site.name)) return false;
    const wider = routes.get(findEnclosingNetwork(route, networks) ?? '');
    return (
      wider !== undefined && isRouteTaggedFor(wider, site.name) && wider.gateway === route.gateway
    );
  };

  return histories.map((recordedHistory) => {
    const currentRoutes = findCurrentRoutes(recordedHistory, routes, site.name);
    const history = applyCurrentNote(recordedHistory, currentRoutes, site.name);
    const original = listRoutesBefore(history.writes, position).find((route) => !isCovered(route));
    const originalParts = listRoutesBefore(history.temporaryWrites, position);
    return {
      history,
      current: currentRoutes,
      ...chooseDesiredRoutes(history, currentRoutes, original, originalParts, ownerTag),
    };
  });
}

/** Gives the recorded versions of the site's route its current note, so that a note neither prevents a rollback nor is undone by one. */
function applyCurrentNote(
  history: NetworkHistory,
  { whole: [current] }: NetworkRoutes,
  siteName: string,
): NetworkHistory {
  if (current === undefined || !isRouteTaggedFor(current, siteName)) return history;

  const applyNote = (version: DeviceRoute) => {
    const hasSameName = getObjectName(version.path) === getObjectName(current.path);
    return hasSameName && isRouteTaggedFor(version, siteName)
      ? { ...version, description: current.description }
      : version;
  };
  const writes = history.writes.map(({ before, after, ...write }) => ({
    ...write,
    before: before && applyNote(before),
    after: after && applyNote(after),
  }));
  return { ...history, writes };
}

function findCurrentRoutes(
  { network, temporaryNetworks, temporaryWrites }: NetworkHistory,
  routes: ReadonlyMap<string, DeviceRoute>,
  siteName: string,
): NetworkRoutes {
  const recordedTags = listRecordedRoutes(temporaryWrites).map((route) => route.description);
  const whole = routes.get(network);
  const parts = temporaryNetworks
    .flatMap((half) => routes.get(half) ?? [])
    .filter((part) => isRouteTaggedFor(part, siteName) || recordedTags.includes(part.description));
  return { whole: whole ? [whole] : [], parts };
}

function chooseDesiredRoutes(
  history: NetworkHistory,
  currentRoutes: NetworkRoutes,
  original: DeviceRoute | undefined,
  originalParts: readonly DeviceRoute[],
  ownerTag: string,
): Pick<NetworkRollback, 'desired' | 'obstacle'> {
  const [current] = currentRoutes.whole;
  const recorded = listRecordedRoutes([...history.writes, ...history.temporaryWrites]);
  const hasNewGateway = (route: DeviceRoute) =>
    recorded.every(({ gateway }) => gateway !== route.gateway);

  const isRestored =
    original && current?.path === original.path && matchesRecordedRoute(current, original);
  // If the route has an MTU that the backup does not record, the route was changed after the backup. Backups of release 0.4
  // record no MTU at all, so the check is skipped for a route that is already restored.
  const hasNewMtu =
    !isRestored && current?.mtu !== undefined && recorded.every(({ mtu }) => mtu !== current.mtu);

  if (current && (hasNewMtu || !isRouteStateRecordedInBackup(current, history, ownerTag))) {
    // The route was changed after the backup, so it is kept. Temporary routes would override it and are deleted, except for those
    // that override a CIS route on purpose or point at the node's new IP.
    const parts = currentRoutes.parts.filter(
      (part) => part.gateway !== current.gateway && (hasNewGateway(part) || isCisRoute(current)),
    );
    return { desired: { whole: currentRoutes.whole, parts }, obstacle: 'changed' };
  }

  const movedPart = currentRoutes.parts.find(hasNewGateway);
  if (movedPart) {
    // The node's IP has changed since the backup. The original route gets the new IP, because the node would otherwise become unreachable.
    const route = isRestored ? current : original;
    if (!route?.gateway) return { desired: currentRoutes, obstacle: 'changed' };
    const whole = [{ ...route, gateway: movedPart.gateway }];
    return { desired: { whole, parts: [] }, obstacle: 'node-moved' };
  }

  if (original && !isRestored && !hasNextHop(getObjectAttributes(original))) {
    return { desired: currentRoutes, obstacle: 'no-next-hop' };
  }

  const whole = isRestored ? currentRoutes.whole : [original ?? []].flat();
  const parts = originalParts
    .filter((part) => mustRestoreMoreSpecificRoute(part, original))
    .map((part) => {
      const existing = currentRoutes.parts.find(({ network }) => network === part.network);
      return { ...part, path: existing?.path ?? part.path };
    });
  return { desired: { whole, parts } };
}

/**
 * Returns whether a more-specific route in a backup must be restored. That is the case if there was no route to the whole
 * network, or if the site's route to the whole network had a different gateway.
 */
function mustRestoreMoreSpecificRoute(part: DeviceRoute, whole: DeviceRoute | undefined): boolean {
  if (whole === undefined) return true;
  return findRouteSite(whole) === findRouteSite(part) && whole.gateway !== part.gateway;
}

/** Returns whether a route is in a state that the backup records, which means that no other client or later run has changed it. */
function isRouteStateRecordedInBackup(
  route: DeviceRoute,
  { writes }: NetworkHistory,
  ownerTag: string,
): boolean {
  const isRecordedVersion = listRecordedRoutes(writes).some(
    (version) => version.path === route.path && matchesRecordedRoute(route, version),
  );
  // Backups of release 0.3 and earlier do not record what was written, so the route is matched by its path, or by site and
  // gateway.
  const isUnrecordedResult = writes.some(
    ({ path, before, after }) =>
      after === undefined &&
      (path === route.path ||
        (route.description === ownerTag && route.gateway === before?.gateway)),
  );
  return isRecordedVersion || isUnrecordedResult;
}

/** Compares a route with its version in a backup, but only in the recorded attributes, because older backups lack some. */
function matchesRecordedRoute(route: DeviceRoute, recorded: DeviceRoute): boolean {
  return matchesAttributes(getObjectAttributes(recorded), getObjectAttributes(route));
}

/** Another unit of the device group that is rolled back in the same run. */
export interface PeerRollback {
  readonly device: DeviceState;
  readonly rollbacks: readonly NetworkRollback[];
}

/**
 * Cancels the rollback of routes that would move into or out of a folder that ConfigSync copies,
 * unless the HA peers end up with the same routes. Otherwise, the next ConfigSync would fail or
 * delete routes.
 *
 * @param peers null if a unit of the device group is not rolled back in this run
 */
export function cancelRollbacksThatBreakConfigSync(
  rollbacks: readonly NetworkRollback[],
  peers: readonly PeerRollback[] | null,
): NetworkRollback[] {
  const peerStates = peers?.map((peer) => ({
    routes: indexByNetwork(peer.device.routes),
    rollbacks: new Map(peer.rollbacks.map((rollback) => [rollback.history.network, rollback])),
  }));
  return rollbacks.map((rollback) => {
    if (!recreatesRouteInSyncedFolder(rollback)) return rollback;
    const { network } = rollback.history;
    const allPeersFollow = peerStates?.every((peer) =>
      willPeerHaveSameRoute(rollback, peer.rollbacks.get(network), peer.routes.get(network)),
    );
    if (allPeersFollow) return rollback;
    const peerPaths = peerStates?.map((peer) => peer.routes.get(network)?.path) ?? [];
    return {
      ...rollback,
      desired: chooseRoutesWhenPeerBlocksRollback(rollback, peerPaths),
      obstacle: 'peer',
    };
  });
}

/**
 * Chooses a network's routes when they cannot be rolled back without the HA peer. They normally stay as they are. If a move to
 * the unsynchronized folder finished on the peer but was interrupted on this unit, it is finished here too.
 */
function chooseRoutesWhenPeerBlocksRollback(
  { history, current: currentRoutes }: NetworkRollback,
  peerPaths: readonly (string | undefined)[],
): NetworkRoutes {
  const [part] = currentRoutes.parts;
  const written = history.writes.findLast(({ after }) => after && peerPaths.includes(after.path));
  const completed = part && written?.after && { ...written.after, gateway: part.gateway };
  const whole = currentRoutes.whole[0] ?? completed;
  if (!whole || getParentFolder(whole.path) !== LOCAL_FOLDER) return currentRoutes;
  return {
    whole: [whole],
    parts: currentRoutes.parts.filter(({ gateway }) => gateway !== whole.gateway),
  };
}

function recreatesRouteInSyncedFolder(rollback: NetworkRollback): boolean {
  const { history } = rollback;
  const [current] = rollback.current.whole;
  const [desired] = rollback.desired.whole;
  if (desired === undefined || (current && !mustRecreateRoute(current, desired))) return false;
  // If the route is missing, a run was interrupted while moving it to another folder. The HA peer may still have the old route.
  const replaced = current ?? history.writes.find(({ path }) => path !== desired.path);
  return (
    replaced !== undefined &&
    [replaced, desired].some(({ path }) => getParentFolder(path) !== LOCAL_FOLDER)
  );
}

function willPeerHaveSameRoute(
  rollback: NetworkRollback,
  peerRollback: NetworkRollback | undefined,
  peerRoute: DeviceRoute | undefined,
): boolean {
  if (peerRollback && !peerRollback.obstacle && !rollback.obstacle) return true;
  const [desired] = rollback.desired.whole;
  const peerResult = peerRollback ? peerRollback.desired.whole[0] : peerRoute;
  if (peerResult === undefined) return true;
  return peerResult.path === desired?.path && peerResult.gateway === desired.gateway;
}

/** Plans the steps from the current to the desired routes, in an order that does not interrupt traffic. */
export function planRouteRollbackSteps(
  rollbacks: readonly NetworkRollback[],
  { bigip, site, device }: RollbackInput,
): DeviceStep[] {
  const networks = rollbacks.flatMap(({ current, desired }) => {
    const candidates = [...desired.whole, ...current.whole, ...desired.parts, ...current.parts];
    const template = candidates.find(({ gateway }) => gateway !== null) ?? candidates[0];
    if (template === undefined) return [];
    // Temporary routes get the site's name in their description, so that a later `apply` or `restore` recognizes any that are left
    // over.
    return [
      { wanted: { ...template, description: formatOwnerTag(site) }, now: current, next: desired },
    ];
  });
  const folder = device.peers.length > 0 ? LOCAL_FOLDER : `/${bigip.names.partition ?? 'Common'}`;
  const foreignNetworks = new Set(device.routes.map(({ network }) => network));

  const steps = planRouteSteps(networks, { site, folder, foreignNetworks });
  return [...planLocalFolderSteps(steps, device), ...steps];
}
