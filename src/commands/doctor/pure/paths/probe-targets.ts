import { isNodeLease, type Lease, leasePublicIPs } from '../../../../core/flannel/lease.ts';
import {
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import type { Pod } from '../../../../core/model/pod.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import type { ObservedState } from '../../../../core/model/state.ts';
import { listIsolatedPods } from '../../../../core/plan/nodes/ovn/isolated-namespaces.ts';
import { getRouteDomain, scopeToSite } from '../../../../core/site/route-domain.ts';
import { hasPodRoutes } from '../../../../core/site/site.ts';
import { findForeignTunnels } from '../../../../core/traffic/foreign-tunnels.ts';
import {
  isMarkedDown,
  isSelectable,
  isUntested,
  mayCarryTraffic,
} from '../../../../core/traffic/member-state.ts';
import { type Evidence, findFlannelInterfaces } from '../../../../core/traffic/paths/evidence.ts';
import { isPathNeeded } from '../../../../core/traffic/paths/paths.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import {
  type Family,
  formatAddress,
  formatSubnet,
  parseAddress,
  type Subnet,
} from '../../../../util/net/address.ts';
import { once } from '../../../../util/once.ts';

/** The addresses that a BIG-IP can ping on one node, and the state of its pool members there. */
export interface ProbeTarget {
  /** Identifies the node by the name of its lease. */
  readonly node: string;
  readonly evidence: Evidence;
  /** A pool member that is up although the BIG-IP's configuration shows no path to it. It is pinged to confirm the monitor. Null if there is none. */
  readonly doubtedMember: Pod | null;
  /** Lists the node's pool members that are not marked down. Their `service` field holds the pool. */
  readonly members: readonly Pod[];
  readonly pods: readonly Pod[];
  /** A member that the BIG-IP selects although no Service has its pod. A ping shows whether some other pod has the address. */
  readonly staleMemberIP: string | undefined;
  /** True if Kubernetes confirms that the pods exist, so that the first round of pings needs only one of them. */
  readonly arePodsConfirmed: boolean;
  /** Holds the IP of the node's flannel device, which replies even if forwarding is broken. It is null if it cannot be pinged. */
  readonly flannelDeviceIP: string | null;
  /** Holds the next hop to the node's pods, which is usually the node's IP. It is null if unknown. */
  readonly nextHop: string | null;
}

export const MAX_PODS_PER_NODE = 3;

/** Limits how many pools are queried for statistics, because each pool takes one request. */
const MAX_POOLS_FOR_STATISTICS = 20;

/**
 * Selects the addresses that a BIG-IP should ping on each node. A BIG-IP without routes to the pod
 * subnets can ping only addresses for which it has an ARP entry.
 */
export function selectProbeTargets(traffic: Traffic, observed: ObservedState): ProbeTarget[] {
  const { bigip, cluster, paths } = traffic;
  const { site } = cluster;
  const device = scopeToSite(traffic.device, site, bigip.name);

  // A dual-stack site is tested over IPv4.
  const family = paths.some(({ subnet }) => subnet.family === 4) ? 4 : 6;
  const arpIPs = new Set(device.arp.map(({ ipAddress }) => stripRouteDomainAndMask(ipAddress)));
  const isolatedIPs = new Set(listIsolatedPods(observed).map(({ ip }) => ip));
  // Another cluster's pod would reply, even if this cluster has a pod with the same address.
  const otherClusterIPs = new Set(
    findForeignTunnels(traffic.device, cluster, true)
      .flatMap(({ destinations }) => destinations)
      .filter(({ address }) => parseRouteDomain(address) === getRouteDomain(site, bigip.name))
      .map(({ address }) => stripRouteDomainAndMask(address)),
  );
  const canPing = (ip: string) =>
    parseAddress(ip)?.family === family &&
    !isolatedIPs.has(ip) &&
    !otherClusterIPs.has(ip) &&
    cluster.mayPodReply(ip) &&
    (hasPodRoutes(bigip) || arpIPs.has(ip));

  const getPoolByIP = once(() => {
    // A silent pod with a borrowed address must not stand in for the node that has the subnet.
    const members = paths
      .flatMap((path) => path.members)
      .filter((member) => !isMarkedDown(member) || !cluster.hasBorrowedAddress(member));
    return new Map(members.map(({ address, pool }) => [stripRouteDomainAndMask(address), pool]));
  });

  // Pods that Kubernetes lists are preferred. Pool members and ARP entries are the fallback.
  const confirmedPodsByNode = samplePodsByNode(
    listReadItems(observed.pods).filter(({ ip }) => canPing(ip)),
  );
  const localPodIP = observed.host.state === 'read' ? observed.host.value.pod : null;
  const localIPs = localPodIP === null ? [] : [localPodIP];
  const groupPingableByNode = (ips: readonly string[]) =>
    groupBy([...new Set(ips)].filter(canPing), (ip) => cluster.findLease(ip)?.name ?? '');
  // The pod on this host comes first, because pinging it also tests the local packet filter.
  const localIPsByNode = groupPingableByNode(localIPs);
  const getFallbackIPsByNode = once(() =>
    groupPingableByNode([...localIPs, ...getPoolByIP().keys(), ...arpIPs]),
  );
  const selectPods = ({ name: node, object }: Lease, deviceIP: string | null): readonly Pod[] => {
    const confirmedPods = confirmedPodsByNode.get(object) ?? [];
    const otherIPsByNode = confirmedPods.length > 0 ? localIPsByNode : getFallbackIPsByNode();
    const otherPods = (otherIPsByNode.get(node) ?? [])
      .filter((ip) => ip !== deviceIP && !confirmedPods.some((pod) => pod.ip === ip))
      .map((ip) => ({ node, ip, service: getPoolByIP().get(ip) ?? '' }));
    return [...otherPods, ...confirmedPods].slice(0, MAX_PODS_PER_NODE);
  };

  // In VXLAN mode, the gateway of a route is a placeholder address that does not reply to pings.
  const findGateway = createGatewayLookup(bigip.mode === 'static-routes' ? device.routes : []);
  const neededNodes = [...traffic.nodes.values()].filter(isPathNeeded);
  return neededNodes.flatMap(({ node, paths: nodePaths, members, evidence, doubt }) => {
    const lease = nodePaths[0]?.lease;
    if (lease === undefined) return [];

    const subnet = nodePaths.find((path) => path.subnet.family === family)?.subnet ?? null;
    const { deviceIP = null, bridgeIP } =
      subnet?.family === 4 ? findFlannelInterfaces(lease, site) : {};
    const bridges = bridgeIP ? [{ node, ip: bridgeIP, service: node }] : [];
    const toPod = ({ address, pool }: Member) => ({
      node,
      ip: stripRouteDomainAndMask(address),
      service: pool,
    });
    const [doubtedMember] = doubt === null ? [] : evidence.members;
    return {
      node,
      evidence,
      doubtedMember: doubtedMember ? toPod(doubtedMember) : null,
      pods: [...selectPods(lease, deviceIP), ...bridges],
      staleMemberIP: members
        .filter(
          (member) => member.endpoint === 'stale' && isUntested(member) && isSelectable(member),
        )
        .map(({ address }) => stripRouteDomainAndMask(address))
        .find(canPing),
      arePodsConfirmed: confirmedPodsByNode.has(lease.object),
      members: members.filter(mayCarryTraffic).map(toPod),
      flannelDeviceIP: deviceIP !== null && canPing(deviceIP) ? deviceIP : null,
      nextHop: findGateway(subnet) ?? findNodeAddress(lease, family),
    };
  });
}

/** Returns a function that finds the gateway of the static route for a subnet. */
function createGatewayLookup(
  routes: DeviceState['routes'],
): (subnet: Subnet | null) => string | undefined {
  const gatewayBySubnet = new Map<string, string>();
  for (const { network, gateway } of routes) {
    const subnet = parseBigipSubnet(network);
    if (subnet && gateway)
      gatewayBySubnet.set(formatSubnet(subnet), stripRouteDomainAndMask(gateway));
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
