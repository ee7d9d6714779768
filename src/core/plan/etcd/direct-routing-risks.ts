// With `DirectRouting`, flanneld routes a lease's subnet without VXLAN if the lease's public IP is in the node's own network. A BIG-IP
// expects those packets in its tunnel, and drops them.

import { addressToString } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { isNodeLease, isReadableLease, type Lease } from '../../flannel/lease.ts';
import { isVxlan, type NetworkConfig } from '../../flannel/network-config.ts';
import { configKey, type DecodedSnapshot } from '../../flannel/snapshot.ts';
import { findBigipForLease, hasBigipPublicIP } from '../../leases/bigip-lease.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import {
  listLeaseNodeAddresses,
  listLeaseNodeIps,
  listNodeIps,
} from '../../leases/node-addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { Risk } from '../../model/risk.ts';
import { getKnownNodes } from '../../model/state.ts';
import { routedBigips, type Site, vxlanBigips } from '../../site/site.ts';
import { sharesNetworkWithNode } from '../nodes/node-network.ts';
import { findNodeReservations } from '../nodes/node-reservations.ts';
import type { LeaseHolderEvidence } from './holder-evidence.ts';

/** Describes the risk of turning on `DirectRouting` while a BIG-IP has a lease, and may be in the network of a node. */
export function assessDirectRoutingRisks(
  { config: current, leases, snapshot }: DecodedSnapshot,
  desired: NetworkConfig,
  evidence: LeaseHolderEvidence,
): Risk[] {
  if (current === null || usesDirectRouting(current) || !usesDirectRouting(desired)) return [];

  const names = listLeasesAtRisk(leases.filter(isReadableLease), evidence).map(({ name }) => name);
  if (names.length === 0) return [];

  const message = `DirectRouting would be turned on, although a BIG-IP in the network of a node may hold these leases: ${truncatedList(names)}. When flanneld restarts on such a node, the node bypasses the tunnel, and the BIG-IP drops its packets.`;
  const objects = [configKey(snapshot.prefix)];
  return [{ id: 'tunnel-settings-change', place: 'etcd', objects, message }];
}

function usesDirectRouting(config: NetworkConfig): boolean {
  return isVxlan(config) && config.vxlan.directRouting;
}

/** Lists the leases that may belong to a BIG-IP with a tunnel, unless that BIG-IP shows that no node is in its network. */
function listLeasesAtRisk(leases: readonly Lease[], evidence: LeaseHolderEvidence): Lease[] {
  const { site = null } = evidence;
  const nodes = evidence.nodes ? getKnownNodes(evidence.nodes).filter(isMachineNode) : [];
  const nodeLeases = findLeasesOfNodes(leases, nodes, site);
  if (nodeLeases.size === 0) return [];

  const nodeIps = [
    ...[...nodeLeases].flatMap(listLeaseNodeIps),
    ...nodes.flatMap((node) => listNodeIps(node)),
  ];
  const devices = listReadDevices(evidence);
  const isApartFromNodes = (publicIP: string) =>
    devices.some((device) => sharesNetworkWithNode(device, publicIP, nodeIps) === false);

  // A BIG-IP with static routes no longer needs the lease of its former tunnel.
  const bigipsWithRoutes = site ? routedBigips(site) : [];
  return leases
    .filter((lease) => !nodeLeases.has(lease) && !hasBigipPublicIP(lease, bigipsWithRoutes))
    .filter((lease) => !listCurrentAndDeclaredIps(lease, site).every(isApartFromNodes));
}

/** A lease without TTL counts as a node's only if a Node or the site file says so. */
function findLeasesOfNodes(
  leases: readonly Lease[],
  nodes: readonly KubeNode[],
  site: Site | null,
): ReadonlySet<Lease> {
  const publicIPsByNode = site?.kubernetes.nodes ?? {};
  const reservations = findNodeReservations(leases, nodes, publicIPsByNode);
  const declaredIps = new Set(Object.values(publicIPsByNode));
  const belongsToNode = (lease: Lease) =>
    isNodeLease(lease) ||
    reservations.has(lease) ||
    listLeaseNodeIps(lease).some((ip) => declaredIps.has(ip));
  return new Set(
    leases.filter((lease) => belongsToNode(lease) && !findBigipForLease(lease, site?.bigips ?? [])),
  );
}

/** Lists the IPv4 address in a lease, and the one that the site file gives the lease's BIG-IP. */
function listCurrentAndDeclaredIps(lease: Lease, site: Site | null): string[] {
  const declared = (site ? vxlanBigips(site) : [])
    .filter((bigip) => findBigipForLease(lease, [bigip]))
    .map(({ ipv4 }) => ipv4.publicIP);
  return [...listLeaseNodeAddresses(lease, 4), ...declared].map(addressToString);
}

function listReadDevices({ bigips }: LeaseHolderEvidence): DeviceState[] {
  return [...(bigips?.values() ?? [])].flatMap((result) =>
    result.state === 'read' ? result.value.device : [],
  );
}
