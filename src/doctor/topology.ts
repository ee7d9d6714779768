// Builds the data for the diagram in the HTML reports: which BIG-IP reaches the pods on which node. A check result summarizes many nodes, so
// this file evaluates the routes, pings and monitors again for each node.
import { isNodeLease, type Lease, leasePublicIPs } from '../flannel/lease.ts';
import { filterPodLeases } from '../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import { getKnownNodes } from '../model/state.ts';
import { addressToString } from '../net/address.ts';
import { findNodeNamesByLease } from '../plan/nodes/node-names.ts';
import { getLeasesForReachability } from '../plan/nodes/node-reservations.ts';
import type { BigIp } from '../site/site.ts';
import { groupBy } from '../util/group-by.ts';
import { type Check, type CheckId, isCheckApplicable, isSkippedWithoutCause } from './check.ts';
import { hasOnlyNodeMembers } from './cluster-members.ts';
import type { Diagnosis } from './diagnose.ts';
import type { PodPath } from './paths/pod-paths.ts';
import { isReachableVerdict, type ProbeVerdict } from './paths/probe-verdicts.ts';
import { type ClusterHealth, evaluatePoolHealth } from './pool-health.ts';

/**
 * The state of the path from a BIG-IP to a node. `verified` means that a monitor, a ping or client traffic has passed. `routed` means that
 * the configuration is correct, but untested.
 */
export type LinkState = 'verified' | 'down' | 'routed' | 'unknown';

/** Each kind of evidence about the path from a BIG-IP to a node, and the state that follows from it. */
const STATE_BY_EVIDENCE = {
  clients: 'verified',
  monitors: 'verified',
  pings: 'verified',
  'node-port-up': 'verified',
  'members-down': 'down',
  'no-reply': 'down',
  'no-path': 'down',
  'no-return-path': 'down',
  'host-failure': 'down',
  'configuration-only': 'routed',
  'node-port-down': 'unknown',
  'node-port-untested': 'unknown',
  none: 'unknown',
} as const satisfies Record<string, LinkState>;

export type LinkEvidence = keyof typeof STATE_BY_EVIDENCE;

export interface Link {
  readonly state: LinkState;
  readonly evidence: LinkEvidence;
}

export interface Topology {
  readonly nodes: readonly TopologyNode[];
  readonly bigips: readonly { readonly bigip: BigIp; readonly state: LinkState }[];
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
}

/** If one of these checks fails for a BIG-IP, pods cannot reply to it even though its routes are correct. */
const RETURN_PATH_CHECKS: readonly CheckId[] = ['etcd-bigip-lease', 'bigip-way-back'];

type EvidenceFinder = (lease: Lease) => LinkEvidence;

/** Determines the state of every node, every BIG-IP, and the link between each pair of them. */
export function buildTopology(diagnosis: Diagnosis): Topology {
  const { site, observed } = diagnosis;
  const leases = getLeasesForReachability(observed, site) ?? [];
  const nodeLeases = filterPodLeases(leases, site).filter(isNodeLease);
  const nodeNames = storesSubnetsInKubernetes(site)
    ? new Map(nodeLeases.map(({ object, name }) => [object, name]))
    : findNodeNamesByLease(nodeLeases, getKnownNodes(observed.nodes), site);

  const assessors = site.bigips.map((bigip) => {
    const health = evaluatePoolHealth(bigip.name, site, observed, leases);
    const findEvidence = hasOnlyNodeMembers(health.pools.flatMap(({ members }) => members))
      ? createNodePortEvidenceFinder(health)
      : createPodEvidenceFinder(bigip, health, diagnosis);
    return { bigip, health, findEvidence };
  });

  const nodes = nodeLeases.map((lease) => {
    const links = assessors
      .map(({ findEvidence }) => findEvidence(lease))
      .map((evidence) => ({ evidence, state: STATE_BY_EVIDENCE[evidence] }));
    const [address] = [...leasePublicIPs(lease), ...lease.addresses];
    const ip = address ? addressToString(address) : null;
    const name = nodeNames.get(lease.object) ?? ip ?? lease.name;
    return { name, ip, lease, links, state: combineLinks(links) };
  });
  const bigips = assessors.map(({ bigip, health }, index) => {
    const links = nodes.flatMap((node) => node.links[index] ?? []);
    return { bigip, state: determineBigipState(links, health) };
  });
  return { nodes, bigips };
}

/** Returns `down` if any link is down, and otherwise the state of the link with the best evidence. */
export function combineLinks(links: readonly Link[]): LinkState {
  const precedence: readonly LinkState[] = ['down', 'verified', 'routed'];
  return precedence.find((state) => links.some((link) => link.state === state)) ?? 'unknown';
}

export function hasVerifiedLink({ links }: TopologyNode): boolean {
  return links.some(({ state }) => state === 'verified');
}

/** Determines the state of a BIG-IP in the diagram. It is down only if all its nodes or all its pools are down, and no node is verified. */
function determineBigipState(links: readonly Link[], { pools }: ClusterHealth): LinkState {
  const otherLinks = links.filter(({ state }) => state !== 'down');
  const bestState = combineLinks(otherLinks);
  if (bestState === 'verified') return bestState;

  const isEveryLinkDown = links.length > 0 && otherLinks.length === 0;
  const isEveryPoolDown = pools.length > 0 && pools.every(({ state }) => state === 'down');
  return isEveryLinkDown || isEveryPoolDown ? 'down' : bestState;
}

/** Evaluates the nodes of a BIG-IP whose pools hold only node addresses, so that it needs no path to pods. */
function createNodePortEvidenceFinder({ pools }: ClusterHealth): EvidenceFinder {
  const downPools = new Set(pools.filter(({ state }) => state === 'down').map(({ pool }) => pool));
  const membersByNode = groupBy(
    pools.flatMap(({ members }) => members),
    ({ node }) => node,
  );

  return (lease) => {
    const members = membersByNode.get(lease.name) ?? [];
    if (members.some(({ state }) => state === 'up')) return 'node-port-up';

    const downMembers = members.filter(({ state }) => state === 'down');
    if (downMembers.length === 0) return 'node-port-untested';
    // With `externalTrafficPolicy: Local`, a working pool is down on every node that has none of its pods.
    return downMembers.some(({ pool }) => downPools.has(pool)) ? 'members-down' : 'node-port-down';
  };
}

/**
 * Creates a function that picks the evidence about the path from a BIG-IP to a node's pods. In order of precedence: a missing route or
 * entry, members that are down, pings and monitors, failed checks, and the configuration alone.
 */
function createPodEvidenceFinder(
  bigip: BigIp,
  health: ClusterHealth,
  { pathsByBigip, checks, localNode, isSiteDerived }: Diagnosis,
): EvidenceFinder {
  const bigipPaths = pathsByBigip.get(bigip.name);
  const pathsByNode = groupBy(bigipPaths?.paths ?? [], ({ lease }) => lease.object);
  const doesAnyPodReply = [...(bigipPaths?.verdicts.values() ?? [])].some(isReachableVerdict);

  const downNodes = new Set(
    health.nodes.filter(({ state }) => state === 'down').map(({ node }) => node),
  );
  const members = health.pools.flatMap((pool) => pool.members);
  const isEveryMemberDown = members.length > 0 && members.every(({ state }) => state === 'down');

  const bigipChecks = checks.filter(({ subjects }) => subjects.includes(bigip.name));
  const areRoutesIrrelevant = isSiteDerived && areRoutesUnchecked(bigipChecks);

  return (lease) => {
    const verdict = bigipPaths?.verdicts.get(lease.name) ?? 'untried';
    const paths = pathsByNode.get(lease.object) ?? [];
    const isLocalNode = lease.object === localNode?.lease?.object;
    const hostPing = isLocalNode ? bigipChecks.find(({ id }) => id === 'packets') : undefined;

    if (!areRoutesIrrelevant && paths.some(isPathBroken)) return 'no-path';
    if (downNodes.has(lease.name)) return 'members-down';

    const probeEvidence = findProbeEvidence(verdict, hostPing);
    // If every pool member is down, the BIG-IP serves no client. A successful ping must not make it look healthy.
    const isMisleading = probeEvidence === 'pings' && isEveryMemberDown;
    if (probeEvidence !== null && !isMisleading) return probeEvidence;

    // An unanswered ping counts against the node only if no pod replies anywhere. Otherwise, a network policy may be blocking it.
    const isSilent = verdict === 'silent' && !doesAnyPodReply;
    return (
      findFailureEvidence(bigipChecks, isLocalNode) ?? evaluateUnverifiedPaths(paths, isSilent)
    );
  };
}

/** Returns whether a path is broken. A missing ARP entry for a new pod is tolerated, because CIS needs a moment to write it. */
function isPathBroken({ state, missing }: PodPath): boolean {
  return state === 'missing' && !missing?.isNew;
}

/** @param hostPing the result of pinging the BIG-IP from the node, if `doctor` runs on it */
function findProbeEvidence(
  verdict: ProbeVerdict,
  hostPing: Check | undefined,
): LinkEvidence | null {
  if (verdict === 'lost') return 'no-reply';
  if (hostPing?.status === 'fail') return 'host-failure';
  if (verdict !== 'silent' && verdict !== 'untried') return verdict;
  return hostPing?.status === 'pass' ? 'pings' : null;
}

/** Finds a failed check that cuts off a node in spite of correct routes. */
function findFailureEvidence(checks: readonly Check[], isLocalNode: boolean): LinkEvidence | null {
  const failures = checks.filter(
    ({ status, traffic }) => status === 'fail' && traffic?.state !== 'at-risk',
  );
  if (failures.some(({ id }) => RETURN_PATH_CHECKS.includes(id))) return 'no-return-path';
  return isLocalNode && failures.some(({ id }) => id.startsWith('linux-')) ? 'host-failure' : null;
}

function evaluateUnverifiedPaths(paths: readonly PodPath[], isSilent: boolean): LinkEvidence {
  if (isSilent) return 'no-reply';
  const isRouted = paths.length > 0 && paths.every(({ state }) => state !== 'missing');
  return isRouted ? 'configuration-only' : 'none';
}

/** Returns whether `bigip-routes` was skipped because the cluster does not need or cannot use static routes. That happens only without a site file. */
function areRoutesUnchecked(checks: readonly Check[]): boolean {
  const results = checks.filter((check) => check.id === 'bigip-routes' && isCheckApplicable(check));
  return (
    results.length > 0 && results.every((check) => isSkippedWithoutCause(check) && !check.rule)
  );
}
