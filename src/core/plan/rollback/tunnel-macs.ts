// A tunnel that a rollback recreates gets a new MAC, which its lease or Node must get instead of the one in the backup.

import { addressToString } from '../../../util/net/address.ts';
import { BACKEND_DATA, diffBigipNodeAnnotations, PUBLIC_IP } from '../../flannel/annotations.ts';
import { isNodeLease, isReadableLease } from '../../flannel/lease.ts';
import { isOversizedLeaseVni } from '../../flannel/windows-vni.ts';
import { buildBackendData, isBigipLease } from '../../leases/bigip-lease.ts';
import { REPLACED_FIELD, readNodeHistory } from '../../leases/replaced-addresses.ts';
import { listRecordedEntries, type RollbackRecord } from '../../model/backup.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import {
  type Change,
  type EtcdChange,
  filterDeviceChanges,
  isEtcdChange,
  isNodeDeletion,
  type Plan,
} from '../../model/change.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findBigipNode } from '../../site/allocated-subnet.ts';
import { MAC_FROM_DEVICE, type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import { findPlannedIdleTunnel } from '../bigip/vxlan/planned-idle-tunnel.ts';
import { isTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';
import { buildLeaseCopy, diffLeaseFields } from '../etcd/key-changes.ts';
import { getPlannedReservation } from '../etcd/macs.ts';
import { buildNodeChange } from '../nodes/annotations.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { listBigipsWithTunnelChange } from './bigip/changed-tunnels.ts';
import { simulateKeyChanges } from './etcd/run-rollback.ts';

/** Adjusts a plan so that the lease of each BIG-IP whose tunnel the runs have changed gets the MAC that the tunnel has after the plan. */
export function alignLeasesWithTunnelMacs(
  plan: Plan,
  records: readonly RollbackRecord[],
  site: Site | null,
  observed: ObservedState,
): Plan {
  const tunnels = listBigipsWithTunnelChange(records).flatMap((name) => {
    const tunnel = predictTunnelEndpoint(name, plan, observed);
    const bigip = site && vxlanBigips(site).find((candidate) => candidate.name === name);
    if (!tunnel || !bigip) return tunnel ?? [];

    const isTranslated = keepsTranslatedIP(bigip, tunnel, { plan, records, observed });
    return isTranslated ? { ...tunnel, publicIP: addressToString(bigip.ipv4.publicIP) } : tunnel;
  });
  const tunnelsByPublicIP = new Map(tunnels.map((tunnel) => [tunnel.publicIP, tunnel]));
  if (observed.etcd.state !== 'read') {
    return alignNodesWithTunnelMacs(plan, [...tunnelsByPublicIP.values()], observed);
  }

  const { keys: store } = observed.etcd.value;
  const alignChange = (change: EtcdChange): EtcdChange[] => {
    const reservation = getPlannedReservation(change);
    const tunnel = change.ttl === null ? tunnelsByPublicIP.get(reservation.PublicIP) : undefined;
    if (tunnel === undefined) return [change];

    const hasMac = reservation.BackendData?.VtepMAC === tunnel.mac;
    const backendData = {
      ...reservation.BackendData,
      ...buildBackendData(tunnel.mac, store.config),
    };
    if (isOversizedLeaseVni(backendData.VNI)) delete backendData.VNI;
    const after = hasMac ? reservation : { ...reservation, BackendData: backendData };
    const fields = diffLeaseFields(change.before, after);
    if (fields.every(({ field }) => field === REPLACED_FIELD)) return [];
    const value = JSON.stringify(after);
    return [
      { ...change, about: tunnel.name, after, value, fields, ...buildTunnelDependency(tunnel) },
    ];
  };
  const alignedChanges = plan.changes.flatMap((change): readonly Change[] =>
    change.kind === 'lease' && change.value !== null ? alignChange(change) : [change],
  );

  const changedKeys = new Set(plan.changes.map(({ object }) => object));
  const addedChanges = store.leases
    .filter((lease) => !isNodeLease(lease) && !changedKeys.has(lease.stored.key))
    .filter(
      (lease) => isReadableLease(lease) && tunnelsByPublicIP.has(formatLeasePublicIP(lease) ?? ''),
    )
    .flatMap((lease) => alignChange(buildLeaseCopy(lease, lease, store, null)));
  return { ...plan, changes: [...alignedChanges, ...addedChanges] };
}

interface Rollback {
  readonly plan: Plan;
  readonly records: readonly RollbackRecord[];
  readonly observed: ObservedState;
}

/**
 * Returns whether the nodes reach a restored tunnel at the site file's `publicIP`, although that is no self IP, as behind NAT. A mistyped
 * IP is no self IP either, but the restored lease does not have it.
 */
function keepsTranslatedIP(
  bigip: TunnelBigIp,
  tunnel: TunnelEndpoint,
  { plan, records, observed }: Rollback,
): boolean {
  const publicIP = addressToString(bigip.ipv4.publicIP);
  const selfIps = getObservedDevice(observed, bigip.name)?.selfIps ?? [];
  if (selfIps.some(({ address }) => stripRouteDomainAndMask(address) === publicIP)) return false;

  if (observed.etcd.state === 'read') {
    const { leases } = simulateKeyChanges(
      observed.etcd.value.keys,
      plan.changes.filter(isEtcdChange),
    );
    return leases.some((lease) => isBigipLease(lease, bigip));
  }

  const node = findBigipNode(bigip, getKnownNodes(observed.nodes));
  if (node === undefined || getRestoredIP(node, plan) !== publicIP) return false;
  // Without the Node's backup, only its list shows that it had the tunnel's address before.
  const hasBackup = listRecordedEntries(records, 'nodes').some(
    ({ object }) => object === node.name,
  );
  return hasBackup || !readNodeHistory(node.annotations).replaced.includes(tunnel.publicIP);
}

function getRestoredIP(node: KubeNode, { changes }: Plan): string | null | undefined {
  const change = changes
    .filter((other) => other.kind === 'node')
    .find(({ object }) => object === node.name);
  return { ...node.annotations, ...change?.after }[PUBLIC_IP];
}

/** Adjusts a plan so that each BIG-IP's placeholder Node is annotated with the resulting address and MAC of its tunnel. */
function alignNodesWithTunnelMacs(
  plan: Plan,
  tunnels: readonly TunnelEndpoint[],
  observed: ObservedState,
): Plan {
  const nodes = observed.nodes.state === 'read' ? observed.nodes.value : [];
  const bigipNodes = tunnels.flatMap((tunnel) => {
    const node = findNodeOfTunnel(tunnel, nodes, plan);
    const isDeleted = plan.changes
      .filter(isNodeDeletion)
      .some(({ object }) => object === node?.name);
    return isDeleted || node?.annotations[BACKEND_DATA] === undefined ? [] : [{ tunnel, node }];
  });

  const nodeChanges = bigipNodes.flatMap(({ tunnel, node }): Change[] => {
    const annotationChanges = diffBigipNodeAnnotations(
      node.annotations,
      tunnel.publicIP,
      tunnel.mac,
    );
    if (annotationChanges.length === 0) return [];
    return [
      {
        ...buildNodeChange(node, annotationChanges),
        about: tunnel.name,
        ...buildTunnelDependency(tunnel),
      },
    ];
  });
  const otherChanges = plan.changes.filter(
    ({ object }) => !bigipNodes.some(({ node }) => node.name === object),
  );
  return { ...plan, changes: [...otherChanges, ...nodeChanges] };
}

/** A manually created Node may have any name. It has the tunnel's address after the plan. */
function findNodeOfTunnel(
  { name, publicIP }: TunnelEndpoint,
  nodes: readonly KubeNode[],
  plan: Plan,
): KubeNode | undefined {
  return (
    nodes.find((node) => node.name === name) ??
    nodes.find((node) => node.kubelet === undefined && getRestoredIP(node, plan) === publicIP)
  );
}

interface TunnelEndpoint {
  /** The name of the BIG-IP. */
  readonly name: string;
  /** The IP at which the nodes reach the tunnel. */
  readonly publicIP: string;
  /** The tunnel's MAC, or the placeholder `device` if the plan creates the tunnel. */
  readonly mac: string;
}

/** Returns the endpoint that a BIG-IP's tunnel will have after the plan, or null if the tunnel is deleted, idle or unknown. */
function predictTunnelEndpoint(
  name: string,
  { changes }: Plan,
  observed: ObservedState,
): TunnelEndpoint | null {
  const deviceChanges = filterDeviceChanges(changes, name);
  const creation = deviceChanges.find(isTunnelCreation);
  const device = getObservedDevice(observed, name);
  const keptTunnel = device && simulateChanges(device, deviceChanges).tunnel;
  const localAddress = creation ? creation.after?.['localAddress'] : keptTunnel?.localAddress;
  const mac = creation ? MAC_FROM_DEVICE : device?.mac;
  if (!localAddress || !mac || findPlannedIdleTunnel(name, changes, observed)) return null;
  return { name, publicIP: stripRouteDomainAndMask(String(localAddress)), mac };
}

/** If the plan creates the tunnel, returns the properties that delay a change until the tunnel exists and its MAC is known. */
function buildTunnelDependency({ name, mac }: TunnelEndpoint) {
  return mac === MAC_FROM_DEVICE ? { awaits: name, needs: [name] } : {};
}
