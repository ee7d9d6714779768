import { addressToString } from '../../../util/net/address.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { findUnexpectedClusterId } from '../../cluster/cluster-id.ts';
import { keepsSubnetOnRestart } from '../../flannel/allocation.ts';
import { listTunnelChanges } from '../../flannel/compare-config.ts';
import { describeBackend } from '../../flannel/default-backend.ts';
import { isNodeLease, isReadableLease, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { isVxlan, type NetworkConfig } from '../../flannel/network-config.ts';
import { configKey, type DecodedSnapshot, type StoredLease } from '../../flannel/snapshot.ts';
import { filterNodeLeases, hasBigipPublicIP } from '../../leases/bigip-lease.ts';
import { findReservationInUnconfirmedSubnet } from '../../leases/unconfirmed-subnet.ts';
import type { Change, EtcdChange } from '../../model/change.ts';
import type { Risk } from '../../model/risk.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import { type Site, vxlanBigips } from '../../site/site.ts';
import { findNodeReservations } from '../nodes/node-reservations.ts';
import { filterLeasesWithOtherBackend } from './restart.ts';

/** A starting flanneld recreates a VXLAN device whose port differs from the config. */
const NEW_PORT_EFFECT =
  'A new port can give each node a new MAC. A BIG-IP with a tunnel then reaches no pod until you update the Node annotations and restart CIS. Without CIS, update its FDB records and ARP entries.';

/** Describes how a new network config would disrupt the running nodes. Returns an empty list if it would not. */
export function assessConfigRisks(
  store: DecodedSnapshot,
  desired: NetworkConfig,
  nodeLeases: readonly Lease[],
): Risk[] {
  if (nodeLeases.length === 0) return [];
  const current = store.config;
  const configRisk = { place: 'etcd', objects: [configKey(store.snapshot.prefix)] };
  const risks: Risk[] = [];

  const lostSubnets = nodeLeases
    .filter((lease) => current === null || keepsSubnetOnRestart(lease, current))
    .filter((lease) => !keepsSubnetOnRestart(lease, desired))
    .map((lease) => lease.name);
  if (lostSubnets.length > 0) {
    const message = `${pluralize(lostSubnets.length, 'running node')} would get a different subnet when flanneld restarts: ${truncatedList(lostSubnets, 10)}.`;
    risks.push({ ...configRisk, id: 'node-subnets-change', message });
  }

  const messages =
    current === null
      ? describeMismatchWithLeases(nodeLeases, desired)
      : [
          ...describeTunnelChanges(current, desired, nodeLeases.length),
          ...describeStatedUdpChange(current, desired),
        ];
  for (const message of messages) {
    risks.push({ ...configRisk, id: 'tunnel-settings-change', message });
  }
  return risks;
}

/** Describes the risk of pruning reservations that may belong to nodes, which would lose their subnets. */
export function assessReservationPruneRisks(
  pruned: readonly StoredLease[],
  podLeases: readonly StoredLease[],
): Risk[] {
  const leases = pruned.filter((lease) => podLeases.includes(lease));
  if (leases.length === 0) return [];
  const names = leases.map(({ name }) => name);
  const message = `Pruning deletes reservations whose public IP matches no BIG-IP in the site file: ${truncatedList(names, 10)}. If one belongs to a node, that node's pods become unreachable. If one belongs to another BIG-IP, that BIG-IP can no longer reach any pod.`;
  const objects = leases.map(({ object }) => object);
  return [{ id: 'reservation-pruned', place: 'etcd', objects, message }];
}

/** Describes the risk of overwriting the lease of a node to which flannel has allocated a BIG-IP's subnet. */
export function assessNodeLeaseOverwriteRisks(
  reservationChanges: readonly EtcdChange[],
  nodeLeases: readonly StoredLease[],
): Risk[] {
  return reservationChanges.flatMap(({ object, about: bigipName }): Risk[] => {
    const lease = nodeLeases.find((candidate) => candidate.object === object);
    if (lease === undefined) return [];
    const message = `flannel has allocated the subnet of ${bigipName} to a node. This plan overwrites that node's lease ${lease.name} to get the subnet back. Pods that the node has started in that subnet become unreachable.`;
    return [{ id: 'lease-reclaimed', place: 'etcd', objects: [object], message }];
  });
}

/** Describes the risk of giving a BIG-IP a subnet inside the allocation range that one of the Nodes has reserved. */
export function assessNodeReservationOverwriteRisks(
  changes: readonly Change[],
  site: Site,
  observed: ObservedState,
): Risk[] {
  const overwritten = vxlanBigips(site)
    .flatMap((bigip) => findReservationInUnconfirmedSubnet(bigip, site, observed) ?? [])
    .filter((lease) => changes.some(({ object }) => object === lease.object));
  if (overwritten.length === 0) return [];

  const nodes = getKnownNodes(observed.nodes);
  const nodeNamesByLease = findNodeReservations(overwritten, nodes, site.kubernetes.nodes);
  return [...nodeNamesByLease].map(([{ name, object }, nodeName]): Risk => {
    const message = `This plan gives the lease ${name} of Node ${nodeName} to a BIG-IP, so that node's pods would become unreachable. To avoid that, give the BIG-IP a different subnet.`;
    return { id: 'lease-reclaimed', place: 'etcd', objects: [object], message };
  });
}

/**
 * Describes the risk of replacing or deleting a reservation with an unknown public IP, in an etcd whose ID differs from the site file.
 * Another site may use the same BIG-IP subnet. The risk `cluster-id-differs` accompanies this one, and says how to accept the ID.
 */
export function assessForeignLeaseRisks(
  changes: readonly Change[],
  site: Site,
  observed: ObservedState,
): Risk[] {
  if (findUnexpectedClusterId(site, observed) === null || observed.etcd.state !== 'read') return [];

  const changedKeys = new Set(
    changes.filter(({ action }) => action !== 'rewrite').map(({ object }) => object),
  );
  return observed.etcd.value.keys.leases.flatMap((lease): Risk[] => {
    const [publicIP] = leasePublicIPs(lease);
    if (!changedKeys.has(lease.object) || isNodeLease(lease) || publicIP === undefined) return [];
    if (hasBigipPublicIP(lease, site.bigips)) return [];

    const message = `Lease ${lease.name} has the public IP ${addressToString(publicIP)}, which belongs to no BIG-IP of site ${site.name}. If another site's BIG-IP holds the lease, that BIG-IP would no longer reach its pods.`;
    return [{ id: 'foreign-lease-changed', place: 'etcd', objects: [lease.object], message }];
  });
}

/**
 * Describes the risk of taking a lease back from a node, in an etcd whose ID differs from the site file. A BIG-IP's own lease may have a
 * TTL too, so only the public IP shows that a node holds the lease.
 */
export function assessForeignNodeLeaseRisks(
  changes: readonly Change[],
  site: Site,
  observed: ObservedState,
): Risk[] {
  if (findUnexpectedClusterId(site, observed) === null || observed.etcd.state !== 'read') return [];

  const message = `etcd's ID differs from clusterId in the site file, so the node may belong to another cluster than that of site ${site.name}. Without the lease, its pods would become unreachable.`;
  return filterNodeLeases(observed.etcd.value.keys.leases, site.bigips)
    .filter(
      (lease) => isReadableLease(lease) && changes.some(({ object }) => object === lease.object),
    )
    .map(({ object }) => ({
      id: 'foreign-lease-changed',
      place: 'etcd',
      objects: [object],
      message,
    }));
}

/** Without a valid config in etcd, only the leases that flanneld renews show the settings with which the nodes run. */
function describeMismatchWithLeases(leases: readonly Lease[], desired: NetworkConfig): string[] {
  const otherLeases = filterLeasesWithOtherBackend(leases.filter(isNodeLease), desired);
  if (otherLeases.length === 0) return [];

  const names = truncatedList(otherLeases.map(({ name }) => name));
  const mismatch = desired.usesDefaultBackend
    ? `The new network config's backend is ${describeBackend(desired)}, so the config may not match`
    : 'The new network config has another backend or VNI than';
  return [
    `${mismatch} the leases of ${pluralize(otherLeases.length, 'running node')}: ${names}. When flanneld restarts on such a node, its pods can be cut off from every node and BIG-IP that still has the old settings.`,
  ];
}

/** Describes changes of the backend, address family, VNI and VXLAN port, which must be identical on all nodes. */
function describeTunnelChanges(
  current: NetworkConfig,
  desired: NetworkConfig,
  nodeCount: number,
): string[] {
  return listTunnelChanges(current, desired).map(({ name, before, after }) => {
    const message = `The ${name} changes from ${before} to ${after}, which affects ${pluralize(nodeCount, 'running node')}. Pods may be unable to reach each other until flanneld has restarted on every node.`;
    const recreatesDevice = name === 'VXLAN port' && isVxlan(current) && isVxlan(desired);
    return recreatesDevice ? `${message} ${NEW_PORT_EFFECT}` : message;
  });
}

/** A missing `Backend` and a stated udp are no drift from each other, but they select the same backend only before flannel v0.29.0. */
function describeStatedUdpChange(current: NetworkConfig, desired: NetworkConfig): string[] {
  const areBothUdp = [current, desired].every(
    ({ backendType }) => backendType.toLowerCase() === 'udp',
  );
  if (!areBothUdp || current.usesDefaultBackend === desired.usesDefaultBackend) return [];

  return [
    `The flannel backend changes from ${describeBackend(current)} to ${describeBackend(desired)}. A node with flannel v0.29.0 or later can then switch its backend when flanneld restarts, which cuts the node off from the nodes that still use the old backend.`,
  ];
}
