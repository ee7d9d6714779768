import { isNodeLease, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { isVxlan } from '../../flannel/network-config.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { listServedSubnets } from '../../leases/leases.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  toPlainAddress,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getKnownPods, type Pod } from '../../model/pod.ts';
import type { ObservedState } from '../../model/state.ts';
import {
  type Family,
  formatAddress,
  formatSubnet,
  parseAddress,
  type Subnet,
} from '../../net/address.ts';
import { type Reachability, traceReachability } from '../../plan/bigip/reachability.ts';
import { listIsolatedPods } from '../../plan/nodes/isolated-namespaces.ts';
import { getLeasesForReachability } from '../../plan/nodes/node-reservations.ts';
import { scopeToSite } from '../../site/route-domain.ts';
import { hasPodRoutes, type Site } from '../../site/site.ts';
import { groupBy } from '../../util/group-by.ts';
import { createMonitorDoubtFinder, type PathDoubt } from './path-doubts.ts';

/** The addresses that a BIG-IP can ping on one node, and the state of its pool members there. */
export interface ProbeTarget {
  /** Identifies the node by the name of its lease. */
  readonly node: string;
  /** True if a monitor marks a pool member on the node as up. */
  readonly hasHealthyMember: boolean;
  /** A pool member that is up although the BIG-IP's configuration shows no path to it. It is pinged to confirm the monitor. Null if there is none. */
  readonly doubtedMember: DoubtedMember | null;
  /** Lists the node's pool members that are not marked down. Their `service` field holds the pool. */
  readonly members: readonly Pod[];
  readonly pods: readonly Pod[];
  /** True if Kubernetes confirms that the pods exist, so that the first round of pings needs only one of them. */
  readonly arePodsConfirmed: boolean;
  /** Holds the IP of the node's flannel device, which replies even if forwarding is broken. It is null if it cannot be pinged. */
  readonly flannelDeviceIP: string | null;
  /** Holds the next hop to the node's pods, which is usually the node's IP. It is null if unknown. */
  readonly nextHop: string | null;
}

interface DoubtedMember extends Pod {
  readonly doubt: PathDoubt;
}

const MAX_PODS_PER_NODE = 3;

/** Limits how many pools are queried for statistics, because each pool takes one request. */
const MAX_POOLS_FOR_STATISTICS = 20;

/**
 * Selects the addresses that a BIG-IP should ping on each node. A BIG-IP without routes to the pod
 * subnets can ping only addresses for which it has an ARP entry.
 *
 * @param knownTraces the result of `traceReachability`, if the caller has computed it already
 */
export function selectProbeTargets(
  bigipName: string,
  unscopedDevice: DeviceState,
  observed: ObservedState,
  site: Site,
  knownTraces?: readonly Reachability[],
): ProbeTarget[] {
  const bigip = site.bigips.find(({ name }) => name === bigipName);
  if (bigip === undefined) return [];

  const device = scopeToSite(unscopedDevice, site, bigipName);
  const leases = filterPodLeases(getLeasesForReachability(observed, site) ?? [], site);
  const findLease = createLeaseLookupByAddress(leases);
  const servedSubnets = listServedSubnets(leases, bigip);

  // A dual-stack site is tested over IPv4.
  const family = servedSubnets.some(({ subnet }) => subnet.family === 4) ? 4 : 6;
  const arpIPs = new Set(device.arp.map(({ ipAddress }) => toPlainAddress(ipAddress)));
  const isolatedIPs = new Set(listIsolatedPods(observed).map(({ ip }) => ip));
  const canPing = (ip: string) =>
    parseAddress(ip)?.family === family &&
    !isolatedIPs.has(ip) &&
    (hasPodRoutes(bigip) || arpIPs.has(ip));

  const members = device.members.map(({ address, pool, monitored }) => {
    const ip = toPlainAddress(address);
    return { node: findLease(ip)?.name ?? '', ip, service: pool, monitored };
  });
  const membersByNode = groupBy(members, ({ node }) => node);
  const poolByIP = new Map(members.map(({ ip, service }) => [ip, service]));

  // Pods that Kubernetes lists are preferred. Pool members and ARP entries are the fallback.
  const confirmedPodsByNode = samplePodsByNode(
    getKnownPods(observed.pods).filter(({ ip }) => canPing(ip)),
  );
  const localPodIP = observed.host.state === 'read' ? observed.host.value.pod : null;
  const fallbackIPs = new Set([
    ...(localPodIP === null ? [] : [localPodIP]),
    ...poolByIP.keys(),
    ...arpIPs,
  ]);
  const fallbackIPsByNode = groupBy(
    [...fallbackIPs].filter(canPing),
    (ip) => findLease(ip)?.name ?? '',
  );
  const selectPods = ({ name: node, object }: Lease, deviceIP: string | null): readonly Pod[] => {
    const confirmedPods = confirmedPodsByNode.get(object);
    const fallbackPods = (fallbackIPsByNode.get(node) ?? [])
      .filter((ip) => ip !== deviceIP)
      .map((ip) => ({ node, ip, service: poolByIP.get(ip) ?? '' }));
    // The pod on this host comes first, because pinging it also tests the local packet filter.
    const localPods = fallbackPods.filter(
      ({ ip }) => ip === localPodIP && !confirmedPods?.some((pod) => pod.ip === ip),
    );
    const pods = confirmedPods ? [...localPods, ...confirmedPods] : fallbackPods;
    return pods.slice(0, MAX_PODS_PER_NODE);
  };

  const traces = knownTraces ?? traceReachability(leases, unscopedDevice, bigip, site);
  const tracesByNode = groupBy(traces, ({ lease }) => lease.name);
  const findDoubt = createMonitorDoubtFinder(bigip, unscopedDevice, site);

  // In VXLAN mode, the gateway of a route is a placeholder address that does not reply to pings.
  const findGateway = createGatewayLookup(bigip.mode === 'static-routes' ? device.routes : []);
  const subnetsByLease = groupBy(servedSubnets, ({ lease }) => lease);
  return [...subnetsByLease].map(([lease, subnets]): ProbeTarget => {
    const subnet = subnets.find((served) => served.subnet.family === family)?.subnet ?? null;
    const nodeMembers = membersByNode.get(lease.name) ?? [];
    const { deviceIP, bridgeTargets } = findFlannelInterfaces(lease, subnet, site);
    const healthyMembers = nodeMembers.filter(({ monitored }) => monitored === 'up');
    return {
      node: lease.name,
      hasHealthyMember: healthyMembers.length > 0,
      doubtedMember: findHealthyMemberToConfirm(
        healthyMembers,
        tracesByNode.get(lease.name) ?? [],
        findDoubt,
      ),
      pods: [...selectPods(lease, deviceIP), ...bridgeTargets],
      arePodsConfirmed: confirmedPodsByNode.has(lease.object),
      members: nodeMembers.filter(({ monitored }) => monitored !== 'down'),
      flannelDeviceIP: deviceIP !== null && canPing(deviceIP) ? deviceIP : null,
      nextHop: findGateway(subnet) ?? findNodeAddress(lease, family),
    };
  });
}

/**
 * Picks a member to ping because it is marked up although the BIG-IP seems to have no path to it. Returns null if at least one healthy
 * member has a path.
 */
function findHealthyMemberToConfirm(
  healthyMembers: readonly Pod[],
  traces: readonly Reachability[],
  findDoubt: (trace: Reachability) => PathDoubt | null,
): DoubtedMember | null {
  const doubtedMembers = traces.flatMap((trace) => {
    const member = healthyMembers.find(({ ip }) => isAddressInSubnet(ip, trace.subnet));
    // If the BIG-IP can reach some addresses of the subnet, the member may be one of them, so its monitor is trusted.
    const doubt = trace.reaches === 'some' ? null : findDoubt(trace);
    return member ? [doubt && { ...member, doubt }] : [];
  });
  return doubtedMembers.includes(null) ? null : (doubtedMembers[0] ?? null);
}

/**
 * Returns the IPv4 addresses of flannel's interfaces on a node, for use as ping targets. Returns
 * none for a reservation (a lease that never expires) that matches no Node, because its owner may not be a node.
 */
function findFlannelInterfaces(
  lease: Lease,
  subnet: Subnet | null,
  { cni, network: { config } }: Site,
): { readonly deviceIP: string | null; readonly bridgeTargets: readonly Pod[] } {
  if (subnet?.family !== 4 || !isNodeLease(lease) || cni !== 'flannel') {
    return { deviceIP: null, bridgeTargets: [] };
  }
  if (isVxlan(config)) return { deviceIP: formatAddress(4, subnet.base), bridgeTargets: [] };

  // With host-gw, only the pod bridge has an address in the subnet. It is created with the first pod.
  const bridge = { node: lease.name, ip: formatAddress(4, subnet.base + 1n), service: lease.name };
  return { deviceIP: null, bridgeTargets: config.backendType === 'host-gw' ? [bridge] : [] };
}

/** Returns a function that finds the gateway of the static route for a subnet. */
function createGatewayLookup(
  routes: DeviceState['routes'],
): (subnet: Subnet | null) => string | undefined {
  const gatewayBySubnet = new Map<string, string>();
  for (const { network, gateway } of routes) {
    const subnet = parseBigipSubnet(network);
    if (subnet && gateway) gatewayBySubnet.set(formatSubnet(subnet), toPlainAddress(gateway));
  }
  return (subnet) => (subnet ? gatewayBySubnet.get(formatSubnet(subnet)) : undefined);
}

function findNodeAddress(lease: Lease, family: Family): string | null {
  const addresses = isNodeLease(lease) ? [...leasePublicIPs(lease), ...lease.addresses] : [];
  const address = addresses.find((candidate) => candidate.family === family);
  return address ? formatAddress(family, address.value) : null;
}

/**
 * Picks a few pods on each node, each from a different Service, starting with the Services that span the most nodes. Pods of one Service
 * share their network policies. If such a pod replies on one node but not on another, the network is at fault and not a policy.
 */
function samplePodsByNode(pods: readonly Pod[]): ReadonlyMap<string, readonly Pod[]> {
  const servicesByCoverage = [...groupBy(pods, ({ service }) => service).values()]
    .map((servicePods) => new Map(servicePods.map((pod) => [pod.node, pod])))
    .toSorted((a, b) => b.size - a.size);

  const samplesByNode = new Map<string, Pod[]>();
  for (const podByNode of servicesByCoverage) {
    for (const [node, pod] of podByNode) {
      const samples = samplesByNode.get(node) ?? [];
      if (samples.length < MAX_PODS_PER_NODE) samplesByNode.set(node, [...samples, pod]);
    }
  }
  return samplesByNode;
}

/** Selects the BIG-IP pools whose traffic statistics to read, preferring pools with members on many nodes. */
export function selectPoolsForStatistics(targets: readonly ProbeTarget[]): readonly string[] {
  const samplesByNode = samplePodsByNode(targets.flatMap(({ members }) => members));
  const pools = [...samplesByNode.values()].flatMap(([member]) => member?.service ?? []);
  return [...new Set(pools)].slice(0, MAX_POOLS_FOR_STATISTICS);
}

/**
 * Selects the addresses for a BIG-IP's first round of pings. A node with a healthy pool member needs no ping, unless the BIG-IP seems to
 * have no route to that member. Other nodes are pinged at the first of these that exists: one pod that Kubernetes lists, several possible
 * pod IPs, the flannel interface.
 */
export function selectInitialPings(targets: readonly ProbeTarget[]): readonly string[] {
  const unverifiedTargets = targets.filter(({ hasHealthyMember }) => !hasHealthyMember);
  const doubtedIPs = targets.flatMap(({ doubtedMember }) => doubtedMember?.ip ?? []);
  const unverifiedIPs = unverifiedTargets.flatMap(({ pods, arePodsConfirmed, flannelDeviceIP }) => {
    const podIPs = pods.slice(0, arePodsConfirmed ? 1 : MAX_PODS_PER_NODE).map(({ ip }) => ip);
    return podIPs.length > 0 ? podIPs : (flannelDeviceIP ?? []);
  });
  return [...doubtedIPs, ...unverifiedIPs];
}
