// Turns the current and the desired routes into ordered steps. BIG-IP allows one route per network, so a route that changes its
// name or folder is deleted and created again. Two temporary more-specific routes carry its traffic in between.

import { dequal as isDeepEqual } from 'dequal';
import { clearHostBits, subnetRange } from '../../../../util/net/address.ts';
import { parseBigipSubnet, parseRouteDomain } from '../../../model/bigip/addresses.ts';
import {
  applyAttributes,
  hasNextHop,
  isNextHopAttribute,
  isSameAttributeValue,
} from '../../../model/bigip/attributes.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { getParentFolder } from '../../../model/bigip/full-paths.ts';
import {
  LOCAL_FOLDER,
  LOCAL_TRAFFIC_GROUP,
  type Named,
  type StaticRoute,
} from '../../../model/bigip/objects.ts';
import type { Site } from '../../../site/site.ts';
import {
  buildOwnedObjectName,
  formatOwnerTag,
  formatRouteNetwork,
  isRouteTaggedFor,
} from '../../../traffic/site-objects.ts';
import {
  buildCreateStep,
  buildDeleteSteps,
  buildDeviceStep,
  type DeviceStep,
  getObjectAttributes,
} from '../step.ts';

export type DeviceRoute = Named<StaticRoute>;

export interface DesiredRoute extends DeviceRoute {
  readonly gateway: string;
}

/** The site's routes for one network. */
export interface NetworkRoutes {
  /** The route to exactly this network. There is at most one. */
  readonly whole: readonly DeviceRoute[];
  /** The routes to parts of this network, such as the two /25s of a /24. */
  readonly parts: readonly DeviceRoute[];
}

export interface RouteOptions {
  readonly site: Pick<Site, 'name' | 'cni'>;
  /** The folder for temporary routes, which ConfigSync must not copy. */
  readonly folder: string;
  /** True if routes may move to another folder, which requires that this run writes to every unit of the HA pair. */
  readonly canMoveRoutes: boolean;
  /** True if this BIG-IP gets its routes from its HA peer through ConfigSync. */
  readonly receivesRoutesBySync: boolean;
  /** The networks of routes that do not belong to the site. No temporary route is created for these networks. */
  readonly foreignNetworks: ReadonlySet<string>;
}

type TemporaryRouteOptions = Pick<RouteOptions, 'site' | 'folder' | 'foreignNetworks'>;

/**
 * Chooses the routes that a pod subnet has after this run. BIG-IP allows one route per network across all folders. If an existing
 * route cannot be replaced, two more-specific routes override it instead.
 *
 * @param hasForeignRoute true if a route that does not belong to the site remains for this network
 */
export function chooseNetworkRoutes(
  desired: DesiredRoute,
  current: NetworkRoutes,
  hasForeignRoute: boolean,
  options: RouteOptions,
): NetworkRoutes {
  const { canMoveRoutes, receivesRoutesBySync } = options;
  const [existing] = current.whole;
  const hasOwnerTag = existing?.description === desired.description;
  const isInPlace = hasOwnerTag && getParentFolder(existing.path) === getParentFolder(desired.path);
  // Unless this run also updates the HA peer, the existing route is not replaced. ConfigSync could copy the change to the peer,
  // which may still need the old route.
  const mustStay = !isInPlace && !canMoveRoutes && current.whole.length + current.parts.length > 0;

  if (mustStay && current.parts.length === 0 && existing?.gateway === desired.gateway)
    return current;
  if (hasForeignRoute || mustStay)
    return { ...current, parts: buildTemporaryRoutes(desired, current.parts, options) };
  if (!receivesRoutesBySync) {
    if (!isInPlace) return { whole: [desired], parts: [] };
    const { gateway } = desired;
    const route = existing.gateway === gateway ? existing : applyAttributes(existing, { gateway });
    return { whole: [route], parts: [] };
  }

  if (isInPlace) return { ...current, parts: [] };
  if (existing === undefined) return current;
  return { whole: [], parts: buildTemporaryRoutes(desired, current.parts, options) };
}

/**
 * Plans the steps from the current routes (`now`) to the resulting routes (`next`) of each network,
 * in an order that does not interrupt traffic. While a route is recreated, two temporary
 * more-specific routes carry its traffic. They copy the attributes of `wanted`.
 */
export function planRouteSteps(
  networks: readonly { wanted: DeviceRoute; now: NetworkRoutes; next: NetworkRoutes }[],
  options: TemporaryRouteOptions,
): DeviceStep[] {
  const isRecreated = ({ whole: [current] }: NetworkRoutes, { whole: [desired] }: NetworkRoutes) =>
    current !== undefined && desired !== undefined && mustRecreateRoute(current, desired);

  const changingNetworks = networks.filter(({ now, next }) => !isDeepEqual(now, next));
  const mainSteps = changingNetworks.flatMap(({ now: current, next: desired }) =>
    isRecreated(current, desired)
      ? [...diffRoutes(current.whole, []), ...diffRoutes([], desired.whole)]
      : diffRoutes(current.whole, desired.whole),
  );
  const temporarySteps = changingNetworks.flatMap(
    ({ wanted: template, now: current, next: desired }) => {
      const newParts = desired.parts.filter(({ path }) =>
        current.parts.every((part) => part.path !== path),
      );
      const interimParts = isRecreated(current, desired)
        ? buildTemporaryRoutes(template, [...current.parts, ...newParts], options)
        : desired.parts;
      return [
        ...diffRoutes(current.parts, interimParts),
        ...diffRoutes(interimParts, desired.parts),
      ];
    },
  );

  return [
    ...temporarySteps.filter(({ action }) => action !== 'delete'),
    ...mainSteps.filter(({ action }) => action === 'delete'),
    ...mainSteps.filter(({ action }) => action === 'update'),
    ...mainSteps.filter(({ action }) => action === 'create'),
    ...temporarySteps.filter(({ action }) => action === 'delete'),
  ];
}

/**
 * Returns whether a route must be deleted and created again. An update cannot change a route's name or folder. It cannot unset an
 * attribute either, except by replacing the next hop.
 */
export function mustRecreateRoute(current: DeviceRoute, desired: DeviceRoute): boolean {
  const desiredValues = getObjectAttributes(desired);
  const isReplaced = (name: string) => isNextHopAttribute(name) && hasNextHop(desiredValues);
  const losesAttribute = Object.entries(getObjectAttributes(current)).some(
    ([name, value]) =>
      value !== null && (desiredValues[name] ?? null) === null && !isReplaced(name),
  );
  return current.path !== desired.path || losesAttribute;
}

function diffRoutes(
  current: readonly DeviceRoute[],
  desired: readonly DeviceRoute[],
): DeviceStep[] {
  const currentByPath = new Map(current.map((route) => [route.path, route]));
  const upserts = desired.flatMap((route) => {
    const existing = currentByPath.get(route.path);
    return existing === undefined
      ? [buildCreateStep('route', route)]
      : planRouteUpdate(existing, route);
  });

  const desiredPaths = new Set(desired.map(({ path }) => path));
  const obsoleteRoutes = current.filter(({ path }) => !desiredPaths.has(path));
  return [...upserts, ...buildDeleteSteps('route', obsoleteRoutes)];
}

function planRouteUpdate(current: DeviceRoute, desired: DeviceRoute): DeviceStep[] {
  const currentValues = getObjectAttributes(current);
  const changed = Object.entries(getObjectAttributes(desired)).filter(
    ([name, value]) => !isSameAttributeValue(currentValues[name], value),
  );
  if (changed.length === 0) return [];

  // Setting a gateway clears the route's pool or blackhole setting. The step records all old attributes, so that a rollback can
  // restore them.
  const replaced = Object.entries(currentValues).filter(
    ([name, value]) =>
      (name !== 'network' && value !== null) ||
      changed.some(([changedName]) => changedName === name),
  );
  const { gateway, description } = current;
  const oldValues = { gateway, description, ...Object.fromEntries(replaced) };
  return [buildDeviceStep('route', desired.path, oldValues, Object.fromEntries(changed))];
}

/**
 * Builds the two more-specific routes that override `template`, such as two /25s for a /24. Those that already exist get the
 * gateway of `template`. A host route cannot be split, so no routes are added for it.
 */
function buildTemporaryRoutes(
  template: DeviceRoute,
  existingParts: readonly DeviceRoute[],
  { site, folder, foreignNetworks }: TemporaryRouteOptions,
): DeviceRoute[] {
  const missingNetworks = splitNetworkInHalf(template.network).filter(
    (network) =>
      !foreignNetworks.has(network) && !existingParts.some((part) => part.network === network),
  );
  return [
    // A temporary route that was created under the site's former name keeps its own name, and gets the new site name in its
    // description.
    ...existingParts.map((part) =>
      applyAttributes(part, {
        gateway: template.gateway,
        description: isRouteTaggedFor(part, site.name) ? part.description : formatOwnerTag(site),
      }),
    ),
    ...missingNetworks.map((network) => ({
      ...template,
      network,
      path: `${folder}/${buildOwnedObjectName(site, network)}`,
    })),
  ];
}

/** Splits a network into the two more-specific networks that cover it, such as two /25s for a /24. Returns none for a single address. */
export function splitNetworkInHalf(network: string): string[] {
  const subnet = parseBigipSubnet(network);
  if (subnet === null || subnet.length === (subnet.family === 4 ? 32 : 128)) return [];
  const length = subnet.length + 1;
  return [subnet.base, subnetRange(subnet).last].map((base) =>
    formatRouteNetwork(clearHostBits({ ...subnet, base, length }), parseRouteDomain(network)),
  );
}

/** Plans the creation of the folder that ConfigSync does not copy, if it is missing and one of the steps creates an object in it. */
export function planLocalFolderSteps(
  steps: readonly DeviceStep[],
  { folders, routes }: DeviceState,
): DeviceStep[] {
  const isInLocalFolder = ({ path }: Named<object>) => `${path}/`.startsWith(`${LOCAL_FOLDER}/`);
  // Pasted tmsh output may list the routes in the folder without the folder itself.
  const exists = [...folders, ...routes].some(isInLocalFolder);
  const isNeeded = steps.some((step) => step.action === 'create' && isInLocalFolder(step));
  if (exists || !isNeeded) return [];

  const attributes = { deviceGroup: 'none', trafficGroup: LOCAL_TRAFFIC_GROUP };
  return [buildDeviceStep('folder', LOCAL_FOLDER, null, attributes)];
}
