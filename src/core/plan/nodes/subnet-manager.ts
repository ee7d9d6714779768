import { detectAnnotationWriter } from '../../flannel/annotations.ts';
import type { Lease } from '../../flannel/lease.ts';
import { filterNodeLeases } from '../../leases/bigip-lease.ts';
import { type Advice, advise, citeCommand, ifSiteFile, onOwnLine } from '../../model/advice.ts';
import { EMPTY_PLAN, type Plan } from '../../model/change.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { BigIp } from '../../site/site.ts';
import { suggestSubnetManagerEdit } from '../../site/snippets.ts';

/**
 * Reports that flannel keeps its leases in Kubernetes although etcd was expected, as its DaemonSet or the Nodes' annotations show.
 *
 * @param leases the leases in etcd; null if they are unknown
 */
export function checkForWrongLeaseStore(
  observed: ObservedState,
  leases: readonly Lease[] | null,
  bigips: readonly BigIp[],
): Finding | null {
  return (
    checkLeftoverLeases(observed, bigips) ??
    checkForKubeSubnetManager(leases, getKnownNodes(observed.nodes), bigips)
  );
}

/**
 * Detects that flannel stores its leases in Node annotations (`--kube-subnet-mgr`) although etcd was expected.
 *
 * @param leases the leases in etcd; null if etcd was not read
 * @returns an error if flanneld wrote the annotations; a warning if flannel-bigip may have written them before etcd lost its
 *   data; null if nodes have leases in etcd or the annotations cannot be from flanneld
 */
export function checkForKubeSubnetManager(
  leases: readonly Lease[] | null,
  nodes: readonly KubeNode[],
  bigips: readonly BigIp[],
): Finding | null {
  if (leases !== null && filterNodeLeases(leases, bigips).length > 0) return null;

  const writers = new Set(
    nodes.map(({ annotations, hasFlanneld, podCIDR }) => {
      const writer = detectAnnotationWriter(annotations);
      // With `--kube-subnet-mgr`, flanneld does not annotate a Node without a pod CIDR.
      if (writer === 'unknown' && !hasFlanneld && podCIDR === null) return null;
      return writer && hasFlanneld ? 'flanneld' : writer;
    }),
  );
  // With `--kube-subnet-mgr`, flannel stores its leases in Node annotations (`subnet/kube` in v0.12 to v0.28).
  const rule = 'leases-in-kubernetes';
  const etcdStatus = leases === null ? 'etcd was not read' : 'no node has a lease in etcd';
  if (writers.has('flanneld')) {
    const message = `flannel stores its leases in Kubernetes in this cluster (--kube-subnet-mgr). The Nodes have flanneld's annotations, and ${etcdStatus}.`;
    const fix = advise`${suggestSubnetManagerEdit(bigips)} Until the site file is updated, etcd and the Nodes are left unchanged, because a change could make nodes unreachable. If flannel does use etcd, check --endpoints and --prefix.`;
    return liveError(rule, undefined, message, fix);
  }

  if (!writers.has('unknown')) return null;
  const message = `The Nodes have flannel annotations, and ${etcdStatus}. flannel-bigip may have written the annotations, or flannel may store its leases in Kubernetes.`;
  const fix = advise`Check whether flanneld runs with --kube-subnet-mgr. Only if it does, leave etcd and the Nodes unchanged, and update the site file instead. ${suggestSubnetManagerEdit(bigips)}`;
  return liveWarning(rule, undefined, message, fix);
}

/** Returns an error if `markOutdatedLeases` has found that the leases in etcd are leftovers. */
export function checkLeftoverLeases(
  { leftoverLeases }: ObservedState,
  bigips: readonly BigIp[],
): Finding | null {
  if (leftoverLeases === undefined) return null;
  const message = `The leases in etcd look like leftovers, and their MACs would replace those that flanneld has written on the Nodes. The DaemonSet ${leftoverLeases.daemonSet} has --kube-subnet-mgr and a ready pod for each Node, so flannel keeps its leases in Kubernetes.`;
  return liveError('leases-in-kubernetes', undefined, message, adviseOnKubernetesLeases(bigips));
}

/** Says how to make flannel-bigip read the leases from the Nodes. */
export function adviseOnKubernetesLeases(bigips: readonly BigIp[]): Advice {
  // etcd's flags would make `init` use etcd.
  const init = onOwnLine({ ...citeCommand('init'), omitsEtcdFlags: true });
  return ifSiteFile(
    suggestSubnetManagerEdit(bigips),
    advise`Create a site file for this cluster:${init}`,
  );
}

/** Returns a plan that changes nothing in a provider, with a finding that explains why. */
export function planNoChanges(providerName: string, reason: Finding): Plan {
  return { ...EMPTY_PLAN, findings: [{ ...reason, place: providerName }] };
}
