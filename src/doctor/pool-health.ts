/**
 * Evaluates this cluster's pools and nodes by a BIG-IP's health monitors and by what Kubernetes says about the same pods. The result is
 * data without wording, so that reports, logs and metrics can share one evaluation.
 */
import { CNI_DRIVERS } from '../cni/registry.ts';
import type { Lease } from '../flannel/lease.ts';
import type { PoolMember } from '../model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { indexServices, type ServiceIndex, toCanonicalIP } from '../traffic/service-index.ts';
import { groupBy } from '../util/group-by.ts';
import { type ClusterMember, listClusterMembers } from './cluster-members.ts';

/** `checking` means that the member has a monitor without a result yet. */
export type MemberState = 'up' | 'down' | 'checking' | 'forced-offline' | 'unmonitored';

/**
 * What the EndpointSlices say about a member. `stale`: no pod of a Service has the address. `wrong-port`: the pod is ready, but no
 * Service uses the member's port. `unknown`: the slices were not read, or the member is a node port.
 */
type EndpointState = 'ready' | 'not-ready' | 'stale' | 'wrong-port' | 'unknown';

export interface EvaluatedMember extends ClusterMember {
  readonly state: MemberState;
  readonly endpoint: EndpointState;
}

/**
 * A pool is `up` if one of its members in this cluster is. Of the other states, only `down` is a failure. `not-ready`: the members are
 * down because their pods are not ready. `served-elsewhere`: the members are down, but the pool has others outside this cluster.
 */
export type PoolState = MemberState | 'not-ready' | 'served-elsewhere';

export interface PoolHealth {
  /** The full path of the pool. */
  readonly pool: string;
  readonly state: PoolState;
  /** The pool's members in this cluster. */
  readonly members: readonly EvaluatedMember[];
}

/**
 * Whether a BIG-IP's monitors reach the pods on a node. Members with the node's own address are ignored, because with
 * `externalTrafficPolicy: Local` most of them are down on purpose.
 */
export interface NodeHealth {
  readonly node: string;
  /** `unknown` means that no member is up, but the node may not be at fault: a monitor has no result yet, or the pods themselves explain it. */
  readonly state: 'up' | 'down' | 'unknown';
  /** The members from which `state` was concluded. */
  readonly members: readonly EvaluatedMember[];
}

export interface ClusterHealth {
  /** The pools with members in this cluster, sorted by path. */
  readonly pools: readonly PoolHealth[];
  /** The nodes that run a pod in one of `pools`. */
  readonly nodes: readonly NodeHealth[];
  /** The pools on the BIG-IP that match `ignorePools` in the site file. */
  readonly ignoredPools: readonly string[];
}

/** Evaluates the pools of one BIG-IP. The result is empty if the BIG-IP was not read. */
export function evaluatePoolHealth(
  bigipName: string,
  site: Site,
  observed: ObservedState,
  leases: readonly Lease[],
): ClusterHealth {
  const services = indexServices(observed);
  const members = listClusterMembers(bigipName, site, observed, leases).map(
    (member): EvaluatedMember => ({
      ...member,
      state: getMemberState(member),
      endpoint: findEndpointState(member, services),
    }),
  );

  const deviceMembers = getObservedDevice(observed, bigipName)?.members ?? [];
  const deviceMembersByPool = groupBy(deviceMembers, ({ pool }) => pool);
  const pools = [...groupBy(members, ({ pool }) => pool)].map(([pool, poolMembers]) => ({
    pool,
    state: determinePoolState(poolMembers, deviceMembersByPool.get(pool) ?? [], services),
    members: poolMembers,
  }));

  return {
    pools: pools.toSorted((a, b) => a.pool.localeCompare(b.pool)),
    nodes: evaluateNodeHealth(members),
    ignoredPools: (site.ignorePools ?? []).filter((pool) => deviceMembersByPool.has(pool)),
  };
}

/**
 * Lists the nodes whose pool members are all down. The list is always empty with OVN-Kubernetes, where the cause may be a namespace's
 * missing return path and not the node.
 */
export function listDownNodes({ nodes }: ClusterHealth, { cni }: Site): readonly NodeHealth[] {
  return CNI_DRIVERS[cni].needsReturnPath ? [] : nodes.filter(({ state }) => state === 'down');
}

function getMemberState({ monitored, isChecking, isForcedOffline }: PoolMember): MemberState {
  if (isForcedOffline) return 'forced-offline';
  return monitored ?? (isChecking ? 'checking' : 'unmonitored');
}

function findEndpointState(
  { kind, address, port }: ClusterMember,
  services: ServiceIndex | null,
): EndpointState {
  if (services === null) return 'unknown';

  const ip = toCanonicalIP(address);
  if (kind === 'node') {
    // A node's host-network pods and node ports share one address, so only the port tells them apart.
    const isReady = port === undefined ? null : services.isPodReady(ip, port);
    if (isReady === null) return 'unknown';
    return isReady ? 'ready' : 'not-ready';
  }

  const isReady = services.isPodReady(ip);
  if (isReady === null) return 'stale';
  if (!isReady) return 'not-ready';
  return services.isWrongPort(ip, port) ? 'wrong-port' : 'ready';
}

/** @param allMembers the pool's members, including those outside this cluster */
function determinePoolState(
  members: readonly EvaluatedMember[],
  allMembers: readonly PoolMember[],
  services: ServiceIndex | null,
): PoolState {
  const servingStates: readonly MemberState[] = ['up', 'checking', 'unmonitored'];
  const bestState = servingStates.find((state) => members.some((member) => member.state === state));
  if (bestState !== undefined) return bestState;

  const downMembers = members.filter(({ state }) => state === 'down');
  if (downMembers.length === 0) return 'forced-offline';

  const areAllUnready = downMembers.every(({ endpoint }) => endpoint === 'not-ready');
  if (areAllUnready && !isPoolMissingReadyPods(members, services)) return 'not-ready';

  const isServed = allMembers.some((member) => servingStates.includes(getMemberState(member)));
  return isServed ? 'served-elsewhere' : 'down';
}

/** Returns whether the pool's Service has ready pods that are not members. In that case the pool is outdated, and the application is not at fault. */
function isPoolMissingReadyPods(
  members: readonly EvaluatedMember[],
  services: ServiceIndex | null,
): boolean {
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const podIPs = new Set(podMembers.map(({ address }) => toCanonicalIP(address)));
  const readyIPs = services?.findBestMatchingServicePort(podIPs)?.ready ?? [];
  return [...readyIPs].some((ip) => !podIPs.has(ip));
}

function evaluateNodeHealth(members: readonly EvaluatedMember[]): NodeHealth[] {
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const formatPoolPort = ({ pool, port }: EvaluatedMember) => `${pool} ${port}`;
  const workingPorts = new Set(
    podMembers.filter(({ state }) => state === 'up').map(formatPoolPort),
  );
  // A member that is down says nothing about its node if the pod is not ready, or probably does not listen on the port.
  const countsAgainstNode = (member: EvaluatedMember) =>
    member.state === 'down' &&
    member.endpoint !== 'not-ready' &&
    (member.endpoint !== 'wrong-port' || workingPorts.has(formatPoolPort(member)));

  return [...groupBy(podMembers, ({ node }) => node)].flatMap(
    ([node, nodeMembers]): NodeHealth[] => {
      if (node === null) return [];

      const upMembers = nodeMembers.filter(({ state }) => state === 'up');
      if (upMembers.length > 0) return [{ node, state: 'up', members: upMembers }];

      const downMembers = nodeMembers.filter(countsAgainstNode);
      const isSettled = nodeMembers.every(({ state }) => state !== 'checking');
      const isDown = isSettled && downMembers.length > 0;
      return [
        isDown
          ? { node, state: 'down', members: downMembers }
          : { node, state: 'unknown', members: [] },
      ];
    },
  );
}
