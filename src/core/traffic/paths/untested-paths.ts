// A subnet without a route of its own may still be reachable through a router, a routing protocol or another CNI plugin's tunnel. The
// configuration cannot show that, so such a path is neither working nor broken until a monitor or a ping tests it.

import { isDefaultRoute, parseBigipSubnet } from '../../model/bigip/addresses.ts';
import { listRoutingProtocols } from '../../model/bigip/device-state.ts';
import type { StaticRoute } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { isMarkedDown } from '../member-state.ts';
import type { Traffic } from '../traffic.ts';
import type { SubnetPath } from './paths.ts';

export type UntestedCarrier =
  | { readonly kind: 'tunnel'; readonly path: string }
  | { readonly kind: 'route'; readonly network: string }
  | { readonly kind: 'protocol'; readonly protocols: readonly string[] };

/** Creates a function that returns what may carry a missing path. It returns null if nothing can, or if the path has been tested. */
export function createUntestedCarrierLookup(
  traffic: Traffic,
): (path: SubnetPath) => UntestedCarrier | null {
  const { bigip, device } = traffic;
  const routeByPath = new Map(device.routes.map((route) => [route.path, route]));
  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];
  const isTested = ({ node, members }: SubnetPath) => {
    const { proof = null, unansweredPing = null } = traffic.nodes.get(node)?.evidence ?? {};
    return members.some(isMarkedDown) || proof !== null || unansweredPing !== null;
  };

  return (path) => {
    const { viaObjects, missing, usesTunnel } = path;
    if (isTested(path) || usesTunnel || missing?.target !== 'route') return null;

    const tunnel = findCniTunnel([path], traffic);
    if (tunnel) return { kind: 'tunnel', path: tunnel };

    const route = routeByPath.get(viaObjects[0] ?? '');
    if (route && !isDefaultRoute(route.network))
      return isWiderRouteViaRouter(route, path) ? { kind: 'route', network: route.network } : null;
    return protocols.length > 0 ? { kind: 'protocol', protocols } : null;
  };
}

function isWiderRouteViaRouter(
  { network, gateway }: StaticRoute,
  { subnet, missing }: SubnetPath,
): boolean {
  const isWider = (parseBigipSubnet(network)?.length ?? subnet.length) < subnet.length;
  return isWider && gateway !== null && missing?.reason !== 'via-other-node';
}

/**
 * Returns the full name of the CNI plugin's own tunnel, if all the paths enter it. Examples are Cilium's VTEP integration and
 * OVN-Kubernetes' hybrid overlay. Returns null in VXLAN mode, where any tunnel but flannel's is a misconfiguration.
 */
export function findCniTunnel(
  paths: readonly SubnetPath[],
  { bigip, device }: Traffic,
): string | null {
  const { routes, selfIps, otherTunnels } = device;
  if (bigip.mode !== 'static-routes' || otherTunnels.length === 0) return null;
  const findInterface = ({ viaObjects: [firstObject] }: SubnetPath) =>
    routes.find(({ path }) => path === firstObject)?.interface ??
    selfIps.find(({ path }) => path === firstObject)?.vlan;

  // Each lookup scans all routes, so the first path that does not enter the tunnel ends the search.
  const firstInterface = paths[0] && findInterface(paths[0]);
  const tunnel = otherTunnels.find(({ path }) => path === firstInterface);
  return tunnel && paths.every((path) => findInterface(path) === tunnel.path) ? tunnel.path : null;
}

/** Lists the nodes, except NotReady ones and idle leases, that have a pod subnet to which nothing takes the BIG-IP's packets. */
export function listNodesWithoutPath(traffic: Traffic): string[] {
  const findUntestedCarrier = createUntestedCarrierLookup(traffic);
  const missingPaths = traffic.paths.filter(
    (path) =>
      path.cause === 'no-path' &&
      path.isNodeReady !== false &&
      !path.isIdleLease &&
      findUntestedCarrier(path) === null,
  );
  return [...new Set(missingPaths.map(({ node }) => node))];
}
