import { once } from '../../util/once.ts';
import { oncePerObject } from '../../util/once-per-object.ts';
import type { Lease } from '../flannel/lease.ts';
import { filterPodLeases } from '../leases/bigip-lease.ts';
import { filterManagedNodes } from '../leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import { listLeaseNodeIps, listNodeIps } from '../leases/node-addresses.ts';
import { createLeaseLookupByAddress } from '../leases/pod-placement.ts';
import { isAddressInSubnet } from '../model/bigip/addresses.ts';
import type { PoolMember } from '../model/bigip/objects.ts';
import type { Pod, ServiceSlice } from '../model/pod.ts';
import { hasFailedTemporarily, isFromExport, listReadItems } from '../model/reading.ts';
import { getKnownNodes, type ObservedState } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { ServiceDirectory } from './pools/service-directory.ts';
import { ServiceIndex, toCanonicalIP } from './pools/service-index.ts';

export type ClusterState = Pick<
  ObservedState,
  | 'nodes'
  | 'pods'
  | 'serviceSlices'
  | 'services'
  | 'ingressPolicies'
  | 'cisDeployments'
  | 'ignoresPods'
  | 'watchHistory'
>;

/** Returns whether a later read may supply the EndpointSlices: their read failed temporarily, or `watch` has not needed them yet. */
export function areEndpointsPending({
  pods,
  serviceSlices,
  ignoresPods,
}: Pick<ClusterState, 'pods' | 'serviceSlices' | 'ignoresPods'>): boolean {
  if (hasFailedTemporarily(pods) || hasFailedTemporarily(serviceSlices)) return true;
  return serviceSlices.state === 'not-requested' && ignoresPods === true;
}

/** The pings, the plan and the checks of `doctor` each have a view of the same EndpointSlices. */
const indexSlices = oncePerObject((slices: readonly ServiceSlice[]) => new ServiceIndex(slices));

/**
 * What is known about a cluster, indexed by address. All BIG-IPs of a site share one view. Each index is built on first use, because most
 * plans need none. Addresses are in canonical form, without a route domain.
 */
export class ClusterView {
  readonly site: Site;
  readonly allLeases: readonly Lease[];
  readonly state: ClusterState;
  /** The leases of the hosts that run pods. */
  readonly leases: readonly Lease[];

  /** @param allLeases may be empty, in which case pods are recognized by the cluster CIDR and the EndpointSlices */
  constructor(site: Site, allLeases: readonly Lease[], state: ClusterState) {
    this.site = site;
    this.allLeases = allLeases;
    this.state = state;
    this.leases = filterPodLeases(allLeases, site);
  }

  /** Returns the index of the EndpointSlices, or null unless all of them were read. */
  readonly getEndpoints = once(() => {
    const { nodes, serviceSlices } = this.state;
    const areSlicesRead = nodes.state === 'read' && serviceSlices.state === 'read';
    return areSlicesRead ? indexSlices(serviceSlices.value) : null;
  });

  /** True if the EndpointSlices list today's pods, so that the absence of an address proves something. An export does not. */
  get areEndpointsCurrent(): boolean {
    return this.getEndpoints() !== null && !isFromExport(this.state.serviceSlices);
  }

  readonly getServiceDirectory = once(() => {
    return new ServiceDirectory(listReadItems(this.state.services), this.getEndpoints());
  });

  /** Returns the lease whose subnet contains an address. */
  findLease(ip: string): Lease | undefined {
    return this.#getLeaseLookup()(ip);
  }

  /** Returns the node that has an address of its own, by the name of its lease, or of its Node if it has no lease. */
  findNodeByAddress(ip: string): string | undefined {
    return this.#getNodesByAddress().get(ip);
  }

  /** Returns the node to which a pod address belongs: the node that has its subnet, or else the pod's Node if that has no subnet. */
  findNodeByPodAddress(ip: string): string | undefined {
    const lease = this.findLease(ip);
    if (lease) return lease.name;
    const node = this.findPod(ip)?.node;
    return node !== undefined && this.#getNodesWithoutSubnet().has(node) ? node : undefined;
  }

  /**
   * Returns the Node that runs a pod whose address is in another node's subnet, as Calico allows. Packets to that pod pass both nodes, so
   * the pod and the other pods of either node prove nothing about each other.
   */
  findBorrowingNode(ip: string): string | undefined {
    const nodeName = this.getEndpoints()?.findNodeOfPod(ip) ?? this.findPod(ip)?.node;
    const subnetOwner = this.findLease(ip)?.name;
    // A lease in etcd that matches no Node may belong to the pod's own Node.
    if (!nodeName || !subnetOwner || !this.hasNode(subnetOwner)) return undefined;
    return this.isSameNode(nodeName, subnetOwner) ? undefined : nodeName;
  }

  hasBorrowedAddress({ address }: Pick<PoolMember, 'address'>): boolean {
    return this.findBorrowingNode(toCanonicalIP(address)) !== undefined;
  }

  /** Returns the running pod of a Service that has an address. Only a sample of the pods may be known. */
  findPod(ip: string): Pod | undefined {
    return this.#getPodsByAddress().get(ip);
  }

  /** Returns whether a pod of some Service has the address, whether or not the pod is ready. */
  isEndpoint(ip: string): boolean {
    return this.getEndpoints()?.hasPod(ip) === true || this.findPod(ip) !== undefined;
  }

  /** Returns whether some Service lists the address, with or without a reference to a Pod. */
  isListedByService(ip: string): boolean {
    return this.isEndpoint(ip) || this.getEndpoints()?.hasEndpointWithoutPod(ip) === true;
  }

  readonly isNodeAddress = (ip: string): boolean => this.findNodeByAddress(ip) !== undefined;

  isInClusterCidr(ip: string): boolean {
    return this.site.network.pods.some((cidr) => isAddressInSubnet(ip, cidr));
  }

  /** Returns whether an address is in some node's pod subnet. If no subnet is known, that holds for every address except those of nodes. */
  isPodNetworkAddress(ip: string): boolean {
    return this.#hasPodSubnets()
      ? this.findLease(ip) !== undefined
      : this.findNodeByAddress(ip) === undefined;
  }

  /** Returns whether the EndpointSlices list a member's address and port, and place that pod on the node that has the member's subnet. */
  isPodOfSubnetOwner({ address, port }: PoolMember): boolean {
    const ip = toCanonicalIP(address);
    const endpoints = this.getEndpoints();
    const lease = this.findLease(ip);
    const nodeName = endpoints?.findNodeOfPod(ip);
    if (!endpoints || !lease || nodeName === undefined || endpoints.isWrongPort(ip, port))
      return false;
    if (storesSubnetsInKubernetes(this.site)) return lease.object === nodeName;

    // A lease in etcd does not name its Node.
    const nodeIPs = this.#getNodeIPsByName().get(nodeName) ?? [];
    return listLeaseNodeIps(lease).some((leaseIP) => nodeIPs.includes(leaseIP));
  }

  /** Returns whether a Node is the node that the model calls `node`. With leases in etcd, that is the name of its lease. */
  isSameNode(nodeName: string, node: string): boolean {
    return nodeName === node || this.listNodeAliases(nodeName).includes(node);
  }

  /** Lists the names that the model may use for a Node. */
  listNodeAliases(nodeName: string): string[] {
    const ips = this.#getNodeIPsByName().get(nodeName) ?? [];
    return [nodeName, ...ips.flatMap((ip) => this.findNodeByAddress(ip) ?? [])];
  }

  /** Returns whether a Node object exists for `node`, which is either the name of a Node or the name of a lease in etcd. */
  hasNode(node: string): boolean {
    return this.#getReadiness().has(node);
  }

  /** Returns whether a Node is not Ready, or has been deleted. */
  isNodeLost(nodeName: string): boolean {
    return (
      this.state.nodes.state === 'read' &&
      (!this.#getReadiness().has(nodeName) || this.isNodeReady(nodeName) === false)
    );
  }

  /** Returns whether a pod is expected to reply. It is not if it is starting, failing or terminating. */
  mayPodReply(ip: string): boolean {
    return this.getEndpoints()?.isPodReady(ip) !== false;
  }

  /** Returns the Ready condition of a node, or null if Kubernetes does not know the node. */
  isNodeReady(node: string): boolean | null {
    return this.#getReadiness().get(node) ?? null;
  }

  /** Returns whether the NetworkUnavailable condition of a node is true. `node` is the name of a Node, or of a lease in etcd. */
  isNetworkUnavailable(node: string): boolean {
    return this.#getNodesWithoutNetwork().has(node);
  }

  /** Lists the names of the NetworkPolicies in a namespace that restrict ingress. Returns null if they were not read. */
  listIngressPolicies(namespace: string): readonly string[] | null {
    const ingressPolicies = listReadItems(this.state.ingressPolicies);
    return ingressPolicies.find((policies) => policies.namespace === namespace)?.names ?? null;
  }

  readonly #getLeaseLookup = once(() => createLeaseLookupByAddress(this.leases));

  readonly #hasPodSubnets = once(() => this.leases.some(({ subnets }) => subnets.length > 0));

  readonly #getPodsByAddress = once(
    () => new Map(listReadItems(this.state.pods).map((pod) => [pod.ip, pod])),
  );

  readonly #getNodeIPsByName = once(() => {
    const entries = getKnownNodes(this.state.nodes).map(
      (node) =>
        [node.name, listNodeIps(node, { declaredIn: this.site }).map(toCanonicalIP)] as const,
    );
    return new Map(entries);
  });

  readonly #getNodesByAddress = once(() => {
    const nodeEntries = [...this.#getNodeIPsByName()].flatMap(([name, ips]) =>
      ips.map((ip) => [ip, name] as const),
    );
    // The last entry wins, so an address belongs to a Ready Node rather than to its leftover Node.
    const successors = this.leases.filter(({ leftoverNodes }) => leftoverNodes !== undefined);
    const leaseEntries = [...this.leases, ...successors].flatMap((lease) =>
      listLeaseNodeIps(lease).map((ip) => [ip, lease.name] as const),
    );
    return new Map([...nodeEntries, ...leaseEntries]);
  });

  /** Indexes the Ready conditions by Node name, and by the name of a lease in etcd that has the Node's address. */
  readonly #getReadiness = once(() => {
    const entries = getKnownNodes(this.state.nodes).flatMap(({ name, isReady }) =>
      this.#listNodeAndLeaseNames(name).map((alias) => [alias, isReady] as const),
    );
    return new Map(entries);
  });

  readonly #getNodesWithoutNetwork = once((): ReadonlySet<string> => {
    const nodes = getKnownNodes(this.state.nodes).filter((node) => node.isNetworkUnavailable);
    return new Set(nodes.flatMap(({ name }) => this.#listNodeAndLeaseNames(name)));
  });

  #listNodeAndLeaseNames(nodeName: string): string[] {
    return storesSubnetsInKubernetes(this.site) ? [nodeName] : this.listNodeAliases(nodeName);
  }

  /** Collects the names of the Nodes that have no pod subnet, and that the site file does not ignore. */
  readonly #getNodesWithoutSubnet = once((): ReadonlySet<string> => {
    const { site, leases, state } = this;
    // Leases in etcd do not name their Nodes, so they cannot show which Nodes have no subnet.
    if (leases.length > 0 && !storesSubnetsInKubernetes(site)) return new Set();

    const names = new Set(
      filterManagedNodes(getKnownNodes(state.nodes), site).map(({ name }) => name),
    );
    for (const { object, subnets } of leases) {
      if (subnets.length > 0) names.delete(object);
    }
    return names;
  });
}
