// While a route is recreated, two temporary more-specific routes carry its traffic, and they are deleted once the new route exists.
// Each deletion is safe only while the replacement exists. The engine checks that first, because a BIG-IP that reloads its saved
// configuration loses unsaved routes without notice.

import { applyAttributes } from '../../../model/bigip/attributes.ts';
import { getParentFolder } from '../../../model/bigip/full-paths.ts';
import { LOCAL_FOLDER } from '../../../model/bigip/objects.ts';
import { type Change, isDeviceChange } from '../../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import { findEnclosingNetwork } from '../../../traffic/route-subnets.ts';
import { type DeviceRoute, splitNetworkInHalf } from './route-steps.ts';

/** The routes that must exist on one BIG-IP before a route is deleted. */
export interface RouteCover {
  readonly bigip: string;
  readonly routes: readonly DeviceRoute[];
}

/** Tracks the routes that each BIG-IP should have while a plan is being written. */
export class ExpectedRoutes {
  readonly observed: ObservedState;
  readonly #routesByBigip = new Map<string, RouteIndex>();

  constructor(observed: ObservedState) {
    this.observed = observed;
  }

  /** Updates the expected routes after a change has been written. */
  record(change: Change): void {
    if (!isDeviceChange(change, 'route')) return;
    const { place, object: path, after } = change;
    const { byPath, byNetwork } = this.getIndex(place);
    const previous = byPath.get(path);
    if (previous) byNetwork.delete(previous.network);
    byPath.delete(path);
    if (after === null) return;

    const route = { ...applyAttributes(previous ?? {}, after), path } as DeviceRoute;
    byPath.set(path, route);
    byNetwork.set(route.network, route);
  }

  /** Lists the routes that will carry the traffic of the route that a change deletes. Returns none for any other change. */
  listReplacementRoutes(change: Change): RouteCover[] {
    if (!isDeviceChange(change, 'route') || change.action !== 'delete') return [];
    const { place, object: path, before, needs = [] } = change;
    const network = String(before?.['network']);
    const halves = splitNetworkInHalf(network);

    // ConfigSync may copy the deletion to the HA peer, which then needs its own temporary routes.
    const peers =
      getParentFolder(path) === LOCAL_FOLDER
        ? []
        : needs.filter((name) => this.observed.bigips.has(name));
    return [
      {
        bigip: place,
        routes: [
          ...this.findRoutes(place, halves),
          ...this.findParentRouteOfHalfSubnet(place, network),
        ],
      },
      ...peers.map((bigip) => ({ bigip, routes: this.findRoutes(bigip, halves) })),
    ].filter(({ routes }) => routes.length > 0);
  }

  private findRoutes(bigipName: string, networks: readonly string[]): DeviceRoute[] {
    return networks.flatMap((network) => this.getIndex(bigipName).byNetwork.get(network) ?? []);
  }

  /** Finds the route whose network has `network` as one half, such as the /24 route for a /25. */
  private findParentRouteOfHalfSubnet(bigipName: string, network: string): DeviceRoute[] {
    const parent = findEnclosingNetwork({ network }, this.getIndex(bigipName).byNetwork);
    const isHalf = parent !== null && splitNetworkInHalf(parent).includes(network);
    return isHalf ? this.findRoutes(bigipName, [parent]) : [];
  }

  private getIndex(bigipName: string): RouteIndex {
    return this.#routesByBigip.getOrInsertComputed(bigipName, () =>
      indexRoutes(this.observed, bigipName),
    );
  }
}

interface RouteIndex {
  readonly byPath: Map<string, DeviceRoute>;
  readonly byNetwork: Map<string, DeviceRoute>;
}

function indexRoutes(observed: ObservedState, bigipName: string): RouteIndex {
  const routes = getObservedDevice(observed, bigipName)?.routes ?? [];
  return {
    byPath: new Map(routes.map((route) => [route.path, route])),
    byNetwork: new Map(routes.map((route) => [route.network, route])),
  };
}
