// Finds out how a BIG-IP is connected to a cluster today. This can differ from the mode that `init` recommends for a new setup.

import { isNodeLease, type Lease, leasePublicIPs } from '../../../../core/flannel/lease.ts';
import { isVxlan, type NetworkConfig } from '../../../../core/flannel/network-config.ts';
import {
  listLeaseNodeAddresses,
  listLeaseNodeIps,
} from '../../../../core/leases/node-addresses.ts';
import { createLeaseLookupByAddress } from '../../../../core/leases/pod-placement.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import { getObjectName } from '../../../../core/model/bigip/full-paths.ts';
import type { Named, StaticRoute, Tunnel } from '../../../../core/model/bigip/objects.ts';
import { isMarkedUp } from '../../../../core/traffic/member-state.ts';
import { getResolver } from '../../../../core/traffic/routing/resolver.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { addressToString } from '../../../../util/net/address.ts';

export interface ExistingConnection {
  readonly mode: 'vxlan' | 'static-routes';
  /** The tunnel to the cluster. Absent in static-routes mode, or if flannel has a lease for a tunnel that no longer exists. */
  readonly tunnel?: Named<Tunnel>;
  /** The etcd lease, or the Kubernetes Node, that reserves a pod subnet for the BIG-IP. */
  readonly reservation?: Lease | undefined;
  /** The static routes to the cluster's pods, which go through the tunnel in VXLAN mode. */
  readonly routes: readonly Named<StaticRoute>[];
  /** The route domain in which the BIG-IP reaches the cluster. Undefined if no tunnel, route or pool member shows it. */
  readonly routeDomain: number | undefined;
}

/**
 * Determines from a BIG-IP's objects whether it reaches the cluster through a VXLAN tunnel or through static routes.
 *
 * @param leases the leases of the nodes, and the permanent leases of BIG-IPs
 * @param tunnelName the tunnel that the user has named, if any
 */
export function detectExistingConnection(
  device: DeviceState,
  leases: readonly Lease[],
  config: NetworkConfig,
  tunnelName?: string,
): ExistingConnection {
  const namedTunnel = listTunnels(device).find(({ path }) => getObjectName(path) === tunnelName);
  if (namedTunnel) return buildTunnelConnection(namedTunnel, device, leases);

  const nodeLeases = leases.filter(isNodeLease);
  const directRoutes = listPodRoutesViaNodes(device, nodeLeases);
  const routedConnection: ExistingConnection = {
    mode: 'static-routes',
    routes: directRoutes,
    routeDomain:
      findCommonestRouteDomain(directRoutes.map(({ network }) => network)) ??
      findRouteDomainOfMembers(device, nodeLeases),
  };
  // If every node has a static route, a leftover tunnel carries no traffic, because the routes are more specific than its
  // self IP's network.
  const routedGateways = new Set(directRoutes.map(({ gateway }) => gateway));
  const isFullyRouted = nodeLeases.length > 0 && routedGateways.size >= nodeLeases.length;
  if (!isVxlan(config) || isFullyRouted) return routedConnection;

  const tunnel = findClusterTunnel(device, leases, config);
  if (tunnel !== undefined) {
    const tunnelConnection = buildTunnelConnection(tunnel, device, leases);
    const isRoutedInOtherDomain =
      directRoutes.length > 0 && tunnelConnection.routeDomain !== routedConnection.routeDomain;
    // Prefer the routes if the tunnel has no lease and is in another route domain. Such a tunnel may serve another
    // cluster that uses the same CIDR.
    return isRoutedInOtherDomain && !tunnelConnection.reservation
      ? routedConnection
      : tunnelConnection;
  }

  const selfIps = device.selfIps.map(({ address }) => address);
  const reservation = findLeaseOfBigip(leases, selfIps);
  const isTunnelMissing = reservation !== undefined && directRoutes.length === 0;
  return isTunnelMissing ? { ...routedConnection, mode: 'vxlan', reservation } : routedConnection;
}

function buildTunnelConnection(
  tunnel: Named<Tunnel>,
  device: DeviceState,
  leases: readonly Lease[],
): ExistingConnection {
  return {
    mode: 'vxlan',
    tunnel,
    reservation: findLeaseOfBigip(leases, [tunnel.localAddress]),
    routes: listRoutesThroughTunnel(device, tunnel),
    routeDomain: parseRouteDomain(tunnel.localAddress),
  };
}

function listTunnels({ tunnel, otherTunnels }: DeviceState): readonly Named<Tunnel>[] {
  return tunnel ? [tunnel, ...otherTunnels] : otherTunnels;
}

/**
 * Lists the routes to a node's pod subnet whose gateway is an address of one of the nodes. Unlike `leadsToNode`, it accepts any node,
 * because an outdated route also shows that the BIG-IP uses static routes, and there is no site file yet.
 */
export function listPodRoutesViaNodes(
  { routes }: DeviceState,
  nodeLeases: readonly Lease[],
): readonly Named<StaticRoute>[] {
  const findLease = createLeaseLookupByAddress(nodeLeases);
  const nodeAddresses = new Set(nodeLeases.flatMap(listLeaseNodeIps));
  return routes.filter(
    ({ network, gateway }) =>
      nodeAddresses.has(stripRouteDomainAndMask(gateway ?? '')) &&
      findLease(stripRouteDomainAndMask(network)) !== undefined,
  );
}

/**
 * Finds the tunnel that has a self IP in the cluster CIDR, or whose local address has a permanent flannel lease. If several
 * tunnels match, it prefers one with such a lease, then one with a self IP in the cluster CIDR, then one in the nodes'
 * network, then one with flannel's VNI.
 */
function findClusterTunnel(
  device: DeviceState,
  leases: readonly Lease[],
  { ipv4, vxlan }: NetworkConfig,
): Named<Tunnel> | undefined {
  const nodeAddresses = leases
    .filter(isNodeLease)
    .flatMap((lease) => listLeaseNodeAddresses(lease, 4).map(addressToString));

  const candidates = listTunnels(device).flatMap((tunnel) => {
    const selfIps = device.selfIps.filter(({ vlan }) => vlan === tunnel.path);
    const isInCluster = selfIps.some(({ address }) =>
      isAddressInSubnet(address, ipv4?.network ?? null),
    );
    const isReserved = findLeaseOfBigip(leases, [tunnel.localAddress]) !== undefined;
    const hasVni = tunnel.key === vxlan.vni;
    if (!isInCluster && !(isReserved && (hasVni || selfIps.length === 0))) return [];

    const underlay = device.selfIps.find(({ address }) =>
      address.startsWith(`${tunnel.localAddress}/`),
    );
    const underlayNetwork = parseBigipSubnet(underlay?.address ?? '');
    const isNearNodes = nodeAddresses.some((node) => isAddressInSubnet(node, underlayNetwork));
    const evidence = [isReserved, isInCluster, isNearNodes, hasVni];
    return [{ tunnel, rank: evidence.reduce((rank, isTrue) => 2 * rank + Number(isTrue), 0) }];
  });
  return candidates.toSorted((a, b) => b.rank - a.rank)[0]?.tunnel;
}

function findLeaseOfBigip(leases: readonly Lease[], bigipAddresses: readonly string[]) {
  const plainAddresses = bigipAddresses.map(stripRouteDomainAndMask);
  return leases.find(
    (lease) =>
      !isNodeLease(lease) &&
      leasePublicIPs(lease).some((address) => plainAddresses.includes(addressToString(address))),
  );
}

function listRoutesThroughTunnel(device: DeviceState, tunnel: Named<Tunnel>) {
  const resolver = getResolver({ ...device, tunnel });
  return device.routes.filter((route) => resolver.resolveRoute(route).isInTunnel);
}

/** Finds the route domain of the pool members that are in a node's pod subnet or have a node's address. */
function findRouteDomainOfMembers({ members }: DeviceState, nodeLeases: readonly Lease[]) {
  const findLease = createLeaseLookupByAddress(nodeLeases);
  const nodeAddresses = new Set(
    nodeLeases.flatMap((lease) => listLeaseNodeAddresses(lease, 4).map(addressToString)),
  );
  const clusterMembers = members.filter(
    ({ address }) =>
      findLease(address) !== undefined || nodeAddresses.has(stripRouteDomainAndMask(address)),
  );
  // Only pool members that are up count, because a member that is down may be in the wrong route domain.
  const healthyMembers = clusterMembers.filter(isMarkedUp);
  return findCommonestRouteDomain(healthyMembers.map(({ address }) => address));
}

function findCommonestRouteDomain(addresses: readonly string[]): number | undefined {
  const groups = [...groupBy(addresses, parseRouteDomain)];
  return groups.toSorted(([, a], [, b]) => b.length - a.length)[0]?.[0];
}
