// Decides whose pool a pool is. A BIG-IP also serves virtual machines and other clusters, whose addresses may lie inside this cluster's
// pod range, so an address alone does not make a member ours.

import { clearHostBits, formatSubnet, parseSubnet } from '../../../util/net/address.ts';
import { once } from '../../../util/once.ts';
import type { PoolScope } from '../../cis/multi-cluster.ts';
import { collectCisPartitions, doesCisTarget } from '../../cis/partitions.ts';
import type { Lease } from '../../flannel/lease.ts';
import { listLeaseNodeIps } from '../../leases/node-addresses.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getPartition } from '../../model/bigip/full-paths.ts';
import type { PoolMember, StaticRoute } from '../../model/bigip/objects.ts';
import { getKnownNodes } from '../../model/state.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import type { ClusterView } from '../cluster-view.ts';
import { findForeignTunnels } from '../foreign-tunnels.ts';
import { hasPassedDirectMonitor, isMarkedUp } from '../member-state.ts';
import type { MonitorIndex } from '../monitor-strength.ts';
import { isDefaultEntry } from '../routing/forwarding-table.ts';
import { PacketTracer } from '../routing/packet-tracer.ts';
import { isReached, type Reachability } from '../routing/reachability.ts';
import { getResolver, type Resolver } from '../routing/resolver.ts';
import { listOwnedRoutes } from '../site-objects.ts';
import { toCanonicalIP } from './service-index.ts';

export type PoolOwnership =
  | { readonly owner: 'ours'; readonly reason: ReasonForOurs }
  | {
      readonly owner: 'foreign';
      readonly reason: 'other-route-domain' | 'other-cluster' | 'not-in-cluster';
    }
  | { readonly owner: 'unknown'; readonly reason: 'endpoints-not-read' };

type ReasonForOurs =
  /** The members are this cluster's pods or nodes, but in a route domain that has no path to them. */
  | 'misplaced-endpoints'
  | 'node-address'
  | 'load-balancer-address'
  | 'behind-site-route'
  | 'path-to-node'
  | 'endpoints'
  | 'cis-partition'
  | PoolClaim;

/** The reasons for which a pool that serves no client is ours, although its members do not show that. */
const POOL_CLAIMS = [
  /** The address of a resource that CIS watches leads to the pool. */
  'publication',
  'service-labels',
  /** The pool has the name that CIS gives to a Service's pool, in a partition that this cluster uses. */
  'cis-pool-name',
  /** The pool was ours in an earlier read. */
  'remembered',
] as const;

export type PoolClaim = (typeof POOL_CLAIMS)[number];

/** A claim serves only the diagnosis. The safety gate protects the members of such a pool like foreign ones. */
export function isOnlyClaimed({ reason }: PoolOwnership): boolean {
  return POOL_CLAIMS.some((claim) => claim === reason);
}

/**
 * What a member's address stands for. `node` is a node's own address, as with a node port or a host-network pod. `misplaced` is a pod
 * or node of this cluster in a route domain without a path to it. A `foreign` member serves clients, but proves no path of this cluster.
 */
export type MemberKind = 'pod' | 'node' | 'load-balancer' | 'misplaced' | 'foreign';

export class PoolOwnershipRules {
  readonly bigip: BigIp;
  readonly device: DeviceState;
  readonly cluster: ClusterView;
  readonly multiClusterScopes: ReadonlyMap<string, PoolScope>;
  readonly monitors: MonitorIndex;
  readonly #routeDomain: number;
  readonly #resolver: Resolver;
  readonly #siteRoutes: ReadonlySet<StaticRoute>;
  readonly #tracesByLease = new Map<Lease, readonly Reachability[]>();

  constructor(
    bigip: BigIp,
    device: DeviceState,
    cluster: ClusterView,
    multiClusterScopes: ReadonlyMap<string, PoolScope>,
    monitors: MonitorIndex,
  ) {
    this.bigip = bigip;
    this.device = device;
    this.cluster = cluster;
    this.multiClusterScopes = multiClusterScopes;
    this.monitors = monitors;
    this.#routeDomain = resolveDeviceNames(bigip).routeDomain;
    this.#resolver = getResolver(device);
    this.#siteRoutes = new Set(listOwnedRoutes(device, cluster.site));
  }

  decideOwner(poolPath: string, members: readonly PoolMember[]): PoolOwnership {
    if (this.multiClusterScopes.get(poolPath) === 'other-cluster')
      return { owner: 'foreign', reason: 'other-cluster' };

    const localMembers = members.filter((member) => this.isInSiteRouteDomain(member));
    const isInOtherDomain = members.length > 0 && localMembers.length === 0;
    if (isInOtherDomain && members.some((member) => this.hasPathInOwnRouteDomain(member)))
      return { owner: 'foreign', reason: 'other-route-domain' };

    const reason = isInOtherDomain
      ? this.findReasonInOtherDomain(poolPath, members)
      : this.findReasonForOurs(poolPath, localMembers);
    if (reason !== null) return { owner: 'ours', reason };
    if (!this.cluster.areEndpointsCurrent)
      return { owner: 'unknown', reason: 'endpoints-not-read' };
    return {
      owner: 'foreign',
      reason: this.isSharedByClusters(poolPath) ? 'other-cluster' : 'not-in-cluster',
    };
  }

  classifyMember(member: PoolMember, { owner, reason }: PoolOwnership): MemberKind {
    const { cluster } = this;
    const ip = toCanonicalIP(member.address);
    if (owner === 'foreign') return 'foreign';
    if (!this.isInSiteRouteDomain(member)) {
      const isOldPod =
        reason === 'cis-partition' &&
        cluster.isInClusterCidr(ip) &&
        !this.hasPathInOwnRouteDomain(member);
      return isOldPod || this.isMisplaced(member) ? 'misplaced' : 'foreign';
    }

    if (cluster.isNodeAddress(ip)) return 'node';
    if (this.#getMembersUpInOtherCluster().has(member)) return 'foreign';
    if (cluster.isEndpoint(ip)) return 'pod';
    if (cluster.getServiceDirectory().isLoadBalancerIP(ip)) return 'load-balancer';
    if (this.isRespondingElsewhere(member)) return 'foreign';
    if (cluster.findLease(ip)) return 'pod';
    return this.isFormerPodAddress(member) && !this.isSharedByClusters(member.pool)
      ? 'pod'
      : 'foreign';
  }

  /** Returns whether a member lies in a network in which this cluster has pods or nodes. */
  isInClusterNetwork(member: PoolMember): boolean {
    const { address } = member;
    if (!this.isInSiteRouteDomain(member)) return false;
    if (this.cluster.isInClusterCidr(address) || this.cluster.findLease(address)) return true;
    return this.#getNodeNetworks().has(this.identifyNetwork(toCanonicalIP(address)));
  }

  /** Returns whether a member has an address of this cluster's pod range that no endpoint has, and that no route sends elsewhere. */
  isVacantPodAddress(member: PoolMember): boolean {
    const { cluster } = this;
    const ip = toCanonicalIP(member.address);
    const isInUse = cluster.isListedByService(ip);
    return cluster.areEndpointsCurrent && !isInUse && this.isFormerPodAddress(member);
  }

  isPodOnTargetPort({ address, port }: PoolMember): boolean {
    const { cluster } = this;
    const ip = toCanonicalIP(address);
    return cluster.isEndpoint(ip) && cluster.getEndpoints()?.isWrongPort(ip, port) === false;
  }

  hasPassedDirectMonitor(member: PoolMember): boolean {
    if (!isMarkedUp(member)) return false;
    const { monitorKind } = this.monitors.weigh(member);
    return hasPassedDirectMonitor({ monitored: member.monitored, monitorKind });
  }

  /** Kubernetes does not report the prefix length of a node's network. Unless a self IP shows it, the usual /24 or /64 is assumed. */
  private identifyNetwork(ip: string): string {
    const entry = this.#resolver.resolveAddress(appendRouteDomain(ip, this.#routeDomain))?.entry;
    if (entry?.kind === 'self-ip') return entry.object.path;
    const subnet = parseSubnet(`${ip}/${ip.includes(':') ? 64 : 24}`);
    return subnet ? formatSubnet(clearHostBits(subnet)) : ip;
  }

  private isSharedByClusters(poolPath: string): boolean {
    return this.multiClusterScopes.get(poolPath) === 'shared';
  }

  private findReasonInOtherDomain(
    poolPath: string,
    members: readonly PoolMember[],
  ): ReasonForOurs | null {
    if (isMajority(members, (member) => this.isMisplaced(member))) return 'misplaced-endpoints';
    return this.#getCisPartitions().has(getPartition(poolPath)) ? 'cis-partition' : null;
  }

  private findReasonForOurs(
    poolPath: string,
    members: readonly PoolMember[],
  ): ReasonForOurs | null {
    const { cluster } = this;
    const ips = members.map(({ address }) => toCanonicalIP(address));
    if (ips.some(cluster.isNodeAddress)) return 'node-address';
    if (ips.some((ip) => cluster.getServiceDirectory().isLoadBalancerIP(ip)))
      return 'load-balancer-address';
    if (members.some((member) => this.isBehindSiteRoute(member))) return 'behind-site-route';
    if (members.some((member) => this.hasPathToItsNode(member))) return 'path-to-node';
    if (this.areMostlyEndpoints(members)) return 'endpoints';

    const holdsOnlyOtherClusters =
      this.isSharedByClusters(poolPath) &&
      ips.length > 0 &&
      !ips.some((ip) => cluster.findLease(ip));
    if (holdsOnlyOtherClusters) return null;
    return this.#getCisPartitions().has(getPartition(poolPath)) ? 'cis-partition' : null;
  }

  /**
   * Another cluster may have more members in a shared pool than this one. Its members outside our cluster CIDR must not outvote ours,
   * or the loss of our routes would make the pool foreign. The ports must then match too, so that one address is no coincidence.
   */
  private areMostlyEndpoints(members: readonly PoolMember[]): boolean {
    const { cluster } = this;
    const isEndpoint = ({ address }: PoolMember) => cluster.isEndpoint(toCanonicalIP(address));
    if (isMajority(members, isEndpoint)) return true;

    const membersInCidr = members.filter(({ address }) => cluster.isInClusterCidr(address));
    return isMajority(membersInCidr, (member) => this.isPodOnTargetPort(member));
  }

  private isInSiteRouteDomain({ address }: PoolMember): boolean {
    return parseRouteDomain(address) === this.#routeDomain;
  }

  private isMisplaced(member: PoolMember): boolean {
    const ip = toCanonicalIP(member.address);
    const isPod = this.cluster.isEndpoint(ip) && this.cluster.isPodNetworkAddress(ip);
    // A default route often leads to the nodes, but rarely to their pods.
    const isUnroutedNode =
      this.cluster.isNodeAddress(ip) && this.#resolver.resolveAddress(member.address) === null;
    return (isPod || isUnroutedNode) && !this.hasPathInOwnRouteDomain(member);
  }

  /** Returns whether a member's route domain, which is not the site's, has a path to the member or to the pod range. */
  private hasPathInOwnRouteDomain(member: PoolMember): boolean {
    const resolved = this.#resolver.resolveAddress(member.address);
    if (isMarkedUp(member) || (resolved !== null && !isDefaultEntry(resolved.entry))) return true;
    return this.#getDomainsWithPodPaths().has(parseRouteDomain(member.address));
  }

  private isBehindSiteRoute({ address }: PoolMember): boolean {
    const entry = this.#resolver.resolveAddress(address)?.entry;
    return entry?.kind === 'route' && this.#siteRoutes.has(entry.object);
  }

  /** Returns whether the configuration alone takes a member's packets to the node that has its subnet. */
  private hasPathToItsNode({ address }: PoolMember): boolean {
    const lease = this.cluster.findLease(address);
    if (lease === undefined) return false;

    const traces = this.#tracesByLease.getOrInsertComputed(lease, () =>
      lease.subnets.map((subnet) => this.#getTracer().traceSubnet(lease, subnet)),
    );
    const trace = traces.find(({ subnet }) => isAddressInSubnet(address, clearHostBits(subnet)));
    return trace !== undefined && isReached(trace);
  }

  /** Returns whether a member that is no pod of ours is up through a path that does not lead to our nodes. Another host then has its address. */
  private isRespondingElsewhere(member: PoolMember): boolean {
    if (!this.cluster.areEndpointsCurrent || !this.hasPassedDirectMonitor(member)) return false;
    const target = this.#resolver.resolveAddress(member.address)?.target ?? '';
    const leadsToCluster =
      this.cluster.isNodeAddress(target) ||
      this.isBehindSiteRoute(member) ||
      this.hasPathToItsNode(member);
    return !leadsToCluster;
  }

  /**
   * Returns whether an address outside all pod subnets probably belonged to a pod on a removed node. Such an address is in the cluster
   * CIDR. If a more specific self IP network or another owner's route covers it, it probably belongs to another cluster instead.
   */
  private isFormerPodAddress({ address }: PoolMember): boolean {
    const { site } = this.cluster;
    const clusterCidr = site.network.pods.find((cidr) => isAddressInSubnet(address, cidr));
    if (clusterCidr === undefined) return false;

    const entry = this.#resolver.resolveAddress(address)?.entry;
    if (entry === undefined) return true;
    if (entry.kind === 'route' && this.#siteRoutes.has(entry.object)) return true;
    const network = entry.kind === 'route' ? entry.object.network : entry.object.address;
    return (parseBigipSubnet(network)?.length ?? 0) <= clusterCidr.length;
  }

  /** A member that replies through a foreign tunnel is another cluster's pod, even if this cluster has a pod with the same address. */
  readonly #getMembersUpInOtherCluster = once(() => {
    const destinations = findForeignTunnels(this.device, this.cluster, true).flatMap(
      (tunnel) => tunnel.destinations,
    );
    const members = destinations.flatMap(({ member, entry }) => (entry && member) ?? []);
    return new Set(members.filter((member) => this.hasPassedDirectMonitor(member)));
  });

  readonly #getNodeNetworks = once(() => {
    const { leases, state } = this.cluster;
    // An external IP may be in a network that the nodes share with unrelated servers.
    const nodeIPs = [
      ...leases.flatMap(listLeaseNodeIps),
      ...getKnownNodes(state.nodes).flatMap(({ internalIPs }) => internalIPs),
    ];
    return new Set(nodeIPs.map((ip) => this.identifyNetwork(ip)));
  });

  readonly #getTracer = once(() => {
    const { bigip, device, cluster } = this;
    return new PacketTracer(cluster.leases, { ...device, members: [] }, bigip, cluster.site);
  });

  readonly #getDomainsWithPodPaths = once(() => {
    const { routes, selfIps } = this.device;
    const networks = [
      ...routes.map(({ network }) => network),
      ...selfIps.map(({ address }) => address),
    ];
    return new Set(
      networks.filter((network) => this.cluster.isInClusterCidr(network)).map(parseRouteDomain),
    );
  });

  readonly #getCisPartitions = once(() => {
    const deployments = this.cluster.state.cisDeployments ?? [];
    return collectCisPartitions(
      deployments.filter((cis) => doesCisTarget(cis, this.bigip, this.device)),
    );
  });
}

function isMajority<T>(items: readonly T[], matches: (item: T) => boolean): boolean {
  return items.filter(matches).length * 2 > items.length;
}
