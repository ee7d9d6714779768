// The model of one BIG-IP's traffic to a cluster: its pools, and its paths to pod subnets and nodes. The safety gate, `doctor`, `watch`
// and `list` all read it, so they cannot disagree about one observed state. It has no wording, and computes each part on first use.

import { groupBy } from '../../util/group-by.ts';
import { parseSubnet } from '../../util/net/address.ts';
import { once } from '../../util/once.ts';
import { usesNodesAsMembers } from '../cis/deployment.ts';
import { CNI_DRIVERS } from '../cni/registry.ts';
import { createSubnetLookup } from '../leases/pod-placement.ts';
import { parseRouteDomain } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { Monitor, PoolMember } from '../model/bigip/objects.ts';
import type { BigipPingResults } from '../model/state.ts';
import { resolveDeviceNames } from '../site/route-domain.ts';
import type { BigIp } from '../site/site.ts';
import type { ClusterView } from './cluster-view.ts';
import { indexHttpStatuses } from './http-status.ts';
import { formatMemberKey, hasAnsweredMonitor, isMarkedDown, isMarkedUp } from './member-state.ts';
import { MonitorIndex } from './monitor-strength.ts';
import { type AddressPath, evaluateAddressPaths } from './paths/address-paths.ts';
import { EvidenceScale } from './paths/evidence.ts';
import { findIndirectPaths } from './paths/indirect-paths.ts';
import {
  evaluateNodePaths,
  evaluateSubnetPaths,
  isInMaintenance,
  type NodePaths,
  type PathInput,
  type SubnetPath,
  type TrafficOptions,
} from './paths/paths.ts';
import { listIgnoredPools } from './pools/ignored-pools.ts';
import { createEvidenceLookup } from './pools/member-evidence.ts';
import { listPoolDifferences, type PoolDifference } from './pools/pool-differences.ts';
import { evaluatePools, hasOnlyNodeMembers, type Member, type Pool } from './pools/pools.ts';
import { toCanonicalIP } from './pools/service-index.ts';
import {
  indexPublicationsByPool,
  type PublicationMatch,
  PublicationMatcher,
  rejectForeignPools,
} from './requests/publication-match.ts';
import { PoolSelector } from './requests/selection.ts';
import { PacketTracer } from './routing/packet-tracer.ts';
import {
  type IndirectPath,
  isReached,
  type Reachability,
  selectServedFamilies,
} from './routing/reachability.ts';
import { traceAllSubnets } from './routing/subnet-traces.ts';

export class Traffic {
  readonly bigip: BigIp;
  readonly device: DeviceState;
  readonly cluster: ClusterView;
  readonly options: TrafficOptions;
  private readonly earlierModel: Traffic | undefined;

  /**
   * @param device the BIG-IP as it was observed
   * @param earlierModel a model whose input differs only in the pings. Pools and matches do not depend on pings, so they are reused.
   */
  constructor(
    bigip: BigIp,
    device: DeviceState,
    cluster: ClusterView,
    options: TrafficOptions = {},
    earlierModel?: Traffic,
  ) {
    this.bigip = bigip;
    this.device = device;
    this.cluster = cluster;
    this.options = options;
    this.earlierModel = earlierModel;
  }

  /** How far each of the cluster's publications gets on this BIG-IP. */
  get publications(): readonly PublicationMatch[] {
    return this.earlierModel?.publications ?? this.#getPublications();
  }

  get selector(): PoolSelector {
    return this.earlierModel?.selector ?? this.#getSelector();
  }

  /** All pools, including empty and foreign ones, sorted by path. */
  get pools(): readonly Pool[] {
    return this.earlierModel?.pools ?? this.#getPools();
  }

  /** The pools with members in this cluster, except ignored ones. */
  get clusterPools(): readonly Pool[] {
    return this.#getClusterPools();
  }

  /** The members through which the BIG-IP serves this cluster's applications. Retired pools and the control plane's do not count. */
  get clusterMembers(): readonly Member[] {
    return this.#getClusterMembers();
  }

  /** The pools that serve this cluster, including empty, misplaced and retired ones, but not ignored ones. */
  get ownPools(): readonly Pool[] {
    return this.pools.filter(
      ({ owner, clusterMembers, isIgnored }) =>
        (owner === 'ours' || clusterMembers.length > 0) && !isIgnored,
    );
  }

  /** How the members of each pool differ from the pods of its Service. Null unless all EndpointSlices were read. */
  get poolDifferences(): readonly PoolDifference[] | null {
    return this.#getPoolDifferences();
  }

  /** The addresses of the members that are marked down although their pods are ready. In a tunnel, each still needs its ARP entry. */
  get readyDownPods(): ReadonlySet<string> {
    return this.#getReadyDownPods();
  }

  /** False for the standby unit of an HA pair, and for a unit that is offline. */
  get isActive(): boolean {
    return ['active', null].includes(this.device.failoverState);
  }

  /** False if the pools hold only node addresses, as with NodePort. Without members, the mode of CIS tells what the first ones will be. */
  get needsPodPaths(): boolean {
    if (this.clusterMembers.length > 0) return !hasOnlyNodeMembers(this.clusterMembers);
    const { cisDeployments = [] } = this.cluster.state;
    if (cisDeployments.length > 0 && cisDeployments.every(usesNodesAsMembers)) return false;

    // The members of replaced nodes are no longer in the cluster, but still show what kind of pools it has.
    const directory = this.cluster.getServiceDirectory();
    const pools = this.pools.filter(
      ({ isControlPlane, members }) => !isControlPlane && members.length > 0,
    );
    const ownPools = pools.filter(({ owner, isRetired }) => owner === 'ours' && !isRetired);
    const usesNodePorts = ({ members }: Pool) =>
      members.some(({ port = 0 }) => directory.isNodePort(port));
    if (ownPools.length > 0) return !ownPools.every(usesNodePorts);
    // Another cluster's pools often have the same names as ours, but rarely the same node ports.
    return !pools.filter(({ mayBeOurs }) => mayBeOurs).some(usesNodePorts);
  }

  /** The paths to the pod subnets in the BIG-IP's address families. */
  get paths(): readonly SubnetPath[] {
    return this.#getPaths();
  }

  /** The paths to the node addresses that are pool members or tunnel endpoints. */
  get addressPaths(): readonly AddressPath[] {
    return this.#getAddressPaths();
  }

  /** The paths to each node's pods, by the name of its lease, or of its Node if it has no lease. */
  get nodes(): ReadonlyMap<string, NodePaths> {
    return this.#getNodes();
  }

  /** Returns the path to the subnet that contains a pod address. */
  findPath(address: string): SubnetPath | undefined {
    return this.#getPathLookup()(address);
  }

  /** Returns whether the configuration takes packets to one address, in a subnet of which it may reach only a part. */
  reachesAddress({ lease }: SubnetPath, ip: string): boolean {
    const host = parseSubnet(`${ip}/${ip.includes(':') ? 128 : 32}`);
    return host !== null && isReached(this.#getTracer().traceSubnet(lease, host));
  }

  withPings(pings: BigipPingResults): Traffic {
    return new Traffic(this.bigip, this.device, this.cluster, { ...this.options, pings }, this);
  }

  /** Returns whether a monitor marks a pod on the node as up, even if the pod's address is outside the node's subnets. */
  hasPodUpOn(node: string): boolean {
    return this.#getUpPodsByNode().has(node);
  }

  /** Returns whether a pod on the node answers a monitor, if only with an HTTP status that fails it. A borrowed address does not count. */
  hasRespondingPodOn(node: string): boolean {
    const members = this.nodes.get(node)?.members ?? [];
    const hasOwnAddress = (member: Member) => !this.cluster.hasBorrowedAddress(member);
    if (this.#getUpPodsByNode().get(node)?.some(hasOwnAddress)) return true;
    return members.some((member) => this.findHttpStatus(member) !== null && hasOwnAddress(member));
  }

  /** Lists the monitors of a member, except those whose definitions were not read. */
  listMonitors(member: PoolMember): readonly Monitor[] {
    return this.#getMonitorIndex().list(member);
  }

  /** Returns whether a monitor of the member was not read, so that its kind is only assumed. */
  hasUnreadMonitor(member: PoolMember): boolean {
    return this.listMonitors(member).length < this.#getMonitorIndex().listPaths(member).length;
  }

  /** Returns whether it is certain that no monitor sends anything to the member. */
  monitorsOnlyOtherAddresses(member: PoolMember): boolean {
    return this.#getMonitorIndex().testsOnlyOtherAddresses(member);
  }

  /** Returns the HTTP status with which a member fails its monitor. Null if there is none, or if the answer cannot come from the pod. */
  findHttpStatus(member: Member): number | null {
    const status = this.#getHttpStatuses().get(formatMemberKey(member));
    if (status === undefined) return null;
    const path = this.findPath(toCanonicalIP(member.address));
    const isCutOff = path?.cause === 'no-path' || path?.evidence.unansweredPing === 'lost';
    return path?.routeDoubt || isCutOff ? null : status;
  }

  /**
   * Traces packets to the pod subnets of all address families, on the BIG-IP as it is or as a plan would leave it.
   *
   * @param whose `cluster` takes only this cluster's members as evidence. The safety gate passes `anyone`, because every real pool
   *   looks foreign with a wrong kubeconfig.
   */
  trace(whose: 'cluster' | 'anyone', device = this.device): readonly Reachability[] {
    const evidence = whose === 'cluster' ? this.#getClusterEvidence() : this.#getAnyEvidence();
    if (device === this.device) return evidence.getObservedTraces();
    return this.traceWith(device, evidence);
  }

  /** Returns whether it makes a difference to `trace` whose members count. */
  get hasDisregardedMembers(): boolean {
    return this.#getClusterEvidence() !== this.#getAnyEvidence();
  }

  private traceWith(
    device: DeviceState,
    { members, readyDownPods, indirectPaths }: Omit<TraceEvidence, 'getObservedTraces'>,
  ): readonly Reachability[] {
    const { leases, site } = this.cluster;
    const settings = { bigip: this.bigip, site, readyDownPods, indirectPaths };
    return traceAllSubnets(leases, { ...device, members }, settings);
  }

  private collectEvidence(
    members: readonly PoolMember[],
    readyDownPods: ReadonlySet<string> = new Set(),
  ): TraceEvidence {
    const { bigip, device, cluster } = this;
    const indirectPaths = findIndirectPaths(
      cluster.leases,
      { ...device, members },
      bigip,
      cluster.site,
    );
    const evidence = { members, readyDownPods, indirectPaths };
    return { ...evidence, getObservedTraces: once(() => this.traceWith(device, evidence)) };
  }

  readonly #getMonitorIndex = once(() => new MonitorIndex(this.device));

  readonly #getSelector = once(() => new PoolSelector(this.device));

  /** The matches help to decide who owns a pool, so they are made without knowing the owners. */
  readonly #getMatches = once(() => {
    const { publications = [] } = this.options;
    if (publications.length === 0) return [];
    const matcher = new PublicationMatcher(this.device, this.cluster, this.selector);
    return publications.map((publication) => matcher.match(publication));
  });

  readonly #getPublications = once(() => {
    const foreignPools = this.pools.filter(
      ({ owner, members }) => owner === 'foreign' && members.length > 0,
    );
    const foreignPaths = new Set(foreignPools.map(({ path }) => path));
    return this.#getMatches().map((match) => rejectForeignPools(match, foreignPaths));
  });

  readonly #getPools = once(() =>
    evaluatePools(
      this.bigip,
      this.device,
      this.cluster,
      this.#getMonitorIndex(),
      this.options,
      indexPublicationsByPool(this.#getMatches()),
      listIgnoredPools(this.options.ignoredNames ?? [], this.device, this.#getMatches()),
    ),
  );

  readonly #getClusterPools = once(() =>
    this.pools.filter(({ clusterMembers, isIgnored }) => clusterMembers.length > 0 && !isIgnored),
  );

  readonly #getPoolDifferences = once(() => listPoolDifferences(this.clusterPools, this.cluster));

  readonly #getClusterMembers = once(() =>
    this.clusterPools.flatMap(({ clusterMembers, isRetired, isControlPlane }) =>
      isRetired || isControlPlane ? [] : clusterMembers,
    ),
  );

  /**
   * A member that is down says nothing about its path if its pod is not ready, or if its pool is ignored. A member of a retired pool counts
   * only if it is up, so that it is not probed in place of a real pod.
   */
  readonly #getWitnesses = once(() =>
    this.pools.flatMap(({ clusterMembers, isIgnored, isRetired }) =>
      clusterMembers.filter((member) =>
        isRetired
          ? isMarkedUp(member)
          : !isMarkedDown(member) || (member.endpoint !== 'not-ready' && !isIgnored),
      ),
    ),
  );

  readonly #getReadyDownPods = once(() => {
    const readyPods = this.#getWitnesses().filter(
      ({ kind, endpoint }) => kind === 'pod' && endpoint === 'ready',
    );
    return new Set(readyPods.filter(isMarkedDown).map(({ address }) => address));
  });

  readonly #getUpPodsByNode = once(() => {
    const upPods = this.#getWitnesses().filter(
      (member) => member.kind === 'pod' && hasAnsweredMonitor(member),
    );
    return groupBy(
      upPods,
      ({ node, address }) => node ?? this.cluster.findPod(toCanonicalIP(address))?.node,
    );
  });

  readonly #getHttpStatuses = once(() =>
    indexHttpStatuses(
      this.options.pings?.downReasons ?? [],
      this.device.members,
      this.#getMonitorIndex(),
    ),
  );

  readonly #getAnyEvidence = once(() => this.collectEvidence(this.device.members));

  readonly #getClusterEvidence = once(() => {
    const { routeDomain } = resolveDeviceNames(this.bigip);
    const countInPodSubnets = (members: readonly PoolMember[]) =>
      members.filter(
        ({ address }) =>
          parseRouteDomain(address) === routeDomain && this.cluster.findLease(address),
      ).length;
    // Tracing is slow with thousands of routes, so one set of traces serves both purposes if it can.
    const witnesses = this.#getWitnesses();
    const areAllWitnesses =
      witnesses.length === this.device.members.length ||
      countInPodSubnets(witnesses) === countInPodSubnets(this.device.members);
    const mayLackArpEntries = this.device.tunnel !== null && this.readyDownPods.size > 0;
    return areAllWitnesses && !mayLackArpEntries
      ? this.#getAnyEvidence()
      : this.collectEvidence(witnesses, this.readyDownPods);
  });

  readonly #getPathInput = once((): PathInput => {
    const { bigip, device, cluster, options } = this;
    const members = this.#getWitnesses();
    const scale = new EvidenceScale(
      cluster,
      members.filter(({ kind }) => kind === 'pod'),
      options.pings,
      this.#getHttpStatuses(),
      this.#getMonitorIndex(),
    );
    const listOneWayMembers = () => {
      const findEvidence = createEvidenceLookup(this);
      return this.clusterPools.flatMap((pool) =>
        pool.clusterMembers.filter((member) => findEvidence(member, pool).clientLoss === 'certain'),
      );
    };
    return { bigip, device, cluster, scale, members, listOneWayMembers, options };
  });

  readonly #getPaths = once(() => {
    const traces = selectServedFamilies(this.bigip, this.trace('cluster'));
    return evaluateSubnetPaths(traces, this.#getPathInput());
  });

  readonly #getPathLookup = once(() => createSubnetLookup(this.paths, ({ subnet }) => subnet));

  readonly #getTracer = once(() => {
    const { leases, site } = this.cluster;
    return new PacketTracer(
      leases,
      { ...this.device, members: this.#getWitnesses() },
      this.bigip,
      site,
      this.readyDownPods,
    );
  });

  readonly #getAddressPaths = once(() => evaluateAddressPaths(this.#getPathInput()));

  readonly #getNodes = once(() => evaluateNodePaths(this.paths, this.#getPathInput()));
}

/** The members whose monitors a trace relies on, with the indirect paths that they prove. */
interface TraceEvidence {
  readonly members: readonly PoolMember[];
  readonly readyDownPods: ReadonlySet<string>;
  readonly indirectPaths: ReadonlyMap<string, IndirectPath>;
  readonly getObservedTraces: () => readonly Reachability[];
}

/**
 * Lists the nodes whose pool members are all down. The list is always empty with OVN-Kubernetes, where the cause may be a namespace's
 * missing return path and not the node.
 */
export function listDownNodes({ nodes, cluster }: Traffic): readonly NodePaths[] {
  if (CNI_DRIVERS[cluster.site.cni].needsReturnPath) return [];
  return [...nodes.values()].filter(
    (node) => node.evidence.monitor === 'down' && !isInMaintenance(node),
  );
}
