import {
  clearHostBits,
  findByFamily,
  formatSubnet,
  isInSubnet,
  parseAddress,
  parseSubnet,
  type Subnet,
  subnetContains,
} from '../../util/net/address.ts';
import { objectNode, type SourceNode, type Span } from '../../util/syntax/ast.ts';
import { PUBLIC_IPV6 } from '../flannel/annotations.ts';
import { decodeConfig, decodeVxlanSettings } from '../flannel/config-fields.ts';
import { parseLenientSubnet } from '../flannel/lenient-cidr.ts';
import { type FileFinding, fileError } from '../model/finding.ts';
import { type CniName, type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import {
  type CheckedNetwork,
  type CheckNetworkOptions,
  checkNetworkConfig,
} from './check-network.ts';

interface NetworkSection extends CheckedNetwork {
  /** The cluster CIDRs from which pods get their addresses. */
  readonly pods: readonly Subnet[];
}

/**
 * Parses and validates the `network` section of a site file. The section holds flannel's network
 * config or, for other CNI plugins, a list of cluster CIDRs.
 */
export function readNetworkSection(
  section: SourceNode,
  cni: CniName,
  options: CheckNetworkOptions,
): NetworkSection {
  if (cni !== 'flannel' && section.kind === 'array') {
    return readCidrList(section.items, section.span);
  }

  const { config, findings } = checkNetworkConfig(section, options);
  const pods = [config?.ipv4, config?.ipv6].flatMap((range) => range?.network ?? []);
  if (section.kind !== 'array') return { config, findings, pods };

  const message = 'network must be a mapping of keys to values.';
  return { config, findings: [fileError('wrong-type', '/network', message), ...findings], pods };
}

function readCidrList(items: readonly SourceNode[], span: Span): NetworkSection {
  const pods = items.map(parseCidrItem).filter((cidr) => cidr !== null);
  const findings = items
    .filter((item) => parseCidrItem(item) === null)
    .map((item): FileFinding => {
      const message = `${item.raw.slice(0, 40)} is not a valid CIDR.`;
      const finding = fileError(
        'wrong-value',
        '/network',
        message,
        'Use CIDR notation, such as 10.48.0.0/16.',
      );
      return { ...finding, span: item.span };
    });
  if (items.length === 0) {
    const fix = 'List every cluster CIDR, as in network: [10.48.0.0/16].';
    const finding = fileError('wrong-value', '/network', 'The network list is empty.', fix);
    findings.push({ ...finding, span });
  }

  // The code that plans changes needs a flannel config for every CNI plugin, so build one from the first CIDR of each family.
  const defaults = decodeConfig(objectNode([], span));
  if (defaults === null || pods.length === 0) return { config: null, findings, pods };
  const buildRange = (family: 4 | 6) => {
    const network = findByFamily(family, pods);
    if (network === null) return null;
    const { base, length } = network;
    return { family, network, subnetLen: length, subnetMin: base, subnetMax: base };
  };
  const vxlan = decodeVxlanSettings(defaults);
  const config = { ipv4: buildRange(4), ipv6: buildRange(6), backendType: '', vxlan };
  return { config, findings, pods };
}

function parseCidrItem(item: SourceNode): Subnet | null {
  const subnet = item.kind === 'string' ? parseLenientSubnet(String(item.value)) : null;
  return subnet && clearHostBits(subnet);
}

/** The typical and the shortest plausible prefix length of a cluster CIDR, by address family. */
const CLUSTER_CIDR_LENGTHS = {
  4: { typical: 16, shortest: 12 },
  6: { typical: 48, shortest: 48 },
} as const;

/**
 * Infers the cluster CIDRs from the pod subnets of the nodes. A CIDR is never widened so far that it would contain a node's own
 * address.
 *
 * @param isSingleCidr true if the CNI plugin has only one CIDR per address family, so that even distant subnets are merged
 */
export function inferClusterCidrs(
  nodes: readonly KubeNode[],
  isSingleCidr: boolean,
): readonly Subnet[] {
  const nodeAddresses = nodes.flatMap((node) =>
    node.internalIPs.flatMap((text) => parseAddress(text) ?? []),
  );
  const containsNodeAddress = (cidr: Subnet) =>
    nodeAddresses.some((address) => isInSubnet(address, cidr));

  const cidrs: Subnet[] = [];
  for (const subnet of nodes.flatMap(parsePodSubnets)) {
    if (cidrs.some((cidr) => subnetContains(cidr, subnet))) continue;
    const { typical, shortest } = CLUSTER_CIDR_LENGTHS[subnet.family];

    const widenableIndex = cidrs.findIndex((cidr) => {
      const widened = findCommonSupernet(cidr, subnet);
      if (widened === null) return false;
      return (isSingleCidr || widened.length >= shortest) && !containsNodeAddress(widened);
    });
    const widenable = cidrs[widenableIndex];
    if (widenable) {
      cidrs[widenableIndex] = findCommonSupernet(widenable, subnet) ?? widenable;
      continue;
    }

    let newCidr = clearHostBits({ ...subnet, length: Math.min(typical, subnet.length) });
    while (containsNodeAddress(newCidr) && newCidr.length < subnet.length) {
      newCidr = clearHostBits({ ...subnet, length: newCidr.length + 1 });
    }
    cidrs.push(newCidr);
  }
  return cidrs;
}

/**
 * Converts a cluster CIDR into flannel settings such as `Network` and `EnableIPv6`. An IPv6 CIDR
 * gives an IPv6-only config. An IPv4 CIDR gives a dual-stack config if the Nodes show that flannel
 * also uses IPv6.
 */
export function buildFlannelNetworkSettings(
  cidr: string,
  nodes: readonly KubeNode[],
): Readonly<Record<string, unknown>> {
  if (parseSubnet(cidr)?.family === 6) {
    return { EnableIPv4: false, EnableIPv6: true, IPv6Network: cidr };
  }

  // Kubernetes may allocate IPv6 subnets that flannel does not use, so check flannel's annotation.
  const ipv6Nodes = nodes.filter(({ annotations }) => PUBLIC_IPV6 in annotations);
  const ipv6 = findByFamily(6, inferClusterCidrs(ipv6Nodes, true));
  return { Network: cidr, ...(ipv6 && { EnableIPv6: true, IPv6Network: formatSubnet(ipv6) }) };
}

/** Returns the smallest network that contains both subnets, or null if their address families differ. */
function findCommonSupernet(a: Subnet, b: Subnet): Subnet | null {
  if (a.family !== b.family) return null;
  let supernet = a;
  while (!subnetContains(supernet, b)) {
    supernet = clearHostBits({ ...a, length: supernet.length - 1 });
  }
  return supernet;
}
