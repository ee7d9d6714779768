// Follows a BIG-IP's packets for each pod subnet with the resolver, and checks that they arrive at the node that has the subnet.

import { groupBy } from '../../../util/group-by.ts';
import {
  type Address,
  addressToString,
  clearHostBits,
  containsAddress,
  parseAddress,
  type Subnet,
  sameAddress,
} from '../../../util/net/address.ts';
import { once } from '../../../util/once.ts';
import {
  getLeaseVtepMac,
  isReadableLeaseValue,
  type Lease,
  leasePublicIPs,
} from '../../flannel/lease.ts';
import { listLeaseNodeAddresses, listLeaseNodeIps } from '../../leases/node-addresses.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  isDefaultRoute,
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import {
  type DeviceState,
  isCisArpEntry,
  listCisArpEntries,
} from '../../model/bigip/device-state.ts';
import type { ArpEntry, Named, StaticRoute } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { mayCarryTraffic } from '../member-state.ts';
import { isRouteTaggedFor } from '../site-objects.ts';
import { getNodeAddressIndex, type NodeAddressIndex } from './connected-networks.ts';
import type { ForwardingEntry, ForwardingTable } from './forwarding-table.ts';
import { wouldLearnedRouteTakePrecedence } from './forwarding-table.ts';
import { listDeclaredNextHops } from './next-hops.ts';
import {
  type IndirectPath,
  isReached,
  type MissingObject,
  NO_ROUTE,
  type Reachability,
} from './reachability.ts';
import { getResolver, type Resolver } from './resolver.ts';

type Trace = Omit<Reachability, 'lease' | 'subnet'>;

/**
 * Traces packets from a BIG-IP to pod subnets. The return path is not checked: in VXLAN mode, it also requires the BIG-IP's own lease
 * or Node.
 */
export class PacketTracer {
  readonly leases: readonly Lease[];
  readonly device: DeviceState;
  readonly bigip: BigIp;
  readonly site: Site;
  readonly readyDownPods: ReadonlySet<string>;
  readonly #resolver: Resolver;
  readonly #routeDomain: number;
  readonly #table: ForwardingTable;
  readonly #nodeAddresses: NodeAddressIndex;

  /** @param readyDownPods the addresses of the members that are marked down although their pods are ready */
  constructor(
    leases: readonly Lease[],
    device: DeviceState,
    bigip: BigIp,
    site: Site,
    readyDownPods: ReadonlySet<string> = new Set(),
  ) {
    this.leases = leases;
    this.device = device;
    this.bigip = bigip;
    this.site = site;
    this.readyDownPods = readyDownPods;
    const { routeDomain } = resolveDeviceNames(bigip);
    this.#resolver = getResolver(device);
    this.#routeDomain = routeDomain;
    this.#table = this.#resolver.getTable(routeDomain);
    this.#nodeAddresses = getNodeAddressIndex(leases, bigip, site, device);
  }

  /** Returns the pod IPs of each node, from the ARP entries of CIS and from the pool members that are ready or not marked down. */
  readonly #getPodsByLease = once(() => {
    const { leases, device, readyDownPods } = this;
    const activeMembers = device.members.filter(mayCarryTraffic);
    // Another cluster may use the same pod addresses in another route domain.
    const podAddresses = [
      ...readyDownPods,
      ...activeMembers.map(({ address }) => address),
      ...listCisArpEntries(device).map(({ ipAddress }) => ipAddress),
    ].filter((address) => parseRouteDomain(address) === this.#routeDomain);
    return groupBy(
      [...new Set(podAddresses.map(stripRouteDomainAndMask))],
      createLeaseLookupByAddress(leases),
    );
  });

  /**
   * Traces each part of a subnet that matches a different route or self IP, and reports the worst result.
   *
   * @param indirectPath the path that monitors have shown to work on the real BIG-IP. It counts if this device still uses it.
   */
  traceSubnet(lease: Lease, leasedSubnet: Subnet, indirectPath: IndirectPath = {}): Reachability {
    const subnet = clearHostBits(leasedSubnet);
    const traces = this.#table
      .sampleAddresses(subnet)
      .map((address) => this.traceAddress(lease, subnet, address, indirectPath));
    const [onlyTrace, secondTrace] = traces;
    if (onlyTrace && !secondTrace) return { lease, subnet: leasedSubnet, ...onlyTrace };

    const rank = ({ reaches }: Trace) => ['none', 'some', 'listed', 'all'].indexOf(reaches);
    const worst = traces.reduce((first, next) => (rank(next) < rank(first) ? next : first));
    const viaObjects = [...new Set(traces.flatMap((trace) => trace.viaObjects))];
    const isPartial = worst.reaches === 'none' && traces.some(({ reaches }) => reaches !== 'none');
    const reaches = isPartial ? 'some' : worst.reaches;
    return { lease, subnet: leasedSubnet, ...worst, reaches, viaObjects };
  }

  private traceAddress(
    lease: Lease,
    subnet: Subnet,
    address: Address,
    { widerRoute, routingProtocols }: IndirectPath,
  ): Trace {
    const entry = this.#table.lookup(address);
    if (routingProtocols && wouldLearnedRouteTakePrecedence(entry)) {
      return { reaches: 'all', viaObjects: [], missing: null, routingProtocols };
    }
    if (entry === undefined) return buildUnreachableTrace(NO_ROUTE);
    const viaObjects = [entry.object.path];
    if (entry.kind === 'self-ip')
      return this.traceOnLink(entry.object.vlan, lease, subnet, viaObjects);

    const route = entry.object;
    const trace =
      route.gateway === null
        ? this.traceOnLink(route.interface, lease, subnet, viaObjects)
        : this.traceViaGateway(route, route.gateway, lease, subnet);
    // The simulation cannot follow a packet beyond a router or into another tunnel, but the monitors can.
    if (widerRoute?.path === route.path) {
      const provenTrace: Trace = { reaches: 'all', viaObjects, missing: null };
      return { ...(trace.reaches === 'none' ? provenTrace : trace), widerRoute: route };
    }
    if (isDefaultRoute(route.network)) return buildUnreachableTrace(NO_ROUTE);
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
      return buildUnreachableTrace(NO_ROUTE, viaObjects);
    }

    const trace = this.tracePodsViaArpEntries(lease, subnet, viaObjects);
    // With static routes, a tunnel that does not know the node is a former one or another cluster's. The node needs a route instead.
    if (this.bigip.mode === 'static-routes' && trace.missing?.reason === 'no-record')
      return buildUnreachableTrace(NO_ROUTE, viaObjects);
    return { ...trace, usesTunnel: true };
  }

  private tracePodsViaArpEntries(
    lease: Lease,
    subnet: Subnet,
    viaObjects: readonly string[],
  ): Trace {
    const mac = getLeaseVtepMac(lease);
    if (mac === null)
      return buildUnreachableTrace({ target: 'arp-entry', reason: 'unknown-vtep-mac' }, viaObjects);
    const tunnelTrace = this.traceThroughTunnel(mac, lease, viaObjects);
    if (!isReached(tunnelTrace)) return tunnelTrace;

    const pods = this.#getPodsByLease().get(lease) ?? [];
    // Without CIS, a new pod would never get an ARP entry.
    if (pods.length === 0 && this.bigip.mode === 'vxlan' && !this.bigip.cis) {
      return buildUnreachableTrace(NO_ROUTE, viaObjects);
    }

    const podsInSubnet = pods.filter((address) => isAddressInSubnet(address, subnet));
    const findFault = (pod: string) =>
      this.#resolver.findPodEntryFault(pod, this.#routeDomain, mac);
    const faults = podsInSubnet.flatMap((pod) => findFault(pod) ?? []);
    const correctEntries = podsInSubnet
      .filter((pod) => findFault(pod) === null)
      .flatMap((pod) => this.findArpEntry(pod)?.path ?? []);
    const trace = {
      ...tunnelTrace,
      viaObjects: [...tunnelTrace.viaObjects, ...correctEntries],
      podsWithArpEntry: correctEntries.length,
    };
    const cutOffPods = faults
      .filter(({ reason }) => reason === 'no-pod-entry')
      .map(({ pod }) => pod)
      .filter((pod) => this.readyDownPods.has(appendRouteDomain(pod, this.#routeDomain)));
    if (cutOffPods.length > 0) {
      const missing = {
        target: 'arp-entry',
        reason: 'lost-pod-entries',
        pods: cutOffPods,
      } as const;
      return { ...trace, reaches: 'some', missing };
    }

    const [missing] = faults;
    return missing ? { ...trace, reaches: 'some', missing } : { ...trace, reaches: 'listed' };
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
    const nextHop = stripRouteDomainAndMask(gateway);
    const address = parseAddress(nextHop);
    const { link, isLinkShadowed, isInTunnel, arpEntry } = this.#resolver.resolveRoute(route);
    if (address === null || link === null || isLinkShadowed) {
      return buildUnreachableTrace(
        { target: 'self-ip', reason: 'next-hop-off-link', nextHop },
        viaObjects,
      );
    }

    if (isInTunnel) {
      const missing = {
        target: 'arp-entry',
        reason: 'no-next-hop-entry',
        nextHop,
        object: route.path,
      } as const;
      const trace = arpEntry
        ? this.traceThroughTunnel(arpEntry.macAddress, lease, [...viaObjects, arpEntry.path])
        : buildUnreachableTrace(missing, viaObjects);
      return { ...trace, usesTunnel: true };
    }

    // For a pod with hostNetwork, CIS writes an ARP entry that maps the node's own address to its VTEP MAC.
    if (arpEntry && isCisArpEntry(arpEntry)) {
      const missing = {
        target: 'arp-entry',
        reason: 'next-hop-has-vtep-mac',
        nextHop,
        object: arpEntry.path,
      } as const;
      return buildUnreachableTrace(missing, [...viaObjects, arpEntry.path]);
    }
    if (this.isGatewayOfNode(address, link, route, lease, subnet))
      return { reaches: 'all', viaObjects, missing: null };

    const owners = this.#nodeAddresses.findOtherNodesAt(address, lease);
    const isViaOtherNode = this.#getAllNodeAddresses().has(addressToString(address));
    const reason = isViaOtherNode ? 'via-other-node' : 'wrong-next-hop';
    return buildUnreachableTrace({ target: 'route', reason, nextHop, owners }, viaObjects);
  }

  /** Returns the addresses of all nodes. They are collected on first use, because only a route with a wrong gateway needs them. */
  readonly #getAllNodeAddresses = once(() => {
    const nodes = this.leases.flatMap((lease) => [lease, ...(lease.leftoverNodes ?? [])]);
    return new Set(nodes.flatMap(listLeaseNodeIps));
  });

  private traceThroughTunnel(mac: string, lease: Lease, viaObjects: readonly string[]): Trace {
    const { value } = lease;
    const isReadable = isReadableLeaseValue(value);
    if (isReadable && value.vtepMAC !== mac) {
      const missing = {
        target: 'arp-entry',
        reason: 'outdated-vtep-mac',
        nodeMac: value.vtepMAC,
        entryMac: mac,
      } as const;
      return buildUnreachableTrace(missing, viaObjects);
    }

    const endpoint = this.#resolver.findEndpoint(mac);
    if (endpoint === null)
      return buildUnreachableTrace({ target: 'fdb-record', reason: 'no-record', mac }, viaObjects);
    // An unreadable lease does not show the node's address, so the FDB record is assumed to be correct.
    if (
      !isReadable ||
      leasePublicIPs(lease).some((address) => addressToString(address) === endpoint)
    ) {
      return { reaches: 'all', viaObjects, missing: null };
    }
    const missing = { target: 'fdb-record', reason: 'wrong-endpoint', mac, endpoint } as const;
    return buildUnreachableTrace(missing, viaObjects);
  }

  /**
   * Returns whether packets to a route's gateway arrive at the lease's node. `leadsToNode` asks only whether the route and the node
   * belong together, so the two differ on purpose:
   *
   * - An address that another node also reports does not count, because that node may receive the packets.
   * - A gateway that no node reports counts if the route belongs to this site, because an earlier site file may have declared that
   *   gateway. It does not count if the node reports a different address in the same network.
   */
  private isGatewayOfNode(
    gateway: Address,
    link: ForwardingEntry,
    route: Named<StaticRoute>,
    lease: Lease,
    subnet: Subnet,
  ): boolean {
    const declaredAddresses = listDeclaredNextHops(lease, subnet, this);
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
    return isRouteTaggedFor(route, this.site.name) && !knownAddresses.some(isOnLink);
  }
}

function buildUnreachableTrace(missing: MissingObject, viaObjects: readonly string[] = []): Trace {
  return { reaches: 'none', viaObjects, missing };
}
