import { pluralize } from '../../../util/wording.ts';
import { CNI_DRIVERS } from '../../cni/registry.ts';
import type { Lease } from '../../flannel/lease.ts';
import {
  classifyPodPlacement,
  explainPodIpsNotAllocatedPerNode,
  findExampleOfClusterWidePodIps,
  hasEnoughPodSamples,
  type PodPlacement,
} from '../../leases/pod-placement.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import type { Pod } from '../../model/pod.ts';
import { hasAddressFamily, type Site } from '../../site/site.ts';

/**
 * Selects the pods whose IPs can verify a site's routes: those on the leases' nodes, in an address family that a BIG-IP
 * uses. Returns an empty list if there are too few to draw a conclusion.
 */
function selectSamplePods(
  leases: readonly Lease[],
  { bigips }: Site,
  pods: readonly Pod[],
): readonly Pod[] {
  const nodeNames = new Set(leases.map(({ object }) => object));
  const families = ([4, 6] as const).filter((family) =>
    bigips.some((bigip) => hasAddressFamily(bigip, family)),
  );
  const samples = pods.filter(
    ({ node, ip }) => nodeNames.has(node) && families.includes(ip.includes(':') ? 6 : 4),
  );
  return hasEnoughPodSamples(samples, leases) ? samples : [];
}

/**
 * Classifies pods by whether the routes to the nodes' subnets reach them. With Calico, a pod with an IP from another
 * node's block counts as reachable, because that node forwards its traffic.
 */
function classifyPodsForCni(
  leases: readonly Lease[],
  { cni }: Site,
  pods: readonly Pod[],
): PodPlacement {
  const placement = classifyPodPlacement(leases, pods);
  if (!CNI_DRIVERS[cni].borrowsAddresses) return placement;
  return {
    ...placement,
    reachable: [...placement.reachable, ...placement.misrouted],
    misrouted: [],
  };
}

/** Returns the names of the nodes that run a pod whose IP is outside the node's subnets, so that no route reaches the pod. */
export function findNodesWithUnreachablePods(
  leases: readonly Lease[],
  site: Site,
  pods: readonly Pod[],
): ReadonlySet<string> {
  const { misrouted, unrouted } = classifyPodsForCni(
    leases,
    site,
    selectSamplePods(leases, site, pods),
  );
  return new Set([...misrouted, ...unrouted].map(({ node }) => node));
}

/**
 * Checks that routes to the nodes' subnets would reach the observed pods.
 *
 * @returns `right` if they reach all pods, `unknown` if there are too few pods to tell, and otherwise a finding
 */
export function checkPodPlacement(
  leases: readonly Lease[],
  site: Site,
  allPods: readonly Pod[],
): Finding | 'right' | 'unknown' {
  const pods = selectSamplePods(leases, site, allPods);
  if (pods.length === 0) return 'unknown';

  const { reachable, misrouted, unrouted } = classifyPodsForCni(leases, site, pods);
  const example = unrouted[0] ?? misrouted[0];
  if (example === undefined) return 'right';

  const strayNodes = [...new Set([...unrouted, ...misrouted].map(({ node }) => node))];
  // If pods on different nodes have neighbouring IPs, the CNI plugin probably has no per-node subnets. A single affected node
  // does not prove that: it may have rejoined with a new subnet, while its pods kept their old IPs.
  const isOneStrayNode = strayNodes.length === 1 && reachable.length > pods.length / 2;
  const adjacentPods =
    CNI_DRIVERS[site.cni].borrowsAddresses || isOneStrayNode
      ? null
      : findExampleOfClusterWidePodIps(pods);
  if (adjacentPods) {
    const { message, fix } = explainPodIpsNotAllocatedPerNode(adjacentPods);
    return liveError('network-differs', undefined, message, fix);
  }

  const { ip, node, service } = example;
  const routedTo = misrouted.find((pod) => pod === example)?.routedTo;
  const exampleSentence = routedTo
    ? `For example, pod ${ip} of Service ${service} runs on ${node}, but its IP is routed to ${routedTo}.`
    : `For example, pod ${ip} of Service ${service} runs on ${node}, but its IP is outside every node's pod subnet.`;
  const count = misrouted.length + unrouted.length;
  const message = `The routes to the nodes do not reach ${count} of ${pluralize(pods.length, 'pod')}. ${exampleSentence}`;
  if (reachable.length > 0) {
    const fix =
      'Restart any pods that were created before the pod network or the subnet of their node changed. They keep their old IPs until they are restarted.';
    return { ...liveWarning('network-differs', undefined, message, fix), nodes: strayNodes };
  }
  const fix = advise`Check the CNI plugin in the site file, because ${site.cni} did not allocate these IPs. If you are unsure which plugin the cluster uses, ${citeCommand('init', '--file', 'NEW-FILE')} detects it and creates a new site file.`;
  return liveError('network-differs', undefined, message, fix);
}
