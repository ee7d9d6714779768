/** Evaluates the path from a BIG-IP to each pod subnet. Results of monitors and pings take precedence over what the configuration predicts. */

import { isNodeLease, isReadableLease, type Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import { isDefaultRoute, toPlainAddress } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { type BigipPingResults, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { addressToString, formatSubnet } from '../../net/address.ts';
import { isReached, type Reachability, traceReachability } from '../../plan/bigip/reachability.ts';
import { scopeToSite } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { isMarkedDown, provesPath } from '../../traffic/member-state.ts';
import { indexServices, toCanonicalIP } from '../../traffic/service-index.ts';
import { groupBy } from '../../util/group-by.ts';
import { truncatedList } from '../../util/wording.ts';
import { type ProbeTarget, selectProbeTargets } from './probe-targets.ts';
import { createProbeClassifier, type ProbeVerdict } from './probe-verdicts.ts';

export interface PodPath extends Reachability {
  /**
   * `verified`: a monitor, a ping or client traffic has passed. `routed`: the BIG-IP's configuration is correct, but untested. `missing`:
   * the subnet is not reachable.
   */
  readonly state: 'verified' | 'routed' | 'missing';
}

/** The paths from one BIG-IP to all pod subnets, with the pings and monitor results that were used to evaluate them. */
export interface BigipPaths {
  readonly device: DeviceState;
  readonly paths: readonly PodPath[];
  readonly targets: readonly ProbeTarget[];
  readonly pings: BigipPingResults;
  /** The result of the probes for each node, by the name of its lease. */
  readonly verdicts: ReadonlyMap<string, ProbeVerdict>;
}

interface PathInput {
  readonly site: Site;
  readonly observed: ObservedState;
  /** Holds the results of the pings that each BIG-IP sent, by BIG-IP name. */
  readonly pings: ReadonlyMap<string, BigipPingResults>;
}

/** Empty ping results for the status page of `watch`, which never sends pings. */
const NO_PINGS: BigipPingResults = {
  answers: {},
  drops: null,
  failure: 'watch does not send pings',
};

/** Evaluates the paths to the pod subnets from each BIG-IP that was read, and returns them by BIG-IP name. */
export function assessPodPaths(
  observations: PathInput,
  leases: readonly Lease[],
): ReadonlyMap<string, BigipPaths> {
  return new Map(
    observations.site.bigips.flatMap((bigip) => {
      const device = getObservedDevice(observations.observed, bigip.name);
      return device ? [[bigip.name, assessBigipPaths(bigip, device, leases, observations)]] : [];
    }),
  );
}

function assessBigipPaths(
  bigip: BigIp,
  device: DeviceState,
  leases: readonly Lease[],
  { site, observed, pings: pingsByBigip }: PathInput,
): BigipPaths {
  const pings = pingsByBigip.get(bigip.name) ?? NO_PINGS;
  const tracedDevice = omitUnreadyMembers(device, observed);
  const traces = traceReachability(filterPodLeases(leases, site), tracedDevice, bigip, site);
  const targets = selectProbeTargets(bigip.name, device, observed, site, traces);
  const classify = createProbeClassifier(targets, pings);
  const verdicts = new Map(targets.map((target) => [target.node, classify(target)]));

  const { members } = scopeToSite(device, site, bigip.name);
  const provenAddresses = new Set([
    ...members.filter(provesPath).map(({ address }) => toPlainAddress(address)),
    ...Object.keys(pings.answers).filter((address) => pings.answers[address]),
    ...(pings.activeMembers ?? []),
  ]);
  const findEntry = createLeaseLookupByAddress(
    traces.map((trace) => ({ trace, subnets: [trace.subnet] })),
  );
  const provenTraces = new Set([...provenAddresses].map((address) => findEntry(address)?.trace));
  const membersByTrace = groupBy(members, ({ address }) => findEntry(address)?.trace);

  const isVerified = (trace: Reachability) => {
    if (!provenTraces.has(trace) || verdicts.get(trace.lease.name) === 'lost') return false;
    if (trace.reaches !== 'some') return true;
    // The BIG-IP can reach only some addresses of the subnet, so one working address proves nothing about the others.
    const subnetMembers = membersByTrace.get(trace) ?? [];
    return (
      trace.missing?.target === 'arp-entry' &&
      subnetMembers.length > 0 &&
      subnetMembers.every(({ address }) => provenAddresses.has(toPlainAddress(address)))
    );
  };
  const paths = traces.map((trace): PodPath => {
    if (isVerified(trace)) return { ...trace, state: 'verified' };
    return verdicts.get(trace.lease.name) === 'lost'
      ? evaluatePathAfterLostPings(trace)
      : evaluatePathByConfiguration(trace);
  });
  return { device, paths, targets, pings, verdicts };
}

/** Omits the pool members that are down because their pods are not ready. Otherwise, they would make a working route look broken. */
function omitUnreadyMembers(device: DeviceState, observed: ObservedState): DeviceState {
  if (!device.members.some(isMarkedDown)) return device;

  const services = indexServices(observed);
  const members = device.members.filter(
    ({ address, monitored }) =>
      monitored !== 'down' || services?.isPodReady(toCanonicalIP(address)) !== false,
  );
  return { ...device, members };
}

function evaluatePathByConfiguration(trace: Reachability): PodPath {
  return { ...trace, state: isReached(trace) ? 'routed' : 'missing' };
}

/**
 * Evaluates the path to a subnet whose pods do not reply to pings. A path through the default route or a routing protocol is known only from
 * monitors, so the lost pings mark it as missing.
 */
function evaluatePathAfterLostPings(trace: Reachability): PodPath {
  const { lease, subnet, widerRoute, routingProtocols } = trace;
  const reliesOnMonitors = routingProtocols || (widerRoute && isDefaultRoute(widerRoute.network));
  if (!reliesOnMonitors) return evaluatePathByConfiguration(trace);

  const missing = { target: 'route', text: `a route to ${formatSubnet(subnet)}` } as const;
  return { lease, subnet, reaches: 'none', viaObjects: [], missing, state: 'missing' };
}

/** Returns whether a path leads to a running node, as opposed to a reservation that matches no Node, or a node on which flanneld has not started. */
export function isPathToRunningNode({ lease }: Pick<PodPath, 'lease'>): boolean {
  return isNodeLease(lease) && isReadableLease(lease);
}

export function reachesEveryNode({ paths }: Pick<BigipPaths, 'paths'>): boolean {
  const nodePaths = paths.filter(isPathToRunningNode);
  return nodePaths.length > 0 && nodePaths.every(({ state }) => state !== 'missing');
}

/**
 * Returns the full name of a tunnel other than flannel's, if all the paths enter it. Examples are Cilium's VTEP integration and
 * OVN-Kubernetes' hybrid overlay. flannel-bigip cannot trace packets through such a tunnel, so only pings and monitors can verify it.
 */
export function findSharedNonFlannelTunnel(
  paths: readonly PodPath[],
  { routes, selfIps, otherTunnels }: DeviceState,
): string | null {
  const findInterface = ({ viaObjects: [firstObject] }: PodPath) =>
    routes.find(({ path }) => path === firstObject)?.interface ??
    selfIps.find(({ path }) => path === firstObject)?.vlan;
  const interfaces = new Set(paths.map(findInterface));
  if (interfaces.size !== 1) return null;
  return otherTunnels.find(({ path }) => interfaces.has(path))?.path ?? null;
}

/** Lists the names of the nodes to which the paths lead, without duplicates. */
export function listPathNodes(paths: readonly Pick<PodPath, 'lease'>[]): string[] {
  return [...new Set(paths.map(({ lease }) => lease.name))];
}

/** Names nodes with their subnets, such as `n1 (10.244.1.0/24)`. A lease in etcd is named after its subnet, so its node's IP is used. */
export function formatPathDestinations(
  paths: readonly Pick<PodPath, 'lease' | 'subnet'>[],
): string {
  const destinations = [...groupBy(paths, ({ lease }) => lease)].map(([lease, leasePaths]) => {
    const [address] = lease.addresses;
    const isNamedAfterSubnet = lease.name !== lease.object;
    const node = isNamedAfterSubnet && address ? addressToString(address) : lease.name;
    return `${node} (${truncatedList(leasePaths.map(({ subnet }) => formatSubnet(subnet)))})`;
  });
  return truncatedList(destinations);
}
