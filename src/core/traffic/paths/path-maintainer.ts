import {
  type DeviceState,
  isCisArpEntry,
  listRoutingProtocols,
} from '../../model/bigip/device-state.ts';
import { isCisRoute, type Named, type StaticRoute } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import type { Reachability } from '../routing/reachability.ts';
import { parseOwnerTag } from '../site-objects.ts';

/** Who maintains a path. `unknown` means that monitors or pings reach the destination, although no route explains how. */
export type PathMaintainer = 'flannel-bigip' | 'cis' | 'dynamic-routing' | 'manual' | 'unknown';

/** Creates a function that tells who maintains the path to a pod subnet. It returns null if the path is missing and leaves no trace. */
export function createMaintainerLookup(
  bigip: BigIp,
  device: DeviceState,
): (trace: Reachability, isMissing: boolean) => PathMaintainer | null {
  const routeByPath = new Map(device.routes.map((route) => [route.path, route]));
  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];
  const maintainerWithoutRoute = protocols.length > 0 ? 'dynamic-routing' : 'unknown';
  const hasCisArpEntries = device.arp.some(isCisArpEntry);

  return ({ viaObjects: [firstObject = ''], routingProtocols, usesTunnel }, isMissing) => {
    const route = routeByPath.get(firstObject);
    if (routingProtocols) return 'dynamic-routing';
    if (route?.gateway) return identifyRouteMaintainer(route);
    if (usesTunnel && hasCisArpEntries) return 'cis';
    if (isMissing) return null;
    return route || usesTunnel ? 'manual' : maintainerWithoutRoute;
  };
}

function identifyRouteMaintainer(route: Named<StaticRoute>): PathMaintainer {
  if (parseOwnerTag(route.description) !== null) return 'flannel-bigip';
  return isCisRoute(route) ? 'cis' : 'manual';
}
