// Most clusters run flanneld with `--kube-subnet-mgr`, which ignores etcd. A node's lease in etcd proves the opposite. Without one, such
// a cluster can look like a new one, or like one whose etcd has lost its keys. `add` must work for those two, so it refuses only on proof.

import { detectAnnotationWriter } from '../../../core/flannel/annotations.ts';
import { isNodeLease, type Lease, leasePublicIPs } from '../../../core/flannel/lease.ts';
import { advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import { stripMask } from '../../../core/model/bigip/addresses.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../../core/model/state.ts';
import { checkForKubeSubnetManager } from '../../../core/plan/nodes/subnet-manager.ts';
import { addressToString } from '../../../util/net/address.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import { createRefusal } from './refusal.ts';
import type { PartialAddRequest } from './request.ts';

const RULE = 'leases-in-kubernetes';

/** The flag of `init` for each value of `add`. */
const INIT_FLAGS = {
  network: 'network',
  name: 'bigip-name',
  subnet: 'bigip-subnet',
  publicIP: 'bigip-public-ip',
  vtepMAC: 'bigip-vtep-mac',
  selfIP: 'bigip-self-ip',
} as const;

/** A lease with the BIG-IP's public IP does not count, although it has a TTL. */
export function hasNodeLease(leases: readonly Lease[], { publicIP }: PartialAddRequest): boolean {
  const hasBigipIP = (lease: Lease) =>
    leasePublicIPs(lease).some((address) => addressToString(address) === publicIP);
  return leases.some((lease) => isNodeLease(lease) && !hasBigipIP(lease));
}

/**
 * Checks whether flannel keeps its leases in Kubernetes.
 *
 * @param daemonSet the name of a DaemonSet that has `--kube-subnet-mgr`, if the Kubernetes API shows one
 * @returns an error if the cluster shows something that flannel-bigip cannot have written, and a warning if that cannot be told. Null if
 *   a node has a lease in etcd, or if the Nodes were read and show no sign of that flag.
 */
export function checkLeaseStore(
  request: PartialAddRequest,
  observed: ObservedState,
  daemonSet: string | null,
): Finding | null {
  const { etcd } = observed;
  if (etcd.state === 'read' && hasNodeLease(etcd.value.keys.leases, request)) return null;
  const nodes = getKnownNodes(observed.nodes);
  const annotationFinding = checkForKubeSubnetManager(null, nodes, []);
  const init = onOwnLine(buildInitCommand(request));

  const flanneldDaemonSet =
    daemonSet ?? (etcd.state === 'read' ? etcd.value.kubeSubnetManagerKey : undefined);
  const isWrittenByFlanneld =
    annotationFinding?.severity === 'error' || nodes.some(({ hasFlanneld }) => hasFlanneld);
  if (isWrittenByFlanneld || flanneldDaemonSet !== undefined) {
    const evidence = isWrittenByFlanneld
      ? 'The Nodes have values that only flanneld writes.'
      : `The DaemonSet ${flanneldDaemonSet} has that flag.`;
    const message = `flannel keeps its leases in Kubernetes (--kube-subnet-mgr), so it would ignore a lease in etcd. ${evidence}`;
    return createRefusal(
      RULE,
      message,
      advise`Create a site file for this cluster instead:${init}`,
    );
  }

  const areNodesAnnotated = nodes.some(
    ({ annotations }) => detectAnnotationWriter(annotations) !== null,
  );
  if (nodes.length > 0 && !areNodesAnnotated) return null;
  const annotations = areNodesAnnotated
    ? " The Nodes have flannel's annotations, which flanneld or flannel-bigip may have written."
    : '';
  const etcdStatus = etcd.state === 'read' ? 'No node has a lease in etcd, so flannel' : 'flannel';
  const message = `${etcdStatus} may keep its leases in Kubernetes, as it does in most clusters.${annotations}`;
  const fix = advise`If flanneld runs with --kube-subnet-mgr, it ignores etcd. In that case, create a site file instead:${init}`;
  return { ...liveWarning(RULE, undefined, message, fix), place: 'etcd' };
}

function buildInitCommand(given: PartialAddRequest) {
  const request = { ...given, selfIP: given.selfIP && stripMask(given.selfIP) };
  const args = Object.entries(INIT_FLAGS).flatMap(([field, flag]) => {
    const value = request[field as keyof typeof INIT_FLAGS];
    return value === undefined ? [] : formatShellOption(flag, value);
  });
  // etcd's flags would make `init` use etcd.
  return { ...citeCommand('init', ...args), omitsEtcdFlags: true } as const;
}
