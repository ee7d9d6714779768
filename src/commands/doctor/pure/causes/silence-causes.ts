// The likely reasons why pods do not respond although the BIG-IP's path to them is correct. docs/troubleshooting.md explains each of
// them under the same title.

import { CNI_DRIVERS } from '../../../../core/cni/registry.ts';
import { effectiveVxlanPort } from '../../../../core/flannel/compare-config.ts';
import { getLeaseVtepMac } from '../../../../core/flannel/lease.ts';
import { isBigipLease } from '../../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import {
  type Advice,
  advise,
  citeCommand,
  joinAdvice,
  onOwnLine,
} from '../../../../core/model/advice.ts';
import { formatFlannelDeviceName } from '../../../../core/plan/host/pinned-device.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import { isDefaultEntry } from '../../../../core/traffic/routing/forwarding-table.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { suggestRealRequests } from '../fixes/probe-command.ts';

/** What is known about the pods that do not respond. */
export interface Silence {
  readonly traffic: Traffic;
  /** True if other pods on the same nodes respond, which rules out every cause that affects a whole node. */
  readonly doNeighboursRespond: boolean;
  /** True if the pods fail their monitors, and false if they only ignore pings. */
  readonly areMonitorsDown: boolean;
  /** True if the pods fail their monitors, but reply to pings. That rules out every cause that drops all packets. */
  readonly doPodsAnswerPings: boolean;
  readonly services: readonly string[];
  /** The address of one of the pods. */
  readonly exampleIP: string | undefined;
  /** A pool of these pods that may still serve its clients. */
  readonly servingPool: Pool | undefined;
}

interface SilenceCause {
  readonly title: string;
  /** True if the cause affects single applications, and not the path to them. */
  readonly isInApplication?: true;
  readonly applies: (silence: Silence) => boolean;
  readonly hint: (silence: Silence) => string;
}

const affectsWholeNodes = ({ doNeighboursRespond }: Silence) => !doNeighboursRespond;
const dropsAllPackets = (silence: Silence) =>
  affectsWholeNodes(silence) && !silence.doPodsAnswerPings;
const usesTunnel = ({ traffic }: Silence) => traffic.bigip.mode === 'vxlan';

/** The causes, most likely first. */
export const SILENCE_CAUSES: readonly SilenceCause[] = [
  {
    title: 'OVN-Kubernetes translates the replies',
    applies: ({ traffic }) => CNI_DRIVERS[traffic.cluster.site.cni].needsReturnPath === true,
    hint: () =>
      "Replies get the node's IP as their source, unless the namespace has an AdminPolicyBasedExternalRoute.",
  },
  {
    title: "The nodes have an old MAC for the BIG-IP's tunnel",
    applies: (silence) => usesTunnel(silence) && hasUnreadMac(silence.traffic),
    hint: ({ traffic }) =>
      `Only a BIG-IP Administrator can read the tunnel's MAC. ${describeMacComparison(traffic)}`,
  },
  {
    title: 'flannel uses the wrong interface',
    applies: (silence) =>
      dropsAllPackets(silence) && listDistantEndpoints(silence.traffic).length > 0,
    hint: ({ traffic }) => describeDistantEndpoints(traffic) ?? '',
  },
  {
    title: 'A host firewall drops forwarded packets',
    applies: affectsWholeNodes,
    hint: ({ doPodsAnswerPings }) =>
      doPodsAnswerPings
        ? "On the node, check that the FORWARD chain accepts the BIG-IP's connections, and not only its pings."
        : 'On the node, check that net.ipv4.ip_forward is 1, and that the FORWARD chain accepts traffic from the BIG-IP.',
  },
  {
    title: "A firewall blocks the tunnel's UDP port",
    applies: (silence) => dropsAllPackets(silence) && usesTunnel(silence),
    hint: ({ traffic }) =>
      `Allow UDP port ${effectiveVxlanPort(traffic.cluster.site.network.config)} between the BIG-IP and the nodes, in both directions.`,
  },
  {
    title: 'A network policy blocks the BIG-IP',
    isInApplication: true,
    applies: () => true,
    hint: (silence) =>
      `Allow the BIG-IP's self IPs and SNAT addresses.${usesTunnel(silence) ? '' : ' The bigip-self-ip check shows the rule to add.'}`,
  },
  {
    title: 'The pods do not answer the monitor',
    isInApplication: true,
    applies: ({ areMonitorsDown }) => areMonitorsDown,
    hint: () =>
      "Check that they listen on the monitored port, and that the pool's monitor expects their response.",
  },
  {
    title: 'The hypervisor or cloud drops pod addresses',
    applies: (silence) => dropsAllPackets(silence) && !usesTunnel(silence),
    hint: () => 'Check that its port security lets the nodes send packets from pod IPs.',
  },
  {
    title: 'The reverse path filter drops requests',
    applies: dropsAllPackets,
    hint: () => 'On nodes with several interfaces, check that rp_filter is not 1.',
  },
  {
    // Pings are unaffected, because their checksum is not offloaded.
    title: 'Checksum offload corrupts TCP packets in the tunnel',
    applies: (silence) =>
      affectsWholeNodes(silence) &&
      usesTunnel(silence) &&
      silence.areMonitorsDown &&
      !hasUnreadMac(silence.traffic),
    hint: ({ traffic }) =>
      `If the BIG-IP can ping the pods, disable it on the nodes:\n  ethtool -K ${formatFlannelDeviceName('ipv4', traffic.cluster.site.network.config.vxlan.vni)} tx-checksum-ip-generic off`,
  },
];

/** Lists the causes that fit, with the affected Services and a command that tests one of the pods. */
export function adviseOnSilence(silence: Silence): Advice {
  const { services, exampleIP, doNeighboursRespond } = silence;
  const causes = listLikelyCauses(silence);
  const introduction = [
    ...(services.length > 0 ? [`This affects ${truncatedList(services)}.`] : []),
    ...(doNeighboursRespond ? ['Other pods on the same nodes respond.'] : []),
    ...(silence.doPodsAnswerPings ? ['The pods reply to pings.'] : []),
    'Check these possible causes in order:',
  ];
  const ping = exampleIP && citeCommand('doctor ping', quoteShellWord(exampleIP));
  const paragraphs = [
    introduction.join(' '),
    ...causes.map(({ title, hint }, index) => `${index + 1}. ${title}. ${hint(silence)}`),
    ...(ping ? [advise`To test one of the pods, run:${onOwnLine(ping)}`] : []),
    ...describeHarmlessReading(silence),
  ];
  return joinAdvice(paragraphs, '\n');
}

/** A working application can fail monitors or ignore pings on purpose. */
function describeHarmlessReading({
  traffic,
  servingPool,
  areMonitorsDown,
  doPodsAnswerPings,
}: Silence): Advice[] {
  if (servingPool === undefined || (areMonitorsDown && !doPodsAnswerPings)) return [];
  const reading = areMonitorsDown
    ? 'The monitor may also accept only some pods on purpose, such as the leader of a database.'
    : 'The pods may also serve their clients, and only ignore pings.';
  return [advise`${reading} To find out, ${suggestRealRequests(servingPool, traffic)}`];
}

/** If the pods reply to pings while other pods pass their monitors, the application is more likely at fault than the path. */
function listLikelyCauses(silence: Silence): SilenceCause[] {
  const causes = SILENCE_CAUSES.filter(({ applies }) => applies(silence));
  const isAnyPodUp = silence.traffic.paths.some(({ evidence }) => evidence.monitor === 'up');
  if (!silence.doPodsAnswerPings || !isAnyPodUp) return causes;
  return [
    ...causes.filter(({ isInApplication }) => isInApplication),
    ...causes.filter(({ isInApplication }) => !isInApplication),
  ];
}

/** Lists the tunnel's endpoints to which only the default route leads, unless the tunnel is known to work. */
function listDistantEndpoints({ addressPaths, paths }: Traffic): string[] {
  if (paths.some(({ carriesPackets }) => carriesPackets)) return [];
  return addressPaths
    .filter(
      ({ isTunnelEndpoint, egress }) => isTunnelEndpoint && egress && isDefaultEntry(egress.entry),
    )
    .map(({ address, node }) => `${address} (${node})`);
}

/** Returns null if the BIG-IP has a self IP or a specific route for every endpoint of its tunnel. */
export function describeDistantEndpoints(traffic: Traffic): string | null {
  const endpoints = listDistantEndpoints(traffic);
  if (endpoints.length === 0) return null;
  return `Only the default route of ${traffic.bigip.name} leads to the addresses on which flannel receives VXLAN packets: ${truncatedList(endpoints)}. If the nodes have an interface in one of the BIG-IP's networks, start flanneld with --iface set to it.`;
}

/** If the nodes have the wrong MAC for the tunnel, no pod can reply. */
function hasUnreadMac({ device, paths }: Traffic): boolean {
  return (
    device.tunnel !== null &&
    device.mac === null &&
    !paths.some(({ carriesPackets }) => carriesPackets)
  );
}

/** Tells the user how to compare the MAC that the nodes have for a BIG-IP with the MAC of its tunnel. */
export function describeMacComparison({ bigip, device, cluster }: Traffic): string {
  const lease = cluster.allLeases.find((candidate) => isBigipLease(candidate, bigip));
  const mac = lease && getLeaseVtepMac(lease);
  const holder = storesSubnetsInKubernetes(cluster.site) ? 'Node' : 'lease';
  return `The ${holder} of ${bigip.name} has ${mac ?? 'no MAC'}. Compare that with the output of \`tmsh show net tunnels tunnel ${quoteShellWord(device.tunnel?.path ?? 'NAME')} all-properties\`.`;
}
