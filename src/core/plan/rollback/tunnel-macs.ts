// A tunnel that a rollback recreates gets a new MAC, which its lease or Node must get instead of the one in the backup.

import { BACKEND_DATA, diffBigipNodeAnnotations } from '../../flannel/annotations.ts';
import { isNodeLease, isReadableLease } from '../../flannel/lease.ts';
import { isOversizedLeaseVni } from '../../flannel/windows-vni.ts';
import { buildBackendData } from '../../leases/bigip-lease.ts';
import { REPLACED_FIELD } from '../../leases/replaced-addresses.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import type { RollbackRecord } from '../../model/backup.ts';
import { getTunnelAddress } from '../../model/bigip/objects.ts';
import {
  type Change,
  type EtcdChange,
  filterDeviceChanges,
  isNodeDeletion,
  type Plan,
} from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findVxlanBigip, MAC_FROM_DEVICE, type Site } from '../../site/site.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import { findPlannedIdleTunnel } from '../bigip/vxlan/planned-idle-tunnel.ts';
import { isTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';
import { buildLeaseCopy, diffLeaseFields } from '../etcd/key-changes.ts';
import { getPlannedReservation } from '../etcd/macs.ts';
import { buildNodeChange } from '../nodes/annotations.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { findCurrentTunnelMac, listBigipsWithTunnelChange } from './bigip/changed-tunnels.ts';
import { choosePublicIP, describeRestoredNode } from './translated-ips.ts';

/** Adjusts a plan so that the lease of each BIG-IP whose tunnel the runs have changed gets the MAC that the tunnel has after the plan. */
export function alignLeasesWithTunnelMacs(
  plan: Plan,
  records: readonly RollbackRecord[],
  site: Site | null,
  observed: ObservedState,
): Plan {
  const findings: Finding[] = [];
  const tunnels = listBigipsWithTunnelChange(records).flatMap((name) => {
    const tunnel = predictTunnelEndpoint(name, plan, site, observed);
    const bigip = site && findVxlanBigip(site, name);
    if (!tunnel || !bigip) return tunnel ?? [];

    const { publicIP, warning } = choosePublicIP(bigip, tunnel.publicIP, {
      plan,
      records,
      observed,
    });
    if (warning) findings.push(warning);
    findings.push(...warnIfMacIsAssumed({ ...tunnel, publicIP }, observed));
    return { ...tunnel, publicIP };
  });

  const alignedPlan = alignWithTunnels(plan, tunnels, observed);
  return { ...alignedPlan, findings: [...alignedPlan.findings, ...findings] };
}

function alignWithTunnels(
  plan: Plan,
  tunnels: readonly TunnelEndpoint[],
  observed: ObservedState,
): Plan {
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
      { ...change, about: tunnel.name, after, value, fields, ...awaitMacOfNewTunnel(tunnel) },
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
        ...awaitMacOfNewTunnel(tunnel),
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
    nodes.find(
      (node) =>
        node.kubelet === undefined && describeRestoredNode(node, plan).publicIP === publicIP,
    )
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
  site: Site | null,
  observed: ObservedState,
): TunnelEndpoint | null {
  const deviceChanges = filterDeviceChanges(changes, name);
  const creation = deviceChanges.findLast(isTunnelCreation);
  const device = getObservedDevice(observed, name);
  const keptTunnel = device && simulateChanges(device, deviceChanges).tunnel;
  const localAddress = creation ? creation.after?.['localAddress'] : keptTunnel?.localAddress;
  const mac = creation ? MAC_FROM_DEVICE : findCurrentTunnelMac(name, site, observed);
  if (!localAddress || !mac || findPlannedIdleTunnel(name, changes, observed)) return null;
  return { name, publicIP: getTunnelAddress({ localAddress: String(localAddress) }), mac };
}

/** If the plan creates the tunnel, returns the property that makes the writer fill in the tunnel's MAC. */
function awaitMacOfNewTunnel({ name, mac }: TunnelEndpoint) {
  return mac === MAC_FROM_DEVICE ? { awaits: name } : {};
}

/** The site file may still have the MAC of the tunnel that an earlier attempt has replaced. */
function warnIfMacIsAssumed(
  { name, publicIP, mac }: TunnelEndpoint,
  observed: ObservedState,
): Finding[] {
  const device = getObservedDevice(observed, name);
  if (mac === MAC_FROM_DEVICE || !device?.tunnel || device.mac !== null) return [];

  const { path } = device.tunnel;
  const message = `The tunnel's MAC cannot be read, so the rollback uses ${mac} from the site file. If the recreated tunnel has another MAC, ${name} reaches no pod.`;
  const fix = advise`Compare it with the output of \`tmsh show net tunnels tunnel ${path} all-properties\`. If it differs, set vtepMAC of ${name} to that MAC, and publicIP to ${publicIP}. After the rollback, run ${citeCommand('apply')}.`;
  return [{ ...liveWarning('tunnel-mac', path, message, fix), place: name }];
}
