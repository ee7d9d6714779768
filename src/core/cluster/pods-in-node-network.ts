/**
 * Recognises pod IPs that come from the nodes' own network, as with a cloud's CNI plugin. Nodes do not report their
 * netmask, so the network is taken to be a /16, or a /56 for IPv6. Those are the usual sizes of a VPC.
 */

import { groupBy } from '../../util/group-by.ts';
import { clearHostBits, formatSubnet, parseAddress } from '../../util/net/address.ts';
import { pluralize } from '../../util/wording.ts';
import type { KubeNode } from '../model/kube-node.ts';
import type { Pod } from '../model/pod.ts';

const NETWORK_LENGTHS = { 4: 16, 6: 56 };
const OVERLAY_SUBNET_LENGTHS = { 4: 24, 6: 64 };

/** If most pod IPs are in the same network as their node's IP, returns a sentence that says so. Otherwise returns null. */
export function describePodsInNodeNetwork(
  nodes: readonly KubeNode[],
  pods: readonly Pod[],
): string | null {
  const ipsByNode = new Map(nodes.map(({ name, internalIPs }) => [name, internalIPs]));
  const matches = pods.flatMap((pod) => {
    const network = formatEnclosingSubnet(pod.ip, NETWORK_LENGTHS);
    const nodeIp = ipsByNode
      .get(pod.node)
      ?.find((ip) => formatEnclosingSubnet(ip, NETWORK_LENGTHS) === network);
    return nodeIp === undefined ? [] : [{ podIp: pod.ip, nodeIp }];
  });

  const [example] = matches;
  if (example === undefined || matches.length < 0.8 * pods.length) return null;
  if (hasDedicatedSubnetPerNode(nodes, pods)) return null;
  return `The network of the nodes' own IPs contains ${matches.length} of ${pluralize(pods.length, 'pod IP')}, such as ${example.podIp} on the node ${example.nodeIp}.`;
}

/**
 * Returns whether each node's pods share one /24 (IPv6: /64) that holds no other pods and no node IP. That indicates an ordinary
 * pod network, even if its addresses are close to those of the nodes.
 */
function hasDedicatedSubnetPerNode(nodes: readonly KubeNode[], pods: readonly Pod[]): boolean {
  const findSubnet = (ip: string) => formatEnclosingSubnet(ip, OVERLAY_SUBNET_LENGTHS);
  const subnetsWithNodes = new Set(nodes.flatMap(({ internalIPs }) => internalIPs.map(findSubnet)));
  const podsBySubnet = [...groupBy(pods, ({ ip }) => findSubnet(ip))];
  const nodeFamilies = new Set(pods.map(({ node, ip }) => `${node} ${ip.includes(':')}`));
  return (
    podsBySubnet.length === nodeFamilies.size &&
    podsBySubnet.every(
      ([subnet, subnetPods]) =>
        !subnetsWithNodes.has(subnet) && new Set(subnetPods.map(({ node }) => node)).size === 1,
    )
  );
}

function formatEnclosingSubnet(ip: string, lengths: Readonly<Record<4 | 6, number>>): string {
  const address = parseAddress(ip);
  if (address === null) return ip;
  const { family, value: base } = address;
  return formatSubnet(clearHostBits({ family, base, length: lengths[family] }));
}
