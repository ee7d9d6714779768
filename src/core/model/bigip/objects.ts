/**
 * The BIG-IP objects that flannel-bigip uses, mostly with F5's names. Addresses have a `%N` suffix only in a route domain
 * other than 0. MACs are lower case with colons.
 */

import { stripRouteDomain, stripRouteDomainAndMask } from './addresses.ts';
import { getObjectName } from './full-paths.ts';

/** A VXLAN profile (`net tunnels vxlan`). */
export interface VxlanProfile {
  readonly port: number;
  /** The flooding type: `none`, `multicast`, `multipoint` or `replicator`. */
  readonly flooding: string;
}

/** A tunnel (`net tunnels tunnel`). */
export interface Tunnel {
  /** The VNI. */
  readonly key: number;
  readonly localAddress: string;
  /** The full path of the tunnel's profile, such as `/Common/fl-vxlan`. */
  readonly profile: string;
}

/** Returns a tunnel's local address without its route domain, as a lease or a site file has it. */
export function getTunnelAddress({ localAddress }: Pick<Tunnel, 'localAddress'>): string {
  return stripRouteDomainAndMask(localAddress);
}

/** A self IP (`net self`). */
export interface SelfIp {
  /** The address with its prefix length, such as `10.244.100.10/16`. */
  readonly address: string;
  /** The full path of the VLAN or tunnel that the self IP is on. */
  readonly vlan: string;
  /** The port lockdown setting: `none`, `all`, or services separated by spaces, such as `default tcp:80`. */
  readonly allowService: string;
  /** The full path of the traffic group. */
  readonly trafficGroup: string;
}

/** A route domain (`net route-domain`). Its name can differ from its numeric ID. */
export interface RouteDomain {
  readonly id: number;
  /** The full paths of the VLANs and tunnels in the route domain. */
  readonly vlans: readonly string[];
  /** The dynamic routing protocols, such as `BGP`. Absent if the route domain runs none. */
  readonly routingProtocols?: readonly string[];
}

/** A record in a tunnel's forwarding database (FDB). It maps a VTEP MAC to an underlay address. */
export interface FdbRecord {
  readonly mac: string;
  readonly endpoint: string;
  readonly description: string | null;
}

/** A static ARP entry (`net arp`). */
export interface ArpEntry {
  readonly ipAddress: string;
  readonly macAddress: string;
  readonly description: string | null;
}

/** A static route (`net route`). */
export interface StaticRoute {
  /** The destination, such as `10.244.23.0/24` or `default`. */
  readonly network: string;
  /** Null if the route uses an interface or a pool, or drops its traffic. */
  readonly gateway: string | null;
  /** The full path of the VLAN or tunnel of an interface route. Absent for other routes. */
  readonly interface?: string;
  /** The full path of the pool of gateways that the route uses, if any. */
  readonly pool?: string;
  /** Present if the route drops its traffic. */
  readonly blackhole?: true;
  /** Absent if the route has the default MTU, which the BIG-IP reports as 0. */
  readonly mtu?: number;
  readonly description: string | null;
}

/** A folder (`sys folder`). ConfigSync copies the folder's objects to the peer if the folder has a device group. */
export interface Folder {
  /** The full path of the device group, or `none`. */
  readonly deviceGroup: string;
  readonly trafficGroup: string;
}

/** An object with its full path, e.g. `/Common/fl-tunnel`. */
export type Named<T> = T & { readonly path: string };

/** A member of a pool (`ltm pool`). */
export interface PoolMember {
  /** The full path of the pool. */
  readonly pool: string;
  readonly address: string;
  /** The result of the member's health monitor. Null if the member has no monitor, has no result yet, or is forced offline. */
  readonly monitored: 'up' | 'down' | null;
  /** The member's port. Absent if the member accepts any port, and in support bundles of release 0.5 and earlier. */
  readonly port?: number;
  /** Present if the member has a monitor whose first result is still pending. */
  readonly isChecking?: true;
  /** The `state` of the member if flannel-bigip does not know its meaning. The member then counts as unmonitored. */
  readonly unknownState?: string;
  /** Present if an administrator has forced the member offline, so that it gets no new connections. */
  readonly isForcedOffline?: true;
  /** Present if the member is disabled (`session user-disabled`), but not forced offline. Absent in support bundles up to 0.6. */
  readonly isDisabled?: true;
  /** Members with a higher number are preferred. Absent unless the pool has priority group activation. */
  readonly priorityGroup?: number;
  /** Absent if the member inherits the monitors of its pool, and in support bundles up to 0.9. */
  readonly monitorRule?: MonitorRule;
  /** Present in support bundles up to 0.9, if all the member's monitors are UDP monitors that can stay up without a reply. */
  readonly hasUdpMonitor?: true;
  /** Present in support bundles of 0.9, if ICMP monitors alone can keep the member up. */
  readonly hasIcmpMonitor?: true;
}

/** The monitors of a pool or member. */
export interface MonitorRule {
  /** The full paths of the monitors. */
  readonly monitors: readonly string[];
  /** The number of monitors that must be up. Absent if all must be. */
  readonly minimum?: number;
}

/** A health monitor (`ltm monitor`). */
export interface Monitor {
  readonly path: string;
  /** The type in iControl REST, such as `http`, `inband` or `gateway-icmp`. */
  readonly type: string;
  /** The address in the monitor's `destination`. Absent if the monitor tests each member's own address. */
  readonly address?: string;
  /** The port in the monitor's `destination`. Absent if the monitor tests each member's own port. */
  readonly port?: number;
  /** Present if the send string is an HTTP request. Its query, other headers and body are dropped, because they can hold credentials. */
  readonly request?: { readonly method: string; readonly path: string; readonly host?: string };
  /** Present if the send string of an HTTP or HTTPS monitor lacks the HTTP version, or is not a request at all. */
  readonly sendDefect?: 'no-version' | 'no-request';
  /** Whether the monitor has a receive string. Absent if that is unknown. Support bundles of 0.10 have only `true`, for UDP monitors. */
  readonly needsReply?: boolean;
  /** Present if the monitor could not be read, and only its name suggests its type. */
  readonly isPresumed?: true;
}

/** An LTM policy (`ltm policy`). */
export interface Policy {
  /** The full paths of the pools to which the policy's rules forward requests. */
  readonly pools: readonly string[];
  /** The matching strategy, such as `first-match`. Absent in support bundles up to 0.7. */
  readonly strategy?: string;
  /** The rules that forward to a pool, in their order. Absent in support bundles up to 0.7. */
  readonly rules?: readonly PolicyRule[];
}

export interface PolicyRule {
  readonly pool: string;
  /** The conditions on the host and path. A request must meet all of them. */
  readonly conditions: readonly PolicyCondition[];
  /** Present if the rule also depends on something else, such as the client's address. */
  readonly hasOtherConditions?: true;
}

export interface PolicyCondition {
  readonly subject: 'host' | 'path' | 'path-segment';
  /** The position of a path segment, starting at 1. */
  readonly index?: number;
  readonly operator: 'equals' | 'startsWith' | 'endsWith' | 'contains';
  /** One of the values must match. A host may include a port. */
  readonly values: readonly string[];
  readonly isNegated?: true;
  readonly isCaseSensitive?: true;
}

/** A data group (`ltm data-group internal`) in which an iRule of CIS looks up pools. */
export interface PoolDataGroup {
  /** A key is a host with an optional path, or `/` for all connections. */
  readonly records: readonly { readonly key: string; readonly pools: readonly SelectedPool[] }[];
}

export interface SelectedPool {
  readonly path: string;
  /** The pool's share of the requests in an A/B or ratio split, from 0 to 1. */
  readonly share?: number;
}

/** A virtual server (`ltm virtual`). */
export interface VirtualServer {
  /** The full path of the virtual address's traffic group. */
  readonly trafficGroup: string;
  /** The full paths of the virtual server's iRules. */
  readonly rules: readonly string[];
  /** The full path of the default pool. Null if an iRule or a policy selects the pool. */
  readonly pool: string | null;
  /** The address and port in BIG-IP notation, such as `10.2.1.5:443`. Absent in support bundles up to 0.6. */
  readonly destination?: string;
  /** The IP protocol, such as `tcp`, `udp` or `any`. Absent in support bundles up to 0.7. */
  readonly protocol?: string;
  /**
   * The full paths of the virtual server's LTM policies. They are read only together with the pools, and only if some policy selects a
   * pool. Absent if the virtual server has none, or if they were not read.
   */
  readonly policies?: readonly string[];
  /** Present if the virtual server or its virtual address is disabled, so that it accepts no connections. */
  readonly isDisabled?: true;
  /** Present if the virtual address is disabled. */
  readonly isAddressDisabled?: true;
  /** Present if the virtual server does not translate addresses, as for direct server return. Absent in support bundles up to 0.9. */
  readonly keepsDestination?: true;
}

/** The traffic group of non-floating objects. */
export const LOCAL_TRAFFIC_GROUP = '/Common/traffic-group-local-only';

/** The default traffic group of virtual addresses. */
export const DEFAULT_FLOATING_TRAFFIC_GROUP = '/Common/traffic-group-1';

/**
 * The full path of the SNAT iRule for HA pairs. The iRule gives each device its own SNAT pool, whose name consists of the iRule's
 * name and the device's hostname.
 */
export const SNAT_RULE = '/Common/flannel-snat';

/** The folder that ConfigSync does not copy. F5's own tools use the same name. */
export const LOCAL_FOLDER = '/LOCAL_ONLY';

/** The `sys db` variable that controls whether ConfigSync copies tunnels to the peer. */
export const TUNNEL_CONFIGSYNC_VARIABLE = 'iptunnel.configsync';

/** Returns whether a self IP moves to the HA peer at a failover. */
export function isFloating({ trafficGroup }: SelfIp): boolean {
  return trafficGroup !== LOCAL_TRAFFIC_GROUP;
}

/** Sorts self IPs for deletion. Floating self IPs come first, because each requires a non-floating one. */
export function sortFloatingFirst<T extends SelfIp>(selfIps: readonly T[]): readonly T[] {
  return selfIps.toSorted((a, b) => Number(isFloating(b)) - Number(isFloating(a)));
}

export function sortFloatingLast<T extends SelfIp>(selfIps: readonly T[]): readonly T[] {
  return selfIps.toSorted((a, b) => Number(isFloating(a)) - Number(isFloating(b)));
}

/** Merges two lists of FDB records and sorts them by MAC. If a MAC is in both, the first list wins. */
export function mergeFdbRecords(
  first: readonly FdbRecord[],
  second: readonly FdbRecord[],
): readonly FdbRecord[] {
  const firstMacs = new Set(first.map(({ mac }) => mac));
  const merged = [...first, ...second.filter(({ mac }) => !firstMacs.has(mac))];
  return merged.toSorted((a, b) => (a.mac < b.mac ? -1 : 1));
}

/** Returns whether CIS created a route. CIS ends a route's name with the gateway or with the Calico block. */
export function isCisRoute({ path, network, gateway }: Named<StaticRoute>): boolean {
  const name = getObjectName(path);
  if (!name.startsWith('k8s-')) return false;

  const gatewaySuffix = stripRouteDomainAndMask(gateway ?? '');
  const blockSuffix = stripRouteDomain(network).replace(/[./:]/g, '-');
  return [gatewaySuffix, blockSuffix].some(
    (suffix) => suffix !== '' && name.endsWith(`-${suffix}`),
  );
}
