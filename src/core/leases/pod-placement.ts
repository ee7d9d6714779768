/** Compares pod IPs with the pod subnets of nodes, to verify that one route per subnet would reach each pod. */

import { groupBy } from '../../util/group-by.ts';
import {
  clearHostBits,
  formatSubnet,
  hasHostBits,
  isInSubnet,
  parseAddress,
  type Subnet,
} from '../../util/net/address.ts';
import { PrefixTable } from '../../util/net/prefix-table.ts';
import type { Lease } from '../flannel/lease.ts';
import { stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import type { Pod } from '../model/pod.ts';

/** A Node's name (`object`) with its pod subnets. */
export type NodeSubnets = Pick<Lease, 'object' | 'subnets'>;

/** Pods, classified by where routes to the nodes' subnets would send their traffic. */
export interface PodPlacement {
  /** The pods whose traffic goes to the node that they run on. */
  readonly reachable: readonly Pod[];
  /** The pods whose traffic goes to another node, which `routedTo` names. */
  readonly misrouted: readonly (Pod & { readonly routedTo: string })[];
  /** The pods whose IP is in no node's subnet. */
  readonly unrouted: readonly Pod[];
}

/** Indexes leases, and returns a function that finds the lease for an address by longest prefix match. */
export function createLeaseLookupByAddress<L extends Pick<Lease, 'subnets'>>(
  leases: readonly L[],
): (address: string) => L | undefined {
  const leasesBySubnet = new PrefixTable<L>();
  for (const lease of leases) {
    for (const subnet of lease.subnets) {
      if (!hasHostBits(subnet)) leasesBySubnet.set(subnet, lease);
    }
  }

  return (address) => {
    const parsed = parseAddress(stripRouteDomainAndMask(address));
    return parsed === null ? undefined : leasesBySubnet.findLongestMatch(parsed);
  };
}

/** Returns a function that finds the item whose subnet contains an address, by longest prefix match. */
export function createSubnetLookup<T>(
  items: readonly T[],
  getSubnet: (item: T) => Subnet,
): (address: string) => T | undefined {
  const findEntry = createLeaseLookupByAddress(
    items.map((item) => ({ item, subnets: [clearHostBits(getSubnet(item))] })),
  );
  return (address) => findEntry(address)?.item;
}

/** Classifies pods by whether their IP is in a subnet of their own node, of another node, or of no node. */
export function classifyPodPlacement(
  nodes: readonly NodeSubnets[],
  pods: readonly Pod[],
): PodPlacement {
  const nodesByName = new Map(nodes.map((node) => [node.object, node]));
  const findNodeByAddress = createLeaseLookupByAddress(nodes);

  const reachable: Pod[] = [];
  const misrouted: (Pod & { routedTo: string })[] = [];
  const unrouted: Pod[] = [];
  for (const pod of pods) {
    const routeTarget = findNodeByAddress(pod.ip);
    if (routeTarget === undefined) {
      unrouted.push(pod);
      continue;
    }
    // A subnet can be assigned to several nodes, so the pod is reachable if its own node has an equally specific subnet.
    const podNode = nodesByName.get(pod.node);
    if (
      podNode &&
      (podNode === routeTarget || hasEquallySpecificSubnet(podNode, routeTarget, pod))
    ) {
      reachable.push(pod);
    } else {
      misrouted.push({ ...pod, routedTo: routeTarget.object });
    }
  }
  return { reachable, misrouted, unrouted };
}

function hasEquallySpecificSubnet(node: NodeSubnets, routeTarget: NodeSubnets, pod: Pod): boolean {
  return findLongestMatchingPrefix(node, pod) >= findLongestMatchingPrefix(routeTarget, pod);
}

/** Returns the prefix length of the node's most specific subnet that contains the pod's IP, or -1 if none does. */
function findLongestMatchingPrefix({ subnets }: NodeSubnets, { ip }: Pod): number {
  const address = parseAddress(ip);
  const matches = subnets.filter((subnet) => isInSubnet(address, subnet));
  return Math.max(-1, ...matches.map(({ length }) => length));
}

/** No CNI plugin allocates a block of fewer than 16 addresses to a node. */
const SMALLEST_BLOCK_HOST_BITS = 4n;

/**
 * Detects pod IPs that are not allocated per node, by finding small address blocks with pods on different nodes.
 *
 * @returns two such pods as an example, or null if most pods with adjacent IPs share a node
 */
export function findExampleOfClusterWidePodIps(pods: readonly Pod[]): readonly [Pod, Pod] | null {
  const podsByBlock = groupBy(pods, ({ ip }) => {
    const address = parseAddress(ip);
    return `${address?.family} ${(address?.value ?? 0n) >> SMALLEST_BLOCK_HOST_BITS}`;
  });
  const multiPodBlocks = [...podsByBlock.values()].filter((block) => block.length > 1);

  const multiNodeBlocks = multiPodBlocks.flatMap((block) => {
    const [first] = block;
    const other = block.find(({ node }) => node !== first?.node);
    return first && other ? [{ example: [first, other] as const, podCount: block.length }] : [];
  });
  const podsInMultiNodeBlocks = multiNodeBlocks.reduce((sum, { podCount }) => sum + podCount, 0);
  if (podsInMultiNodeBlocks <= multiPodBlocks.flat().length / 2) return null;
  return multiNodeBlocks[0]?.example ?? null;
}

/** The fix for a cluster whose pods cannot be reached with one route per node. */
export const NODE_PORT_FIX =
  'Use NodePort Services, with the nodes as BIG-IP pool members. NodePort needs no routes to pods.';

/**
 * Builds the message and fix for a cluster whose pod IPs are not allocated per node.
 *
 * @param adjacentPods the example from `findExampleOfClusterWidePodIps`
 */
export function explainPodIpsNotAllocatedPerNode(adjacentPods: readonly [Pod, Pod]) {
  return {
    message: `Pod IPs in this cluster are not allocated from per-node subnets, so per-node routes cannot reach the pods. ${describePodsOnDifferentNodes(adjacentPods)}`,
    fix: NODE_PORT_FIX,
  };
}

export function describePodsOnDifferentNodes(pods: readonly [Pod, Pod]): string {
  const [first, second] = pods.map(({ ip, node }) => `${ip} runs on ${node}`);
  return `For example, ${first}, but ${second}.`;
}

/**
 * Returns whether there are enough pods to identify the CNI plugin from their IPs. In a multi-node cluster the pods must
 * span several nodes, because all pods on one node may predate the current plugin.
 */
export function hasEnoughPodSamples(pods: readonly Pod[], nodes: readonly unknown[]): boolean {
  return pods.length >= 5 && (nodes.length === 1 || new Set(pods.map(({ node }) => node)).size > 1);
}

/** A pod subnet that is assigned to several nodes. Only one of these nodes runs pods in it, and counts as its owner. */
export interface SharedSubnetOwnership {
  readonly subnet: string;
  /** The name of the node that runs pods in the subnet. */
  readonly owner: string;
  /** The number of the owner's pods that were seen in the subnet. */
  readonly podCount: number;
  /** The names of the other nodes to which the subnet is assigned. They run no pods in it. */
  readonly staleNodes: readonly string[];
}

/** For each subnet that is assigned to several nodes, finds the one node that runs pods in it. Omits a subnet if none or several do. */
export function findOwnersOfSharedSubnets(
  nodes: readonly NodeSubnets[],
  pods: readonly Pod[],
): readonly SharedSubnetOwnership[] {
  // Return early, because `watch` plans often and always plans without pods.
  if (pods.length === 0) return [];

  const claims = nodes.flatMap((node) => node.subnets.map((subnet) => ({ subnet, node })));
  const disputed = [...groupBy(claims, ({ subnet }) => formatSubnet(subnet))].filter(
    ([, subnetClaims]) => subnetClaims.length > 1,
  );

  return disputed.flatMap(([cidr, subnetClaims]) => {
    const claimants = subnetClaims.map(({ subnet, node }) => {
      const nodePods = pods.filter((pod) => pod.node === node.object);
      const podCount = nodePods.filter(({ ip }) => isInSubnet(parseAddress(ip), subnet)).length;
      return { name: node.object, podCount };
    });
    const [owner, ...otherOwners] = claimants.filter(({ podCount }) => podCount > 0);
    if (owner === undefined || otherOwners.length > 0) return [];

    const staleNodes = claimants.filter((claimant) => claimant !== owner).map(({ name }) => name);
    return [{ subnet: cidr, owner: owner.name, podCount: owner.podCount, staleNodes }];
  });
}

/** If a subnet is assigned to several nodes and only one of them runs pods in it, removes the subnet from the other nodes' leases. */
export function dropStaleSubnetAssignments(
  leases: readonly Lease[],
  pods: readonly Pod[],
): readonly Lease[] {
  const claimsBySubnet = new Map(
    findOwnersOfSharedSubnets(leases, pods).map((claim) => [claim.subnet, claim]),
  );
  if (claimsBySubnet.size === 0) return leases;

  return leases.map((lease) => {
    const isStale = (cidr: string) =>
      claimsBySubnet.get(cidr)?.staleNodes.includes(lease.object) ?? false;
    return { ...lease, subnets: lease.subnets.filter((subnet) => !isStale(formatSubnet(subnet))) };
  });
}
