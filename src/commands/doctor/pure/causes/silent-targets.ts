// Collects what the observations say about each pod or node port that does not respond. The table in `silence-causes.ts` reads it.

import { stripRouteDomainAndMask } from '../../../../core/model/bigip/addresses.ts';
import type { Monitor } from '../../../../core/model/bigip/objects.ts';
import type { Application } from '../../../../core/traffic/applications.ts';
import { isConnectionFailure } from '../../../../core/traffic/http-status.ts';
import {
  formatMemberKey,
  hasAnsweredMonitor,
  isMarkedDown,
  isMarkedUp,
  isOnlyPinged,
  provesPort,
} from '../../../../core/traffic/member-state.ts';
import { testsOtherAddress } from '../../../../core/traffic/monitor-strength.ts';
import type { Member, Pool } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { once } from '../../../../util/once.ts';
import { nameNodeOfMember } from '../report/application-wording.ts';

export interface SilentTarget {
  /** `node-port` includes host ports, and any other port of a node that no EndpointSlice lists. */
  readonly kind: 'pod' | 'node-port' | 'host-network-pod';
  /** True if the address is that of the node's flannel interface, which was pinged in place of a pod. */
  readonly isFlannelDevice?: boolean;
  readonly ip: string;
  /** The name of the Node if that is known, and otherwise of the lease. Null if the node is unknown. */
  readonly node: string | null;
  readonly service: string | undefined;
  /** The member that fails its monitor. Null for a pod that only ignores pings. */
  readonly member: Member | null;
  /** The port of this address that a monitor tests. Null if the monitors only ping the address, or send nothing to it. 0 means any port. */
  readonly monitoredPort: number | null;
  /** True if the BIG-IP gives a failed connection as the only reason why the member is down. */
  readonly cannotConnect: boolean;
  /** The monitors whose malformed send string can be why they fail: they have a receive string, and are up nowhere. */
  readonly malformedMonitors: readonly Monitor[];
  /** The result of the ping to this address, or else to the pool's other down members if they agree. Undefined without either. */
  readonly answersPings: boolean | undefined;
  /** True if some packets get through: to a pod on the node if the target is a pod, and otherwise to the node's own address. */
  readonly isNodeReached: boolean;
  /**
   * True if a neighbour answers its monitor. The neighbours of a pod are the node's other pods, and those of a port are the node's other
   * ports. A neighbour's ICMP monitor counts only if the target's monitor is ICMP too.
   */
  readonly doNeighboursRespond: boolean;
  /** True if the target is the node port of a Service, or if the Services are unknown and it may be one. */
  readonly mayNeedKubeProxy: boolean;
  /** True if kube-proxy is known to work on the node, because a node port of a Service answers there. */
  readonly doesNodePortAnswer: boolean;
  /** True if other members of the pool pass the same monitor. */
  readonly isPoolUpElsewhere: boolean;
  /** True if the pool's node port is up on the nodes that run a pod of its Service, and down on all others. */
  readonly isUpOnlyBesidePods: boolean;
}

/** Returns whether an address has replied to any ping of the BIG-IP. Undefined if it was not pinged. */
export function findPingAnswer(ip: string, { options: { pings } }: Traffic): boolean | undefined {
  return pings?.answers[ip] ?? pings?.downMemberPings?.answers[ip];
}

/**
 * Collects the keys of the members whose node port is closed on purpose, because the Service has no ready pod for their node. Without the
 * Services, the model only presumes that.
 */
export function collectClosedNodePorts(
  applications: readonly Application[],
  { cluster }: Traffic,
): ReadonlySet<string> {
  if (cluster.state.services.state !== 'read') return new Set();
  const closedPorts = applications.flatMap(({ members }) =>
    members.filter(({ problem }) => problem === 'closed-node-port'),
  );
  return new Set(closedPorts.map(({ member }) => formatMemberKey(member)));
}

/** @param pools the pools of the members */
export function describeDownMembers(
  members: readonly Member[],
  pools: readonly Pool[],
  traffic: Traffic,
): SilentTarget[] {
  const membersByPool = groupBy(members, ({ pool }) => pool);
  const describeNode = createNodeDescriber(traffic);
  const getIP = ({ address }: Member) => stripRouteDomainAndMask(address);
  const reasons = traffic.options.pings?.downReasons ?? [];
  const unconnectedKeys = new Set(reasons.filter(isConnectionFailure).map(formatMemberKey));
  const getPassingMonitors = once(
    () =>
      new Set(
        traffic.device.members.filter(isMarkedUp).flatMap((member) => traffic.listMonitors(member)),
      ),
  );
  const mayFailOnSendString = (monitor: Monitor) =>
    monitor.sendDefect && monitor.needsReply && !getPassingMonitors().has(monitor);

  return pools.flatMap((pool) => {
    const downMembers = membersByPool.get(pool.path) ?? [];
    const answers = new Set(
      downMembers.flatMap((member) => findPingAnswer(getIP(member), traffic) ?? []),
    );
    const poolAnswer = answers.size === 1 ? answers.has(true) : undefined;
    const poolFacts = {
      isPoolUpElsewhere: pool.clusterMembers.some(
        (member) => hasAnsweredMonitor(member) && !isOnlyPinged(member),
      ),
      isUpOnlyBesidePods: isUpOnlyBesidePods(pool, traffic),
    };

    return downMembers.map((member): SilentTarget => {
      const ip = getIP(member);
      const node = describeNode(member);
      const answersPings = findPingAnswer(ip, traffic) ?? poolAnswer;
      return {
        kind: classifyMember(member),
        ip,
        service: pool.service?.name ?? traffic.cluster.findPod(ip)?.service,
        member,
        monitoredPort: findMonitoredPort(member, traffic),
        cannotConnect: unconnectedKeys.has(formatMemberKey(member)),
        malformedMonitors: traffic.listMonitors(member).filter(mayFailOnSendString),
        answersPings,
        ...node,
        isNodeReached: node.isNodeReached || answersPings === true,
        ...poolFacts,
      };
    });
  });
}

/** Describes a pod that has not replied to a ping, on a node on which nothing else responds. */
export function describeSilentPod(ip: string, node: string, { cluster }: Traffic): SilentTarget {
  return {
    kind: 'pod',
    ip,
    node: cluster.findPod(ip)?.node ?? node,
    service: cluster.findPod(ip)?.service,
    member: null,
    monitoredPort: null,
    cannotConnect: false,
    malformedMonitors: [],
    answersPings: false,
    isNodeReached: false,
    doNeighboursRespond: false,
    mayNeedKubeProxy: false,
    doesNodePortAnswer: false,
    isPoolUpElsewhere: false,
    isUpOnlyBesidePods: false,
  };
}

function findMonitoredPort(member: Member, traffic: Traffic): number | null {
  if (isOnlyPinged(member) || traffic.monitorsOnlyOtherAddresses(member)) return null;
  const monitor = traffic
    .listMonitors(member)
    .find(
      (candidate) => candidate.type !== 'gateway-icmp' && !testsOtherAddress(candidate, member),
    );
  return monitor?.port ?? member.port ?? 0;
}

/** Returns whether a monitor has had an answer from a member's port, if only an HTTP status that fails it. */
function answersOnPort(member: Member, traffic: Traffic): boolean {
  return provesPort(member) || (isMarkedDown(member) && traffic.findHttpStatus(member) !== null);
}

function classifyMember({ kind, endpoint }: Member): SilentTarget['kind'] {
  if (kind === 'pod') return 'pod';
  return endpoint === 'unknown' ? 'node-port' : 'host-network-pod';
}

type NodeFacts = Pick<
  SilentTarget,
  'node' | 'isNodeReached' | 'doNeighboursRespond' | 'mayNeedKubeProxy' | 'doesNodePortAnswer'
>;

/** Returns a function that tells what else responds on the node of a member. */
function createNodeDescriber(traffic: Traffic): (member: Member) => NodeFacts {
  const { cluster, clusterMembers, nodes } = traffic;
  const respondersByNode = groupBy(
    clusterMembers.filter((member) => hasAnsweredMonitor(member) || answersOnPort(member, traffic)),
    ({ node }) => node,
  );
  const mayBeNodePort = (member: Member) =>
    classifyMember(member) === 'node-port' &&
    (cluster.state.services.state !== 'read' ||
      cluster.getServiceDirectory().isNodePort(member.port ?? 0));
  // A pod with a borrowed address has no neighbours, because its packets pass two nodes.
  const findNodeOfNeighbours = (member: Member) =>
    cluster.hasBorrowedAddress(member) ? '' : (member.node ?? '');

  return (member) => {
    const node = findNodeOfNeighbours(member);
    const isPod = member.kind === 'pod';
    const responders = (respondersByNode.get(node) ?? []).filter(
      ({ kind }) => kind === member.kind,
    );
    const openPorts = isPod ? [] : responders.filter((other) => answersOnPort(other, traffic));
    const hasResponder = isPod ? traffic.hasRespondingPodOn(node) : responders.length > 0;
    const doOnlyPingsArrive = responders.length > 0 && responders.every(isOnlyPinged);
    const proof = isPod ? nodes.get(node)?.evidence.proof : null;
    return {
      node: member.node === null ? null : nameNodeOfMember(member, traffic),
      isNodeReached: hasResponder || proof === 'pings' || proof === 'clients',
      doNeighboursRespond: hasResponder && (isOnlyPinged(member) || !doOnlyPingsArrive),
      mayNeedKubeProxy: mayBeNodePort(member),
      doesNodePortAnswer: openPorts.some(mayBeNodePort),
    };
  };
}

function isUpOnlyBesidePods({ service, clusterMembers }: Pool, { cluster }: Traffic): boolean {
  const ports = cluster.getServiceDirectory().get(service?.name ?? '')?.ports ?? [];
  const pods = cluster.getEndpoints()?.listPods(service?.name ?? '') ?? [];
  const runsPod = ({ node }: Member) =>
    pods.some((pod) => pod.node && node && cluster.isSameNode(pod.node, node));
  return (
    clusterMembers.some(provesPort) &&
    clusterMembers.every(({ port }) => ports.some(({ nodePort }) => nodePort === port)) &&
    clusterMembers.every((member) => runsPod(member) !== isMarkedDown(member))
  );
}
