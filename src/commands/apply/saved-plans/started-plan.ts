// Decides whether a partly applied saved plan can be resumed. Its remaining changes may differ from a new plan for harmless
// reasons, so only conflicting objects that another user has created on a BIG-IP prevent that.

import { matchesExpectedState } from '../../../core/model/bigip/change-state.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { RESOURCE_KINDS } from '../../../core/model/bigip/kinds.ts';
import { type Change, type DeviceChange, filterDeviceChanges } from '../../../core/model/change.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { simulateChanges } from '../../../core/plan/bigip/simulate.ts';
import {
  createNewPlanDiffersError,
  createStalePlanError,
} from '../../../engine/saved-plans/errors.ts';
import { createDeviceLookup } from './object-states.ts';

/**
 * @param remaining the changes of the saved plan that are not done
 * @param current the changes of a new plan
 * @throws CliError (exit 1) if a BIG-IP would reject a remaining route, or if a new plan would not
 *   result in the same route, ARP entry or FDB record
 */
export function requireNoConflictingBigipObjects(
  remaining: readonly Change[],
  current: readonly Change[],
  observed: ObservedState,
): void {
  for (const name of observed.bigips.keys()) {
    const device = getObservedDevice(observed, name);
    if (device === null) continue;
    const savedChanges = filterDeviceChanges(remaining, name);

    const route = findConflictingRoute(savedChanges, device);
    if (route) {
      throw createStalePlanError(
        `${name} now has another route to ${route.network} (${route.path})`,
      );
    }

    const paths = listOutdatedPlannedObjects(
      savedChanges,
      filterDeviceChanges(current, name),
      device,
    );
    if (paths.length > 0)
      throw createNewPlanDiffersError(paths.map((path) => `${path} on ${name}`));
  }
}

/**
 * Finds an existing route that has the same destination as a planned one, and that the plan does not delete. A BIG-IP allows only
 * one route for each destination.
 */
function findConflictingRoute(changes: readonly DeviceChange[], { routes }: DeviceState) {
  const filterRouteChanges = (action: DeviceChange['action']) =>
    changes.filter((change) => change.target === 'route' && change.action === action);
  const newNetworks = new Set(filterRouteChanges('create').map(({ after }) => after?.['network']));
  const deletedPaths = new Set(filterRouteChanges('delete').map(({ object }) => object));
  return routes.find(({ network, path }) => newNetworks.has(network) && !deletedPaths.has(path));
}

/**
 * Lists the routes, ARP entries and FDB records that the saved plan would leave on a BIG-IP, but a new plan would not. For
 * example, the saved plan adds routes to override a CIS route that has since been replaced.
 */
function listOutdatedPlannedObjects(
  savedChanges: readonly DeviceChange[],
  currentChanges: readonly DeviceChange[],
  device: DeviceState,
): string[] {
  const findSavedResult = createDeviceLookup(simulateChanges(device, savedChanges));
  const findCurrentResult = createDeviceLookup(simulateChanges(device, currentChanges));
  const outdatedChanges = savedChanges.filter((change) => {
    const result = RESOURCE_KINDS[change.target].followsNodes ? findSavedResult(change) : null;
    return result !== null && !matchesExpectedState(result, findCurrentResult(change));
  });
  return [...new Set(outdatedChanges.map(({ object }) => object))];
}
