// Evaluates whether a BIG-IP's packets for each pod subnet arrive at the node that has its lease. The planner compares the results
// before and after a plan, to find the nodes that the plan would make unreachable.

import { getLeaseVtepMac, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { listServedSubnets } from '../../leases/leases.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  isDefaultRoute,
  parseBigipSubnet,
  parseRouteDomain,
  toPlainAddress,
} from '../../model/bigip/addresses.ts';
import {
  type DeviceState,
  isCisArpEntry,
  listCisArpEntries,
} from '../../model/bigip/device-state.ts';
import type { ResourceKind } from '../../model/bigip/kinds.ts';
import type { ArpEntry, Named, StaticRoute } from '../../model/bigip/objects.ts';
import {
  type Address,
  addressToString,
  clearHostBits,
  containsAddress,
  formatSubnet,
  parseAddress,
  type Subnet,
  sameAddress,
} from '../../net/address.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import {
  listLeaseNodeAddresses,
  listLeaseNodeIps,
  NodeAddressIndex,
} from '../../traffic/connected-networks.ts';
import type { ForwardingEntry, ForwardingTable } from '../../traffic/forwarding-table.ts';
import { mayCarryTraffic } from '../../traffic/member-state.ts';
import { Resolver } from '../../traffic/resolver.ts';
import { formatOwnerTag } from '../../traffic/site-objects.ts';
import { groupBy } from '../../util/group-by.ts';
import { ownValue } from '../../util/json-object.ts';
import { truncatedList } from '../../util/wording.ts';
import {
  findPathsProvenByMonitors,
  type ProvenPaths,
  wouldLearnedRouteTakePrecedence,
} from './proven-paths.ts';

/** The result of tracing packets from a BIG-IP to one pod subnet of a node. */
export interface Reachability {
  readonly lease: Lease;
  readonly subnet: Subnet;
  /**
   * How much of the subnet is reachable. `listed` means that the BIG-IP has an ARP entry from CIS for each pod that it knows of,
   * but no route to the whole subnet. `some` means that certain pods or parts of the subnet are unreachable.
   */
  readonly reaches: 'all' | 'listed' | 'some' | 'none';
  /** The paths of the BIG-IP objects that the packets use, including any object that misdirects them. */
  readonly viaObjects: readonly string[];
  /** The first object that is missing or wrong. Null if the subnet is reachable. */
  readonly missing: MissingObject | null;
  /** The number of pods that have a correct ARP entry. Absent if the subnet is reached through a route, which needs no ARP entry per pod. */
  readonly podsWithArpEntry?: number;
  /** A route to a larger network through which, according to the pool monitors, the BIG-IP reaches this subnet. */
  readonly widerRoute?: Named<StaticRoute>;
  /** True if the packets enter the site's VXLAN tunnel. */
  readonly usesTunnel?: true;
  /** The routing protocols that carry the subnet's traffic, according to the monitors. Absent if the path is static. */
  readonly routingProtocols?: readonly string[];
}

interface MissingObject {
  readonly target: ResourceKind;
  /** A lower-case noun phrase that completes the sentence "The BIG-IP is missing ...". */
  readonly text: string;
  /** True if a pod has no ARP entry at all, which is normal until CIS has noticed a new pod. */
  readonly isNew?: boolean;
  /** True if the route leads to another node of the cluster, which may forward the packets. */
  readonly isViaOtherNode?: boolean;
}

type Trace = Omit<Reachability, 'lease' | 'subnet'>;

/**
 * Traces packets from a BIG-IP to the pod subnets of the leases. The return path is not checked: in VXLAN mode, it also requires
 * the BIG-IP's own lease or Node.
 *
 * @param provenPaths the paths that the real BIG-IP's pool monitors show to work. Required if `device` is a simulated state.
 */
export function traceReachability(
  leases: readonly Lease[],
  device: DeviceState,
  bigip: BigIp,
  site: Site,
  subnets = listServedSubnets(leases, bigip),
  provenPaths = findPathsProvenByMonitors(leases, device, bigip, site),
): readonly Reachability[] {
  const tracer = new PacketTracer(leases, device, bigip, site, provenPaths);
  return subnets.map((destination) => ({
    ...destination,
    ...tracer.traceSubnet(destination.lease, clearHostBits(destination.subnet)),
  }));
}

/** Returns whether the BIG-IP reaches a whole pod subnet, or at least every pod in it that the BIG-IP knows of. */
export function isReached({ reaches }: Pick<Reachability, 'reaches'>): boolean {
  return reaches === 'all' || reaches === 'listed';
}

/** Returns the earlier packet traces of the subnets in which a change makes pods unreachable. */
export function findLostReachability(
  before: readonly Reachability[],
  after: readonly Reachability[],
): readonly Reachability[] {
  const afterByKey = new Map(after.map((trace) => [buildTraceKey(trace), trace]));
  return before.filter((oldTrace) => {
    const newTrace = afterByKey.get(buildTraceKey(oldTrace));
    if (newTrace === undefined || newTrace.reaches === 'none') return oldTrace.reaches !== 'none';
    if (isReached(newTrace)) return false;
    const losesPods = (newTrace.podsWithArpEntry ?? Infinity) < (oldTrace.podsWithArpEntry ?? 0);
    return isReached(oldTrace) || losesPods;
  });
}

function buildTraceKey({ lease, subnet }: Reachability): string {
  return `${lease.object} ${formatSubnet(subnet)}`;
}

class PacketTracer {
  readonly #resolver: Resolver;
  readonly #routeDomain: number;
  readonly #table: ForwardingTable;
  /** The pod IPs of each node, from the ARP entries of CIS and from the pool members that are not marked down. */
  readonly #podsByLease: ReadonlyMap<Lease | undefined, readonly string[]>;
  readonly #nodeAddresses: NodeAddressIndex;
  #allNodeAddresses: ReadonlySet<string> | null = null;

  constructor(
    readonly leases: readonly Lease[],
    readonly device: DeviceState,
    readonly bigip: BigIp,
    readonly site: Site,
    readonly provenPaths: ProvenPaths,
  ) {
    const { routeDomain } = resolveDeviceNames(bigip);
    this.#resolver = new Resolver(device);
    this.#routeDomain = routeDomain;
    this.#table = this.#resolver.getTable(routeDomain);

    const activeMembers = device.members.filter(mayCarryTraffic);
    // Another cluster may use the same pod addresses in another route domain.
    const podAddresses = [
      ...activeMembers.map(({ address }) => address),
      ...listCisArpEntries(device).map(({ ipAddress }) => ipAddress),
    ].filter((address) => parseRouteDomain(address) === routeDomain);
    this.#podsByLease = groupBy(
      [...new Set(podAddresses.map(toPlainAddress))],
      createLeaseLookupByAddress(leases),
    );
    this.#nodeAddresses = new NodeAddressIndex(leases, bigip, site, device);
  }

  /** Traces each part of a subnet that matches a different route or self IP, and reports the worst result. */
  traceSubnet(lease: Lease, subnet: Subnet): Trace {
    const traces = this.#table
      .sampleAddresses(subnet)
      .map((address) => this.traceAddress(lease, subnet, address));
    const [worst] = ['none', 'some', 'listed', 'all'].flatMap(
      (level) => traces.find(({ reaches }) => reaches === level) ?? [],
    );
    const viaObjects = [...new Set(traces.flatMap((trace) => trace.viaObjects))];
    const isPartial = worst?.reaches === 'none' && traces.some(({ reaches }) => reaches !== 'none');
    return {
      missing: null,
      ...worst,
      reaches: isPartial ? 'some' : (worst?.reaches ?? 'none'),
      viaObjects,
    };
  }

  private traceAddress(lease: Lease, subnet: Subnet, address: Address): Trace {
    const entry = this.#table.lookup(address);
    const routingProtocols = this.provenPaths.protocolsBySubnet.get(formatSubnet(subnet));
    if (routingProtocols && wouldLearnedRouteTakePrecedence(entry)) {
      return { reaches: 'all', viaObjects: [], missing: null, routingProtocols };
    }
    if (entry === undefined)
      return buildUnreachableTrace('route', `a route to ${formatSubnet(subnet)}`);
    const viaObjects = [entry.object.path];
    if (entry.kind === 'self-ip')
      return this.traceOnLink(entry.object.vlan, lease, subnet, viaObjects);

    const route = entry.object;
    const trace =
      route.gateway === null
        ? this.traceOnLink(route.interface, lease, subnet, viaObjects)
        : this.traceViaGateway(route, route.gateway, lease, subnet);
    // The simulation cannot follow a packet beyond a router or into another tunnel, but the monitors can.
    if (this.provenPaths.widerRoutes.get(formatSubnet(subnet))?.path === route.path) {
      const provenTrace: Trace = { reaches: 'all', viaObjects, missing: null };
      return { ...(trace.reaches === 'none' ? provenTrace : trace), widerRoute: route };
    }
    if (isDefaultRoute(route.network))
      return buildUnreachableTrace('route', `a route to ${formatSubnet(subnet)}`);
    return trace;
  }

  /** Traces pods that the BIG-IP treats as directly connected. Each of them needs an ARP entry, which CIS writes. */
  private traceOnLink(
    interfacePath: string | undefined,
    lease: Lease,
    subnet: Subnet,
    viaObjects: readonly string[],
  ): Trace {
    const { tunnel } = this.device;
    if (tunnel === null || interfacePath !== tunnel.path) {
      return buildUnreachableTrace('route', `a route to ${formatSubnet(subnet)}`, viaObjects);
    }
    return { ...this.tracePodsViaArpEntries(lease, subnet, viaObjects), usesTunnel: true };
  }

  private tracePodsViaArpEntries(
    lease: Lease,
    subnet: Subnet,
    viaObjects: readonly string[],
  ): Trace {
    const mac = getLeaseVtepMac(lease);
    if (mac === null)
      return buildUnreachableTrace('arp-entry', `the VTEP MAC of ${lease.name}`, viaObjects);
    const tunnelTrace = this.traceThroughTunnel(mac, lease, viaObjects);
    if (!isReached(tunnelTrace)) return tunnelTrace;

    const pods = this.#podsByLease.get(lease) ?? [];
    // Without CIS, a new pod would never get an ARP entry.
    if (pods.length === 0 && this.bigip.mode === 'vxlan' && !this.bigip.cis) {
      return buildUnreachableTrace('route', `a route to ${formatSubnet(subnet)}`, viaObjects);
    }

    const podsInSubnet = pods.filter((address) => isAddressInSubnet(address, subnet));
    const correctEntries = podsInSubnet.flatMap((address) => {
      const entry = this.findArpEntry(address);
      return entry?.macAddress === mac ? entry.path : [];
    });
    const trace = {
      ...tunnelTrace,
      viaObjects: [...tunnelTrace.viaObjects, ...correctEntries],
      podsWithArpEntry: correctEntries.length,
    };
    const unreachablePod = podsInSubnet.find(
      (address) => this.findArpEntry(address)?.macAddress !== mac,
    );
    if (!unreachablePod) return { ...trace, reaches: 'listed' };

    const staleEntry = this.findArpEntry(unreachablePod);
    const staleNote = staleEntry ? ` (the entry has ${staleEntry.macAddress})` : '';
    const text = `an ARP entry that maps ${unreachablePod} to ${mac}${staleNote}`;
    const isNew = staleEntry === null;
    return { ...trace, reaches: 'some', missing: { target: 'arp-entry', text, isNew } };
  }

  private findArpEntry(podAddress: string): Named<ArpEntry> | null {
    return this.#resolver.findArpEntry(appendRouteDomain(podAddress, this.#routeDomain));
  }

  private traceViaGateway(
    route: Named<StaticRoute>,
    gateway: string,
    lease: Lease,
    subnet: Subnet,
  ): Trace {
    const viaObjects = [route.path];
    const nextHop = toPlainAddress(gateway);
    const address = parseAddress(nextHop);
    const { link, isLinkShadowed, isInTunnel, arpEntry } = this.#resolver.resolveRoute(route);
    if (address === null || link === null || isLinkShadowed) {
      return buildUnreachableTrace('self-ip', `a self IP in the network of ${nextHop}`, viaObjects);
    }

    if (isInTunnel) {
      const text = `an ARP entry for ${nextHop}, the next hop of ${route.path}`;
      const trace = arpEntry
        ? this.traceThroughTunnel(arpEntry.macAddress, lease, [...viaObjects, arpEntry.path])
        : buildUnreachableTrace('arp-entry', text, viaObjects);
      return { ...trace, usesTunnel: true };
    }

    // For a pod with hostNetwork, CIS writes an ARP entry that maps the node's own address to its VTEP MAC.
    if (arpEntry && isCisArpEntry(arpEntry)) {
      const text = `a usable next hop (the ARP entry ${arpEntry.path} maps ${nextHop} to a VTEP MAC)`;
      return buildUnreachableTrace('arp-entry', text, [...viaObjects, arpEntry.path]);
    }
    if (this.isGatewayOfNode(address, link, route, lease, subnet))
      return { reaches: 'all', viaObjects, missing: null };

    const otherNodes = this.#nodeAddresses.findOtherNodesAt(address, lease);
    const ownerNote =
      otherNodes.length === 0 ? '' : `, which belongs to ${truncatedList(otherNodes)}`;
    const text = `a route to ${formatSubnet(subnet)} via its node (the current next hop is ${nextHop}${ownerNote})`;
    const isViaOtherNode = this.listAllNodeAddresses().has(addressToString(address));
    const missing = { target: 'route', text, isViaOtherNode } as const;
    return { reaches: 'none', viaObjects, missing };
  }

  /** Returns the addresses of all nodes. They are collected on first use, because only a route with a wrong gateway needs them. */
  private listAllNodeAddresses(): ReadonlySet<string> {
    this.#allNodeAddresses ??= new Set(this.leases.flatMap(listLeaseNodeIps));
    return this.#allNodeAddresses;
  }

  private traceThroughTunnel(mac: string, lease: Lease, viaObjects: readonly string[]): Trace {
    const { value } = lease;
    const isReadable = typeof value !== 'string';
    if (isReadable && value.vtepMAC !== mac) {
      const text = `an ARP entry with ${value.vtepMAC}, the current VTEP MAC of ${lease.name} (the entry has ${mac})`;
      return buildUnreachableTrace('arp-entry', text, viaObjects);
    }

    const endpoint = this.#resolver.findEndpoint(mac);
    if (endpoint === null)
      return buildUnreachableTrace('fdb-record', `an FDB record for ${mac}`, viaObjects);
    // An unreadable lease does not show the node's address, so the FDB record is assumed to be correct.
    if (
      !isReadable ||
      leasePublicIPs(lease).some((address) => addressToString(address) === endpoint)
    ) {
      return { reaches: 'all', viaObjects, missing: null };
    }
    const text = `an FDB record that maps ${mac} to ${lease.name} (the current endpoint is ${endpoint})`;
    return buildUnreachableTrace('fdb-record', text, viaObjects);
  }

  /**
   * Returns whether a route's gateway is an address of the lease's node.
   *
   * A gateway that no node reports also counts if the route belongs to this site, because an earlier site file may have declared
   * that gateway. It does not count if the node reports a different address in the same network.
   */
  private isGatewayOfNode(
    gateway: Address,
    link: ForwardingEntry,
    { description }: StaticRoute,
    lease: Lease,
    subnet: Subnet,
  ): boolean {
    const { bigip, site } = this;
    const subnetGateway =
      bigip.mode === 'static-routes' ? bigip.gateways.get(formatSubnet(subnet)) : undefined;
    const nodeGateway = parseAddress(ownValue(site.kubernetes.nodes, lease.object) ?? '');
    const declaredAddresses = [subnetGateway ?? null, nodeGateway].filter(
      (address) => address !== null,
    );
    if (declaredAddresses.some((address) => sameAddress(address, gateway))) return true;

    const belongsToOtherNode = (address: Address) =>
      this.#nodeAddresses.findOtherNodesAt(address, lease).length > 0;
    if (belongsToOtherNode(gateway)) return false;
    const exclusiveAddresses = listLeaseNodeAddresses(lease, subnet.family).filter(
      (address) => !belongsToOtherNode(address),
    );
    const knownAddresses = [...exclusiveAddresses, ...declaredAddresses];
    if (knownAddresses.some((address) => sameAddress(address, gateway))) return true;

    const linkSubnet = parseBigipSubnet(
      link.kind === 'self-ip' ? link.object.address : link.object.network,
    );
    const isOnLink = ({ value }: Address) =>
      linkSubnet !== null && containsAddress(linkSubnet, value);
    return description === formatOwnerTag(site) && !knownAddresses.some(isOnLink);
  }
}

function buildUnreachableTrace(
  target: ResourceKind,
  text: string,
  viaObjects: readonly string[] = [],
): Trace {
  return { reaches: 'none', viaObjects, missing: { target, text } };
}
