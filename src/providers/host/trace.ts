/**
 * Tests the overlay from this node. Each target is pinged from the node and from one of its pods,
 * and the kernel's counters before and after show where any packets were lost.
 */
import { readFile } from 'node:fs/promises';
import { isAddressInSubnet } from '../../core/model/bigip/addresses.ts';
import { CliError } from '../../core/model/errors.ts';
import {
  findIpv4Address,
  type HostState,
  hasHostAddress,
  type Link,
  type PacketCounters,
  type PacketTrace,
  type PingResult,
} from '../../core/model/host.ts';
import type { Clock } from '../../util/clock.ts';
import {
  addressToString,
  clearHostBits,
  parseAddress,
  type Subnet,
} from '../../util/net/address.ts';
import {
  buildNsenterPrefix,
  type KernelState,
  lookUpRoute,
  readLinksInNamespace,
} from './kernel-state.ts';
import { measureFilterDrops } from './packet-filter.ts';
import { probeUnderlay } from './probe-underlay.ts';
import { runHostProgram } from './run.ts';

export interface TraceOptions {
  readonly targets: readonly TraceTarget[];
  /** The number of packets that each ping sends. */
  readonly count?: number;
  /** The UDP port that the overlay uses for VXLAN. */
  readonly port: number;
  /** The VNI. The flannel device is named `flannel.<VNI>`. */
  readonly vni: number;
  /** The prefix length of a node's pod subnet. */
  readonly subnetLength: number;
}

/** A BIG-IP or a pod to ping through the overlay. */
export interface TraceTarget {
  /** The overlay address: the BIG-IP's self IP on the tunnel, or the pod's IP. */
  readonly selfIP: string;
  /** The BIG-IP's VTEP address. Null for a pod. */
  readonly publicIP: string | null;
}

/** The source of a ping: this node or one of its pods. */
interface Sender {
  readonly address: string;
  readonly mtu: number;
  /** The command prefix that runs a program in the pod's network namespace. Empty for the node. */
  readonly nsenterPrefix: readonly string[];
}

interface TraceContext {
  /**
   * The sources of the pings. The first source also sends packets of the maximum size, to test the
   * MTU.
   */
  readonly senders: readonly Sender[];
  /** The node's address that its pods use as their gateway. */
  readonly gatewayAddress: string;
  readonly flannelDevice: Link;
  readonly kernel: KernelState;
  readonly port: number;
  readonly count: number;
  readonly clock: Clock;
}

/** The size of the IPv4 packet that `ping` sends by default. */
export const DEFAULT_PING_BYTES = 84;

/** The size of the IPv4 and ICMP headers (RFC 791, RFC 792), which `ping -s` does not include. */
const PING_HEADER_BYTES = 28;

const PING_TIMEOUT_SECONDS = 1;
const DEFAULT_PING_COUNT = 3;

const PING_ERROR =
  /Destination \S+ Unreachable|Packet filtered|Frag(?:mentation)? needed[^\n]*|message too long[^\n]*|Network is unreachable|No route to host/i;

/** Each received IPv4 packet increments one of these counters (RFC 4293). A packet that increments none was dropped by a filter. */
const PACKET_OUTCOME_COUNTERS = [
  'InDelivers',
  'ForwDatagrams',
  'InHdrErrors',
  'InAddrErrors',
  'InUnknownProtos',
  'InDiscards',
];

/**
 * Pings each target through the overlay, from this node and from one of its pods. Targets are pinged one at a time, so that each
 * change in the kernel's packet counters belongs to one target. Without a flannel device,
 * nothing is sent.
 *
 * @param otherNamespacePids processes in other network namespaces, among which a pod is searched; null if they are unknown
 */
export async function traceTargets(
  { targets, port, vni, subnetLength, count = DEFAULT_PING_COUNT }: TraceOptions,
  kernel: KernelState,
  otherNamespacePids: readonly string[] | null,
  clock: Clock,
): Promise<Pick<HostState, 'pod' | 'podSearchFailedIn' | 'traces'>> {
  const { links } = kernel;
  const flannelDevice = links.find(({ name }) => name === `flannel.${vni}`);
  const nodeAddress = parseAddress(findIpv4Address(flannelDevice)?.address ?? '');
  if (flannelDevice === undefined || nodeAddress === null) return { pod: null, traces: null };

  const subnet = clearHostBits({
    family: nodeAddress.family,
    base: nodeAddress.value,
    length: subnetLength,
  });
  const node = { address: addressToString(nodeAddress), mtu: flannelDevice.mtu, nsenterPrefix: [] };
  const { pods, failedIn } = await listLocalPods(subnet, otherNamespacePids, kernel);
  const bridge = links.find(
    (link) => link !== flannelDevice && findAddressInSubnet(link, subnet) !== undefined,
  );
  const gatewayAddress = (bridge && findAddressInSubnet(bridge, subnet)) ?? node.address;

  // Packets to local pods, or of the other address family, do not pass through the flannel device.
  const remoteTargets = targets.filter(
    ({ selfIP }) =>
      parseAddress(selfIP)?.family === subnet.family && !isAddressInSubnet(selfIP, subnet),
  );
  const context = { gatewayAddress, flannelDevice, kernel, port, count, clock };
  const traces: PacketTrace[] = [];
  for (const target of remoteTargets) {
    // If this host has the target's address, the host itself would reply.
    if (hasHostAddress(kernel, target.selfIP)) continue;
    const pod = await choosePod(pods, target);
    traces.push(await traceTarget(target, { ...context, senders: pod ? [pod, node] : [node] }));
  }
  return {
    pod: pods[0]?.address ?? null,
    ...(failedIn && { podSearchFailedIn: failedIn }),
    traces,
  };
}

/**
 * Chooses the pod that pings a target. CIS gives a BIG-IP ARP entries only for pool members, so a BIG-IP may reply to only some pods.
 * If it does not reply to the first pod, each of the others sends one packet.
 */
async function choosePod(
  [firstPod, ...otherPods]: readonly Sender[],
  { selfIP, publicIP }: TraceTarget,
): Promise<Sender | undefined> {
  if (firstPod === undefined || otherPods.length === 0 || publicIP === null) return firstPod;

  const getsReply = async (pod: Sender) =>
    (await ping(selfIP, DEFAULT_PING_BYTES, pod, 1)).result.received > 0;
  if (await getsReply(firstPod)) return firstPod;
  const replies = await Promise.all(otherPods.map(getsReply));
  return otherPods.find((_, index) => replies[index]) ?? firstPod;
}

function findAddressInSubnet({ addresses }: Link, subnet: Subnet): string | undefined {
  return addresses.find(({ address }) => isAddressInSubnet(address, subnet))?.address;
}

/** Lists the network namespaces that have an address in this node's pod subnet. Requires root. */
async function listLocalPods(
  subnet: Subnet,
  pids: readonly string[] | null,
  kernel: KernelState,
): Promise<{ pods: Sender[]; failedIn?: HostState['podSearchFailedIn'] }> {
  if (pids === null) return { pods: [], failedIn: 'ps' };

  const pods: Sender[] = [];
  let hasUnreadNamespace = false;
  for (const pid of pids) {
    const nsenterPrefix = buildNsenterPrefix(pid);
    const links = await readLinksInNamespace(pid, kernel);
    hasUnreadNamespace ||= links === null;
    for (const link of links ?? []) {
      const address = findAddressInSubnet(link, subnet);
      if (address !== undefined) pods.push({ address, mtu: link.mtu, nsenterPrefix });
    }
  }
  return pods.length === 0 && hasUnreadNamespace ? { pods, failedIn: 'nsenter' } : { pods };
}

async function traceTarget(
  { selfIP, publicIP }: TraceTarget,
  { senders, gatewayAddress, flannelDevice, kernel, port, count, clock }: TraceContext,
): Promise<PacketTrace> {
  const route = await lookUpRoute(selfIP, gatewayAddress, kernel);
  const countersBefore = await readPacketCounters(flannelDevice.name);
  let countersAfter = countersBefore;
  let pings: readonly PingResult[] = [];
  let filteredBy: string | undefined;
  let hasLoss = false;

  const pingAndDetectLoss = async () => {
    const outcomes = await Promise.all(
      senders.flatMap((sender, index) => {
        // Only the first sender, which is the pod if there is one, tests the MTU.
        const maxSize = Math.min(sender.mtu, flannelDevice.mtu);
        const sizes = index === 0 ? [DEFAULT_PING_BYTES, maxSize] : [DEFAULT_PING_BYTES];
        return sizes.map((size) => ping(selfIP, size, sender, count));
      }),
    );
    pings = outcomes.map(({ result }) => result);
    // Linux limits the rate of ICMP errors, so an answer counts for any size and attempt.
    filteredBy ??= outcomes.find(
      (outcome) => outcome.result.isPod && outcome.filteredBy,
    )?.filteredBy;
    countersAfter = await readPacketCounters(flannelDevice.name);
    return pings.some(({ sent, received }) => sent === 0 || received < sent);
  };
  const pingWithRetry = async () => {
    // Retry once, because a path that has been idle may lose its first packets.
    hasLoss = (await pingAndDetectLoss()) && (await pingAndDetectLoss());
    return hasLoss;
  };
  const drops = await measureFilterDrops(pingWithRetry, count, clock);

  const underlay = hasLoss && publicIP ? await probeUnderlay(publicIP, port, clock) : null;
  const counterChanges = subtractCounters(countersAfter, countersBefore);
  const answer = filteredBy === undefined ? {} : { filteredBy };
  return { to: selfIP, route, pings, ...answer, moved: counterChanges, ...drops, underlay };
}

/** Pings with fragmentation prohibited, so that MTU problems show up as loss. */
async function ping(
  destination: string,
  size: number,
  { address, nsenterPrefix }: Sender,
  count: number,
): Promise<{ result: PingResult; filteredBy: string | undefined }> {
  // Only root may use an interval below 0.2 seconds.
  const interval = process.getuid?.() === 0 ? '0.01' : '0.2';
  const options = `-n -M do -c ${count} -i ${interval} -W ${PING_TIMEOUT_SECONDS} -s ${size - PING_HEADER_BYTES}`;
  const command = ['ping', ...options.split(' '), '-I', address, destination];
  const [program = '', ...args] = [...nsenterPrefix, ...command];
  const { stdout, stderr } = await runHostProgram(program, args);

  const output = `${stdout}\n${stderr}`;
  const counts = /(\d+) packets transmitted, (\d+) (?:packets )?received/.exec(output);
  const meanRoundTrip = / = [\d.]+\/([\d.]+)\//.exec(output)?.[1];
  const result = {
    from: address,
    isPod: nsenterPrefix.length > 0,
    size,
    sent: Number(counts?.[1] ?? 0),
    received: Number(counts?.[2] ?? 0),
    said: PING_ERROR.exec(output)?.[0] ?? null,
    ...(meanRoundTrip === undefined ? {} : { mean: Number(meanRoundTrip) }),
  };
  return { result, filteredBy: /^From ([\d.]+).* Packet filtered/m.exec(output)?.[1] };
}

async function readPacketCounters(device: string): Promise<Required<PacketCounters>> {
  const names = ['tx_packets', 'rx_packets', 'tx_errors', 'tx_dropped', 'tx_carrier_errors'];
  const [sent = 0, received = 0, ...transmitErrors] = await Promise.all(
    names.map((name) => readDeviceCounter(device, name)),
  );
  const allUnsent = transmitErrors.reduce((sum, count) => sum + count, 0);
  const unsent = allUnsent - (await countOutgoingIcmpv6(device));
  return { sent, received, unsent, ...(await readKernelDropCounters()) };
}

/** The kernel sends ICMPv6 multicasts, mostly just after a device comes up. A flannel device has no FDB entry for them, and drops them. */
async function countOutgoingIcmpv6(device: string): Promise<number> {
  // Without IPv6, the file does not exist.
  const text = await readFile(`/proc/net/dev_snmp6/${device}`, 'utf8').catch(() => '');
  return Number(/^Icmp6OutMsgs\s+(\d+)/m.exec(text)?.[1] ?? 0);
}

async function readDeviceCounter(device: string, name: string): Promise<number> {
  const file = `/sys/class/net/${device}/statistics/${name}`;
  const text = await readFile(file, 'utf8').catch(() => {
    const fix =
      'If flanneld does not recreate the device, restart flanneld. Then run the command again.';
    throw new CliError(`The network device ${device} disappeared during the ping test.`, { fix });
  });
  return Number(text);
}

/** Counts the packets dropped by reverse path filtering (`misrouted`) and by firewalls (`filtered`). */
async function readKernelDropCounters(): Promise<
  Pick<Required<PacketCounters>, 'misrouted' | 'filtered'>
> {
  const [tcpCounter, ipCounter] = await Promise.all([
    readKernelCounters('netstat', 'TcpExt'),
    readKernelCounters('snmp', 'Ip'),
  ]);
  const misrouted = tcpCounter('IPReversePathFilter');
  // Each fragment counts as received, but only the reassembled packet increments one of `PACKET_OUTCOME_COUNTERS`.
  const extraFragments = ipCounter('ReasmReqds') - ipCounter('ReasmOKs');
  const accountedFor = PACKET_OUTCOME_COUNTERS.reduce(
    (sum, name) => sum + ipCounter(name),
    extraFragments,
  );
  return { misrouted, filtered: ipCounter('InReceives') - accountedFor - misrouted };
}

/** Reads a group of counters from a file in /proc/net, where a line of names precedes a line of values. */
async function readKernelCounters(file: string, group: string): Promise<(name: string) => number> {
  const text = await readFile(`/proc/net/${file}`, 'utf8');
  const [names = [], values = []] = text
    .split('\n')
    .filter((line) => line.startsWith(`${group}:`))
    .map((line) => line.split(' '));
  return (name) => Number(values[names.indexOf(name)] ?? 0);
}

function subtractCounters(
  after: Required<PacketCounters>,
  before: Required<PacketCounters>,
): PacketCounters {
  return {
    sent: after.sent - before.sent,
    received: after.received - before.received,
    unsent: Math.max(0, after.unsent - before.unsent),
    misrouted: after.misrouted - before.misrouted,
    filtered: after.filtered - before.filtered,
  };
}
