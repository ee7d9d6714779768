// Decides which lease belongs to this host, and how `node annotate` changes this host's Node.

import { quoteShellWord } from '../../../util/shell-quote.ts';
import { checkClusterId } from '../../cluster/cluster-id.ts';
import { PUBLIC_IP } from '../../flannel/annotations.ts';
import { getLeaseVtepMac, type Lease } from '../../flannel/lease.ts';
import { CHECK_FLANNELD_STORE } from '../../leases/etcd/other-store.ts';
import type { Plan } from '../../model/change.ts';
import { CliError } from '../../model/errors.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { type ObservedState, unwrapReadResult } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import {
  buildNodesPlan,
  matchManagedNodesToLeases,
  planAnnotations,
  planMatchedAnnotations,
} from './annotations.ts';
import {
  adviseRestartIfMacIsShared,
  createLeaseLookupByNode,
  toValidVxlanLease,
  type ValidVxlanLease,
} from './match-nodes.ts';

/** This host's end of flannel's tunnel. */
export interface LocalVtep {
  /** The lease in which flanneld has published the MAC of this host's VXLAN device. */
  readonly lease: ValidVxlanLease;
  /** The device's underlay address. Behind NAT, it differs from the lease's public IP. */
  readonly local: string;
  /** The addresses of all interfaces of this host. Null if they are unknown. */
  readonly hostAddresses: readonly string[] | null;
}

/** This host's VXLAN device. */
export interface LocalDevice {
  readonly mac: string;
  /** The device's underlay address. */
  readonly local: string;
}

/** What `node annotate` knows about the host on which it runs. */
export interface LocalHost {
  /** True if the only Node in the observed state is this host's. Nodes that `--node` names may belong to any host. */
  readonly ownsNode: boolean;
  /** If set, the Node gets the values of no other lease than this host's. */
  readonly vtep: LocalVtep | null;
  /** Null if the device is missing or unreadable. */
  readonly device: LocalDevice | null;
}

export function listLeasesWithMac(leases: readonly Lease[], mac: string): ValidVxlanLease[] {
  return leases
    .filter((lease) => getLeaseVtepMac(lease) === mac)
    .flatMap((lease) => toValidVxlanLease(lease) ?? []);
}

/**
 * Plans the annotations of this host's Node, or of the Nodes that `--node` names. The command has no `--confirm`, so a doubtful lease is
 * an error.
 *
 * @throws CliError if etcd or the Node could not be read, if the Node has no lease, or if it still shows another address
 */
export function planLocalNodeAnnotations(
  observed: ObservedState,
  site: Site | null,
  { ownsNode, vtep, device }: LocalHost,
): Plan {
  const { leases } = unwrapReadResult(observed.etcd).keys;
  const nodes = unwrapReadResult(observed.nodes);

  const { matched } = matchManagedNodesToLeases(nodes, leases, site, true);
  const [match] = matched;
  if (match && vtep && match.lease.publicIP !== vtep.lease.publicIP) {
    return planNodeWithOtherLease(match.node, match.lease, vtep);
  }

  const localMatch = matched.find(
    ({ node, lease }) =>
      device !== null && (ownsNode || [lease.publicIP, ...node.internalIPs].includes(device.local)),
  );
  if (device && localMatch && localMatch.lease.mac !== device.mac)
    return buildNodesPlan([], [createStaleLeaseError(localMatch.node, localMatch.lease, device)]);

  const plan = planAnnotations(observed, site, true);
  // The device's MAC shows that a lease is right, even in an etcd whose ID has changed with a restore.
  const copiesUnconfirmedLease = plan.changes.some(
    ({ object }) => object !== localMatch?.node.name,
  );
  const [otherClusterId] = site && copiesUnconfirmedLease ? checkClusterId(site, observed) : [];
  if (otherClusterId) return buildNodesPlan([], [{ ...otherClusterId, severity: 'error' }]);

  const missingLease = plan.findings.find(({ rule }) => rule === 'node-without-lease');
  if (missingLease === undefined) return plan;

  const [node] = nodes;
  if (node && vtep) {
    // Any lease counts, even an unusable one, because it may belong to the original of a clone.
    const hasNoLease = createLeaseLookupByNode(leases, site?.kubernetes.nodes)(node).length === 0;
    if (isNodeBehindNat(node, vtep) || (hasNoLease && isNodeOnHost(node, vtep))) {
      return planMatchedAnnotations([{ node, lease: vtep.lease }], nodes, site);
    }
  }
  throw new CliError(missingLease.message, { fix: missingLease.fix });
}

function createStaleLeaseError(
  { name }: KubeNode,
  lease: ValidVxlanLease,
  device: LocalDevice,
): Finding {
  const message = `The lease ${lease.name} has the MAC ${lease.mac}, but this host's VXLAN device has ${device.mac}. With the lease's MAC in the annotation of Node ${name}, the BIG-IP would not reach this node's pods.`;
  const fix = `${CHECK_FLANNELD_STORE} If the store is right, restart flanneld first, so that it updates its lease.`;
  return liveError('lease-maybe-stale', name, message, fix);
}

/** Returns whether the Node has InternalIPs, and all are known to be on this host. flanneld may use another interface than the kubelet. */
function isNodeOnHost({ internalIPs }: KubeNode, { hostAddresses }: LocalVtep): boolean {
  return internalIPs.length > 0 && internalIPs.every((address) => hostAddresses?.includes(address));
}

/** Returns whether the Node has the device's address, while the lease has a public IP that Kubernetes does not know. */
function isNodeBehindNat({ internalIPs }: KubeNode, { lease, local }: LocalVtep): boolean {
  return lease.publicIP !== local && internalIPs.includes(local);
}

/**
 * Handles a Node that matches another lease than this host's. Nothing is written, because this host may be a clone that still has the
 * original's credentials.
 *
 * @throws CliError if the kubelet has yet to update the Node, so that the systemd unit tries again
 */
function planNodeWithOtherLease(
  { name, internalIPs, externalIPs }: KubeNode,
  nodeLease: ValidVxlanLease,
  { lease, hostAddresses }: LocalVtep,
): Plan {
  const mismatch = `Node ${name} matches lease ${nodeLease.name} (${nodeLease.publicIP}), but this host has lease ${lease.name} (${lease.publicIP}).`;
  const mayBeOutdated =
    internalIPs.some((address) => !hostAddresses?.includes(address)) ||
    externalIPs.includes(nodeLease.publicIP);
  if (mayBeOutdated) {
    throw new CliError(`${mismatch} Nothing was changed.`, {
      fix: 'If this host has a new address, try again once the kubelet has updated the Node. If this host is a clone of another node, join it to the cluster under its own name.',
    });
  }

  // On a host with several interfaces, the kubelet and flanneld can use different ones. Waiting would then change nothing.
  const message = `${mismatch} The Node was not annotated. Either flanneld now uses another address, or this host is a clone of another node.`;
  const restart = adviseRestartIfMacIsShared(name, [nodeLease, lease]);
  const fix = `If this host is not a clone, delete lease ${nodeLease.name}.${restart} Then run the following, and annotate the Node again:\n  kubectl annotate --overwrite node ${quoteShellWord(name)} ${PUBLIC_IP}=${lease.publicIP}`;
  return buildNodesPlan([], [liveWarning('node-ambiguous', name, message, fix)]);
}
