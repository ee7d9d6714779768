// If the leases contradict many of a BIG-IP's routes, they may come from another cluster or from a restored snapshot. But they look
// the same after several nodes were replaced. This file weighs the evidence that tells the two apart: the events that `watch` has
// seen, the pool members behind the routes, the pods that the cluster lists, and the cluster's ID.

import { type Family, formatSubnet, type Subnet } from '../../../util/net/address.ts';
import { getLeaseVtepMac } from '../../flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { listLeaseNodeIps } from '../../leases/node-addresses.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import { type DeviceState, scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { Suspicion } from '../../model/risk.ts';
import type { ObservedState } from '../../model/state.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { areEndpointsPending } from '../../traffic/cluster-view.ts';
import {
  formatMemberKey,
  isInService,
  isMarkedDown,
  isUntested,
} from '../../traffic/member-state.ts';
import { filterMembersIn } from '../../traffic/members-by-subnet.ts';
import { PoolUsage } from '../../traffic/pools/pool-usage.ts';
import { toCanonicalIP } from '../../traffic/pools/service-index.ts';
import { findPodSubnet } from '../../traffic/route-subnets.ts';
import { leadsToNode } from '../../traffic/routing/next-hops.ts';
import { isReached, type Reachability } from '../../traffic/routing/reachability.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import { listOwnedFdbRecords, listOwnedRoutes } from '../../traffic/site-objects.ts';
import { Traffic } from '../../traffic/traffic.ts';
import type { DevicePlanInput } from '../options.ts';
import {
  indexListedPods,
  type ListedPods,
  matchesPodAddress,
  matchesPodAddressAndPort,
} from './listed-pods.ts';
import { omitRetiredMembers } from './retired-members.ts';

type EvidenceInput = Pick<
  DevicePlanInput,
  'bigip' | 'site' | 'device' | 'cluster' | 'unreadPools' | 'otherClusterId'
>;

type ClusterEvidence = Pick<
  ObservedState,
  'watchHistory' | 'pods' | 'serviceSlices' | 'ignoresPods'
>;

/** One of the site's routes, compared with the leases. */
interface ComparedRoute {
  /** The pod subnet that the route serves, in CIDR notation. For a stale route, this is its destination. */
  readonly podSubnet: string;
  readonly destination: Subnet;
  readonly isLeased: boolean;
  /** The address of the node to which the route leads. Null if the route leads nowhere. */
  readonly target: string | null;
  /**
   * `agrees`: the route leads to the node that has the subnet. `outdated`: it leads to a node that had the subnet before an event.
   * `contradicted`: the leases give the subnet to another node or to none. `dead`: the route leads nowhere.
   */
  readonly status: 'agrees' | 'outdated' | 'contradicted' | 'dead';
}

const NOT_READ: Suspicion = { reason: 'not-read', members: [] };
const OTHER_NODES: Suspicion = { reason: 'other-nodes', members: [] };
const OTHER_PODS: Suspicion = { reason: 'other-pods', members: [] };

/** The evidence about the source of the leases, for one BIG-IP. It is evaluated on first use, because most plans do not need it. */
export class SourceEvidence {
  readonly input: EvidenceInput;
  readonly cluster: ClusterEvidence;
  readonly traces: readonly Reachability[];
  #comparedRoutes: readonly ComparedRoute[] | null = null;
  #explainedSubnets: ReadonlySet<string> | null = null;

  /**
   * @param input its device must be as observed, with the routes that may belong to another site of the same name
   * @param traces the packet traces from that device to all pod subnets
   */
  constructor(input: EvidenceInput, cluster: ClusterEvidence, traces: readonly Reachability[]) {
    this.input = input;
    this.cluster = cluster;
    this.traces = traces;
  }

  /** True if a route leads to a node that had its subnet before an event. The source has then agreed with the BIG-IP. */
  get hasOutdatedRoute(): boolean {
    return this.routes.some(({ status }) => status === 'outdated');
  }

  /** True if the source agrees with a route, or did so before an event. Routes that were written for its own new nodes prove nothing. */
  get isSourceConfirmed(): boolean {
    return this.hasOutdatedRoute || this.listConfirmingTraces().length > 0;
  }

  /** Returns whether `watch` has seen a pod subnet being leased for the first time. */
  isNewSubnet(podSubnet: string): boolean {
    return this.cluster.watchHistory?.leaseEvents?.newSubnets.has(podSubnet) ?? false;
  }

  /** Returns whether events explain the drift of a pod subnet. Nodes also join a wrong cluster, so a new subnet needs a confirmed source. */
  isExplainedByEvents(podSubnet: string): boolean {
    this.#explainedSubnets ??= new Set([
      ...this.routes.filter(({ status }) => status === 'outdated').map((route) => route.podSubnet),
      ...(this.isSourceConfirmed ? this.listSubnetsLeasedByEvents() : []),
    ]);
    return this.#explainedSubnets.has(podSubnet);
  }

  /** Lists the pod subnets whose node has left in an event, and whose route never led to that node. */
  listSubnetsLeftByOtherNode(): string[] {
    const formerAddresses = this.cluster.watchHistory?.leaseEvents?.formerAddresses;
    return this.routes
      .filter(({ status, isLeased }) => status === 'contradicted' && !isLeased)
      .map(({ podSubnet }) => podSubnet)
      .filter((subnet) => formerAddresses?.has(subnet));
  }

  /** Lists the addresses that nodes had before an event changed or ended their lease. */
  listFormerNodeAddresses(): ReadonlySet<string> {
    const addressSets = this.cluster.watchHistory?.leaseEvents?.formerAddresses.values() ?? [];
    return new Set([...addressSets].flatMap((addresses) => [...addresses]));
  }

  /** Returns the reason to distrust the leases of an address family, or null if following them has nothing to lose. */
  findSuspicion(family: Family): Suspicion | null {
    const hasOtherId = Boolean(this.input.otherClusterId);
    if (this.input.unreadPools !== undefined && !hasOtherId) return NOT_READ;

    const contradictedRoutes = this.listContradictedRoutes();
    const members = this.listMembersInService(contradictedRoutes, family);
    if (hasOtherId) return { reason: 'other-cluster-id', members };
    if (
      members.length > 0 &&
      members.every(isUntested) &&
      areEndpointsPending(this.input.cluster.state)
    )
      return NOT_READ;
    if (members.length > 0) return { reason: 'members-in-use', members };

    // CIS removes a pod that restarts from its pool, so a source that agrees with no route is checked even without such a member.
    const contradictedSubnets = contradictedRoutes.map(({ destination }) => destination);
    const subnets = [...this.traces.map(({ subnet }) => subnet), ...contradictedSubnets];
    const mayBeOtherOutage =
      !this.isSourceConfirmed || this.listMembersIn(subnets, family).some(isMarkedDown);
    return mayBeOtherOutage ? this.checkPodsAreMembers(contradictedRoutes, family) : null;
  }

  /** Returns null if a pool member is cut off in a pod subnet to which the BIG-IP has no path, so that following the leases would repair it. */
  findLackOfOutage(family: Family): Suspicion | null {
    const unreachedSubnets = this.traces.flatMap((trace) => (isReached(trace) ? [] : trace.subnet));
    const members = this.listMembersIn(unreachedSubnets, family);
    if (members.some((member) => isMarkedDown(member) || this.hasMoved(member))) return null;
    const mayHaveMoved = members.some(isUntested) && areEndpointsPending(this.input.cluster.state);
    return mayHaveMoved ? NOT_READ : { reason: 'nothing-to-repair', members: [] };
  }

  /** Lists the routes that the leases contradict without an event that explains it. */
  private listContradictedRoutes(): ComparedRoute[] {
    return this.routes.filter(
      ({ status, podSubnet }) => status === 'contradicted' && !this.isExplainedByEvents(podSubnet),
    );
  }

  /** Lists the pool members whose clients may depend on the routes. */
  private listMembersInService(
    routes: readonly ComparedRoute[],
    family: Family,
  ): readonly PoolMember[] {
    const subnets = routes.map(({ destination }) => destination);
    const members = this.listMembersIn(subnets, family).filter(
      (member) => isInService(member) && !this.hasMoved(member),
    );
    const traffic = new Traffic(this.input.bigip, this.input.device, this.input.cluster);
    return omitRetiredMembers(members, traffic, this.isSourceConfirmed);
  }

  /** A member without a monitor is never marked down. Only Kubernetes can show that its pod runs on the node that now has the subnet. */
  private hasMoved(member: PoolMember): boolean {
    return isUntested(member) && this.input.cluster.isPodOfSubnetOwner(member);
  }

  /**
   * Checks whether the pools belong to another cluster, whose members may only be restarting. If few routes or FDB records agree with the
   * leases, a member must also match a pod's port, and each affected pool needs such a member.
   */
  private checkPodsAreMembers(
    contradictedRoutes: readonly ComparedRoute[],
    family: Family,
  ): Suspicion | null {
    const { site, cluster } = this.input;
    // The routes of an address family without members may already have followed a wrong source.
    const confirmingTraces = this.listConfirmingTraces().filter(
      ({ subnet }) => subnet.family === family,
    );
    const isFirmlyConfirmed =
      this.hasOutdatedRoute ||
      new Set(confirmingTraces.map(({ lease }) => lease.object)).size > 1 ||
      this.hasConfirmingFdbRecord();
    if (!storesSubnetsInKubernetes(site)) {
      if (isFirmlyConfirmed) return null;
      // The pods say something about leases in etcd only if the kubeconfig is for the same cluster.
      const hasNodeOfLease = cluster.leases.some(({ name }) => cluster.hasNode(name));
      if (!hasNodeOfLease) return this.checkNodesBehind(contradictedRoutes);
      if (this.servesOnlyNodePorts()) return null;
    }

    const pods = indexListedPods(this.cluster, site);
    if (pods === 'pending') return NOT_READ;
    if (pods === 'unavailable') return null;

    const matchesPod = isFirmlyConfirmed ? matchesPodAddress : matchesPodAddressAndPort;
    const podMembers = this.scopedDevice.members.filter((member) => matchesPod(member, pods));
    if (pods.size > 0 && podMembers.length === 0) return OTHER_PODS;
    if (isFirmlyConfirmed || this.isConfirmedBySingleNode(confirmingTraces, pods)) return null;
    return this.checkEachPoolHasPod(contradictedRoutes, podMembers);
  }

  private checkEachPoolHasPod(
    routes: readonly ComparedRoute[],
    podMembers: readonly PoolMember[],
  ): Suspicion | null {
    const poolsWithPods = new Set(podMembers.map(({ pool }) => pool));
    const pools = this.listPoolsInUseBehind(routes).filter((pool) => !poolsWithPods.has(pool));
    return pools.length > 0 ? { reason: 'pools-without-pods', members: [], pools } : null;
  }

  /** A route that leads to a Ready Node shows that Kubernetes agrees with the BIG-IP, rather than with etcd. */
  private checkNodesBehind(routes: readonly ComparedRoute[]): Suspicion | null {
    const { cluster } = this.input;
    const nodeNames = routes.flatMap(({ target }) => cluster.findNodeByAddress(target ?? '') ?? []);
    return nodeNames.some((name) => cluster.isNodeReady(name)) ? OTHER_NODES : null;
  }

  /** Returns whether the pools contain nodes but no pod addresses. `watch` would then wait for ever for a pod to become a member. */
  private servesOnlyNodePorts(): boolean {
    const { cluster } = this.input;
    const memberIPs = this.scopedDevice.members.map(({ address }) => toCanonicalIP(address));
    const hasNodeMember = memberIPs.some((ip) => cluster.findNodeByAddress(ip) !== undefined);
    return hasNodeMember && !memberIPs.some((ip) => cluster.isInClusterCidr(ip));
  }

  /** Lists the traces of the pod subnets whose routes agree with the source, and were not written for its own new nodes. */
  private listConfirmingTraces(): Reachability[] {
    const confirmedSubnets = new Set(
      this.routes
        .filter(({ status, podSubnet }) => status === 'agrees' && !this.isNewSubnet(podSubnet))
        .map(({ podSubnet }) => podSubnet),
    );
    return this.traces.filter(({ subnet }) => confirmedSubnets.has(formatSubnet(subnet)));
  }

  private hasConfirmingFdbRecord(): boolean {
    const records = listOwnedFdbRecords(this.scopedDevice, this.input.site);
    const endpointByMac = new Map(
      records.map(({ mac, endpoint }) => [mac, stripRouteDomainAndMask(endpoint)]),
    );
    return this.traces.some(({ lease, subnet }) => {
      const endpoint = endpointByMac.get(getLeaseVtepMac(lease) ?? '');
      if (endpoint === undefined || this.isNewSubnet(formatSubnet(subnet))) return false;
      return listLeaseNodeIps(lease).includes(endpoint);
    });
  }

  /** Two clusters can share one node's address and subnet. If that subnet has members, one of them must be a working pod of this cluster. */
  private isConfirmedBySingleNode(traces: readonly Reachability[], pods: ListedPods): boolean {
    if (traces.length === 0) return false;
    const members = filterMembersIn(
      this.scopedDevice.members,
      traces.map(({ subnet }) => subnet),
    );
    const isWorkingPod = (member: PoolMember) =>
      !isMarkedDown(member) && matchesPodAddressAndPort(member, pods);
    return members.length === 0 || members.some(isWorkingPod);
  }

  /** Lists the pools that may have clients, and have a member behind the routes that may only be restarting. */
  private listPoolsInUseBehind(routes: readonly ComparedRoute[]): string[] {
    const { bigip, device } = this.input;
    const longDownMembers = this.cluster.watchHistory?.longDownMembers?.get(bigip.name);
    const pools = filterMembersIn(
      this.scopedDevice.members,
      routes.map(({ destination }) => destination),
    )
      .filter((member) => !member.isForcedOffline)
      .filter((member) => !longDownMembers?.has(formatMemberKey(member)))
      .map(({ pool }) => pool);

    const usage = new PoolUsage(device);
    return [...new Set(pools)].filter((pool) => !usage.isUnreferenced(pool)).toSorted();
  }

  private listMembersIn(subnets: readonly Subnet[], family: Family): readonly PoolMember[] {
    const subnetsOfFamily = subnets.filter((subnet) => subnet.family === family);
    return filterMembersIn(this.scopedDevice.members, subnetsOfFamily);
  }

  /**
   * Lists the subnets that an event has leased. If the source contradicts the route of one of its other nodes, a new node may not take
   * over an existing route.
   */
  private listSubnetsLeasedByEvents(): string[] {
    const { newSubnets = [], formerAddresses } = this.cluster.watchHistory?.leaseEvents ?? {};
    const routedSubnets = new Set(this.routes.map(({ podSubnet }) => podSubnet));
    const hasNoRoute = (subnet: string) => !routedSubnets.has(subnet);
    const contradictsOtherNode = this.routes.some(
      ({ status, podSubnet, isLeased }) =>
        status === 'contradicted' && isLeased && !this.isNewSubnet(podSubnet),
    );
    return [
      ...[...newSubnets].filter((subnet) => hasNoRoute(subnet) || !contradictsOtherNode),
      ...[...(formerAddresses?.keys() ?? [])].filter(hasNoRoute),
    ];
  }

  private get scopedDevice(): DeviceState {
    const { device, bigip } = this.input;
    return scopeToRouteDomain(device, resolveDeviceNames(bigip).routeDomain);
  }

  private get routes(): readonly ComparedRoute[] {
    this.#comparedRoutes ??= this.compareRoutesWithLeases();
    return this.#comparedRoutes;
  }

  private compareRoutesWithLeases(): ComparedRoute[] {
    const { site } = this.input;
    const device = this.scopedDevice;
    const resolver = getResolver(device);
    const formerAddresses = this.cluster.watchHistory?.leaseEvents?.formerAddresses ?? new Map();
    const traceBySubnet = new Map(this.traces.map((trace) => [formatSubnet(trace.subnet), trace]));
    const knownSubnets = new Set([...traceBySubnet.keys(), ...formerAddresses.keys()]);

    return listOwnedRoutes(device, site).flatMap((route): ComparedRoute[] => {
      const destination = parseBigipSubnet(route.network);
      const isInPodNetwork = site.network.pods.some((cidr) =>
        isAddressInSubnet(route.network, cidr),
      );
      if (destination === null || !isInPodNetwork) return [];

      const podSubnet = findPodSubnet(route.network, knownSubnets);
      const { target, vtepMac: mac } = resolver.resolveRoute(route);
      const trace = traceBySubnet.get(podSubnet);
      const compared = { podSubnet, destination, isLeased: trace !== undefined, target };
      if (target === null) return [{ status: 'dead', ...compared }];

      const differingAddresses = this.listAddressesNotLeased(podSubnet, target, mac, trace);
      if (differingAddresses.length === 0) return [{ status: 'agrees', ...compared }];

      // Another cluster's node can have the same IP, so events must explain every address that differs.
      const isOutdated = differingAddresses.every((address) =>
        formerAddresses.get(podSubnet)?.has(address),
      );
      return [{ status: isOutdated ? 'outdated' : 'contradicted', ...compared }];
    });
  }

  /** Lists those of a route's next hop and VTEP MAC that the subnet's node does not have. */
  private listAddressesNotLeased(
    network: string,
    target: string,
    mac: string | null,
    trace: Reachability | undefined,
  ): string[] {
    const hasIP = trace !== undefined && leadsToNode({ network, target }, trace.lease, this.input);
    // Two clusters can share a node address, but their nodes have different VTEP MACs. A lease without a MAC fits any.
    const leasedMac = trace && getLeaseVtepMac(trace.lease);
    const hasMac = mac === null || leasedMac === null || leasedMac === mac;
    return [hasIP ? [] : target, hasMac ? [] : mac].flat();
  }
}
