/** Represents Kubernetes Nodes as leases, so that planning works the same way wherever the pod subnets are stored. */

import { filterCompactly } from '../../util/filter-compactly.ts';
import { type Address, isInSubnet, parseAddress, type Subnet } from '../../util/net/address.ts';
import { oncePerObjectAndSettings } from '../../util/once-per-object.ts';
import { CNI_DRIVERS } from '../cni/registry.ts';
import {
  BACKEND_DATA,
  BACKEND_TYPE,
  detectAnnotationWriter,
  KUBE_SUBNET_MANAGER,
  PUBLIC_IP,
  PUBLIC_IPV6,
} from '../flannel/annotations.ts';
import { type Lease, type LeaseValue, parseBackendData } from '../flannel/lease.ts';
import { type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import { findBigipNode } from '../site/allocated-subnet.ts';
import { parseLabelSelector } from '../site/label-selector.ts';
import type { Site } from '../site/site.ts';
import { formatReservationKey } from './bigip-lease.ts';

/** The empty `Lease.value` of a node whose CNI plugin is not flannel, and which therefore has no public IP or VTEP MAC. */
const NON_FLANNEL_VALUE: LeaseValue = {
  publicIPs: [],
  backendType: null,
  vtepMAC: null,
  vtepMACv6: null,
  vni: null,
};

/** IPv6 link-local addresses cannot be next hops, because they are ambiguous without an interface. */
const LINK_LOCAL: Subnet = { family: 6, base: 0xfe80n << 112n, length: 10 };

/**
 * Converts the Nodes that the site manages into `Lease` objects, for clusters that store pod subnets in Kubernetes
 * instead of etcd.
 */
export const buildLeasesFromNodes = oncePerObjectAndSettings(convertNodesToLeases);

function convertNodesToLeases(nodes: readonly KubeNode[], site: Site): readonly Lease[] {
  const bigipsByNode = new Map(site.bigips.map((bigip) => [findBigipNode(bigip, nodes), bigip]));
  // In a node list without `status` fields, a real machine looks the same as the placeholder Node of a BIG-IP.
  const isStatusStripped = nodes.every(
    ({ kubelet, isReady }) => kubelet === undefined && isReady === null,
  );
  const isKnownPlaceholder = (node: KubeNode) => !isStatusStripped && isPlaceholderNode(node);
  const driver = CNI_DRIVERS[site.cni];

  const managedNodes = new Set(filterManagedNodes(nodes, site));
  // `kubernetes.ignoreNodes` can also match the Node of a BIG-IP, as `edge!=yes` does. Keep that Node, because it holds the
  // BIG-IP's lease.
  const routableNodes = nodes
    .filter((node) => managedNodes.has(node) || (bigipsByNode.has(node) && !isMachineNode(node)))
    .filter((node) => !isVirtualKubeletNode(node) && !driver.isOnHybridOverlay?.(node));

  return routableNodes.flatMap((node): Lease[] => {
    const isPlaceholder = isKnownPlaceholder(node);
    // A machine without a subnet is included, because Kubernetes may still allocate its podCIDR.
    if (isPlaceholder && parsePodSubnets(node).length === 0) return [];

    const bigip = bigipsByNode.get(node);
    // Name a BIG-IP's lease after the subnet in the site file, so that the lease is found even if the Node has another subnet.
    const name = bigip?.mode === 'vxlan' ? formatReservationKey(bigip) : node.name;
    return [
      convertNode(node, { name, cni: site.cni, isBigip: bigip !== undefined, isPlaceholder }),
    ];
  });
}

interface NodeRole {
  readonly name: string;
  readonly cni: Site['cni'];
  readonly isBigip: boolean;
  readonly isPlaceholder: boolean;
}

/** Successive lists of Nodes differ in few of them, so the lists share the leases of the others. */
const convertNode = oncePerObjectAndSettings(
  (node: KubeNode, { name, cni, isBigip, isPlaceholder }: NodeRole): Lease => ({
    name,
    object: node.name,
    subnets: parsePodSubnets(node),
    value: cni === 'flannel' ? parseFlannelAnnotations(node) : NON_FLANNEL_VALUE,
    network: node.network,
    holder: isBigip || isPlaceholder ? 'reservation' : 'node',
    ...(isPlaceholder ? { hasPods: false } : {}),
    ...(node.isReady === false ? { isUnready: true } : {}),
    addresses: parseRoutableAddresses(node),
    ...readSecondaryAddresses(node, cni),
  }),
);

function readSecondaryAddresses(
  node: KubeNode,
  cni: Site['cni'],
): Pick<Lease, 'secondaryAddresses'> {
  const secondaryAddresses = CNI_DRIVERS[cni].secondaryInterfaces?.listAddresses(node) ?? [];
  return secondaryAddresses.length > 0 ? { secondaryAddresses } : {};
}

function parseRoutableAddresses({ internalIPs }: KubeNode): readonly Address[] {
  const addresses = [...new Set(internalIPs)].flatMap((ip) => parseAddress(ip) ?? []);
  return filterCompactly(addresses, (address) => !isInSubnet(address, LINK_LOCAL));
}

/** Returns the Nodes that the site file's `kubernetes.ignoreNodes` selector does not exclude. */
export function filterManagedNodes(
  nodes: readonly KubeNode[],
  site: Site | null,
): readonly KubeNode[] {
  const { ignoreNodes } = site?.kubernetes ?? {};
  // The selector was validated when the site file was read.
  const isIgnored = ignoreNodes ? parseLabelSelector(ignoreNodes) : null;
  return isIgnored === null ? nodes : nodes.filter(({ labels }) => !isIgnored(labels));
}

/** Returns whether a Node is known to run a kubelet. A node list may omit the kubelet's version, but only a kubelet reports Ready. */
export function isMachineNode({ kubelet, isReady }: KubeNode): boolean {
  return kubelet !== undefined || isReady === true;
}

/**
 * Returns whether a Node is a placeholder for a device such as a BIG-IP, as in F5's setup guide. Unlike a real machine,
 * it runs neither a kubelet nor flanneld. Its annotations may be copied from flanneld's, but it then still has no address.
 */
function isPlaceholderNode(node: KubeNode): boolean {
  if (isMachineNode(node)) return false;
  return node.internalIPs.length === 0 || detectAnnotationWriter(node.annotations) !== 'flanneld';
}

/** Returns whether a Node is a virtual kubelet. Its pods run in another system, and routes cannot reach them. */
export function isVirtualKubeletNode({ labels }: Pick<KubeNode, 'labels'>): boolean {
  return labels['type'] === 'virtual-kubelet';
}

/**
 * Reads a lease value from flannel's annotations on a Node. A podCIDR alone does not show that flannel uses the Node.
 *
 * @returns the value, or a lower-case phrase that explains why flannel does not use the Node
 */
export function parseFlannelAnnotations({
  annotations,
}: Pick<KubeNode, 'annotations'>): LeaseValue | string {
  if (annotations[KUBE_SUBNET_MANAGER] !== 'true') return 'flanneld has not annotated the Node';

  const publicIPs = [PUBLIC_IP, PUBLIC_IPV6].flatMap(
    (name) => parseAddress(annotations[name] ?? '') ?? [],
  );
  if (publicIPs.length === 0) return "the Node's public-ip annotation is not a valid IP address";

  return {
    publicIPs,
    backendType: annotations[BACKEND_TYPE] ?? null,
    vtepMACv6: null,
    ...parseBackendData(annotations[BACKEND_DATA] ?? ''),
  };
}
