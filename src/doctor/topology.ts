// Arranges the traffic model for the diagram in the HTML reports: which BIG-IP reaches the pods on which node.

import { isNodeLease, type Lease, leasePublicIPs } from '../flannel/lease.ts';
import { filterPodLeases } from '../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import { getKnownNodes } from '../model/state.ts';
import { addressToString } from '../net/address.ts';
import { findNodeNamesByLease } from '../plan/nodes/node-names.ts';
import { getLeasesForReachability } from '../plan/nodes/node-reservations.ts';
import type { BigIp } from '../site/site.ts';
import { isMarkedDown } from '../traffic/member-state.ts';
import type { PathCause, PathState } from '../traffic/path-state.ts';
import { isInMaintenance } from '../traffic/paths.ts';
import { hasOnlyNodeMembers, type Pool } from '../traffic/pools.ts';
import type { Traffic } from '../traffic/traffic.ts';
import { groupBy } from '../util/group-by.ts';
import type { Check, CheckId } from './check.ts';
import type { Diagnosis } from './diagnose.ts';

/** The reason for a link's state: the cause in the traffic model, a failed check that the model cannot see, or the state of a node port. */
export type LinkEvidence =
  | PathCause
  | 'no-return-path'
  | 'host-failure'
  | 'maintenance'
  | 'node-port-up'
  | 'node-port-down'
  | 'node-port-untested';

export interface Link {
  readonly state: PathState;
  readonly evidence: LinkEvidence;
}

const UNTRACED_LINK: Link = { state: 'unknown', evidence: 'untraced' };

export interface Topology {
  readonly nodes: readonly TopologyNode[];
  readonly bigips: readonly { readonly bigip: BigIp; readonly state: PathState }[];
}

export interface TopologyNode {
  /** The name of the Node if it is known, and otherwise the node's IP. */
  readonly name: string;
  readonly ip: string | null;
  readonly lease: Lease;
  /** The path from each BIG-IP, in the order of `Topology.bigips`. */
  readonly links: readonly Link[];
  /** `down` if any link is down, and otherwise the state of the link with the best evidence. */
  readonly state: PathState;
}

/** If one of these checks fails for a BIG-IP, pods cannot reply to it even though its routes are correct. */
const RETURN_PATH_CHECKS: readonly CheckId[] = ['etcd-bigip-lease', 'bigip-way-back'];

type LinkFinder = (lease: Lease) => Link;

/** Determines the state of every node, every BIG-IP, and the link between each pair of them. */
export function buildTopology(diagnosis: Diagnosis): Topology {
  const { site, observed, trafficByBigip } = diagnosis;
  const leases = getLeasesForReachability(observed, site) ?? [];
  const nodeLeases = filterPodLeases(leases, site).filter(isNodeLease);
  const nodeNames = storesSubnetsInKubernetes(site)
    ? new Map(nodeLeases.map(({ object, name }) => [object, name]))
    : findNodeNamesByLease(nodeLeases, getKnownNodes(observed.nodes), site);

  const linkFinders = site.bigips.map(({ name }) => {
    const traffic = trafficByBigip.get(name);
    return traffic && hasOnlyNodeMembers(traffic.clusterMembers)
      ? createNodePortLinkFinder(traffic)
      : createPodLinkFinder(name, diagnosis);
  });

  const nodes = nodeLeases.map((lease) => {
    const links = linkFinders.map((findLink) => findLink(lease));
    const [address] = [...leasePublicIPs(lease), ...lease.addresses];
    const ip = address ? addressToString(address) : null;
    const name = nodeNames.get(lease.object) ?? ip ?? lease.name;
    return { name, ip, lease, links, state: combineLinks(links) };
  });
  const bigips = site.bigips.map((bigip, index) => {
    const links = nodes.flatMap((node) => node.links[index] ?? []);
    return {
      bigip,
      state: determineBigipState(links, trafficByBigip.get(bigip.name)?.clusterPools ?? []),
    };
  });
  return { nodes, bigips };
}

/** Returns `down` if any link is down, and otherwise the state of the link with the best evidence. */
export function combineLinks(links: readonly Link[]): PathState {
  const precedence: readonly PathState[] = ['down', 'verified', 'routed'];
  return precedence.find((state) => links.some((link) => link.state === state)) ?? 'unknown';
}

export function hasVerifiedLink({ links }: TopologyNode): boolean {
  return links.some(({ state }) => state === 'verified');
}

/** Determines the state of a BIG-IP in the diagram. It is down only if all its nodes or all its pools are down, and no node is verified. */
function determineBigipState(links: readonly Link[], pools: readonly Pool[]): PathState {
  const otherLinks = links.filter(({ state }) => state !== 'down');
  const bestState = combineLinks(otherLinks);
  if (bestState === 'verified') return bestState;

  const isEveryLinkDown = links.length > 0 && otherLinks.length === 0;
  const isEveryPoolDown = pools.length > 0 && pools.every(({ state }) => state === 'down');
  return isEveryLinkDown || isEveryPoolDown ? 'down' : bestState;
}

/** Shows the paths to the node addresses, for a BIG-IP whose pools hold nothing else. */
function createNodePortLinkFinder({ clusterPools, addressPaths }: Traffic): LinkFinder {
  const downPools = new Set(
    clusterPools.filter(({ state }) => state === 'down').map(({ path }) => path),
  );
  const pathsByNode = groupBy(addressPaths, ({ node }) => node);

  return (lease) => {
    const paths = pathsByNode.get(lease.name) ?? [];
    if (paths.some(({ state }) => state === 'verified'))
      return { state: 'verified', evidence: 'node-port-up' };

    const downMembers = paths.flatMap(({ evidence }) => evidence.members);
    if (downMembers.length === 0) return { state: 'unknown', evidence: 'node-port-untested' };
    // With `externalTrafficPolicy: Local`, a working pool is down on every node that has none of its pods.
    return downMembers.some(({ pool }) => downPools.has(pool))
      ? { state: 'down', evidence: 'members-down' }
      : { state: 'unknown', evidence: 'node-port-down' };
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

  return (lease) => {
    const status = traffic?.nodes.get(lease.name);
    if (status && status.state !== 'verified' && isInMaintenance(status))
      return { state: 'unknown', evidence: 'maintenance' };
    const link = status ? { state: status.state, evidence: status.cause } : UNTRACED_LINK;
    const isSilent = link.evidence === 'no-reply' && status?.evidence.unansweredPing === 'silent';
    if (link.state === 'down' && !isSilent) return link;

    const isLocalNode = lease.object === localNode?.lease?.object;
    return addReport(link, bigipChecks, isLocalNode, isEveryMemberDown);
  };
}

function addReport(
  link: Link,
  checks: readonly Check[],
  isLocalNode: boolean,
  isEveryMemberDown: boolean,
): Link {
  const hostPing = isLocalNode ? checks.find(({ id }) => id === 'packets')?.status : undefined;
  if (hostPing === 'fail') return { state: 'down', evidence: 'host-failure' };

  // If every pool member is down, the BIG-IP serves no client. A successful ping must not make it look healthy.
  if (link.state === 'verified' && !isEveryMemberDown) return link;
  if (hostPing === 'pass' && !isEveryMemberDown) return { state: 'verified', evidence: 'pings' };

  const failure = findFailureEvidence(checks, isLocalNode);
  if (failure !== null) return { state: 'down', evidence: failure };
  return link.state === 'verified' ? { state: 'routed', evidence: 'untested' } : link;
}

/** Finds a failed check that cuts off a node in spite of correct routes. */
function findFailureEvidence(checks: readonly Check[], isLocalNode: boolean): LinkEvidence | null {
  const failures = checks.filter(({ status, effect }) => status === 'fail' && effect !== 'later');
  if (failures.some(({ id }) => RETURN_PATH_CHECKS.includes(id))) return 'no-return-path';
  return isLocalNode && failures.some(({ id }) => id.startsWith('linux-')) ? 'host-failure' : null;
}
