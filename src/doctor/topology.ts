// The topology says which BIG-IP reaches the pods of which node. Checks summarize many nodes in one message, so the
// diagram in the HTML report is built from the same traces, pings and monitors as the checks, but separately for each node.
import { isNodeLease, type Lease } from '../flannel/lease.ts';
import { filterPodLeases } from '../leases/bigip-lease.ts';
import { getObservedLeases } from '../leases/leases.ts';
import type { BigIp } from '../site/site.ts';
import { groupBy } from '../util/group-by.ts';
import type { Check, CheckId, CheckStatus } from './check.ts';
import type { Diagnosis } from './diagnose.ts';
import type { PodPath } from './pod-paths.ts';
import { isReachableVerdict, type ProbeVerdict } from './probe-verdicts.ts';

export interface Topology {
  readonly nodes: readonly TopologyNode[];
  readonly bigips: readonly { readonly bigip: BigIp; readonly status: CheckStatus }[];
}

export interface TopologyNode {
  readonly lease: Lease;
  /** Whether each BIG-IP reaches the node's pods, in the order of `Topology.bigips`. `skip` means that it is not known. */
  readonly links: readonly CheckStatus[];
  /** The worst status among the links that are known. */
  readonly status: CheckStatus;
}

export const STATUSES_WORST_FIRST: readonly CheckStatus[] = ['fail', 'warn', 'skip', 'pass'];

/** If one of these checks fails for a BIG-IP, pods cannot reply to it even though its routes are correct. */
const RETURN_PATH_CHECKS: readonly CheckId[] = ['etcd-bigip-lease', 'bigip-way-back'];

/** These checks name a BIG-IP, but their failure can be caused by a single node. */
const PER_NODE_CHECKS: readonly CheckId[] = ['bigip-pools', 'bigip-to-pods'];

/** Determines the status of every node, every BIG-IP, and the link between each pair of them. */
export function buildTopology(diagnosis: Diagnosis): Topology {
  const { site, observed, checks } = diagnosis;
  const leases = filterPodLeases(getObservedLeases(observed, site) ?? [], site);
  const assessors = site.bigips.map((bigip) => createLinkAssessor(bigip, diagnosis));

  const nodes = leases.filter(isNodeLease).map((lease) => {
    const links = assessors.map((assessLink) => assessLink(lease));
    return { lease, links, status: findWorstKnownStatus(links) };
  });
  const bigips = site.bigips.map((bigip, index) => {
    const reachesNoNode = nodes.length > 0 && nodes.every(({ links }) => links[index] === 'fail');
    const deviceChecks = checks.filter(
      (check) =>
        check.subjects.includes(bigip.name) &&
        !isHostCheck(check) &&
        !PER_NODE_CHECKS.includes(check.id),
    );
    const deviceStatus = findWorstKnownStatus(deviceChecks.map(({ status }) => status));
    return { bigip, status: reachesNoNode ? 'fail' : deviceStatus };
  });
  return { nodes, bigips };
}

/** Returns the most severe status other than `skip`, or `skip` if there is no other. */
export function findWorstKnownStatus(statuses: readonly CheckStatus[]): CheckStatus {
  const isPresent = (status: CheckStatus) => status !== 'skip' && statuses.includes(status);
  return STATUSES_WORST_FIRST.find(isPresent) ?? 'skip';
}

/** Returns a function that says whether one BIG-IP reaches the pods of a node. */
function createLinkAssessor(
  bigip: BigIp,
  { pathsByBigip, checks, localNode }: Diagnosis,
): (lease: Lease) => CheckStatus {
  const bigipPaths = pathsByBigip.get(bigip.name);
  const bigipChecks = checks.filter(({ subjects }) => subjects.includes(bigip.name));
  const hostStatuses = bigipChecks.filter(isHostCheck).map(({ status }) => status);
  const listHostStatuses = (lease: Lease) =>
    lease.object === localNode?.lease?.object ? hostStatuses : [];
  if (bigipPaths === undefined) return (lease) => findWorstKnownStatus(listHostStatuses(lease));

  const { verdicts } = bigipPaths;
  const pathsByNode = groupBy(bigipPaths.paths, ({ lease }) => lease.object);
  const doesAnyPodReply = [...verdicts.values()].some(isReachableVerdict);
  const isReturnPathBroken = bigipChecks.some(
    ({ id, status }) => status === 'fail' && RETURN_PATH_CHECKS.includes(id),
  );

  return (lease) => {
    const verdict = verdicts.get(lease.name) ?? 'untried';
    return findWorstKnownStatus([
      assessConfiguration(pathsByNode.get(lease.object) ?? []),
      assessTraffic(verdict, doesAnyPodReply, isReturnPathBroken),
      ...listHostStatuses(lease),
    ]);
  };
}

/** Rates the BIG-IP's routes and tunnel entries for the pod subnets of one node. */
function assessConfiguration(paths: readonly PodPath[]): CheckStatus {
  if (paths.length === 0) return 'skip';
  const failures = paths.filter(({ state }) => state === 'missing');
  if (failures.length === 0) return 'pass';
  // CIS needs a moment to write the ARP entry of a new pod.
  return failures.every(({ missing }) => missing?.isNew) ? 'warn' : 'fail';
}

/** Rates the pings, monitors and client traffic between a BIG-IP and the pods of one node. */
function assessTraffic(
  verdict: ProbeVerdict,
  doesAnyPodReply: boolean,
  isReturnPathBroken: boolean,
): CheckStatus {
  if (isReachableVerdict(verdict)) return 'pass';
  if (verdict === 'lost' || isReturnPathBroken) return 'fail';
  // If pods on other nodes reply, a network policy may be blocking the ping.
  if (verdict === 'silent') return doesAnyPodReply ? 'warn' : 'fail';
  return 'skip';
}

/** Returns whether a check tests the path from the node on which `doctor` runs. */
function isHostCheck({ id }: Check): boolean {
  return id === 'packets' || id.startsWith('linux-');
}
