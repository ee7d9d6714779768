// Follows a packet through a BIG-IP's routes, self IPs, ARP entries and FDB records. The resolver reads only the configuration, so it
// works both for a device as it is and for the state that a plan would leave.

import { groupBy } from '../../../util/group-by.ts';
import { parseAddress } from '../../../util/net/address.ts';
import {
  appendRouteDomain,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { ArpEntry, Named, StaticRoute } from '../../model/bigip/objects.ts';
import { type ForwardingEntry, ForwardingTable, getInterfacePath } from './forwarding-table.ts';
import type { PodEntryFault } from './reachability.ts';

/** How a packet leaves a BIG-IP. All addresses are without their route domain. */
export interface Egress {
  /** The self IP or interface route through which the next hop is directly connected. Null if there is none. */
  readonly link: ForwardingEntry | null;
  /** True if a more specific route than `link` covers the next hop. It is unconfirmed whether a BIG-IP then reaches the next hop. */
  readonly isLinkShadowed: boolean;
  /** True if `link` is on the site's VXLAN tunnel. */
  readonly isInTunnel: boolean;
  /** The static ARP entry for the next hop. Outside the tunnel, the BIG-IP does not need one. */
  readonly arpEntry: Named<ArpEntry> | null;
  /** The VTEP MAC to which the packet is sent. Null outside the tunnel, and if the ARP entry or the FDB record is missing. */
  readonly vtepMac: string | null;
  /**
   * The address of the node or router that receives the packet, or the path of the interface or pool that a route names instead of
   * a gateway. Null for a blackhole route, and in the tunnel if no ARP entry or FDB record is known.
   */
  readonly target: string | null;
}

/** The path of a packet to one address. */
export interface ResolvedAddress extends Egress {
  /** The route or self IP with the longest prefix that contains the address. */
  readonly entry: ForwardingEntry;
}

const NO_EGRESS: Egress = {
  link: null,
  isLinkShadowed: false,
  isInTunnel: false,
  arpEntry: null,
  vtepMac: null,
  target: null,
};

type ForwardingState = Pick<DeviceState, 'routes' | 'selfIps' | 'arp' | 'fdb' | 'tunnel'>;

const latestByRoutes = new WeakMap<
  DeviceState['routes'],
  { readonly state: ForwardingState; readonly resolver: Resolver }
>();

/** Returns the resolver of a device. Indexing thousands of routes is slow, so all devices that have the same objects share one. */
export function getResolver({ routes, selfIps, arp, fdb, tunnel }: ForwardingState): Resolver {
  const latest = latestByRoutes.get(routes);
  const isCurrent =
    latest?.state.selfIps === selfIps &&
    latest.state.arp === arp &&
    latest.state.fdb === fdb &&
    latest.state.tunnel === tunnel;
  if (isCurrent) return latest.resolver;

  const state = { routes, selfIps, arp, fdb, tunnel };
  const resolver = new Resolver(state);
  latestByRoutes.set(routes, { state, resolver });
  return resolver;
}

/** Tells where one BIG-IP sends packets. Each lookup stays within the route domain of the address that it is given. */
export class Resolver {
  readonly #tunnel: DeviceState['tunnel'];
  readonly #arpEntryByAddress: ReadonlyMap<string, Named<ArpEntry>>;
  readonly #endpointByMac: ReadonlyMap<string, string>;
  readonly #routesByRouteDomain: ReadonlyMap<number, DeviceState['routes']>;
  readonly #selfIpsByRouteDomain: ReadonlyMap<number, DeviceState['selfIps']>;
  readonly #tableByRouteDomain = new Map<number, ForwardingTable>();
  /** Many addresses share one route, so each gateway is resolved once. */
  readonly #egressByGateway = new Map<string, Egress>();

  constructor(device: ForwardingState) {
    this.#tunnel = device.tunnel;
    this.#arpEntryByAddress = new Map(
      device.arp.map((entry) => [toArpKey(entry.ipAddress), entry]),
    );
    this.#endpointByMac = new Map(
      device.fdb.map(({ mac, endpoint }) => [mac, stripRouteDomainAndMask(endpoint)]),
    );
    // A shared BIG-IP may have hundreds of route domains, so each table is built only from its own objects.
    this.#routesByRouteDomain = groupBy(device.routes, ({ network }) => parseRouteDomain(network));
    this.#selfIpsByRouteDomain = groupBy(device.selfIps, ({ address }) =>
      parseRouteDomain(address),
    );
  }

  getTable(routeDomain: number): ForwardingTable {
    return this.#tableByRouteDomain.getOrInsertComputed(routeDomain, () => {
      const routes = this.#routesByRouteDomain.get(routeDomain) ?? [];
      const selfIps = this.#selfIpsByRouteDomain.get(routeDomain) ?? [];
      return new ForwardingTable({ routes, selfIps }, routeDomain);
    });
  }

  /**
   * Follows a packet to an address. Returns null if no route and no self IP matches.
   *
   * @param address an address in BIG-IP notation, such as `10.244.1.5%2`
   */
  resolveAddress(address: string): ResolvedAddress | null {
    const parsed = parseAddress(stripRouteDomainAndMask(address));
    const entry = parsed && this.getTable(parseRouteDomain(address)).lookup(parsed);
    if (!entry) return null;

    const isDirectlyConnected = entry.kind === 'self-ip' || getInterfacePath(entry) !== undefined;
    if (isDirectlyConnected) return { entry, ...this.resolveNextHop(address, entry) };
    return { entry, ...this.resolveRoute(entry.object) };
  }

  /** Follows the packets that match a route. */
  resolveRoute({ gateway, interface: interfacePath, pool }: StaticRoute): Egress {
    if (gateway === null) return { ...NO_EGRESS, target: interfacePath ?? pool ?? null };

    return this.#egressByGateway.getOrInsertComputed(gateway, () => this.resolveGateway(gateway));
  }

  /**
   * Returns a value that identifies the node behind a route: its address if the route leads anywhere, and otherwise the route's
   * network, which equals no node's address.
   */
  identifyNode(route: StaticRoute): string {
    return this.resolveRoute(route).target ?? route.network;
  }

  /** Returns the address to which the tunnel sends the frames for a MAC, or null if there is no FDB record. */
  findEndpoint(mac: string): string | null {
    return this.#endpointByMac.get(mac) ?? null;
  }

  /** @param address an address in BIG-IP notation */
  findArpEntry(address: string): Named<ArpEntry> | null {
    return this.#arpEntryByAddress.get(toArpKey(address)) ?? null;
  }

  /** Returns the VLAN or tunnel on which an address in BIG-IP notation is directly connected, or undefined if there is none. */
  findInterface(address: string): string | undefined {
    const parsed = parseAddress(stripRouteDomainAndMask(address));
    const link = parsed && this.getTable(parseRouteDomain(address)).findLink(parsed);
    return link ? getInterfacePath(link) : undefined;
  }

  /** Returns null if a pod's ARP entry exists, and has the VTEP MAC of the pod's node. */
  findPodEntryFault(pod: string, routeDomain: number, nodeMac: string): PodEntryFault | null {
    const entryMac = this.findArpEntry(appendRouteDomain(pod, routeDomain))?.macAddress ?? null;
    if (entryMac === nodeMac) return null;
    const reason = entryMac === null ? 'no-pod-entry' : 'outdated-pod-entry';
    return { target: 'arp-entry', reason, pod, nodeMac, entryMac };
  }

  private resolveGateway(gateway: string): Egress {
    const address = parseAddress(stripRouteDomainAndMask(gateway));
    const table = this.getTable(parseRouteDomain(gateway));
    const link = address && table.findLink(address);
    if (!address || !link) return this.resolveNextHop(gateway, null);
    return {
      ...this.resolveNextHop(gateway, link),
      isLinkShadowed: table.lookup(address) !== link,
    };
  }

  private resolveNextHop(nextHop: string, link: ForwardingEntry | null): Egress {
    const tunnel = this.#tunnel;
    const arpEntry = this.findArpEntry(nextHop);
    const isInTunnel = link !== null && tunnel !== null && getInterfacePath(link) === tunnel.path;
    const firstHop = { ...NO_EGRESS, link, isInTunnel, arpEntry };
    if (!isInTunnel) return { ...firstHop, target: stripRouteDomainAndMask(nextHop) };

    const endpoint = arpEntry && this.findEndpoint(arpEntry.macAddress);
    if (arpEntry === null || endpoint === null) return firstHop;
    return { ...firstHop, vtepMac: arpEntry.macAddress, target: endpoint };
  }
}

/** Normalizes an address, because `10.0.0.1%0` and `10.0.0.1` are the same address. */
function toArpKey(address: string): string {
  return appendRouteDomain(stripRouteDomainAndMask(address), parseRouteDomain(address));
}
