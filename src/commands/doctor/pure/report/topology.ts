// Arranges the traffic model for the diagram in the HTML reports: which BIG-IP reaches the pods on which node.

import { isNodeLease, type Lease, leasePublicIPs } from '../../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { getKnownNodes } from '../../../../core/model/state.ts';
import { findNodeNamesByLease } from '../../../../core/plan/nodes/node-names.ts';
import { getLeasesForReachability } from '../../../../core/plan/nodes/node-reservations.ts';
import type { BigIp } from '../../../../core/site/site.ts';
import type { Application } from '../../../../core/traffic/applications.ts';
import { formatMemberKey, isMarkedDown } from '../../../../core/traffic/member-state.ts';
import type { PathCause, PathState } from '../../../../core/traffic/paths/path-state.ts';
import { isInMaintenance, type NodePaths } from '../../../../core/traffic/paths/paths.ts';
import { createUntestedCarrierLookup } from '../../../../core/traffic/paths/untested-paths.ts';
import type { MemberProblem } from '../../../../core/traffic/pools/member-service.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { addressToString } from '../../../../util/net/address.ts';
import { collectClosedNodePorts } from '../causes/silent-targets.ts';
import { type Check, type CheckId, getCheckTraits } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';

/** The reason for a link's state: the cause in the traffic model, a failed check that the model cannot see, or the state of a node port. */
export type LinkEvidence =
  | PathCause
  | 'monitors-without-path'
  | 'no-return-path'
  | 'no-path-to-node'
  | 'obstructed'
  | 'node-silent'
  | 'host-failure'
  | 'maintenance'
  | 'idle-lease'
  | 'node-port-up'
  | 'node-port-down'
  | 'node-port-silent'
  | 'node-port-untested';

/**
 * Two states need no path. `not-ready`: the node is NotReady and has no ready pool member. `idle`: the lease has no Ready Node and no pool
 * member.
 */
export type LinkState = PathState | 'not-ready' | 'idle';

export interface Link {
  readonly state: LinkState;
  readonly evidence: LinkEvidence;
}

const UNTRACED_LINK: Link = { state: 'unknown', evidence: 'untraced' };
const MAINTENANCE_LINK: Link = { state: 'not-ready', evidence: 'maintenance' };
const IDLE_LINK: Link = { state: 'idle', evidence: 'idle-lease' };

export interface Topology {
  readonly nodes: readonly TopologyNode[];
  readonly bigips: readonly TopologyBigip[];
}

export interface TopologyBigip {
  readonly bigip: BigIp;
  /** `down` if the BIG-IP reaches no pod, and `degraded` if only some of its paths are missing. */
  readonly state: LinkState | 'degraded';
  /** The reason for the states `down` and `degraded`. Null in any other state. */
  readonly problem: 'paths-missing' | 'pools-down' | 'nodes-unreachable' | null;
}

export interface TopologyNode {
  /** The name of the Node if it is known, and otherwise the node's IP. */
  readonly name: string;
  readonly ip: string | null;
  readonly lease: Lease;
  /** The path from each BIG-IP, in the order of `Topology.bigips`. */
  readonly links: readonly Link[];
  /** `down` if any link is down, and otherwise the state of the link with the best evidence. */
  readonly state: LinkState;
  /** True if Kubernetes reports the Node as NotReady, whatever the state of its links. */
  readonly isNotReady: boolean;
}

/** If one of these checks fails for a BIG-IP, pods cannot reply to it even though its routes are correct. */
const RETURN_PATH_CHECKS: readonly CheckId[] = ['etcd-bigip-lease', 'bigip-way-back'];

const MISSING_PATH_EVIDENCE: readonly LinkEvidence[] = [
  'no-path',
  'no-path-to-node',
  'no-return-path',
  'monitors-without-path',
];

/** The problems for which the table of pools blames a node or the path to it. */
const EVIDENCE_BY_PROBLEM: Partial<Record<MemberProblem, LinkEvidence>> = {
  'no-path': 'no-path',
  obstructed: 'obstructed',
  'node-silent': 'node-silent',
  'node-not-ready': 'node-silent',
};

type LinkFinder = (lease: Lease) => Link;

/** Determines the state of every node, every BIG-IP, and the link between each pair of them. */
export function buildTopology(diagnosis: Diagnosis): Topology {
  const { site, observed, applications } = diagnosis;
  const leases = getLeasesForReachability(observed, site) ?? [];
  const nodeLeases = filterPodLeases(leases, site).filter(isNodeLease);
  const nodeNames = storesSubnetsInKubernetes(site)
    ? new Map(nodeLeases.map(({ object, name }) => [object, name]))
    : findNodeNamesByLease(nodeLeases, getKnownNodes(observed.nodes), site);

  const linkFinders = site.bigips.map(({ name }) => createLinkFinder(name, diagnosis));

  const notReadyNames = new Set(
    getKnownNodes(observed.nodes)
      .filter(({ isReady }) => isReady === false)
      .map(({ name }) => name),
  );
  const nodes = nodeLeases.map((lease) => {
    const links = linkFinders.map((findLink) => findLink(lease));
    const [address] = [...leasePublicIPs(lease), ...lease.addresses];
    const ip = address ? addressToString(address) : null;
    const name = nodeNames.get(lease.object) ?? ip ?? lease.name;
    return {
      name,
      ip,
      lease,
      links,
      state: combineLinks(links),
      isNotReady: notReadyNames.has(name),
    };
  });
  const bigips = site.bigips.map((bigip, index) => {
    const links = nodes.flatMap((node) => node.links[index] ?? []);
    return { bigip, ...assessBigip(links, applications.get(bigip.name) ?? []) };
  });
  return { nodes, bigips };
}

/** Returns `down` if any link is down, and otherwise the state of the link with the best evidence. */
export function combineLinks(links: readonly Link[]): LinkState {
  const precedence: readonly LinkState[] = ['down', 'verified', 'routed', 'not-ready', 'idle'];
  return precedence.find((state) => links.some((link) => link.state === state)) ?? 'unknown';
}

export function hasVerifiedLink({ links }: TopologyNode): boolean {
  return links.some(({ state }) => state === 'verified');
}

/** Lists the names of the BIG-IPs that cannot reach at least one of the nodes. */
export function listBigipsWithDownLink(
  nodes: readonly TopologyNode[],
  bigips: readonly BigIp[],
): string[] {
  return bigips
    .filter((_, index) => nodes.some(({ links }) => links[index]?.state === 'down'))
    .map(({ name }) => name);
}

/** A node that does not respond over a correct path is no fault of the BIG-IP, as long as other nodes respond. A missing path always is. */
function assessBigip(
  links: readonly Link[],
  applications: readonly Application[],
): Omit<TopologyBigip, 'bigip'> {
  const neededLinks = links.filter(({ state }) => state !== 'not-ready' && state !== 'idle');
  const bestState = combineLinks(neededLinks.filter(({ state }) => state !== 'down'));
  const isEveryLinkDown =
    neededLinks.length > 0 && neededLinks.every(({ state }) => state === 'down');
  const isEveryPoolDown =
    applications.some(({ loss }) => loss === 'all') &&
    applications.every(({ servingCount }) => servingCount === 0);

  if (neededLinks.some(({ evidence }) => MISSING_PATH_EVIDENCE.includes(evidence))) {
    const state = isEveryLinkDown || isEveryPoolDown ? 'down' : 'degraded';
    return { state, problem: 'paths-missing' };
  }
  if (isEveryPoolDown) return { state: 'down', problem: 'pools-down' };
  if (isEveryLinkDown) return { state: 'down', problem: 'nodes-unreachable' };
  return { state: bestState, problem: null };
}

/** A link is down wherever the table of pools blames the path for a loss. The other links show the evidence for their paths. */
function createLinkFinder(bigipName: string, diagnosis: Diagnosis): LinkFinder {
  const traffic = diagnosis.trafficByBigip.get(bigipName);
  const applications = diagnosis.applications.get(bigipName) ?? [];
  const findPathLink =
    traffic && applications.length > 0 && !traffic.needsPodPaths
      ? createNodePortLinkFinder(traffic, applications)
      : createPodLinkFinder(bigipName, diagnosis);
  const brokenLinks = findBrokenLinks(applications);

  return (lease) => {
    const link = findPathLink(lease);
    return link.state === 'down' ? link : (brokenLinks.get(lease.name) ?? link);
  };
}

/** Returns the links over which applications lose traffic, by the name of the node's lease. */
function findBrokenLinks(applications: readonly Application[]): ReadonlyMap<string, Link> {
  const links = new Map<string, Link>();
  const membersOfLosingPools = applications.flatMap(({ loss, members }) => (loss ? members : []));
  for (const { member, problem, losesTraffic } of membersOfLosingPools) {
    const evidence = problem && EVIDENCE_BY_PROBLEM[problem];
    if (!losesTraffic || !evidence || member.node === null) continue;
    const lacksPathToNode = problem === 'no-path' && member.kind === 'node';
    links.set(member.node, {
      state: 'down',
      evidence: lacksPathToNode ? 'no-path-to-node' : evidence,
    });
  }
  return links;
}

/** Shows the paths to the node addresses, for a BIG-IP whose pools hold nothing else. */
function createNodePortLinkFinder(
  traffic: Traffic,
  applications: readonly Application[],
): LinkFinder {
  const { addressPaths, cluster } = traffic;
  const closedPorts = collectClosedNodePorts(applications, traffic);
  const downPools = new Set(
    applications.filter(({ loss }) => loss === 'all').map(({ pool }) => pool.path),
  );
  const pathsByNode = groupBy(addressPaths, ({ node }) => node);

  return (lease) => {
    const paths = pathsByNode.get(lease.name) ?? [];
    if (paths.some(({ state }) => state === 'verified'))
      return { state: 'verified', evidence: 'node-port-up' };
    if (cluster.isNodeReady(lease.name) === false) return MAINTENANCE_LINK;

    const downMembers = paths.flatMap(({ evidence }) => evidence.members);
    if (downMembers.length === 0) return { state: 'unknown', evidence: 'node-port-untested' };

    // With `externalTrafficPolicy: Local`, a pool is down on every node that has none of its pods. Only the Services show that.
    const silentMembers = downMembers.filter((member) => !closedPorts.has(formatMemberKey(member)));
    if (silentMembers.some(({ pool }) => downPools.has(pool)))
      return { state: 'down', evidence: 'node-port-silent' };
    const isFault = silentMembers.length > 0 && cluster.state.services.state === 'read';
    return { state: 'unknown', evidence: isFault ? 'node-port-silent' : 'node-port-down' };
  };
}

/** Shows the paths to each node's pods. Where the model has no evidence, the checks of the return path and of this host add theirs. */
function createPodLinkFinder(
  bigipName: string,
  { trafficByBigip, checks, localNode }: Diagnosis,
): LinkFinder {
  const traffic = trafficByBigip.get(bigipName);
  const members = traffic?.clusterMembers ?? [];
  const isEveryMemberDown = members.length > 0 && members.every(isMarkedDown);
  const bigipChecks = checks.filter(({ subjects }) => subjects.includes(bigipName));
  const findCarrier = traffic && createUntestedCarrierLookup(traffic);
  const mayBeReachedIndirectly = ({ cause, paths }: NodePaths) =>
    cause === 'no-path' && paths.every((path) => path.cause !== 'no-path' || findCarrier?.(path));

  return (lease) => {
    const status = traffic?.nodes.get(lease.name);
    if (status && status.state !== 'verified' && isInMaintenance(status)) return MAINTENANCE_LINK;
    if (status?.isIdleLease && status.state !== 'verified') return IDLE_LINK;
    const link = status && !mayBeReachedIndirectly(status) ? convertToLink(status) : UNTRACED_LINK;
    const isSilent = link.evidence === 'no-reply' && status?.evidence.unansweredPing === 'silent';
    if (link.state === 'down' && !isSilent) return link;

    const isLocalNode = lease.object === localNode?.lease?.object;
    return addReport(link, bigipChecks, isLocalNode, isEveryMemberDown);
  };
}

/** A monitor needs some time to mark a member as down, so a member can still be up after its route was deleted. */
function convertToLink({ state, cause, doubt }: NodePaths): Link {
  const lacksPath = cause === 'monitors' && doubt === 'broken';
  return { state, evidence: lacksPath ? 'monitors-without-path' : cause };
}

function addReport(
  link: Link,
  checks: readonly Check[],
  isLocalNode: boolean,
  isEveryMemberDown: boolean,
): Link {
  const hostPing = isLocalNode ? checks.find(({ id }) => id === 'packets') : undefined;
  const isLossOutweighed = link.state === 'verified' && hostPing?.effect !== 'lost';
  if (hostPing?.status === 'fail' && !isLossOutweighed)
    return { state: 'down', evidence: 'host-failure' };

  // If every pool member is down, the BIG-IP serves no client. A successful ping must not make it look healthy.
  if (link.state === 'verified' && !isEveryMemberDown) return link;
  if (hostPing?.status === 'pass' && !isEveryMemberDown && !mayBlockClients(link, checks))
    return { state: 'verified', evidence: 'pings' };

  const failure = findFailureEvidence(checks, isLocalNode);
  if (failure !== null) return { state: 'down', evidence: failure };
  return link.state === 'verified' ? { state: 'routed', evidence: 'untested' } : link;
}

/** A pod's ping can succeed while connections to that pod fail, so it outweighs neither the BIG-IP's tests nor the node's firewall. */
function mayBlockClients(link: Link, checks: readonly Check[]): boolean {
  const isFirewallProblem = ({ id, status }: Check) =>
    id === 'linux-packet-filter' && (status === 'warn' || status === 'fail');
  return link.state === 'down' || checks.some(isFirewallProblem);
}

/** Finds a failed check that cuts off a node in spite of correct routes. */
function findFailureEvidence(checks: readonly Check[], isLocalNode: boolean): LinkEvidence | null {
  const failures = checks.filter(({ status, effect }) => status === 'fail' && effect !== 'later');
  if (failures.some(({ id }) => RETURN_PATH_CHECKS.includes(id))) return 'no-return-path';
  const hasHostFailure = failures.some(({ id }) => getCheckTraits(id).part === 'host');
  return isLocalNode && hasHostFailure ? 'host-failure' : null;
}
