// Finds out how a BIG-IP is connected to a cluster today. This can differ from the mode that `init` recommends for a new setup.

import { isNodeLease, type Lease, leasePublicIPs } from '../flannel/lease.ts';
import { isVxlan, type NetworkConfig } from '../flannel/network-config.ts';
import { createLeaseLookupByAddress } from '../leases/pod-placement.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  toPlainAddress,
} from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import { getObjectName } from '../model/bigip/full-paths.ts';
import type { Named, StaticRoute, Tunnel } from '../model/bigip/objects.ts';
import { addressToString } from '../net/address.ts';
import { listLeaseNodeAddresses } from '../plan/bigip/routes/connected-networks.ts';
import { groupBy } from '../util/group-by.ts';

export interface ExistingPath {
  readonly mode: 'vxlan' | 'static-routes';
  /** Absent in static-routes mode, and if flannel has a lease for a tunnel that no longer exists. */
  readonly tunnel?: Named<Tunnel>;
  /** The BIG-IP's lease in etcd, or its Node. */
  readonly reservation?: Lease | undefined;
  /** The static routes to the cluster's pods, which go through the tunnel in VXLAN mode. */
  readonly routes: readonly Named<StaticRoute>[];
  /** Undefined if no tunnel, route or pool member shows which route domain the cluster uses. */
  readonly routeDomain: number | undefined;
}

/**
 * Determines the mode from the BIG-IP's objects.
 *
 * @param leases the leases of the nodes, and the reservations
 * @param tunnelName the tunnel that the user has named, if any
 */
export function findExistingPath(
  device: DeviceState,
  leases: readonly Lease[],
  config: NetworkConfig,
  tunnelName?: string,
): ExistingPath {
  const namedTunnel = listTunnels(device).find(({ path }) => getObjectName(path) === tunnelName);
  if (namedTunnel) return buildTunnelPath(namedTunnel, device, leases);

  const nodeLeases = leases.filter(isNodeLease);
  const directRoutes = listDirectRoutes(device, nodeLeases);
  const routedPath: ExistingPath = {
    mode: 'static-routes',
    routes: directRoutes,
    routeDomain:
      findCommonestRouteDomain(directRoutes.map(({ network }) => network)) ??
      findRouteDomainOfMembers(device, nodeLeases),
  };
  // Routes to every node are more specific than a tunnel's self IP, so a leftover tunnel carries no traffic.
  const routedGateways = new Set(directRoutes.map(({ gateway }) => gateway));
  const isFullyRouted = nodeLeases.length > 0 && routedGateways.size >= nodeLeases.length;
  if (!isVxlan(config) || isFullyRouted) return routedPath;

  const tunnel = findClusterTunnel(device, leases, config);
  if (tunnel !== undefined) {
    const tunnelPath = buildTunnelPath(tunnel, device, leases);
    const isRoutedInOtherDomain =
      directRoutes.length > 0 && tunnelPath.routeDomain !== routedPath.routeDomain;
    // Another cluster may use the same CIDR in the tunnel's route domain.
    return isRoutedInOtherDomain && !tunnelPath.reservation ? routedPath : tunnelPath;
  }

  const selfIps = device.selfIps.map(({ address }) => address);
  const reservation = findReservation(leases, selfIps);
  const isTunnelMissing = reservation !== undefined && directRoutes.length === 0;
  return isTunnelMissing ? { ...routedPath, mode: 'vxlan', reservation } : routedPath;
}

function buildTunnelPath(
  tunnel: Named<Tunnel>,
  device: DeviceState,
  leases: readonly Lease[],
): ExistingPath {
  return {
    mode: 'vxlan',
    tunnel,
    reservation: findReservation(leases, [tunnel.localAddress]),
    routes: listRoutesThroughTunnel(device, tunnel),
    routeDomain: parseRouteDomain(tunnel.localAddress),
  };
}

function listTunnels({ tunnel, otherTunnels }: DeviceState): readonly Named<Tunnel>[] {
  return tunnel ? [tunnel, ...otherTunnels] : otherTunnels;
}

/** Lists the routes to a node's pod subnet whose gateway is an address of one of the nodes. */
export function listDirectRoutes(
  { routes }: DeviceState,
  nodeLeases: readonly Lease[],
): readonly Named<StaticRoute>[] {
  const findLease = createLeaseLookupByAddress(nodeLeases);
  const nodeAddresses = new Set(
    nodeLeases
      .flatMap((lease) => listLeaseNodeAddresses(lease, 4))
      .concat(nodeLeases.flatMap((lease) => listLeaseNodeAddresses(lease, 6)))
      .map(addressToString),
  );
  return routes.filter(
    ({ network, gateway }) =>
      nodeAddresses.has(toPlainAddress(gateway ?? '')) &&
      findLease(toPlainAddress(network)) !== undefined,
  );
}

/**
 * Finds the tunnel that has a self IP in the cluster CIDR, or for whose local address flannel has a reservation. Several clusters
 * can use the same CIDR, so a reservation, a shared network with the nodes, and the VNI decide between tunnels, in that order.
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
    const isReserved = findReservation(leases, [tunnel.localAddress]) !== undefined;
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

function findReservation(leases: readonly Lease[], bigipAddresses: readonly string[]) {
  const plainAddresses = bigipAddresses.map(toPlainAddress);
  return leases.find(
    (lease) =>
      !isNodeLease(lease) &&
      leasePublicIPs(lease).some((address) => plainAddresses.includes(addressToString(address))),
  );
}

function listRoutesThroughTunnel({ routes, selfIps }: DeviceState, tunnel: Named<Tunnel>) {
  const tunnelSelfIps = selfIps.filter(({ vlan }) => vlan === tunnel.path);
  const isOnTunnel = (gateway: string) =>
    tunnelSelfIps.some(
      ({ address }) =>
        parseRouteDomain(address) === parseRouteDomain(gateway) &&
        isAddressInSubnet(gateway, parseBigipSubnet(address)),
    );
  return routes.filter(({ gateway }) => gateway !== null && isOnTunnel(gateway));
}

/** Finds the route domain of the pool members that are in a node's pod subnet or have a node's address. */
function findRouteDomainOfMembers({ members }: DeviceState, nodeLeases: readonly Lease[]) {
  const findLease = createLeaseLookupByAddress(nodeLeases);
  const nodeAddresses = new Set(
    nodeLeases.flatMap((lease) => listLeaseNodeAddresses(lease, 4).map(addressToString)),
  );
  const clusterMembers = members.filter(
    ({ address }) => findLease(address) !== undefined || nodeAddresses.has(toPlainAddress(address)),
  );
  // Members that are down may have been created in the wrong route domain.
  const healthyMembers = clusterMembers.filter(({ monitored }) => monitored === 'up');
  return findCommonestRouteDomain(healthyMembers.map(({ address }) => address));
}

function findCommonestRouteDomain(addresses: readonly string[]): number | undefined {
  const groups = [...groupBy(addresses, parseRouteDomain)];
  return groups.toSorted(([, a], [, b]) => b.length - a.length)[0]?.[0];
}
