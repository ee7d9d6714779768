// Evaluates each pool of a BIG-IP by its members' monitors, and by what Kubernetes says about the same addresses.

import { filterCompactly } from '../../../util/filter-compactly.ts';
import { groupBy } from '../../../util/group-by.ts';
import { classifyMultiClusterPools } from '../../cis/multi-cluster.ts';
import { collectCisPartitions } from '../../cis/partitions.ts';
import type { Publication } from '../../cis/publication.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getPartition } from '../../model/bigip/full-paths.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { BigIp } from '../../site/site.ts';
import type { ClusterView } from '../cluster-view.ts';
import { getMemberState, isMarkedDown, isSelectable, type MemberState } from '../member-state.ts';
import type { MonitorIndex, MonitorStrength } from '../monitor-strength.ts';
import { isDeclaredOutsideMember } from './outside-members.ts';
import { PoolClaims } from './pool-claims.ts';
import type { PoolMemory } from './pool-memory.ts';
import { type MemberKind, type PoolOwnership, PoolOwnershipRules } from './pool-ownership.ts';
import { findPoolServices } from './pool-services.ts';
import { type PoolFrontend, PoolUsage } from './pool-usage.ts';
import type { PoolService } from './service-directory.ts';
import { type ServiceIndex, toCanonicalIP } from './service-index.ts';

/**
 * What the EndpointSlices say about a member. `stale`: no pod of a Service has the address. `wrong-port`: the pod is ready, but no
 * Service uses the member's port. `unknown`: the slices were not read, or the member is not a pod of this cluster.
 */
type EndpointState = 'ready' | 'not-ready' | 'stale' | 'wrong-port' | 'unknown';

export interface Member extends PoolMember, MonitorStrength {
  readonly kind: MemberKind;
  /** The member's node, by the name of its lease, or of its Node if it has no lease. Null if the node is unknown or the member has none. */
  readonly node: string | null;
  readonly state: MemberState;
  readonly endpoint: EndpointState;
}

/**
 * The state of a pool's members in this cluster: the best state of a member, or one of these. `empty`: there is no such member.
 * `not-ready`: the members are down because their pods are not ready. `served-elsewhere`: they are down, but foreign members serve.
 */
export type PoolState = MemberState | 'empty' | 'not-ready' | 'served-elsewhere';

export type Pool = PoolOwnership & {
  readonly path: string;
  readonly state: PoolState;
  /** All members, including foreign ones. */
  readonly members: readonly Member[];
  /** The members in this cluster, except misplaced ones. */
  readonly clusterMembers: readonly Member[];
  /** The foreign members that a resource or a Service of the pool names. They serve the application, but prove no path to the cluster. */
  readonly declaredMembers: readonly Member[];
  readonly virtualServers: readonly PoolFrontend[];
  /** Null if the pool is foreign, or if its Service is unknown. */
  readonly service: PoolService | null;
  /** All Services whose pods belong in the pool, including `service`. */
  readonly services: readonly string[];
  /** True if neither the cluster nor the BIG-IP uses the pool any more. */
  readonly isRetired: boolean;
  /** True if the cluster does not use the pool, and the account cannot see whether the BIG-IP does. The gate treats such a pool as in use. */
  readonly mayBeRetired: boolean;
  /** True if an iRule may select the pool, so that even a retired pool may have clients. */
  readonly mayBeSelectedByRule: boolean;
  /** True if the pool is not known to be ours, but has no member that is up, and a weak sign ties it to this cluster. */
  readonly mayBeOurs: boolean;
  /** True if the pool balances the API server or another service of the control plane, which says nothing about applications. */
  readonly isControlPlane: boolean;
  /** True if `ignorePools` in the site file names the pool, or `doctor --ignore` covers it. */
  readonly isIgnored: boolean;
};

/** The ports of kube-apiserver, of RKE2's supervisor and of OpenShift's machine config server. */
const CONTROL_PLANE_PORTS = [6443, 9345, 22623];

/** The states of members that get connections, best first. */
const RESPONSIVE_STATES: readonly MemberState[] = ['up', 'checking', 'unmonitored', 'disabled'];

/** These reasons say only that the members do not show the pool to be ours. */
const REASONS_WITHOUT_EVIDENCE: readonly PoolOwnership['reason'][] = [
  'not-in-cluster',
  'endpoints-not-read',
];

/** Evaluates all pools of a BIG-IP, sorted by path. */
export function evaluatePools(
  bigip: BigIp,
  device: DeviceState,
  cluster: ClusterView,
  monitors: MonitorIndex,
  { rememberedPools, formerServices }: PoolMemory,
  publicationsByPool: ReadonlyMap<string, readonly Publication[]>,
  otherIgnoredPools: readonly string[],
): Pool[] {
  const membersByPool = groupBy(device.members, ({ pool }) => pool);
  const paths = [...new Set([...membersByPool.keys(), ...(device.emptyPools ?? [])])];
  if (paths.length === 0) return [];

  const { cisDeployments = [] } = cluster.state;
  const publications = [...publicationsByPool.values()].flat();
  const multiClusterScopes = classifyMultiClusterPools(paths, cisDeployments, publications);
  const rules = new PoolOwnershipRules(bigip, device, cluster, multiClusterScopes, monitors);
  const observedPools = paths
    .toSorted((a, b) => a.localeCompare(b))
    .map((path) => {
      const observedMembers = membersByPool.get(path) ?? [];
      return { path, observedMembers, byMembers: rules.decideOwner(path, observedMembers) };
    });
  const ownPools = observedPools
    .filter(({ byMembers }) => byMembers.owner === 'ours')
    .map(({ path }) => path);
  const claims = new PoolClaims(rules, { ownPools, rememberedPools, publicationsByPool });
  const usage = new PoolUsage(device);
  const cisPartitions = collectCisPartitions(cisDeployments);
  const ignoredPools = new Set([...(cluster.site.ignorePools ?? []), ...otherIgnoredPools]);

  return observedPools.map(({ path, observedMembers, byMembers }): Pool => {
    const claim = REASONS_WITHOUT_EVIDENCE.includes(byMembers.reason)
      ? claims.weigh(path, observedMembers)
      : null;
    const ownership: PoolOwnership =
      claim === null || claim === 'possible' ? byMembers : { owner: 'ours', reason: claim };
    const members = observedMembers.map((member) =>
      evaluateMember(member, rules.classifyMember(member, ownership), cluster, monitors),
    );
    const clusterMembers = filterCompactly(
      members,
      ({ kind }) => kind !== 'foreign' && kind !== 'misplaced',
    );

    const poolPublications = publicationsByPool.get(path) ?? [];
    const { service, services } = findPoolServices(path, members, cluster, {
      publications: poolPublications,
      formerService: formerServices?.get(path),
    });
    const declaredMembers = members.filter(
      (member) =>
        member.kind === 'foreign' &&
        isDeclaredOutsideMember(member, poolPublications, services, cluster),
    );
    const isUnknownToCluster =
      cluster.areEndpointsCurrent && service === null && !cisPartitions.has(getPartition(path));
    return {
      path,
      // A leading spread would give each pool a hidden class of its own, as `evaluateMember` explains.
      ...ownership,
      state: determinePoolState(clusterMembers, members, cluster.getEndpoints()),
      members,
      clusterMembers,
      declaredMembers,
      virtualServers: usage.listFrontends(path),
      service: ownership.owner === 'foreign' ? null : service,
      services: ownership.owner === 'foreign' ? [] : services,
      isRetired: isUnknownToCluster && usage.isUnreferenced(path),
      mayBeRetired: isUnknownToCluster && usage.isUseHidden(path),
      mayBeSelectedByRule: usage.hasCustomRule,
      mayBeOurs: claim === 'possible' && clusterMembers.length === 0 && !ignoredPools.has(path),
      isControlPlane: clusterMembers.length > 0 && clusterMembers.every(isControlPlaneMember),
      isIgnored: ignoredPools.has(path),
    };
  });
}

/** Returns whether there are members and none has a pod address, as with NodePort. The BIG-IP then needs no route to pods. */
export function hasOnlyNodeMembers(members: readonly Member[]): boolean {
  return members.length > 0 && members.every(({ kind }) => kind !== 'pod');
}

function isControlPlaneMember({ kind, port = 0 }: Member): boolean {
  return kind === 'node' && CONTROL_PLANE_PORTS.includes(port);
}

function evaluateMember(
  member: PoolMember,
  kind: MemberKind,
  cluster: ClusterView,
  monitors: MonitorIndex,
): Member {
  const { node, endpoint } = locateMember(member, kind, cluster);
  return {
    ...member,
    ...monitors.weigh(member),
    kind,
    state: getMemberState(member),
    node,
    endpoint,
  };
}

function locateMember(
  { address, port }: PoolMember,
  kind: MemberKind,
  cluster: ClusterView,
): Pick<Member, 'node' | 'endpoint'> {
  const ip = toCanonicalIP(address);
  if (kind === 'pod') {
    const node = cluster.findNodeByPodAddress(ip) ?? null;
    return { node, endpoint: findPodState(ip, port, cluster) };
  }
  if (kind === 'node') {
    const node = cluster.findNodeByAddress(ip) ?? null;
    return { node, endpoint: findHostPodState(ip, port, cluster.getEndpoints()) };
  }
  return { node: null, endpoint: 'unknown' };
}

function findPodState(ip: string, port: number | undefined, cluster: ClusterView): EndpointState {
  const endpoints = cluster.getEndpoints();
  if (endpoints === null) return 'unknown';
  const isReady = endpoints.isPodReady(ip);
  if (isReady === null) {
    const isStale = cluster.areEndpointsCurrent && !endpoints.hasEndpointWithoutPod(ip);
    return isStale ? 'stale' : 'unknown';
  }
  if (!isReady) return 'not-ready';
  return endpoints.isWrongPort(ip, port) ? 'wrong-port' : 'ready';
}

/** A node's host-network pods and node ports share one address, so only the port tells them apart. */
function findHostPodState(
  ip: string,
  port: number | undefined,
  endpoints: ServiceIndex | null,
): EndpointState {
  const isReady = port === undefined ? null : (endpoints?.isPodReady(ip, port) ?? null);
  if (isReady === null) return 'unknown';
  return isReady ? 'ready' : 'not-ready';
}

function determinePoolState(
  clusterMembers: readonly Member[],
  allMembers: readonly Member[],
  endpoints: ServiceIndex | null,
): PoolState {
  if (clusterMembers.length === 0) return 'empty';
  const bestState = RESPONSIVE_STATES.find((state) =>
    clusterMembers.some((member) => member.state === state),
  );
  if (bestState !== undefined) return bestState;

  const downMembers = clusterMembers.filter(isMarkedDown);
  if (downMembers.length === 0) return 'forced-offline';

  const areAllUnready = downMembers.every(({ endpoint }) => endpoint === 'not-ready');
  if (areAllUnready && !isPoolMissingReadyPods(clusterMembers, endpoints)) return 'not-ready';
  return allMembers.some(isSelectable) ? 'served-elsewhere' : 'down';
}

/** Returns whether the pool's Service has ready pods that are not members. In that case the pool is outdated, and the application is not at fault. */
function isPoolMissingReadyPods(
  members: readonly Member[],
  endpoints: ServiceIndex | null,
): boolean {
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const podIPs = new Set(podMembers.map(({ address }) => toCanonicalIP(address)));
  const readyIPs = endpoints?.findBestMatchingServicePort(podIPs)?.ready;
  return readyIPs !== undefined && !readyIPs.isSubsetOf(podIPs);
}
