import { formatSubnet } from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { pluralize } from '../../../util/wording.ts';
import { CNI_DRIVERS } from '../../cni/registry.ts';
import { KUBE_SUBNET_MANAGER } from '../../flannel/annotations.ts';
import type { Lease } from '../../flannel/lease.ts';
import { storesSubnetsInKubernetes, usesPodCidr } from '../../leases/leases.ts';
import { dropSubnetsOfSuccessors, linkLeftoverNodes } from '../../leases/leftover-nodes.ts';
import { listLeaseNodeIps } from '../../leases/node-addresses.ts';
import {
  findOwnersOfSharedSubnets,
  type SharedSubnetOwnership,
} from '../../leases/pod-placement.ts';
import { type Advice, advise, citeCommand } from '../../model/advice.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { Pod } from '../../model/pod.ts';
import type { Site } from '../../site/site.ts';

/**
 * Returns the fix for a pod subnet that is assigned to several nodes. The steps move one node to a new subnet while the
 * other node's pods stay reachable.
 */
export function adviseOnSharedSubnet(
  subnet: string,
  holders: readonly Lease[],
  site: Site,
): Advice {
  const { cni } = site;
  if (!storesSubnetsInKubernetes(site)) {
    return advise`Check which of these nodes has ${subnet} in /run/flannel/subnet.env. Then delete the other node's lease with ${citeCommand('remove')}.`;
  }
  const cniFixes = CNI_DRIVERS[cni].subnetConflictFixes;
  if (cniFixes) return cniFixes.buildFixForUnknownOwner(subnet);
  if (!usesPodCidr(site)) {
    return `Run \`kubectl get pods -A -o wide\` to see which node has pods in ${subnet}. Then check the ${cni} pod on the other node.`;
  }

  // One Node must be deleted: an unready one if only some are unready, and otherwise the last one.
  const unready = holders.filter(({ isUnready }) => isUnready);
  const staleHolder = unready.length < holders.length ? unready[0] : undefined;
  const node = (staleHolder ?? holders.at(-1))?.object ?? '';

  // Deleting either Node makes flanneld delete the shared route, unless the Node has lost flannel's annotation first.
  const removeAnnotation = `kubectl annotate node ${quoteShellWord(node)} ${KUBE_SUBNET_MANAGER}-`;
  const commands = [
    ...(staleHolder ? [] : [`kubectl drain ${quoteShellWord(node)} --ignore-daemonsets`]),
    ...(cni === 'flannel' ? [removeAnnotation] : []),
    `kubectl delete node ${quoteShellWord(node)}`,
  ];
  const introduction = staleHolder
    ? `Node ${node} is not Ready. If its machine no longer exists, run:`
    : `Give ${node} a different podCIDR. During a maintenance window, run:`;
  const finalSteps = [
    `Then restart kube-controller-manager, which would otherwise allocate ${subnet} again.`,
    // The reboot clears the old subnet from the node's pod bridge.
    ...(staleHolder
      ? []
      : [`Reboot ${node}, and restore any labels and taints that you had added to its Node.`]),
    ...(cni === 'flannel' ? ['Restart flanneld on every node.'] : []),
  ];
  return [introduction, ...commands.map((command) => `  ${command}`), finalSteps.join(' ')].join(
    '\n',
  );
}

/** Warns if a pod subnet is assigned to several nodes, but only one of them runs pods in it. */
export function checkUnusedSubnetAssignments(
  leases: readonly Lease[],
  site: Site,
  pods: readonly Pod[],
): Finding[] {
  // `checkLeftoverNodes` reports a subnet that a Ready Node shares with a NotReady one.
  const withoutLeftovers = dropSubnetsOfSuccessors(linkLeftoverNodes(leases));
  return findOwnersOfSharedSubnets(withoutLeftovers, pods).map((claim) => {
    const { subnet, owner, podCount, staleNodes } = claim;
    const message = `Pod subnet ${subnet} is assigned to several nodes: ${[owner, ...staleNodes].join(', ')}. Its route should point to ${owner}, which runs ${pluralize(podCount, 'pod')} in this subnet. No such pod runs on ${staleNodes.join(', ')}.`;
    const fix = adviseOnUnusedSubnetAssignments(claim, leases, site);
    return liveWarning('gateway-shared', subnet, message, fix);
  });
}

function adviseOnUnusedSubnetAssignments(
  { subnet, owner, staleNodes }: SharedSubnetOwnership,
  leases: readonly Lease[],
  site: Site,
): Advice {
  const cniFixes = CNI_DRIVERS[site.cni].subnetConflictFixes;
  if (cniFixes) return cniFixes.buildFixForKnownOwner(subnet, owner, staleNodes);
  if (!usesPodCidr(site)) return `Check the ${site.cni} pod on ${staleNodes.join(', ')}.`;

  const findLeases = (names: readonly string[]) =>
    leases.filter(({ object }) => names.includes(object));
  // The node that runs pods in the subnet comes first, because the advice deletes the last Node if all are Ready.
  return adviseOnSharedSubnet(subnet, [...findLeases([owner]), ...findLeases(staleNodes)], site);
}

/** Warns about each NotReady Node that has the address or a pod subnet of a Ready Node. */
export function checkLeftoverNodes(leases: readonly Lease[], site: Site): Finding[] {
  return leases.flatMap((successor) =>
    (successor.leftoverNodes ?? []).flatMap((leftover) =>
      checkLeftoverNode(leftover, successor, site),
    ),
  );
}

function checkLeftoverNode(leftover: Lease, successor: Lease, site: Site): Finding[] {
  const successorSubnets = successor.subnets.map(formatSubnet);
  const subnet = leftover.subnets.map(formatSubnet).find((cidr) => successorSubnets.includes(cidr));
  const address = listLeaseNodeIps(leftover).find((ip) => listLeaseNodeIps(successor).includes(ip));
  if (subnet === undefined && address === undefined) return [];

  const sharedValue = subnet ? `pod subnet ${subnet}` : `IP ${address}`;
  const message = `Node ${leftover.object} is not Ready, and has the same ${sharedValue} as the Ready Node ${successor.object}. ${leftover.object} is probably left over from a machine that rejoined under a new name.`;
  const fix = subnet
    ? adviseOnSharedSubnet(subnet, [successor, leftover], site)
    : `If Node ${leftover.object} is no longer needed, run:\n  kubectl delete node ${quoteShellWord(leftover.object)}`;
  return [liveWarning('gateway-shared', subnet ?? leftover.object, message, fix)];
}
