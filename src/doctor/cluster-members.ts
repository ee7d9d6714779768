/** Selects the pool members of a BIG-IP that belong to this cluster. A BIG-IP often serves other clusters and plain servers too. */
import type { Lease } from '../flannel/lease.ts';
import { filterPodLeases } from '../leases/bigip-lease.ts';
import { filterManagedNodes } from '../leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import { createLeaseLookupByAddress } from '../leases/pod-placement.ts';
import { isAddressInSubnet, parseBigipSubnet } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { PoolMember } from '../model/bigip/objects.ts';
import { getKnownPods } from '../model/pod.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { addressToString } from '../net/address.ts';
import { scopeToSite } from '../site/route-domain.ts';
import type { Site } from '../site/site.ts';
import { listLeaseNodeAddresses } from '../traffic/connected-networks.ts';
import { toCanonicalIP } from '../traffic/service-index.ts';
import { hasSiteOwnerTag } from '../traffic/site-objects.ts';

/** A pool member whose address belongs to a pod or a node of this cluster. */
export interface ClusterMember extends PoolMember {
  /** `node` stands for a node's own address, as with a NodePort Service or a pod with hostNetwork. */
  readonly kind: 'pod' | 'node';
  /** Identifies the member's node by its lease name, or by its Node name if it has no lease. Null if the node of a pod address is unknown. */
  readonly node: string | null;
}

/**
 * Lists the members of a BIG-IP's pools that are in this cluster, except those of pools that the site file ignores. The list is
 * empty if the BIG-IP was not read.
 *
 * @param leases may be empty, in which case members are recognized by the cluster CIDR, EndpointSlices and Node addresses
 */
export function listClusterMembers(
  bigipName: string,
  site: Site,
  observed: ObservedState,
  leases: readonly Lease[],
): readonly ClusterMember[] {
  const unscopedDevice = getObservedDevice(observed, bigipName);
  if (unscopedDevice === null) return [];

  const device = scopeToSite(unscopedDevice, site, bigipName);
  const podLeases = filterPodLeases(leases, site);
  const findLease = createLeaseLookupByAddress(podLeases);
  const nodeByAddress = indexNodesByAddress(podLeases, observed);
  const isFormerPodAddress = createFormerPodAddressPredicate(device, site);
  const servicePodIPs = collectServicePodIPs(observed);
  const leaselessNodeByPodIP = mapPodIPsToNodesWithoutSubnet(podLeases, site, observed);
  const ignoredPools = new Set(site.ignorePools);

  return device.members.flatMap((member): ClusterMember[] => {
    if (ignoredPools.has(member.pool)) return [];

    const ip = toCanonicalIP(member.address);
    const node = nodeByAddress.get(ip);
    if (node !== undefined) return [{ ...member, kind: 'node', node }];

    const podNode = findLease(ip)?.name ?? leaselessNodeByPodIP.get(ip) ?? null;
    const isPod = podNode !== null || servicePodIPs.has(ip) || isFormerPodAddress(member.address);
    return isPod ? [{ ...member, kind: 'pod', node: podNode }] : [];
  });
}

/** Returns whether there are pool members and all of them are node addresses, as with NodePort. The BIG-IP then needs no route to pods. */
export function hasOnlyNodeMembers(members: readonly ClusterMember[]): boolean {
  return members.length > 0 && members.every(({ kind }) => kind === 'node');
}

function collectServicePodIPs({ serviceSlices, pods }: ObservedState): ReadonlySet<string> {
  const slices = typeof serviceSlices === 'object' ? serviceSlices : [];
  return new Set([
    ...slices.flatMap(({ ready, notReady }) => [...ready, ...notReady]),
    ...getKnownPods(pods).map(({ ip }) => ip),
  ]);
}

/** Maps pod IPs to Node names, for the Nodes that have no pod subnet and that the site file does not ignore. */
function mapPodIPsToNodesWithoutSubnet(
  leases: readonly Lease[],
  site: Site,
  { nodes, pods }: ObservedState,
): ReadonlyMap<string, string> {
  // Leases in etcd do not name their Nodes, so they cannot show which Nodes have no subnet.
  if (nodes.state !== 'read' || (leases.length > 0 && !storesSubnetsInKubernetes(site)))
    return new Map();

  const leaselessNodes = new Set(filterManagedNodes(nodes.value, site).map(({ name }) => name));
  for (const { object, subnets } of leases) {
    if (subnets.length > 0) leaselessNodes.delete(object);
  }
  const leaselessPods = getKnownPods(pods).filter(({ node }) => leaselessNodes.has(node));
  return new Map(leaselessPods.map(({ ip, node }) => [ip, node]));
}

/** Maps the addresses of the cluster's nodes, in canonical form, to the names of their leases or Nodes. */
export function indexNodesByAddress(
  leases: readonly Lease[],
  { nodes }: ObservedState,
): ReadonlyMap<string, string> {
  const kubeNodes = nodes.state === 'read' ? nodes.value : [];
  const kubeNodeEntries = kubeNodes.flatMap(({ name, internalIPs, externalIPs }) =>
    [...internalIPs, ...externalIPs].map((address) => [toCanonicalIP(address), name] as const),
  );
  const leaseEntries = leases.flatMap((lease) =>
    ([4, 6] as const)
      .flatMap((family) => listLeaseNodeAddresses(lease, family))
      .map((address) => [addressToString(address), lease.name] as const),
  );
  return new Map([...kubeNodeEntries, ...leaseEntries]);
}

/**
 * Creates a predicate for addresses outside all pod subnets that probably belonged to a pod on a removed node. Such an address is in the
 * cluster CIDR. If a more specific self IP network, or a route that this site did not create, covers the address, it probably belongs to
 * another cluster instead.
 */
function createFormerPodAddressPredicate(
  { routes, selfIps }: DeviceState,
  site: Site,
): (address: string) => boolean {
  const foreignRoutes = routes.filter(({ description }) => !hasSiteOwnerTag(description, site));
  const foreignNetworks = [
    ...foreignRoutes.map(({ network }) => network),
    ...selfIps.map(({ address }) => address),
  ].flatMap((network) => parseBigipSubnet(network) ?? []);
  const findForeignNetwork = createLeaseLookupByAddress(
    foreignNetworks.map((subnet) => ({ subnets: [subnet], length: subnet.length })),
  );

  return (address) => {
    const clusterCidr = site.network.pods.find((cidr) => isAddressInSubnet(address, cidr));
    if (clusterCidr === undefined) return false;
    return (findForeignNetwork(address)?.length ?? 0) <= clusterCidr.length;
  };
}
