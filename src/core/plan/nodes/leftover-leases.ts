/** After a move to `--kube-subnet-mgr`, the old leases in etcd look like those of running nodes. Only flannel's DaemonSet shows the move. */

import type { KubeSubnetManager } from '../../flannel/annotations.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { needsAnnotations, planAnnotations, replacesNodeMac } from './annotations.ts';

/** Returns whether the leases in etcd would replace a MAC that a Node already has. */
export function wouldReplaceNodeMac(observed: ObservedState, site: Site | null): boolean {
  if (observed.etcd.state !== 'read' || (site !== null && !needsAnnotations(site))) return false;
  return planAnnotations(observed, site).changes.some(replacesNodeMac);
}

/** Returns whether the move is finished. Until then, some nodes still use their leases in etcd. */
export function runsOnEveryNode(daemonSet: KubeSubnetManager, { nodes }: ObservedState): boolean {
  // The Node of a BIG-IP has no kubelet, and so never gets a ready pod.
  const machineCount = getKnownNodes(nodes).filter(isMachineNode).length;
  return daemonSet.readyPods >= Math.max(machineCount, 1);
}
