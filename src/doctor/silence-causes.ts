// The likely reasons why pods do not respond although the BIG-IP's path to them is correct. docs/troubleshooting.md explains each of
// them under the same title.

import { CNI_DRIVERS } from '../cni/registry.ts';
import { effectiveVxlanPort } from '../flannel/compare-config.ts';
import { getLeaseVtepMac } from '../flannel/lease.ts';
import { isBigipLease } from '../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import { formatFlannelDeviceName } from '../plan/host/pinned-device.ts';
import type { Traffic } from '../traffic/traffic.ts';
import { quoteShellWord } from '../util/shell-quote.ts';
import { truncatedList } from '../util/wording.ts';

/** What is known about the pods that do not respond. */
export interface Silence {
  readonly traffic: Traffic;
  /** True if other pods on the same nodes respond, which rules out every cause that affects a whole node. */
  readonly doNeighboursRespond: boolean;
  /** True if the pods fail their monitors, and false if they only ignore pings. */
  readonly areMonitorsDown: boolean;
  readonly services: readonly string[];
  /** The address of one of the pods. */
  readonly exampleIP: string | undefined;
}

interface SilenceCause {
  readonly title: string;
  readonly applies: (silence: Silence) => boolean;
  readonly hint: (silence: Silence) => string;
}

const affectsWholeNodes = ({ doNeighboursRespond }: Silence) => !doNeighboursRespond;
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
    hint: ({ traffic }) => describeMacComparison(traffic),
  },
  {
    title: 'A host firewall drops forwarded packets',
    applies: affectsWholeNodes,
    hint: () =>
      'On the node, check that net.ipv4.ip_forward is 1, and that the FORWARD chain accepts traffic from the BIG-IP.',
  },
  {
    title: "A firewall blocks the tunnel's UDP port",
    applies: (silence) => affectsWholeNodes(silence) && usesTunnel(silence),
    hint: ({ traffic }) =>
      `Allow UDP port ${effectiveVxlanPort(traffic.cluster.site.network.config)} between the BIG-IP and the nodes, in both directions.`,
  },
  {
    title: 'A network policy blocks the BIG-IP',
    applies: () => true,
    hint: (silence) =>
      `Allow the BIG-IP's self IPs and SNAT addresses.${usesTunnel(silence) ? '' : ' The bigip-self-ip check shows the rule to add.'}`,
  },
  {
    title: 'The pods do not answer the monitor',
    applies: ({ areMonitorsDown }) => areMonitorsDown,
    hint: () =>
      "Check that they listen on the monitored port, and that the pool's monitor expects their response.",
  },
  {
    title: 'The hypervisor or cloud drops pod addresses',
    applies: (silence) => affectsWholeNodes(silence) && !usesTunnel(silence),
    hint: () => 'Check that its port security lets the nodes send packets from pod IPs.',
  },
  {
    title: 'The reverse path filter drops requests',
    applies: affectsWholeNodes,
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
export function adviseOnSilence(silence: Silence, formatCommand: (args: string) => string): string {
  const { services, exampleIP, doNeighboursRespond } = silence;
  const causes = SILENCE_CAUSES.filter(({ applies }) => applies(silence));
  const introduction = [
    ...(services.length > 0 ? [`This affects ${truncatedList(services)}.`] : []),
    ...(doNeighboursRespond ? ['Other pods on the same nodes are up.'] : []),
    'Check these possible causes in order:',
  ];
  return [
    introduction.join(' '),
    ...causes.map(({ title, hint }, index) => `${index + 1}. ${title}. ${hint(silence)}`),
    ...(exampleIP
      ? [
          'To test one of the pods, run:',
          `  ${formatCommand(`doctor ping ${quoteShellWord(exampleIP)}`)}`,
        ]
      : []),
  ].join('\n');
}

/** If the nodes have the wrong MAC for the tunnel, no pod can reply. */
function hasUnreadMac({ device, paths }: Traffic): boolean {
  return (
    device.tunnel !== null &&
    device.mac === null &&
    !paths.some(({ carriesPackets }) => carriesPackets)
  );
}

function describeMacComparison({ bigip, device, cluster }: Traffic): string {
  const lease = cluster.allLeases.find((candidate) => isBigipLease(candidate, bigip));
  const mac = lease && getLeaseVtepMac(lease);
  const holder = storesSubnetsInKubernetes(cluster.site) ? 'Node' : 'lease';
  return `Only a BIG-IP Administrator can read the tunnel's MAC. Compare the MAC in the ${holder} of ${bigip.name}${mac ? `, ${mac},` : ''} with the output of this command:\n  tmsh show net tunnels tunnel ${device.tunnel?.path} all-properties`;
}
