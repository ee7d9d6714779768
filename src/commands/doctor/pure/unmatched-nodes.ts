import type { Lease } from '../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { listFullRanges } from '../../../core/leases/free-subnets.ts';
import { filterManagedNodes } from '../../../core/leases/from-nodes.ts';
import { listNodeIps } from '../../../core/leases/node-addresses.ts';
import { advise } from '../../../core/model/advice.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import {
  createLeaseLookupByNode,
  formatLeasePublicIP,
} from '../../../core/plan/nodes/match-nodes.ts';
import type { Site } from '../../../core/site/site.ts';
import { suggestSiteEdit } from '../../../core/site/snippets.ts';
import { ownValue } from '../../../util/json-object.ts';
import { parseIpv4 } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { Report } from './findings.ts';
import { breaksPathsTo } from './findings.ts';
import { addImpact, createFlanneldRestartFix } from './fixes/remediation.ts';
import { assessImpactOnNodes, hasHealthyPodMember, type SiteTraffic } from './site-traffic.ts';

export const INTERFACE_CHANGE_WARNING =
  'The node may then get a new subnet and MAC. With a new subnet, its pods must be recreated.';

export function suggestUsingNodeIp(node: KubeNode | undefined): string {
  return `If flanneld uses the wrong address, start it with ${describeIfaceFlag(node)} instead. ${INTERFACE_CHANGE_WARNING}`;
}

/** Given an interface's name, flanneld takes its first address, which may be a virtual IP. */
function describeIfaceFlag(node: KubeNode | undefined): string {
  const ip = node?.internalIPs.find((address) => parseIpv4(address) !== null);
  return `--iface set to the Node's IP${ip ? ` (${ip} on ${node?.name})` : ''}`;
}

/** The Kubernetes Nodes and etcd leases that could not be matched with each other by IP address. Ignored Nodes and their leases are omitted. */
export interface UnmatchedNodes {
  readonly nodesWithoutLease: readonly KubeNode[];
  /**
   * Lists the leases that match no Node and whose IP is outside the networks of all Nodes. This typically means that flanneld uses a second
   * network interface.
   */
  readonly leasesInOtherNetwork: readonly Lease[];
  /** Lists the other leases that match no Node. Their hosts were removed, or are not Kubernetes Nodes. */
  readonly orphanedLeases: readonly Lease[];
  /**
   * True if a full allocation range explains the Nodes without a lease better than their addresses do: other Nodes match their leases,
   * and second interfaces cannot account for all unmatched leases.
   */
  readonly isFullRangeFirstCause: boolean;
  /** Lists Nodes that have a new IP in the same network, with the old IP that their lease still holds. */
  readonly changedAddresses: readonly {
    readonly node: KubeNode;
    readonly lease: Lease;
    readonly publicIP: string;
  }[];
}

/** Matches Kubernetes Nodes with flannel's leases in etcd, and returns the mismatches. The result is empty if either was not read. */
export function findUnmatchedNodes(
  leases: readonly Lease[] | null,
  { nodes, etcd }: ObservedState,
  site: Site,
): UnmatchedNodes {
  if (leases === null || nodes.state !== 'read') {
    return {
      nodesWithoutLease: [],
      leasesInOtherNetwork: [],
      orphanedLeases: [],
      isFullRangeFirstCause: false,
      changedAddresses: [],
    };
  }

  const podLeases = filterPodLeases(leases, site);
  const findNodeLeases = createLeaseLookupByNode(podLeases, site.kubernetes.nodes);
  const matches = filterManagedNodes(nodes.value, site).map((node) => ({
    node,
    nodeLeases: findNodeLeases(node),
  }));
  const nodesWithoutLease = matches
    .filter(({ nodeLeases }) => nodeLeases.length === 0)
    .map(({ node }) => node);
  const matchedLeases = new Set(nodes.value.flatMap(findNodeLeases));
  const unmatchedLeases = podLeases.filter((lease) => !matchedLeases.has(lease));

  const isFullRangeFirstCause =
    nodesWithoutLease.length > 0 &&
    nodesWithoutLease.length < matches.length &&
    nodesWithoutLease.length < unmatchedLeases.length &&
    hasFullRange(etcd);

  // Nodes that do not run flannel are included, because they are in the same networks.
  const nodeNetworks = new Set(
    nodes.value.flatMap((node) => listNodeIps(node).map(guessNetworkPrefix)),
  );
  const isInOtherNetwork = (lease: Lease) =>
    nodesWithoutLease.length > 0 &&
    !nodeNetworks.has(guessNetworkPrefix(formatLeasePublicIP(lease) ?? ''));

  return {
    nodesWithoutLease,
    leasesInOtherNetwork: unmatchedLeases.filter(isInOtherNetwork),
    orphanedLeases: unmatchedLeases.filter((lease) => !isInOtherNetwork(lease)),
    isFullRangeFirstCause,
    changedAddresses: matches.flatMap(({ node, nodeLeases: [lease] }) => {
      const publicIP = lease ? formatLeasePublicIP(lease) : null;
      const hasChanged = lease && publicIP !== null && isFormerAddress(publicIP, node, site);
      return hasChanged ? [{ node, lease, publicIP }] : [];
    }),
  };
}

function hasFullRange(etcd: ObservedState['etcd']): boolean {
  if (etcd.state !== 'read') return false;
  const { config, leases } = etcd.value.keys;
  return config !== null && listFullRanges(leases, config).length > 0;
}

/**
 * Returns whether the IP in a node's lease looks like an old address of that node. It is in the
 * same network as the node's current IP, but neither the Node object nor the site file lists it.
 */
function isFormerAddress(publicIP: string, node: KubeNode, site: Site): boolean {
  const nodeIPs = listNodeIps(node);
  const isDeclared = ownValue(site.kubernetes.nodes, node.name) === publicIP;
  const isInNodeNetwork = nodeIPs.some(
    (ip) => guessNetworkPrefix(ip) === guessNetworkPrefix(publicIP),
  );
  return isInNodeNetwork && !isDeclared && !nodeIPs.includes(publicIP);
}

/** Returns the first three octets of an IP address. It assumes a /24, because the real prefix length is unknown. */
function guessNetworkPrefix(ip: string): string {
  return ip.replace(/\.\d+$/, '');
}

/**
 * Reports that the IP addresses in flannel's leases do not match the addresses of the Kubernetes
 * Nodes.
 *
 * @param needsAnnotations true if CIS manages a tunnel, which requires matching each lease with its Node
 * @returns the Node names and lease keys that this report covers, so that other checks can omit them
 */
export function reportAddressMismatch(
  { nodesWithoutLease, leasesInOtherNetwork, isFullRangeFirstCause }: UnmatchedNodes,
  needsAnnotations: boolean,
  trafficByBigip: SiteTraffic,
  report: Report,
): ReadonlySet<string> {
  if (leasesInOtherNetwork.length === 0) return new Set();

  const leaseKeys = leasesInOtherNetwork.map(({ object }) => object);
  // `checkRangeExhaustion` reports these leases then.
  if (isFullRangeFirstCause) return new Set(leaseKeys);

  const names = nodesWithoutLease.map(({ name }) => name);
  const addresses = leasesInOtherNetwork.map((lease) => formatLeasePublicIP(lease) ?? lease.name);
  const isLeaseShared = addresses.length === 1 && names.length > 1;
  const message = isLeaseShared
    ? `${truncatedList(names)} share a single flannel lease, because they all use the IP ${addresses[0]}. Each flanneld keeps overwriting that lease.`
    : `No flannel lease matches the Node IP of ${truncatedList(names)}. The leases without a Node have these IPs: ${truncatedList(addresses)}.`;
  const advice = isLeaseShared
    ? `Start each flanneld with ${describeIfaceFlag(nodesWithoutLease[0])}. On Vagrant, the first interface has the same IP on every machine.`
    : advise`${suggestSiteEdit(guessNodeAddresses(nodesWithoutLease, addresses), 'kubernetes.nodes')} Verify the addresses with \`ip addr\` on each node.\n${suggestUsingNodeIp(nodesWithoutLease[0])}`;
  const details = { rule: 'node-without-lease', message, subjects: names, advice } as const;
  if (needsAnnotations || isLeaseShared) {
    const leaseNames = leasesInOtherNetwork.map(({ name }) => name);
    // A shared lease points to one node at a time, so a pool member that is up proves nothing about the other nodes.
    const impact = isLeaseShared
      ? breaksPathsTo([...leaseNames, ...names])
      : assessImpactOnNodes(trafficByBigip, leaseNames);
    report.problem('nodes-lease', { ...details, impact });
  } else {
    report.warn('nodes-lease', details);
  }
  return new Set([...names, ...leaseKeys]);
}

/** Maps each Node to the lease IP that is numbered like it. A Node without a unique match gets a placeholder. */
function guessNodeAddresses(nodes: readonly KubeNode[], leaseIPs: readonly string[]): object {
  const entries = nodes.map((node) => {
    const candidates = leaseIPs.filter((leaseIP) => isNumberedLikeNode(leaseIP, node));
    return [node.name, candidates.length === 1 ? candidates[0] : 'NODE-IP'];
  });
  return Object.fromEntries(entries);
}

/** Returns whether an IP has the same last octet as an IP of the Node. Hosts are usually numbered alike in all their networks. */
export function isNumberedLikeNode(ip: string, { internalIPs }: KubeNode): boolean {
  const lastOctet = (address: string) => address.replace(/^.*\./, '');
  return internalIPs.some((nodeIP) => lastOctet(nodeIP) === lastOctet(ip));
}

/** Reports nodes whose IP has changed, for example through DHCP. flanneld publishes the old IP until it restarts. */
export function reportChangedNodeAddresses(
  { changedAddresses }: UnmatchedNodes,
  trafficByBigip: SiteTraffic,
  report: Report,
): void {
  for (const { node, lease, publicIP } of changedAddresses) {
    const { name, internalIPs } = node;
    const difference = `${name} has the IP ${internalIPs.join(' and ')}, but its flannel lease still has ${publicIP}.`;
    const siteEdit = suggestSiteEdit({ [name]: publicIP }, 'kubernetes.nodes');
    if (hasHealthyPodMember(trafficByBigip, lease.name)) {
      report.warn('nodes-lease', {
        message: `${difference} The node probably has both IPs, because monitors show that its pods are reachable.`,
        subjects: [name],
        advice: advise`If the node has both IPs, add the one that flannel uses to the site file. ${siteEdit} Otherwise, restart flanneld on ${name}.`,
      });
      continue;
    }

    report.problem('nodes-lease', {
      message: `${difference} Traffic to its pods goes to the old IP.`,
      subjects: [name],
      impact: breaksPathsTo([lease.name]),
      remediation: addImpact(
        createFlanneldRestartFix([], { on: [name] }),
        `With flannel v0.18 and later, ${name} may get a new subnet. Its pods must then be recreated.`,
      ),
      advice: advise`If the node has both IPs, update the site file instead of restarting flanneld. ${siteEdit}`,
    });
  }
}
