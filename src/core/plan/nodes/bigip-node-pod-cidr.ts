// kube-controller-manager does not start while a Node has a podCIDR that does not fit its `--cluster-cidr`. The API server accepts such
// a Node, so the harm shows only at the next restart. The machines' podCIDRs show what fits, also where the flag cannot be read.

import {
  formatSubnet,
  parseSubnet,
  type Subnet,
  subnetContains,
} from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import { asSiteEdit, nameCommand } from '../../model/advice.ts';
import { listTunnelSelfIps } from '../../model/bigip/device-state.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../../model/kube-node.ts';
import type { Risk } from '../../model/risk.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import { hasPodRoutes, type Site, type TunnelBigIp } from '../../site/site.ts';
import { findIpv4ClusterCidr, nameKeysThatSetSubnet } from './bigip-node-findings.ts';

/** Returns whether the machines have IPv4 podCIDRs, and all of them lie outside a network. */
export function areAllMachinesOutside(network: Subnet, nodes: readonly KubeNode[]): boolean {
  const subnets = nodes.filter(isMachineNode).flatMap((node) => parseIpv4PodSubnet(node) ?? []);
  return subnets.length > 0 && !subnets.some((subnet) => subnetContains(network, subnet));
}

/** Returns the error for a new Node whose podCIDR would lie in a network that the cluster does not use, or null. */
export function checkClusterUsesNetwork(
  { name, ipv4 }: TunnelBigIp,
  nodes: readonly KubeNode[],
  site: Site,
  observed: ObservedState,
): Finding | null {
  const network = site.network.config.ipv4?.network;
  if (!network || isUnallocatedSubnet(ipv4.subnet)) return null;
  if (findIpv4ClusterCidr(observed) || !areAllMachinesOutside(network, nodes)) return null;

  const message = `Cannot create the Node of ${name} with the podCIDR ${formatSubnet(ipv4.subnet)}, because the podCIDRs of all nodes are outside the site's network ${formatSubnet(network)}. kube-controller-manager cannot restart while a Node has a podCIDR outside the cluster CIDR.`;
  const fix = asSiteEdit(
    `Set network.Network in the site file to the cluster CIDR. If ${name} has subnet or selfIP, move them into that network too.`,
  );
  return { ...liveError('outside-cluster-cidr', name, message, fix), leavesOut: true };
}

/**
 * Assesses a new Node that gets only an IPv4 podCIDR. kube-controller-manager compares a Node's first podCIDR with the first range of
 * `--cluster-cidr`, whatever their address families.
 */
export function assessPodCidrOrder(
  bigip: TunnelBigIp,
  replacedNode: KubeNode | undefined,
  observed: ObservedState,
): Risk[] {
  const { name, ipv4 } = bigip;
  if (isUnallocatedSubnet(ipv4.subnet)) return [];
  const firstSubnets = getKnownNodes(observed.nodes)
    .filter(isMachineNode)
    .flatMap(({ podCIDR }) => parseSubnet(podCIDR ?? '') ?? []);
  if (firstSubnets.length === 0 || firstSubnets.some(({ family }) => family === 4)) return [];

  const message = [
    `The first podCIDR of each node is IPv6, but the Node of ${name} would have only ${formatSubnet(ipv4.subnet)}.`,
    'kube-controller-manager may not restart while that Node exists.',
    adviseKeepingSubnet(bigip, replacedNode) ?? adviseAllocation(bigip, replacedNode, observed),
  ].join(' ');
  return [{ id: 'first-pod-cidr-ipv6', place: 'nodes', objects: [name], message }];
}

/** Returns null unless the plan replaces a Node that has both podCIDRs, only because the site file asks for another subnet. */
function adviseKeepingSubnet(bigip: TunnelBigIp, node: KubeNode | undefined): string | null {
  const keys = nameKeysThatSetSubnet(bigip);
  if (node === undefined || node.podCIDRs.length < 2 || keys === null) return null;
  return `To keep the Node that has the podCIDRs ${node.podCIDRs.join(' and ')}, remove ${keys} from the site file.`;
}

/** Kubernetes allocates a subnet only if the site file, the BIG-IP's Node and the tunnel's self IP all have none. */
function adviseAllocation(
  bigip: TunnelBigIp,
  node: KubeNode | undefined,
  observed: ObservedState,
): string {
  const steps = ['Kubernetes can allocate the subnet instead.'];
  const keys = nameKeysThatSetSubnet(bigip);
  if (keys !== null) steps.push(`Remove ${keys} from the site file.`);
  if (node && parseIpv4PodSubnet(node)) {
    steps.push(
      `Run \`kubectl delete node ${quoteShellWord(node.name)}\`, which cuts off ${bigip.name} until ${nameCommand('apply')} has created a new Node.`,
    );
  }

  const device = getObservedDevice(observed, bigip.name);
  if (device === null) {
    steps.push(
      "If the tunnel has a self IP, move that self IP to the Node's new subnet afterwards.",
    );
  } else if (listTunnelSelfIps(device).length > 0) {
    steps.push(adviseDeletingSelfIp(bigip));
  }
  return steps.join(' ');
}

/** A BIG-IP refuses to delete a self IP while a route has its next hop in that self IP's network. */
function adviseDeletingSelfIp(bigip: TunnelBigIp): string {
  const apply = nameCommand('apply');
  return hasPodRoutes(bigip)
    ? `On ${bigip.name}, delete the site's routes and static ARP entries, and then the tunnel's self IP. ${apply} creates them again for the new subnet.`
    : `Delete the tunnel's self IP on ${bigip.name}. ${apply} then creates one in the new subnet.`;
}
