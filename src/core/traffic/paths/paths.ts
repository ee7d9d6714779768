// Builds one row for each pod subnet that a BIG-IP must reach, and sums the rows up for each node.

import { groupBy } from '../../../util/group-by.ts';
import type { Family } from '../../../util/net/address.ts';
import { once } from '../../../util/once.ts';
import type { Publication } from '../../cis/publication.ts';
import { createSubnetLookup } from '../../leases/pod-placement.ts';
import { isDefaultRoute, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { StaticRoute } from '../../model/bigip/objects.ts';
import type { BigipPingResults } from '../../model/state.ts';
import type { BigIp } from '../../site/site.ts';
import type { ClusterView } from '../cluster-view.ts';
import { hasAnsweredMonitor, haveSeveralAddresses, isMarkedDown } from '../member-state.ts';
import { groupMembersBySubnet } from '../members-by-subnet.ts';
import type { PoolMemory } from '../pools/pool-memory.ts';
import type { Member } from '../pools/pools.ts';
import { isReached, NO_ROUTE, type Reachability } from '../routing/reachability.ts';
import {
  type EvidenceScale,
  hasAnyResponse,
  type MonitorDoubt,
  type RouteDoubt,
} from './evidence.ts';
import { createMaintainerLookup, type PathMaintainer } from './path-maintainer.ts';
import { decidePathStatus, type Passage, type PathStatus } from './path-state.ts';
import {
  findUnverifiedDefaultRoutes,
  hasSpecificRoute,
  selectTracesToUnknownHosts,
  selectTracesToUntestedRouters,
  selectUnprovenDefaultTraces,
} from './route-doubts.ts';

export interface Destination extends PathStatus {
  /** The node, by the name of its lease, or of its Node if it has no lease. */
  readonly node: string;
  /** The Ready condition of the node. Null if Kubernetes does not know the node. */
  readonly isNodeReady: boolean | null;
  /** The members at the destination, whose pools need the path. */
  readonly members: readonly Member[];
}

interface PodDestination extends Destination {
  /** True if the node's lease is one of `TrafficOptions.idleLeaseNames`. */
  readonly isIdleLease: boolean;
}

/** The path to one pod subnet. */
export interface SubnetPath extends PodDestination, Reachability {
  /** True if replies have come back from the subnet, if only from flannel's interface. Its members may be down nevertheless. */
  readonly carriesPackets: boolean;
  /** The reason to doubt the members that are up. Null if the configuration explains how they are reached. */
  readonly doubt: MonitorDoubt | null;
  readonly routeDoubt: RouteDoubt | null;
  /** True if the path is missing, but other nodes' pods respond without a static route, so that this subnet may need none either. */
  readonly mayBeLearned: boolean;
  /** Null if the path does not exist. */
  readonly maintainer: PathMaintainer | null;
}

/** The paths to all pods of one node. */
export interface NodePaths extends PodDestination {
  /** The list is empty for a node without a pod subnet. */
  readonly paths: readonly SubnetPath[];
  /** The reason to doubt all members that are up on the node. */
  readonly doubt: MonitorDoubt | null;
}

export interface TrafficOptions extends PoolMemory {
  /** What the cluster asks CIS to publish. Only `doctor` reads that, so it never ends a risk of the gate. */
  readonly publications?: readonly Publication[];
  /** The values of `doctor --ignore`. */
  readonly ignoredNames?: readonly string[] | undefined;
  /** The leases in etcd that have no Ready Node and no pool member. Only the diagnosis passes them, so they never end a risk of the gate. */
  readonly idleLeaseNames?: ReadonlySet<string> | undefined;
  /** The pings that the BIG-IP has sent. Only `doctor` sends any. */
  readonly pings?: BigipPingResults | undefined;
  /** True if the tunnel's settings do not match flannel's, so that the nodes drop its packets. */
  readonly hasWrongTunnelSettings?: boolean;
  /** The address families in which the BIG-IP's HA peer has static routes to pod subnets, which this unit probably needs too. */
  readonly peerRouteFamilies?: readonly Family[];
  /** True if the network routes pod addresses itself, as in a cloud VPC, so that the BIG-IP's routes say nothing about the paths. */
  readonly areRoutesIrrelevant?: boolean;
}

export interface PathInput {
  readonly bigip: BigIp;
  readonly device: DeviceState;
  readonly cluster: ClusterView;
  readonly scale: EvidenceScale;
  /** The members that count as evidence. */
  readonly members: readonly Member[];
  /** Lists the members whose counters show that clients get no reply. */
  readonly listOneWayMembers: () => readonly Member[];
  readonly options: TrafficOptions;
}

/** Returns whether a node is NotReady and has no ready member. Its path is not needed then, and CIS removes it on purpose. */
export function isInMaintenance({ isNodeReady, members }: Destination): boolean {
  const isReadyPod = (member: Member) =>
    member.kind === 'pod' &&
    (member.endpoint === 'unknown'
      ? !isMarkedDown(member)
      : member.endpoint !== 'not-ready' && member.endpoint !== 'stale');
  return isNodeReady === false && !members.some(isReadyPod);
}

/** Returns whether clients may need the path to a node's pods. They do not if the node is in maintenance, or if its lease is idle. */
export function isPathNeeded(destination: PodDestination): boolean {
  return !destination.isIdleLease && !isInMaintenance(destination);
}

/** Returns whether the configuration has no path to a subnet, and no evidence shows another one. */
export function isPathMissing(path: Reachability & Pick<SubnetPath, 'carriesPackets'>): boolean {
  return !isReached(path) && !path.carriesPackets;
}

/** Returns whether a path follows the default route, and nothing shows whether it works. */
export function isPathUnverified({ routeDoubt }: Pick<SubnetPath, 'routeDoubt'>): boolean {
  return routeDoubt === 'unverified';
}

export function evaluateSubnetPaths(
  traces: readonly Reachability[],
  input: PathInput,
): SubnetPath[] {
  const { cluster, device, scale, members } = input;
  const findTrace = once(() => createSubnetLookup(traces, ({ subnet }) => subnet));
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const membersByTrace = groupMembersBySubnet(podMembers, traces, ({ subnet }) => subnet);
  const pingedIPsByTrace = groupBy(scale.listPingedPodAddresses(), (ip) => findTrace()(ip));
  const routeByPath = new Map(device.routes.map((route) => [route.path, route]));
  const findMaintainer = createMaintainerLookup(input.bigip, device);

  const hasReplied = (trace: Reachability) =>
    (membersByTrace.get(trace) ?? []).some(hasAnsweredMonitor) ||
    (pingedIPsByTrace.get(trace) ?? []).some((ip) => scale.hasResponded(ip));
  const listMembers = (trace: Reachability) => membersByTrace.get(trace) ?? [];
  const showsLoss = (group: readonly Reachability[]) => {
    const groupMembers = new Set(group.flatMap(listMembers));
    const pingedIPs = group.flatMap((trace) => pingedIPsByTrace.get(trace) ?? []);
    const evidence = scale.weigh([...groupMembers], pingedIPs, null, 'dropped');
    // A single member that is down says nothing about the path, because its pod may be broken.
    return (
      haveSeveralAddresses(evidence.members) ||
      evidence.unansweredPing === 'lost' ||
      input.listOneWayMembers().some((member) => groupMembers.has(member))
    );
  };
  const untestedTraces = selectTracesToUntestedRouters(traces, hasReplied, listMembers);
  const unverifiedRoutes = findUnverifiedDefaultRoutes(traces, untestedTraces, showsLoss, input);
  const unprovenTraces = new Set([
    ...selectUnprovenDefaultTraces(traces, hasReplied),
    ...untestedTraces,
  ]);
  const tracesToUnknownHosts = new Set(selectTracesToUnknownHosts(traces));
  const findRouteDoubt = (trace: Reachability, doubt: MonitorDoubt | null): RouteDoubt | null => {
    if (input.options.areRoutesIrrelevant) return null;
    if (tracesToUnknownHosts.has(trace)) return 'unknown-host';
    if (unverifiedRoutes.has(trace)) return 'unverified';
    return doubt === 'broken' || unprovenTraces.has(trace) ? 'dropped' : null;
  };

  const rows = traces.map((observedTrace) => {
    const subnetMembers = listMembers(observedTrace);
    const pingedIPs = pingedIPsByTrace.get(observedTrace) ?? [];
    const doubt = findMonitorDoubt(
      observedTrace,
      routeByPath,
      input.options.hasWrongTunnelSettings ?? false,
    );
    const routeDoubt = findRouteDoubt(observedTrace, doubt);
    const evidence = scale.weigh(subnetMembers, pingedIPs, doubt, routeDoubt);
    const isLost = evidence.unansweredPing === 'lost';
    const areMonitorsRefuted = isLost || unprovenTraces.has(observedTrace);
    const widerRoute = unverifiedRoutes.get(observedTrace);
    let trace = observedTrace;
    if (widerRoute)
      trace = {
        ...trace,
        reaches: 'all',
        viaObjects: [widerRoute.path],
        missing: null,
        widerRoute,
      };
    else if (areMonitorsRefuted) trace = discardPathKnownFromMonitors(trace);

    const hasReply = evidence.proof !== null || pingedIPs.some((ip) => scale.hasResponded(ip));
    const carriesPackets = hasReply && !isLost && coversWholeSubnet(trace, subnetMembers, scale);
    return { members: subnetMembers, doubt, routeDoubt, evidence, carriesPackets, ...trace };
  });

  const doesAnyPodRespond = rows.some(({ evidence }) => hasAnyResponse(evidence));
  const learnedFamilies = new Set(
    rows
      .filter((row) => row.carriesPackets && !hasSpecificRoute(row))
      .map(({ subnet }) => subnet.family),
  );
  return rows.map((row) => ({
    node: row.lease.name,
    mayBeLearned:
      isPathMissing(row) && !hasSpecificRoute(row) && learnedFamilies.has(row.subnet.family),
    isNodeReady: cluster.isNodeReady(row.lease.name),
    isIdleLease: input.options.idleLeaseNames?.has(row.lease.name) ?? false,
    maintainer: findMaintainer(row, isPathMissing(row)),
    ...row,
    ...decidePathStatus(findPassage([row], input.options), row.evidence, doesAnyPodRespond),
  }));
}

/** Sums up the paths to the pods of each node, by node name. A pod that is up in one of a node's subnets speaks for the whole node. */
export function evaluateNodePaths(
  subnetPaths: readonly SubnetPath[],
  { cluster, scale, members, options }: PathInput,
): ReadonlyMap<string, NodePaths> {
  const pathsByNode = groupBy(subnetPaths, ({ node }) => node);
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const membersByNode = groupBy(podMembers, ({ node }) => node);
  // A pod's address may lie outside the subnets of the node on which it runs.
  const pingedIPsByNode = groupBy(scale.listPingedPodAddresses(), (ip) => {
    const podNode = cluster.findPod(ip)?.node;
    return podNode !== undefined && pathsByNode.has(podNode)
      ? podNode
      : cluster.findLease(ip)?.name;
  });

  const names = [...new Set([...pathsByNode.keys(), ...membersByNode.keys()])].filter(
    (name) => name !== null,
  );
  const rows = names.map((node) => {
    const paths = pathsByNode.get(node) ?? [];
    const nodeMembers = membersByNode.get(node) ?? [];
    const doubts = paths
      .filter(({ evidence }) => evidence.monitor === 'up')
      .map(({ doubt }) => doubt);
    const doubt = doubts.includes(null) ? null : (doubts[0] ?? null);
    const hasProvenPath = paths.some(({ evidence }) => evidence.proof !== null);
    const [routeDoubt = null] = hasProvenPath ? [] : paths.flatMap((path) => path.routeDoubt ?? []);
    const witnesses = nodeMembers.filter(
      (member) => !isMarkedDown(member) || !cluster.hasBorrowedAddress(member),
    );
    const evidence = scale.weigh(witnesses, pingedIPsByNode.get(node) ?? [], doubt, routeDoubt);
    return { node, paths, members: nodeMembers, doubt, evidence };
  });

  const doesAnyPodRespond = rows.some(({ evidence }) => hasAnyResponse(evidence));
  return new Map(
    rows.map((row) => [
      row.node,
      {
        isNodeReady: cluster.isNodeReady(row.node),
        isIdleLease: options.idleLeaseNames?.has(row.node) ?? false,
        ...row,
        ...decidePathStatus(findPassage(row.paths, options), row.evidence, doesAnyPodRespond),
      },
    ]),
  );
}

function findPassage(
  paths: readonly (Reachability & Pick<SubnetPath, 'carriesPackets' | 'routeDoubt'>)[],
  { areRoutesIrrelevant }: TrafficOptions,
): Passage {
  const missingPaths = paths.filter(isPathMissing);
  const isBlocked = missingPaths.some(({ missing }) => missing?.reason !== 'no-pod-entry');
  if (isBlocked && !areRoutesIrrelevant) return 'blocked';
  const isTraced = paths.length > 0 && missingPaths.length === 0 && !paths.some(isPathUnverified);
  return isTraced ? 'open' : 'untraced';
}

/** If the configuration reaches only some addresses of a subnet, one address that responds proves nothing about the others. */
function coversWholeSubnet(
  { reaches, missing }: Reachability,
  members: readonly Member[],
  scale: EvidenceScale,
): boolean {
  if (reaches !== 'some') return true;
  const upAddresses = new Set(members.filter(hasAnsweredMonitor).map(({ address }) => address));
  const responds = ({ address }: Member) =>
    upAddresses.has(address) || scale.hasResponded(stripRouteDomainAndMask(address));
  return missing?.target === 'arp-entry' && members.length > 0 && members.every(responds);
}

/** Only monitors show a path through the default route or a routing protocol, so without them the subnet has no path. */
function discardPathKnownFromMonitors(trace: Reachability): Reachability {
  const { lease, subnet, widerRoute, routingProtocols } = trace;
  const reliesOnMonitors = routingProtocols || (widerRoute && isDefaultRoute(widerRoute.network));
  return reliesOnMonitors
    ? { lease, subnet, reaches: 'none', viaObjects: [], missing: NO_ROUTE }
    : trace;
}

function findMonitorDoubt(
  trace: Reachability,
  routeByPath: ReadonlyMap<string, StaticRoute>,
  hasWrongTunnelSettings: boolean,
): MonitorDoubt | null {
  const { reaches, widerRoute, routingProtocols, missing, viaObjects, usesTunnel } = trace;
  // If the BIG-IP reaches some addresses of the subnet, a member that is up may be one of them.
  if (reaches === 'some') return null;
  if (widerRoute || routingProtocols) return 'hidden';
  if (isReached(trace)) return hasWrongTunnelSettings && usesTunnel ? 'broken' : null;

  const hasNextHop = viaObjects.some((path) => !routeByPath.get(path)?.blackhole);
  return missing?.target === 'route' && hasNextHop ? 'hidden' : 'broken';
}
