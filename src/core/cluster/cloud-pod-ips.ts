/**
 * Finds evidence that pods get their IPs from a cloud's network. Each exported function returns a sentence that states the
 * evidence, or null if there is none.
 */

import { parseAddress } from '../../util/net/address.ts';
import {
  classifyPodPlacement,
  describePodsOnDifferentNodes,
  findExampleOfClusterWidePodIps,
  hasEnoughPodSamples,
} from '../leases/pod-placement.ts';
import { type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import type { Pod } from '../model/pod.ts';
import { AZURE_POD_NETWORK_LABEL, isEksNode } from './clouds.ts';
import { type ClusterFacts, describeNodesByName, doAllMachinesMatch } from './cluster-facts.ts';
import { describePodsInNodeNetwork } from './pods-in-node-network.ts';

const AZURE_POD_SUBNET_LABEL = 'kubernetes.azure.com/podnetwork-subnet';

/** Describes pod IPs that are in the same network as the nodes' IPs, which is the default of a cloud's CNI plugin. */
export function describePodIpsFromNodeNetwork(facts: ClusterFacts): string | null {
  return mayPodIpsComeFromUnreadSubnets(facts)
    ? null
    : describePodsInNodeNetwork(facts.nodes, facts.pods);
}

/**
 * Describes pod IPs that are in no node's pod subnet and alternate between nodes. A cloud's CNI plugin allocates such IPs when all
 * nodes share a separate subnet of the cloud's network for their pods.
 */
export function describePodIpsFromSharedCloudSubnet(facts: ClusterFacts): string | null {
  const { nodes, pods, indicatedCni, candidates } = facts;
  if (!hasEnoughPodSamples(pods, nodes) || !areMostPodsOutsideAllSubnets(facts)) return null;

  // On EKS, Calico or Cilium often only enforces network policy. The pod IPs are therefore evidence of the AWS VPC CNI even if the
  // subnets of Calico or Cilium were not read.
  const isEks = doAllMachinesMatch(nodes, isEksNode);
  const areSubnetsKnown =
    !mayPodIpsComeFromUnreadSubnets(facts) &&
    (indicatedCni === undefined || candidates.has(indicatedCni));
  const adjacentPods = findExampleOfClusterWidePodIps(pods);
  if (adjacentPods && (areSubnetsKnown || isEks)) return describePodsOnDifferentNodes(adjacentPods);
  if (!areSubnetsKnown) return null;

  // Pod IPs can also alternate between nodes if some pods remain from a former CNI plugin. That pattern is therefore evidence only
  // on EKS, or if no other plugin has allocated subnets.
  const indicatedNodes = (indicatedCni && candidates.get(indicatedCni)) ?? [];
  const hasOtherAllocator = indicatedNodes.some(({ podCIDRs }) => podCIDRs.length > 0);
  const interleavedPods = findPodIpsAlternatingBetweenNodes(pods);
  if (interleavedPods && (isEks || !hasOtherAllocator))
    return describePodsOnDifferentNodes(interleavedPods);

  const mayUseEtcd = facts.declaredCni === 'flannel';
  // The AWS VPC CNI can also give each node a contiguous range of pod IPs: with prefix delegation, or with one node in each zone.
  return isEks && !hasOtherAllocator && !mayUseEtcd
    ? `For example, ${pods[0]?.ip} is in no known subnet of the EKS node ${pods[0]?.node}.`
    : null;
}

/** Describes the labels that Azure CNI Pod Subnet puts on every Node: the name of the subnet, or the mode `vnetblock`. */
export function describeAzurePodSubnetLabels({ nodes }: ClusterFacts): string | null {
  const hasBlocks = ({ labels }: KubeNode) => labels[AZURE_POD_NETWORK_LABEL] === 'vnetblock';
  const namesSubnet = ({ labels }: KubeNode) =>
    Boolean(labels[AZURE_POD_SUBNET_LABEL]) && labels[AZURE_POD_NETWORK_LABEL] !== 'overlay';

  if (doAllMachinesMatch(nodes, hasBlocks))
    return `Found the label ${AZURE_POD_NETWORK_LABEL}=vnetblock on ${describeNodesByName(nodes.filter(hasBlocks))}.`;
  return doAllMachinesMatch(nodes, namesSubnet)
    ? `Found the label ${AZURE_POD_SUBNET_LABEL} on ${describeNodesByName(nodes.filter(namesSubnet))}.`
    : null;
}

/** Describes the Nodes' references to an ENIConfig. With one, the AWS VPC CNI takes pod IPs from a separate subnet of the VPC. */
export function describeEniConfigReferences(facts: ClusterFacts): string | null {
  const namesEniConfig = ({ labels, annotations }: KubeNode) =>
    Object.keys({ ...labels, ...annotations }).some((key) =>
      key.endsWith('.amazonaws.com/eniConfig'),
    );
  const isInUse = facts.pods.length > 0 && doAllMachinesMatch(facts.nodes, namesEniConfig);
  return isInUse && !mayPodIpsComeFromUnreadSubnets(facts)
    ? `Found a reference to an ENIConfig on ${describeNodesByName(facts.nodes.filter(namesEniConfig))}.`
    : null;
}

/** Returns whether the pod IPs may come from node subnets that were not read, such as flannel's leases in etcd. */
function mayPodIpsComeFromUnreadSubnets({ indicatedCni, readErrors }: ClusterFacts): boolean {
  return indicatedCni === 'flannel' || (indicatedCni !== undefined && readErrors.has(indicatedCni));
}

/**
 * Detects pod IPs that alternate between nodes when sorted, as in node A, node B, node A. That cannot happen if each node has one
 * subnet.
 *
 * @returns two consecutive pods on different nodes, or null if the IPs alternate so rarely that outdated pod IPs could explain it
 */
function findPodIpsAlternatingBetweenNodes(pods: readonly Pod[]): readonly [Pod, Pod] | null {
  const sortedPods = pods
    .flatMap((pod) => {
      const address = parseAddress(pod.ip);
      return address ? [{ pod, ...address }] : [];
    })
    .toSorted((a, b) => a.family - b.family || Number(a.value - b.value));

  const visitedNodes = new Set<string>();
  const revisits: (readonly [Pod, Pod])[] = [];
  let previous: Pod | undefined;
  for (const { pod, family } of sortedPods) {
    const key = `${family} ${pod.node}`;
    if (previous && previous.node !== pod.node && visitedNodes.has(key))
      revisits.push([previous, pod]);
    visitedNodes.add(key);
    previous = pod;
  }

  const possibleRevisits = sortedPods.length - visitedNodes.size;
  return revisits.length >= Math.max(2, possibleRevisits / 3) ? (revisits[0] ?? null) : null;
}

/**
 * Returns whether at least 80% of the pod IPs are outside every node's subnets. Checking only a pod's own node would be wrong,
 * because Calico lends IPs between nodes.
 */
function areMostPodsOutsideAllSubnets({ candidates, pods }: ClusterFacts): boolean {
  const subnets = [...candidates.values()]
    .flat()
    .map((node) => ({ object: node.name, subnets: parsePodSubnets(node) }));
  return classifyPodPlacement(subnets, pods).unrouted.length >= 0.8 * pods.length;
}
