import type { Advice } from '../advice.ts';
import { parseRouteDomain, stripRouteDomain, stripRouteDomainAndMask } from './addresses.ts';
import { getObjectName } from './full-paths.ts';
import type {
  ArpEntry,
  FdbRecord,
  Folder,
  Monitor,
  MonitorRule,
  Named,
  Policy,
  PoolDataGroup,
  PoolMember,
  RouteDomain,
  SelfIp,
  StaticRoute,
  Tunnel,
  VirtualServer,
  VxlanProfile,
} from './objects.ts';
import { sortFloatingLast } from './objects.ts';
import { isOlderRelease } from './release.ts';
import type { OptionalPart, PartitionAccess, UnreadPart } from './restricted-access.ts';

/** Another BIG-IP in the same device group. */
interface PeerDevice {
  readonly hostname: string;
  /** The peer's failover state, such as `active` or `standby`. Null if unknown. */
  readonly failoverState: string | null;
  /** The peer's management address. Absent if unknown. */
  readonly address?: string;
}

/** A SNAT pool (`ltm snatpool`). */
interface SnatPool {
  /** The addresses of the pool's members. A member whose address is unknown is listed by name. */
  readonly addresses: readonly string[];
}

/** A virtual server that uses a SNAT pool or no SNAT. */
interface VirtualServerWithoutAutomap extends Omit<VirtualServer, 'trafficGroup' | 'rules'> {
  /** The full paths of the virtual server's iRules. Absent if it has none, and in support bundles up to 0.6. */
  readonly rules?: readonly string[];
  /** The full path of the SNAT pool. Null if the virtual server has none. */
  readonly snatPool: string | null;
}

/** The result of reading all pools of a BIG-IP. */
export interface PoolListing {
  readonly members: readonly PoolMember[];
  /** The full paths of the pools without members. Absent if there are none, and in support bundles up to 0.6. */
  readonly emptyPools?: readonly string[];
  /** A sentence that explains why some pools are missing. Absent if the BIG-IP returned all the pools that it counts. */
  readonly poolsIncompleteBecause?: string;
  /** The DNS names from which the BIG-IP generates members. A template itself gets no traffic. Absent if there are none. */
  readonly fqdnTemplates?: readonly { readonly pool: string; readonly name: string }[];
  /** The rules of the pools that have monitors. Absent if there are none, and in support bundles up to 0.9. */
  readonly monitorRules?: readonly (MonitorRule & { readonly pool: string })[];
  /** The monitors that pools and members use, as far as they could be read. Absent if there are none, and in support bundles up to 0.9. */
  readonly monitors?: readonly Monitor[];
  /** The LTM policies that select a pool. Absent if the policies were not read, as in support bundles up to 0.6. */
  readonly policies?: readonly Named<Policy>[];
  /** The data groups with which CIS's iRules select pools. Absent if no virtual server has such an iRule, or if they were not read. */
  readonly dataGroups?: readonly Named<PoolDataGroup>[];
  /** Absent if the account has access to all partitions, and in support bundles up to 0.6. */
  readonly partitionAccess?: PartitionAccess;
}

/** The observed objects of one BIG-IP that are relevant to a site. */
export interface DeviceState extends PoolListing {
  /** The software version, such as `15.1.5`. Empty if unknown. */
  readonly version: string;
  readonly build: string;
  readonly hostname: string;
  /** The ID of the appliance or virtual machine. Unlike the hostname, it differs between appliances. Absent if unknown. */
  readonly chassisId?: string;
  /** The device's base MAC address, which tells apart devices that share a chassis. Absent if unknown. */
  readonly baseMac?: string;
  /** The device's management address. Absent if unknown, as in support bundles up to 0.6. */
  readonly managementAddress?: string;
  readonly failoverState: string | null;
  readonly peers: readonly PeerDevice[];
  /** Whether ConfigSync copies tunnels to the peer (`sys db iptunnel.configsync`). Null if unknown, or not needed. */
  readonly configsync: boolean | null;
  /** The VXLAN profile that the site file names. Null if it does not exist. */
  readonly profile: Named<VxlanProfile> | null;
  readonly tunnel: Named<Tunnel> | null;
  /** The VXLAN profile that the tunnel currently uses, if it differs from the profile that the site file names. */
  readonly tunnelProfile: Named<VxlanProfile> | null;
  readonly otherTunnels: readonly Named<Tunnel>[];
  readonly selfIps: readonly Named<SelfIp>[];
  readonly fdb: readonly FdbRecord[];
  /**
   * The FDB records of other tunnels, by their paths. They are read only if the site has no tunnel, and only for tunnels that overlap its
   * pod network. Absent if there are none, and in support bundles up to 0.19.
   */
  readonly otherFdbs?: Readonly<Record<string, readonly FdbRecord[]>>;
  /** The static ARP entries in the tunnel's partition. */
  readonly arp: readonly Named<ArpEntry>[];
  /** The static ARP entries in all other partitions. Absent if there are none, and in support bundles up to 0.19. */
  readonly arpInOtherPartitions?: readonly Named<ArpEntry>[];
  /** SNAT addresses, virtual addresses, and the addresses of ARP entries in other partitions. They may be incomplete unless a tunnel exists or is planned. */
  readonly addressesInUse: readonly string[];
  readonly routes: readonly Named<StaticRoute>[];
  /** The folders that may contain a site's routes. They are read only if the BIG-IP has an HA peer. */
  readonly folders: readonly Named<Folder>[];
  /** The virtual servers with SNAT automap. */
  readonly automap: readonly Named<VirtualServer>[];
  /** The virtual servers without SNAT automap, except forwarding ones. Absent if there are none, and in support bundles up to 0.5. */
  readonly otherVirtuals?: readonly Named<VirtualServerWithoutAutomap>[];
  readonly snatPools: readonly Named<SnatPool>[];
  /** The tunnel's MAC. Null if there is no tunnel, if the tunnel is idle (`idle-tunnel.ts`), or if the MAC was not read. */
  readonly mac: string | null;
  /** The error to report if the tunnel does not exist yet, and flannel-bigip would be unable to read its MAC after creating it. */
  readonly noMac?: { readonly message: string; readonly fix: Advice };
  /** Whether F5's Declarative Onboarding is installed. Absent if unknown. */
  readonly hasOnboarding?: boolean;
  /** The default route domains of partitions. Absent in support bundles of release 0.3 and earlier. */
  readonly routeDomains?: RouteDomains;
  /**
   * The route domains with their VLAN lists. Absent if only route domain 0 is in use, unless the site's tunnel is outside /Common. Also
   * absent in support bundles of release 0.5 and earlier.
   */
  readonly routeDomainVlans?: readonly Named<RouteDomain>[];
  /** The dynamic routing protocols by route domain ID. Absent if no route domain runs one, and null without permission to read them. */
  readonly routingProtocols?: Readonly<Record<number, readonly string[]>> | null;
  /**
   * True if the site's route domain has an instance under `net routing bgp`, which `routingProtocols` omits. It is read only for the risk
   * of a site's first static routes, so its absence proves nothing.
   */
  readonly hasBgpInstance?: true;
  /** The parts that could not be read, whose properties are therefore empty. Absent if there are none. */
  readonly unreadParts?: readonly UnreadPart[];
}

/** The default route domain of each partition. Partitions that use route domain 0 are omitted. */
export type RouteDomains = Readonly<Record<string, number>>;

/** Returns whether a route domain runs a dynamic routing protocol, or its protocols could not be read. */
export function mayRunRoutingProtocol(device: DeviceState, routeDomain: number): boolean {
  return listRoutingProtocols(device, routeDomain)?.length !== 0;
}

/** Lists the dynamic routing protocols that a route domain runs. Returns null if they could not be read. */
export function listRoutingProtocols(
  { routingProtocols }: DeviceState,
  routeDomain: number,
): readonly string[] | null {
  return routingProtocols === null ? null : (routingProtocols?.[routeDomain] ?? []);
}

export function findUnreadPart(
  { unreadParts }: DeviceState,
  part: OptionalPart,
): UnreadPart | undefined {
  return unreadParts?.find((unread) => unread.part === part);
}

/** Lists the virtual servers with and without SNAT automap. */
export function listAllVirtualServers({
  automap,
  otherVirtuals = [],
}: Pick<DeviceState, 'automap' | 'otherVirtuals'>): Named<
  VirtualServer | VirtualServerWithoutAutomap
>[] {
  return [...automap, ...otherVirtuals];
}

/** Lists the self IPs that are on the site's VXLAN tunnel. Floating ones come last, so that none is taken for the unit's own. */
export function listTunnelSelfIps({ tunnel, selfIps }: DeviceState): readonly Named<SelfIp>[] {
  return tunnel === null
    ? []
    : sortFloatingLast(selfIps.filter(({ vlan }) => vlan === tunnel.path));
}

/** Returns whether an IP is one of the BIG-IP's self IPs, or its tunnel's local address, in any route domain. */
export function hasAddress({ tunnel, selfIps }: DeviceState, ip: string): boolean {
  const addresses = [tunnel?.localAddress ?? [], selfIps.map(({ address }) => address)].flat();
  return addresses.some((address) => stripRouteDomainAndMask(address) === ip);
}

/** Returns whether CIS maintains a static ARP entry. The names of its entries start with `k8s`. */
export function isCisArpEntry({ path }: Named<ArpEntry>): boolean {
  return getObjectName(path).startsWith('k8s');
}

/** Returns false if an empty list of ARP entries proves nothing. BIG-IP 13.1 lists none although they exist, and 14.1 lists them. */
export function listsArpEntries({ version, arp }: DeviceState): boolean {
  return arp.length > 0 || !isOlderRelease(version, 14, 1);
}

export function listCisArpEntries(device: DeviceState): readonly Named<ArpEntry>[] {
  return device.arp.filter(isCisArpEntry);
}

/**
 * Returns a view of a device with only the addresses of one route domain. Clusters in different route domains may use the
 * same pod network, so an address can be compared without its `%N` suffix only within this view.
 */
export function scopeToRouteDomain(device: DeviceState, routeDomain: number): DeviceState {
  const isInScope = (address: string) => parseRouteDomain(address) === routeDomain;
  // Most BIG-IPs have one route domain. Keeping their lists also keeps the indexes that were built for them.
  const select = <T>(objects: readonly T[], isSelected: (object: T) => boolean) =>
    objects.every(isSelected) ? objects : objects.filter(isSelected);
  return {
    ...device,
    selfIps: select(device.selfIps, ({ address }) => isInScope(address)),
    arp: select(device.arp, ({ ipAddress }) => isInScope(ipAddress)),
    routes: select(device.routes, ({ network }) => isInScope(network)),
    members: device.members.filter(({ address }) => isInScope(address)),
  };
}

/** Takes the place of an HA peer's hostname if tmsh output shows that a peer exists, but not which device it is. */
export const UNIDENTIFIED_PEER = 'another BIG-IP';

/** Returns whether the BIG-IP has an ARP entry for an address, in any route domain. */
export function hasArpEntry({ arp }: DeviceState, address: string | undefined): boolean {
  return arp.some(({ ipAddress }) => stripRouteDomain(ipAddress) === address);
}
