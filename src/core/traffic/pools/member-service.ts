// Decides whether one pool member serves clients, and what is wrong with it otherwise.

import { parseRouteDomain } from '../../model/bigip/addresses.ts';
import { mayRunRoutingProtocol } from '../../model/bigip/device-state.ts';
import { isFromExport } from '../../model/reading.ts';
import {
  hasAnsweredMonitor,
  haveSeveralAddresses,
  isMarkedDown,
  isSelectable,
  rulesOutClosedPort,
} from '../member-state.ts';
import type { AddressPath } from '../paths/address-paths.ts';
import { createUntestedCarrierLookup } from '../paths/untested-paths.ts';
import { getResolver, type Resolver } from '../routing/resolver.ts';
import { listDownNodes, type Traffic } from '../traffic.ts';
import { createEvidenceLookup, type MemberEvidence } from './member-evidence.ts';
import type { Member, Pool } from './pools.ts';
import { type ServicePod, toCanonicalIP } from './service-index.ts';

export type MemberProblem =
  /** The BIG-IP has no path to the member. */
  | 'no-path'
  /** The path exists, but nothing on the member's node responds. */
  | 'node-silent'
  /** A fault that the BIG-IP's routes do not show, such as a missing return path, keeps clients from the member. */
  | 'obstructed'
  /** Client packets leave for the member, and no reply returns to the BIG-IP. */
  | 'one-way'
  | 'misplaced'
  | 'monitor-down'
  /** No pod of a Service has the member's address. */
  | 'stale'
  | 'other-service'
  /** The Service does not use the member's port, or uses it for another pool. */
  | 'wrong-port'
  | 'not-ready'
  /** The member is on a NotReady node. It is a node port, or a pod whose readiness is unknown. */
  | 'node-not-ready'
  /** The node port is closed, because the Service has no ready pod, or with `externalTrafficPolicy: Local` none on the node. */
  | 'closed-node-port'
  /** No Service has the member's node port, although a process on the host may listen on it. */
  | 'unused-node-port'
  | 'disabled';

export interface MemberService {
  readonly member: Member;
  readonly problem: MemberProblem | null;
  /** True if new clients are sent to the member, and nothing shows that they fail. */
  readonly isServing: boolean;
  /** True if the path to a ready member is broken, or if the BIG-IP selects a dead member outside a rollout. */
  readonly losesTraffic: boolean;
  /** True if the member's pod is shutting down, and nothing shows that its clients already fail. */
  readonly isDraining?: boolean;
}

/** A rollout gives members these problems until CIS has updated the pool. */
const OUTDATED_MEMBER_PROBLEMS: readonly MemberProblem[] = ['stale', 'other-service'];

/** What is known about the Service behind a pool. */
export interface PoolBackend {
  readonly pool: Pool;
  /** Null if the Service is unknown or has endpoints that are not pods, or if the EndpointSlices were not read. */
  readonly pods: readonly ServicePod[] | null;
}

/** A member, with everything that was observed about it and its pool. */
interface ObservedMember extends PoolBackend, MemberEvidence {
  readonly member: Member;
}

/** The default of kube-apiserver's `--service-node-port-range`. Any other port may be a host port. */
const NODE_PORT_RANGE = { first: 30000, last: 32767 };

export class MemberEvaluator {
  readonly traffic: Traffic;
  readonly #findUntestedCarrier: ReturnType<typeof createUntestedCarrierLookup>;
  readonly #addressPaths: ReadonlyMap<string, AddressPath>;
  readonly #silentNodes: ReadonlySet<string>;
  readonly #poolsWithMemberUp: ReadonlySet<string>;
  readonly #findEvidence: ReturnType<typeof createEvidenceLookup>;
  readonly #poolsOnClosedPort: ReadonlySet<string>;
  readonly #resolver: Resolver;

  constructor(traffic: Traffic) {
    this.traffic = traffic;
    this.#findUntestedCarrier = createUntestedCarrierLookup(traffic);
    this.#addressPaths = new Map(traffic.addressPaths.map((path) => [path.address, path]));
    this.#findEvidence = createEvidenceLookup(traffic);
    this.#poolsWithMemberUp = new Set(
      traffic.clusterMembers.filter(hasAnsweredMonitor).map(({ pool }) => pool),
    );
    this.#poolsOnClosedPort = new Set(
      traffic.clusterPools.filter((pool) => usesClosedPort(pool, traffic)).map(({ path }) => path),
    );
    this.#resolver = getResolver(traffic.device);

    // A single pod that is down does not condemn its node, because the pod itself may be broken.
    const downNodes = listDownNodes(traffic).filter(({ evidence }) =>
      haveSeveralAddresses(evidence.members),
    );
    const unansweredNodes = [...traffic.nodes.values()].filter(
      ({ evidence }) => evidence.unansweredPing === 'lost',
    );
    this.#silentNodes = new Set([...downNodes, ...unansweredNodes].map(({ node }) => node));
  }

  evaluate(member: Member, backend: PoolBackend): MemberService {
    const isSelected = isSelectable(member);
    if (member.kind === 'foreign') return this.evaluateOutsideMember(member, backend.pool);
    if (member.isDisabled || member.isForcedOffline)
      return { member, problem: 'disabled', isServing: false, losesTraffic: false };
    if (member.kind === 'misplaced') {
      const isCutOff = !isSelected || this.#resolver.resolveAddress(member.address) === null;
      return { member, problem: 'misplaced', isServing: !isCutOff, losesTraffic: isCutOff };
    }

    const { pool, pods } = backend;
    const observed = { member, pool, pods, ...this.#findEvidence(member, pool) };
    const absence = this.findWhyPodIsAbsent(observed);
    if (absence !== null && !this.losesClientsWhileUnready(observed, absence)) {
      const isDead = isSelected && this.isCertainlyDead(observed, absence);
      const isRollout =
        isDead &&
        OUTDATED_MEMBER_PROBLEMS.includes(absence) &&
        (this.isRollingOut(backend) || this.mayBeRollingOutUnlisted(observed));
      const isServing = isSelected && absence === 'stale' && !isDead;
      const losesTraffic = isDead && !isRollout && !hasOnlyDisabledVirtualServers(pool);
      const isDraining = this.isDraining(observed);
      return { member, problem: absence, isServing, losesTraffic, isDraining };
    }

    const breakage = this.findBreakage(observed);
    if (breakage !== null)
      return { member, problem: breakage, isServing: false, losesTraffic: true };

    if (isSelected && this.#poolsOnClosedPort.has(pool.path)) {
      const losesTraffic = !hasOnlyDisabledVirtualServers(pool);
      return { member, problem: 'wrong-port', isServing: false, losesTraffic };
    }
    return {
      member,
      problem: this.findProblemWithoutLoss(observed),
      isServing: isSelected,
      losesTraffic: false,
    };
  }

  /** Kubernetes knows nothing about the health of a member outside the cluster, so only the BIG-IP's routes, monitors and counters count. */
  private evaluateOutsideMember(member: Member, pool: Pool): MemberService {
    const { answersAtAddress, clientLoss } = this.#findEvidence(member, pool);
    // Unless the cluster declares the member, its problems are another owner's.
    if (!pool.declaredMembers.includes(member)) {
      const isServing = isSelectable(member) && clientLoss !== 'certain';
      return { member, problem: null, isServing, losesTraffic: false };
    }

    const notServing = { member, isServing: false };
    if (member.isDisabled || member.isForcedOffline)
      return { ...notServing, problem: 'disabled', losesTraffic: false };
    if (!answersAtAddress && this.isUnroutable(member))
      return { ...notServing, problem: 'no-path', losesTraffic: true };
    if (isMarkedDown(member))
      return { ...notServing, problem: 'monitor-down', losesTraffic: false };
    if (clientLoss === 'certain') return { ...notServing, problem: 'one-way', losesTraffic: true };
    const problem = clientLoss === 'suspected' ? 'one-way' : null;
    return { member, problem, isServing: true, losesTraffic: false };
  }

  /** Finds a problem of a reachable member that does not prove a loss. */
  private findProblemWithoutLoss({
    member,
    pool,
    answersOnPort,
    clientLoss,
  }: ObservedMember): MemberProblem | null {
    if (hasWrongPort(member, pool, this.traffic)) return 'wrong-port';
    if (!isSelectable(member)) return this.explainDownMember(member);
    if (clientLoss === 'suspected' || clientLoss === 'contradicted') return 'one-way';
    return !answersOnPort && hasUnusedNodePort(member, this.traffic) ? 'unused-node-port' : null;
  }

  /**
   * Returns whether clients get no reply from a member whose pod or node is not ready. That counts as a loss, although such a pod may
   * otherwise still respond. A pod that shuts down is excepted, because it is part of a rollout.
   */
  private losesClientsWhileUnready(
    { member, pods, clientLoss }: ObservedMember,
    absence: MemberProblem,
  ): boolean {
    if (clientLoss !== 'certain' || !isSelectable(member)) return false;
    if (absence !== 'not-ready') return absence === 'node-not-ready';
    const pod = pods?.find(({ ip }) => ip === toCanonicalIP(member.address));
    return pod === undefined || !this.isShuttingDown(pod);
  }

  private isDraining(observed: ObservedMember): boolean {
    if (observed.member.endpoint !== 'not-ready') return false;
    const memberIP = toCanonicalIP(observed.member.address);
    const pod = observed.pods?.find(({ ip }) => ip === memberIP);
    return pod !== undefined && this.isShuttingDown(pod) && this.findBreakage(observed) === null;
  }

  private isShuttingDown({ isTerminating, node = '' }: ServicePod): boolean {
    return isTerminating === true && this.traffic.cluster.isNodeReady(node) === true;
  }

  /** One pod that never becomes ready must not excuse any number of stale members, nor must a pod that is stuck on a lost node. */
  private isRollingOut({ pool, pods }: PoolBackend): boolean {
    const unreadyPods = pods?.filter(({ isReady }) => !isReady) ?? [];
    if (unreadyPods.length === 0) return false;
    if (unreadyPods.some((pod) => this.isShuttingDown(pod))) return true;

    const outdatedMembers = pool.clusterMembers
      .filter(isSelectable)
      .filter((member) => member.endpoint === 'stale' || this.belongsToOtherService(member, pool));
    return outdatedMembers.length <= unreadyPods.length;
  }

  /** A rollout does not excuse a dead member if the Service has ready pods and the pool has none of them, because no client is served. */
  private mayBeRollingOutUnlisted({ member, pool, pods }: ObservedMember): boolean {
    if (pods === null || !this.mayBeUnlistedTerminatingPod(member)) return false;
    const hasReadyMember = pool.clusterMembers.some(({ endpoint }) => endpoint === 'ready');
    return hasReadyMember || !pods.some(({ isReady }) => isReady);
  }

  /** Before Kubernetes 1.21, a terminating pod looks like one that is gone, although it may still serve clients. */
  private mayBeUnlistedTerminatingPod({ endpoint, node }: Member): boolean {
    const { cluster } = this.traffic;
    if (!cluster.getEndpoints()?.omitsTerminatingPods) return false;
    return endpoint === 'stale' && cluster.isNodeReady(node ?? '') === true;
  }

  /** A firewall may drop pings to all nodes, so a missing reply counts only if another node replies. */
  private isNodeSilent({ member, answersAtAddress }: ObservedMember): boolean {
    if (member.kind !== 'node' || answersAtAddress !== false) return false;
    const { cluster, options } = this.traffic;
    return Object.entries(options.pings?.answers ?? {}).some(
      ([ip, hasReplied]) => hasReplied && cluster.isNodeAddress(ip),
    );
  }

  /** Without the Services, a node port that is down cannot be told from one that is closed on purpose. */
  private explainDownMember({ kind, endpoint }: Member): MemberProblem {
    const isNodePort = kind === 'node' && endpoint === 'unknown';
    const areServicesKnown = this.traffic.cluster.state.services.state === 'read';
    return isNodePort && !areServicesKnown ? 'closed-node-port' : 'monitor-down';
  }

  /** Finds the reason why no ready pod of the pool's Service is behind a member. */
  private findWhyPodIsAbsent(observed: ObservedMember): MemberProblem | null {
    const { member, pool, answersOnPort, clientLoss } = observed;
    if (this.belongsToOtherService(member, pool)) return 'other-service';
    // A reply on the port outweighs what Kubernetes says. If clients get no reply, however, the monitor's status may be outdated.
    if (answersOnPort && clientLoss !== 'certain') return null;
    if (member.endpoint === 'not-ready' || member.endpoint === 'stale') return member.endpoint;
    if (member.kind === 'node') return this.findWhyNodePortIsClosed(member, observed);
    return member.kind === 'pod' && member.endpoint === 'unknown'
      ? this.inferAbsenceFromNode(observed)
      : null;
  }

  /** Without the EndpointSlices, the Nodes still show that a pod's node is NotReady, or was removed. */
  private inferAbsenceFromNode(observed: ObservedMember): MemberProblem | null {
    const { member, answersAtAddress } = observed;
    const { cluster } = this.traffic;
    const ip = toCanonicalIP(member.address);
    if (!cluster.isPodNetworkAddress(ip))
      return isMarkedDown(member) && !cluster.isListedByService(ip) ? 'stale' : null;
    if (cluster.isNodeReady(member.node ?? '') !== false || answersAtAddress) return null;
    const losesClients = isSelectable(member) && this.findBreakage(observed) !== null;
    return losesClients ? null : 'node-not-ready';
  }

  private findWhyNodePortIsClosed(
    { node, endpoint }: Member,
    { pool, pods }: PoolBackend,
  ): MemberProblem | null {
    const { cluster } = this.traffic;
    if (endpoint !== 'unknown' || node === null) return null;
    if (cluster.isNodeReady(node) === false) return 'node-not-ready';

    const service = pool.service && cluster.getServiceDirectory().get(pool.service.name);
    if (!service || pods === null) return null;
    const mayServeNode = (pod: ServicePod) =>
      !service.isTrafficPolicyLocal || pod.node === undefined || cluster.isSameNode(pod.node, node);
    return pods.some((pod) => pod.isReady && mayServeNode(pod)) ? null : 'closed-node-port';
  }

  private belongsToOtherService(member: Member, pool: Pool): boolean {
    const { kind, address } = member;
    const { service } = pool;
    if (!this.traffic.cluster.areEndpointsCurrent) return false;
    if (kind !== 'pod' || service === null || service.foundBy === 'members') return false;
    const services =
      this.traffic.cluster.getEndpoints()?.listServicesOfPod(toCanonicalIP(address)) ?? [];
    if (services.length === 0 || services.some((name) => pool.services.includes(name)))
      return false;
    // A sorry server is in the pool on purpose.
    return !pool.members.some((other) => hasLowerPriority(member, other));
  }

  /** A stale member may be a pod that no Service selects. A pod that is not ready may still respond. */
  private isCertainlyDead(observed: ObservedMember, absence: MemberProblem): boolean {
    const { member, pool, pods, answersAtAddress, clientLoss } = observed;
    const { cluster } = this.traffic;
    if (absence === 'node-not-ready') return !member.isChecking && this.isNodeSilent(observed);
    // If the Service has no ready pod at all, the pool is not at fault.
    if (absence === 'closed-node-port' && !pods?.some(({ isReady }) => isReady)) return false;
    if (absence === 'not-ready') return false;
    if (clientLoss === 'certain') return true;

    if (isFromExport(cluster.state.serviceSlices)) return false;
    if (absence === 'closed-node-port') return !member.isChecking;
    if (absence === 'other-service') return true;
    if (answersAtAddress !== undefined) return !answersAtAddress;
    const isPodGone = pool.service !== null && !this.mayBeUnlistedTerminatingPod(member);
    return isPodGone || !cluster.findLease(member.address) || !this.hasPath(member);
  }

  private findBreakage({ member, clientLoss }: ObservedMember): MemberProblem | null {
    if (!this.hasPath(member)) return 'no-path';
    if (this.isOnSilentNode(member)) return 'node-silent';
    return clientLoss === 'certain' && isSelectable(member) ? 'one-way' : null;
  }

  private isOnSilentNode(member: Member): boolean {
    const node = member.node ?? '';
    const evidence = this.traffic.nodes.get(node)?.evidence;
    if (member.kind !== 'pod' || !evidence || !this.#silentNodes.has(node)) return false;
    if (isMarkedDown(member)) return true;

    // A pool that is down on every node may be broken itself, so it says nothing about a neighbour without a monitor.
    const isNodeAtFault =
      evidence.unansweredPing !== null ||
      evidence.members.some(({ pool }) => this.#poolsWithMemberUp.has(pool));
    return evidence.proof === null && isNodeAtFault;
  }

  private hasPath(member: Member): boolean {
    const { traffic } = this;
    const ip = toCanonicalIP(member.address);
    if (member.kind === 'node') return this.#addressPaths.get(ip)?.cause !== 'no-path';

    const path = traffic.findPath(ip);
    if (path === undefined) return hasAnsweredMonitor(member) || !this.isUnroutable(member);
    if (path.cause !== 'no-path') return true;

    // A single neighbour that is down may be broken itself, so it does not test a path that only monitors can show.
    const downMembers = path.members.filter(isMarkedDown);
    const witnesses = haveSeveralAddresses(downMembers) ? downMembers : [member];
    if (this.#findUntestedCarrier({ ...path, members: witnesses }) !== null) return true;
    return (
      path.reaches === 'some' &&
      (hasAnsweredMonitor(member) || (!isMarkedDown(member) && traffic.reachesAddress(path, ip)))
    );
  }

  /** Returns whether no route and no self IP takes packets to a member, and no routing protocol can have supplied a route. */
  private isUnroutable({ address }: Member): boolean {
    const egress = this.#resolver.resolveAddress(address);
    if (egress !== null) return egress.target === null && !egress.isInTunnel;
    return !mayRunRoutingProtocol(this.traffic.device, parseRouteDomain(address));
  }
}

/**
 * Returns whether all members of a pool are pods of its Service, on a port that no EndpointSlice lists. A pod can listen on such a port, so
 * one member whose port is open, or a Service that only the members suggest, leaves the question open.
 */
function usesClosedPort({ service, services, members }: Pool, { cluster }: Traffic): boolean {
  if (service === null || service.foundBy === 'members') return false;
  const endpoints = cluster.getEndpoints();
  return members.every((member) => {
    if (member.kind !== 'pod' || member.endpoint === 'ready') return false;
    const ip = toCanonicalIP(member.address);
    const isPodOfService = endpoints?.listServicesOfPod(ip).some((name) => services.includes(name));
    return isPodOfService && endpoints?.isWrongPort(ip, member.port) && !rulesOutClosedPort(member);
  });
}

/** Returns whether a member's port is not the one that its pool needs to reach the Service. */
export function hasWrongPort(
  { kind, endpoint, port }: Member,
  { path, service, services }: Pool,
  { cluster }: Traffic,
): boolean {
  if (endpoint === 'wrong-port') return true;
  if (port === undefined || service === null || services.length > 1) return false;

  const ports = cluster.getServiceDirectory().listPortsNamedByPool(path, service);
  const isNodePort = kind === 'node' && endpoint === 'unknown';
  const expectedPorts = ports.map((servicePort) =>
    isNodePort ? servicePort.nodePort : servicePort.targetPort,
  );
  // The number of a named target port differs between pods, and a Service without node ports may be reached through host ports.
  const areKnown =
    expectedPorts.length > 0 && expectedPorts.every((expected) => typeof expected === 'number');
  return kind !== 'load-balancer' && areKnown && !expectedPorts.includes(port);
}

/** Returns whether a member has a node port that no Service has. That is false if the current Services are unknown. */
export function hasUnusedNodePort(
  { kind, endpoint, port = 0 }: Member,
  { cluster }: Traffic,
): boolean {
  const { services, serviceSlices } = cluster.state;
  if (services.state !== 'read' || isFromExport(serviceSlices)) return false;
  if (kind !== 'node' || endpoint !== 'unknown') return false;
  const isInRange = port >= NODE_PORT_RANGE.first && port <= NODE_PORT_RANGE.last;
  return isInRange && !cluster.getServiceDirectory().isNodePort(port);
}

export function hasLowerPriority(member: Member, other: Member): boolean {
  return (member.priorityGroup ?? 0) < (other.priorityGroup ?? 0);
}

export function hasOnlyDisabledVirtualServers({ virtualServers }: Pool): boolean {
  return virtualServers.length > 0 && virtualServers.every(({ isEnabled }) => !isEnabled);
}
