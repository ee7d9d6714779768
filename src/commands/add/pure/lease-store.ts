// Most clusters run flanneld with `--kube-subnet-mgr`, which ignores etcd. A node's lease in etcd proves the opposite. Without one, such
// a cluster can look like a new one, or like one whose etcd has lost its keys. `add` must work for those two, so it refuses only on a
// sign that flanneld has, or once had, that flag. Leases can also be leftovers of a migration, which matters if they would replace a MAC.

import {
  detectAnnotationWriter,
  type KubeSubnetManager,
} from '../../../core/flannel/annotations.ts';
import { type Lease, leasePublicIPs } from '../../../core/flannel/lease.ts';
import { filterNodeLeases, filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { suggestOtherPrefixes } from '../../../core/leases/etcd/other-prefixes.ts';
import { isMachineNode } from '../../../core/leases/from-nodes.ts';
import {
  type Advice,
  advise,
  citeCommand,
  joinAdvice,
  onOwnLine,
} from '../../../core/model/advice.ts';
import { stripMask } from '../../../core/model/bigip/addresses.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../../core/model/state.ts';
import { findNodeReservations } from '../../../core/plan/nodes/node-reservations.ts';
import {
  checkForKubeSubnetManager,
  checkLeftoverLeases,
} from '../../../core/plan/nodes/subnet-manager.ts';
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

/**
 * Returns whether a node has a lease in etcd. A lease with the BIG-IP's public IP does not count, even if it has a TTL.
 *
 * @param nodes empty if the Nodes were not read
 */
export function isEtcdUsedByNodes(
  leases: readonly Lease[],
  nodes: readonly KubeNode[],
  { publicIP }: PartialAddRequest,
): boolean {
  const otherLeases = leases.filter((lease) =>
    leasePublicIPs(lease).every((address) => addressToString(address) !== publicIP),
  );
  return filterNodeLeases(otherLeases, []).length > 0 || doNodesUseReservations(otherLeases, nodes);
}

/**
 * Returns whether the Nodes have leases without TTL. Such a lease stays in etcd after a migration to `--kube-subnet-mgr`, so it proves
 * nothing if another machine's Node has flannel's annotations but no lease.
 */
function doNodesUseReservations(leases: readonly Lease[], nodes: readonly KubeNode[]): boolean {
  const reservations = findNodeReservations(filterPodLeases(leases, { bigips: [] }), nodes);
  const reservedNodeNames = new Set(reservations.values());
  const annotatedNodes = nodes
    .filter(isMachineNode)
    .filter(({ annotations }) => detectAnnotationWriter(annotations) !== null);
  return reservations.size > 0 && annotatedNodes.every(({ name }) => reservedNodeNames.has(name));
}

/**
 * Checks whether flannel keeps its leases in Kubernetes.
 *
 * @param daemonSet a DaemonSet that has `--kube-subnet-mgr`, if the Kubernetes API shows one
 * @returns an error if the cluster shows something that flannel-bigip cannot have written, and a warning if that cannot be told. Null if
 *   a node has a lease in etcd that is no leftover, or if the Nodes were read and show no sign of that flag.
 */
export function checkLeaseStore(
  request: PartialAddRequest,
  observed: ObservedState,
  daemonSet: KubeSubnetManager | null,
): Finding | null {
  const { etcd } = observed;
  const nodes = getKnownNodes(observed.nodes);
  const init = onOwnLine(buildInitCommand(request));
  const leftoverError = checkLeftoverLeases(observed, []);
  if (leftoverError !== null) {
    const fix = advise`Create a site file for this cluster instead:${init}`;
    return createRefusal(RULE, leftoverError.message, fix);
  }
  if (etcd.state === 'read' && isEtcdUsedByNodes(etcd.value.keys.leases, nodes, request))
    return null;

  const annotationFinding = checkForKubeSubnetManager(null, nodes, []);
  const flanneldDaemonSet =
    daemonSet?.name ?? (etcd.state === 'read' ? etcd.value.kubeSubnetManagerKey : undefined);
  const isWrittenByFlanneld =
    annotationFinding?.severity === 'error' || nodes.some(({ hasFlanneld }) => hasFlanneld);
  if (isWrittenByFlanneld || flanneldDaemonSet !== undefined) {
    const evidence = isWrittenByFlanneld
      ? 'The Nodes have values that only flanneld writes.'
      : `The DaemonSet ${flanneldDaemonSet} has that flag.`;
    const message = `flannel appears to keep its leases in Kubernetes (--kube-subnet-mgr), so it would ignore a lease in etcd. ${evidence}`;
    return createRefusal(RULE, message, adviseOnRefusal(observed, init));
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

/** A sign of `--kube-subnet-mgr` can be a leftover, so the advice covers both cases. */
function adviseOnRefusal({ etcd }: ObservedState, init: Advice): Advice {
  const observedEtcd = etcd.state === 'read' ? etcd.value : null;
  const otherPrefixAdvice = observedEtcd && suggestOtherPrefixes(observedEtcd);
  const leftoverAdvice =
    observedEtcd?.kubeSubnetManagerKey === undefined
      ? 'omit --kubeconfig until a node has a lease in etcd'
      : 'remove that flag from the DaemonSet';
  const lines = [
    ...(otherPrefixAdvice === null ? [] : [otherPrefixAdvice]),
    advise`If flanneld runs with --kube-subnet-mgr, create a site file for this cluster instead:${init}`,
    `If flanneld does use etcd, check --endpoints and --prefix. If they are right, ${leftoverAdvice}.`,
  ];
  return joinAdvice(lines, '\n');
}

function buildInitCommand(given: PartialAddRequest) {
  const request = { ...given, selfIP: given.selfIP && stripMask(given.selfIP) };
  const args = Object.entries(INIT_FLAGS).flatMap(([field, flag]) => {
    if (field === 'network' && given.configFile) return [];
    const value = request[field as keyof typeof INIT_FLAGS];
    return value === undefined ? [] : formatShellOption(flag, value);
  });
  // etcd's flags would make `init` use etcd.
  return { ...citeCommand('init', ...args), omitsEtcdFlags: true } as const;
}
