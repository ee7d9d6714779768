/** Tells from a node's test pings where they were lost: between the pod and the flannel device, elsewhere on the node, or beyond it. */

import { effectiveVxlanPort } from '../../../../core/flannel/compare-config.ts';
import {
  describeUnreadOutput,
  hasHostAddress,
  type PacketTrace,
} from '../../../../core/model/host.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import { hasNoPacketLoss } from '../check.ts';

export interface LocatedTrace extends PacketTrace {
  /** True if any loss of the pod's pings lies between the pod and the flannel device. */
  readonly isForwardingBroken: boolean;
}

/**
 * Two observations locate a loss in this node's forwarding: a ping from the node itself succeeds, or the node's firewall answers the pod.
 * A BIG-IP with CIS does not reply to the node, so it leaves only the second.
 *
 * @param monitorsLocalPods true if the BIG-IP's monitors reach this node's pods, which outweighs the firewall's answer
 */
export function locateForwardingLoss(
  trace: PacketTrace,
  { host }: HostNode,
  monitorsLocalPods: boolean,
): LocatedTrace {
  const [pingFromPod, , pingFromNode] = trace.pings;
  const doesNodeGetReplies = pingFromNode !== undefined && hasNoPacketLoss(pingFromNode);
  const isPodFiltered = pingFromPod?.received === 0 && hasHostAddress(host, trace.filteredBy ?? '');
  // The counters of iptables say more than the answer, because they also show a drop in INPUT.
  const doesAnswerCount = !monitorsLocalPods && !trace.droppedBy?.length;
  return { ...trace, isForwardingBroken: doesNodeGetReplies || (isPodFiltered && doesAnswerCount) };
}

export function haveLeftHost({ isForwardingBroken, moved, pings }: LocatedTrace): boolean {
  return !isForwardingBroken && moved.unsent < (pings[0]?.sent ?? 0);
}

/** Describes in a sentence where the local host loses pings. Returns null if they leave the host and no reply arrives. */
export function describeLocalLoss(trace: LocatedTrace): string | null {
  if (trace.isForwardingBroken) {
    return 'The pings are dropped on this host, between the pod bridge and the flannel device.';
  }

  if (!haveLeftHost(trace)) return 'The pings do not leave this host.';

  // The counters include all other traffic of this node.
  const { moved: counters, pings } = trace;
  const arrived = Math.max(counters.received, counters.filtered ?? 0);
  return arrived >= (pings[0]?.sent ?? 0)
    ? 'The pings leave this host. Other packets arrived meanwhile, which are either unrelated traffic or replies that this host drops.'
    : null;
}

/** Suggests what to investigate when no check explains the packet loss. */
export function suggestFixForUnexplainedLoss(
  { droppedBy, isForwardingBroken }: LocatedTrace,
  areOnlyLargeLost: boolean,
  { host, config, deviceName }: HostNode,
): string {
  if (areOnlyLargeLost) {
    return 'Raise the MTU of that link, or lower the MTU of the nodes and pods. VXLAN adds 50 bytes to each packet.';
  }
  if (droppedBy === null) {
    return host.isRoot
      ? `Check this host's firewall manually. ${describeUnreadOutput('iptables-save -c')}.`
      : "Run this command as root to check whether this host's firewall drops the packets.";
  }

  const port = effectiveVxlanPort(config);
  const forwardingAdvice = isForwardingBroken
    ? `This node's firewall must forward packets between the pods and ${deviceName}. `
    : '';
  const firewallAdvice = `${forwardingAdvice}Check that this node's own firewall accepts UDP port ${port} in its INPUT chain, and that firewalls and security groups on the path allow that port in both directions.`;
  // VMware NSX has used both 8472 and 4789 as its default VXLAN port.
  if (port !== 8472 && port !== 4789) return firewallAdvice;
  return `${firewallAdvice} On ESXi, VMware NSX may intercept this port. In that case, set a different port in flannel's Backend.Port and on the BIG-IP's tunnel. That interrupts traffic, and can give nodes new MACs.`;
}
