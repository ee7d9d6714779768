/**
 * The parts of a host's network state that concern flannel. Support bundles store these types unchanged, so they must
 * be plain data and their property names must not change.
 */
import { parseIpv4, parseSubnet } from '../../util/net/address.ts';
import type { FlanneldUnit } from '../flannel/flanneld-unit.ts';
import { isAddressInSubnet } from './bigip/addresses.ts';
import { CliError } from './errors.ts';
import type { ForwardingTable } from './iptables.ts';

export interface Link {
  readonly name: string;
  /** Whether the interface is administratively up, regardless of its carrier. */
  readonly isUp: boolean;
  readonly mtu: number;
  /** The MAC in lower case with colons. Empty if the interface has none. */
  readonly mac: string;
  /** The type of a virtual interface, such as `bridge`, `vxlan` or `veth`. Null for a physical interface. */
  readonly kind: string | null;
  /** The bridge or bond to which the interface is attached. Absent if there is none, and in support bundles up to 0.13.2. */
  readonly master?: string;
  readonly addresses: readonly LinkAddress[];
  /** The VXLAN settings. Null for other types of interface. */
  readonly vxlan: VxlanSettings | null;
}

export interface LinkAddress {
  readonly address: string;
  /** The prefix length, such as 24 for a /24. */
  readonly length: number;
}

interface VxlanSettings {
  readonly vni: number;
  readonly port: number;
  readonly local: string | null;
  /** The interface through which the VXLAN device sends its encapsulated packets. */
  readonly underlay: string | null;
}

/** An IPv4 or IPv6 route in the kernel's main routing table. */
export interface KernelRoute {
  /** The destination: a subnet such as `10.244.100.0/24`, a single address, or `default`. */
  readonly dst: string;
  readonly gateway: string | null;
  readonly dev: string | null;
  readonly metric: number;
  /** The route type, such as `unicast`, `blackhole` or `unreachable`. */
  readonly type: string;
}

/** A neighbour (ARP or NDP) entry of a flannel device. */
export interface Neighbour {
  readonly dst: string;
  readonly mac: string | null;
  readonly dev: string;
  readonly isPermanent: boolean;
}

export interface FdbEntry {
  readonly mac: string;
  readonly dev: string;
  /** The underlay address of the remote VTEP. */
  readonly dst: string | null;
  readonly isPermanent: boolean;
}

export type KernelTable = 'route' | 'arp' | 'fdb';

export interface FlanneldProcess {
  /** The time at which the process started, in ISO 8601 format. */
  readonly since: string;
  /** The flannel version, such as `v0.20.0`. Null if unknown. */
  readonly release: string | null;
  /** The error that flanneld logs repeatedly when it cannot watch etcd. Null if the log has no such error. */
  readonly complaint: string | null;
  /** Present if flanneld runs in a Kubernetes pod. */
  readonly isPod?: true;
  /** Present if every flanneld on this host has `--kube-subnet-mgr`. Absent in support bundles up to 0.16.0. */
  readonly ignoresEtcd?: true;
}

/** The result of a series of pings with the same packet size. */
export interface PingResult {
  /** The IP address from which the pings were sent. */
  readonly from: string;
  /** Whether the pings were sent from a pod on this node, so that the node had to forward them. */
  readonly isPod: boolean;
  /** The size of the whole IPv4 packet, in bytes. */
  readonly size: number;
  readonly sent: number;
  readonly received: number;
  /**
   * The error that ping printed, such as `Network is unreachable`. If this is null and `sent` is 0, ping could not
   * run.
   */
  readonly said: string | null;
  /** The mean round-trip time in milliseconds. Absent if there was no reply, and in support bundles of release 0.2. */
  readonly mean?: number;
}

export interface PacketCounters {
  /** The packets that the flannel device sent. */
  readonly sent: number;
  readonly received: number;
  /** The packets that the flannel device failed to send, apart from ICMPv6 messages. */
  readonly unsent: number;
  /** The packets that reverse path filtering dropped, on any interface. */
  readonly misrouted: number;
  /** The incoming packets that a packet filter dropped, on any interface. Absent in support bundles of release 0.2. */
  readonly filtered?: number;
}

/** An iptables rule or chain policy that drops packets. */
export interface DropRule {
  /** The command that lists the rule: `iptables` or `iptables-legacy`. */
  readonly tool: string;
  readonly table: string;
  readonly chain: string;
  /** The rule in the format of `iptables -S`. */
  readonly rule: string;
  /** The rule's position in its chain, starting at 1. Null for a chain policy. */
  readonly number: number | null;
  readonly packets: number;
  /**
   * Where packets leave the built-in chains, such as `INPUT`, to reach this rule: each chain's first jump that leads here. For a
   * rule in a built-in chain, it is the rule's own position. Absent in support bundles of release 0.2.
   */
  readonly entries?: readonly ChainPosition[];
}

/** The position of a rule in a built-in iptables chain, such as `INPUT`. */
export type ChainPosition = Pick<DropRule, 'chain' | 'number'>;

/** A native nftables base chain. It can drop packets independently of iptables. */
export interface NftChain {
  /** The netfilter hook, such as `input`, `forward` or `output`. */
  readonly hook: string;
  /** The chain's family, table and name, such as `inet firewalld filter_INPUT`. */
  readonly name: string;
}

export interface PacketDrops {
  /**
   * The iptables rules that probably dropped the test pings, because their counters rose by the number of pings sent.
   * Null if no packet was lost, or if the rules could not be read, as without root privileges.
   */
  readonly droppedBy: readonly DropRule[] | null;
  /** The nftables chains that may have dropped the packets. They have no counters that could confirm it. */
  readonly nftChains: readonly NftChain[];
  /** Present if the firewall may have rules that were not read, although `droppedBy` is not null. */
  readonly isIncomplete?: true;
}

/** The result of sending test packets from this host to a BIG-IP's overlay self IP. */
export interface PacketTrace extends PacketDrops {
  /** The destination of the test packets: the BIG-IP's self IP on its tunnel. */
  readonly to: string;
  /** The route that the kernel selects, from any routing table. A string explains why there is no route. */
  readonly route: (KernelRoute & { readonly table: string | null }) | string;
  readonly pings: readonly PingResult[];
  /** The address that answered a pod's ping with "Packet filtered". Absent without that answer, and in support bundles up to 0.13.1. */
  readonly filteredBy?: string;
  /** The increase of the packet counters during the test. */
  readonly moved: PacketCounters;
  /** The result of probing the BIG-IP's VTEP address. Null if no packet was lost. */
  readonly underlay: UnderlayProbe | null;
}

/** The result of probing a BIG-IP's VTEP address from this host, outside the tunnel. */
export interface UnderlayProbe {
  /** The result of pinging the VTEP address. Null if ping is not installed or not allowed. */
  readonly ping: 'answers' | 'silent' | 'unreachable' | null;
  /** The result of the UDP probe. `refused` means that the address responds, but nothing listens on the port. */
  readonly udp: 'silent' | 'refused' | 'unreachable';
}

export interface HostState {
  readonly hostname: string;
  /** The kernel release, such as `6.1.0-18-amd64`. */
  readonly kernel: string;
  /** Whether the state was read as root. Only root can find pods and read the packet filter's counters. */
  readonly isRoot: boolean;
  readonly links: readonly Link[];
  readonly routes: readonly KernelRoute[];
  readonly neighbours: readonly Neighbour[];
  readonly fdb: readonly FdbEntry[];
  /** The tables that are empty here only because they could not be read. Absent if all were read. */
  readonly unreadTables?: readonly KernelTable[];
  /** The sysctls `net.ipv4.ip_forward` and `net.ipv6.conf.all.forwarding`. A value is null if it could not be read. */
  readonly forwarding: { readonly ipv4: boolean | null; readonly ipv6: boolean | null };
  /** The sysctls `net.ipv4.conf.*.rp_filter` by interface name, including `all`. */
  readonly rpFilter: Readonly<Record<string, number>>;
  /** Absent if no test was requested, if the rules could not be read, and in support bundles up to 0.13.0. */
  readonly forwardingTables?: readonly ForwardingTable[];
  /** The flanneld process. `unseen` means that the host's processes could not be listed, or are not visible, as in a container. */
  readonly flanneld: FlanneldProcess | 'stopped' | 'unseen';
  /** Absent without a readable unit, if flannel runs in a pod or in k3s instead, and in support bundles up to 0.13.2. */
  readonly flanneldUnit?: FlanneldUnit;
  /**
   * The running systemd units that any stop of flanneld also stops. Absent if the flannel device needs no fix, if systemd could not be
   * asked, and in support bundles up to 0.13.0.
   */
  readonly unitsBoundToFlanneld?: readonly string[];
  readonly subnetEnv: { readonly path: string; readonly text: string | null };
  /** Whether a usual folder holds a CNI config. Absent if a folder could not be read, and in support bundles up to 0.13.2. */
  readonly hasCniConfig?: boolean;
  /** The IP of a pod on this node. Null if no pod was found. */
  readonly pod: string | null;
  /** The program that failed or had unknown output, if that may be the reason why no pod was found. */
  readonly podSearchFailedIn?: 'ps' | 'nsenter';
  /** The results of sending test packets to the BIG-IPs. Null if no test was requested, or if this host has no flannel device. */
  readonly traces: readonly PacketTrace[] | null;
}

export function findLink({ links }: Pick<HostState, 'links'>, name: string): Link | undefined {
  return links.find((link) => link.name === name);
}

export function findLinkWithAddress(
  { links }: Pick<HostState, 'links'>,
  ip: string | null | undefined,
): Link | undefined {
  return links.find(({ addresses }) => addresses.some(({ address }) => address === ip));
}

export function hasHostAddress(host: Pick<HostState, 'links'>, ip: string): boolean {
  return findLinkWithAddress(host, ip) !== undefined;
}

/** Returns an interface's first IPv4 address. On a host with IPv6, the kernel also gives each interface a link-local address. */
export function findIpv4Address(link: Link | undefined): LinkAddress | undefined {
  return link?.addresses.find(({ address }) => parseIpv4(address) !== null);
}

/** Returns the route that a table selects for an IPv4 address. Among equal routes, the kernel uses the one that it lists first. */
export function findLongestMatch(
  routes: readonly KernelRoute[],
  address: string,
): KernelRoute | undefined {
  const matches = routes.flatMap((route) => {
    const prefix = route.dst === 'default' ? '0.0.0.0/0' : route.dst;
    const subnet = parseSubnet(prefix.includes('/') ? prefix : `${prefix}/32`);
    const isIpv4 = !route.gateway?.includes(':');
    return subnet && isIpv4 && isAddressInSubnet(address, subnet)
      ? [{ route, length: subnet.length }]
      : [];
  });
  return matches.sort((a, b) => b.length - a.length || a.route.metric - b.route.metric)[0]?.route;
}

/** Signals that this host has a flannel device, so it is a node, but its state could not be read. */
export class UnreadableNodeError extends CliError {
  constructor(cause: CliError) {
    super(cause.message, { exit: cause.exit, fix: cause.fix, cause });
  }
}

/** Signals that `ip` ran, but its output does not show the host's state. That says nothing about the host's health. */
export class UnknownIprouteOutputError extends CliError {
  constructor() {
    super(
      "Cannot read this host's interfaces from the output of `ip -d addr show`. iproute2 4.11 or later is required.",
    );
  }
}

/** The command that lists each kernel table. */
const COMMAND_BY_TABLE: Readonly<Record<KernelTable, string>> = {
  route: 'ip -d route show',
  arp: 'ip neigh show',
  fdb: 'bridge fdb show',
};

export function describeUnreadTable(table: KernelTable): string {
  return describeUnreadOutput(COMMAND_BY_TABLE[table]);
}

export function describeUnreadOutput(command: string): string {
  return `\`${command}\` failed, or its output has an unknown format`;
}
