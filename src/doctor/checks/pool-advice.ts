/** Builds the advice for pool members that are down although no other check has found a cause. */

import { formatFlannelDeviceName } from '../../plan/host/pinned-device.ts';
import { suggestIgnorePoolsEdit } from '../../site/snippets.ts';
import { provesPath } from '../../traffic/member-state.ts';
import type { Member } from '../../traffic/pools.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContext } from '../check.ts';
import { suggestCisTroubleshooting, WRONG_PORT_ADVICE } from './pool-members.ts';

/** If more pools than this are down, the advice mentions `ignorePools` without listing the pools. */
const MAX_SUGGESTED_POOLS = 3;

const NODE_MEMBER_ADVICE =
  "For members with node addresses, check that the Service has ready pods, that the members use its current node port or host port, and that the nodes' firewall allows the BIG-IP.";

/** Returns one paragraph for each likely reason why the members are down. */
export function suggestFixForDownMembers(
  members: readonly Member[],
  traffic: Traffic,
  context: CheckContext,
): string[] {
  const { cisCalls } = context;
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const selectMembers = (...states: readonly Member['endpoint'][]) =>
    podMembers.filter(({ endpoint }) => states.includes(endpoint));
  const stale = selectMembers('stale');
  const notReady = selectMembers('not-ready');
  const wrongPort = selectMembers('wrong-port');
  const unexplained = selectMembers('ready', 'unknown');

  const paragraphs: string[] = [];
  if (stale.length > 0) {
    paragraphs.push(`These pool members are not pods of any Service: ${formatAddresses(stale)}.`);
  }
  if (notReady.length > 0) {
    paragraphs.push(`The pods of these members are not ready: ${formatAddresses(notReady)}.`);
  }
  // If every pod is unready, this advice is requested only when the Service has other, ready pods. CIS should have added those.
  if (stale.length > 0 || notReady.length === members.length) {
    paragraphs.push(suggestCisTroubleshooting(cisCalls));
  }
  if (wrongPort.length > 0) {
    paragraphs.push(
      `These pool members use a port that no Service targets: ${formatAddresses(wrongPort)}. ${WRONG_PORT_ADVICE}`,
    );
  }
  if (unexplained.length > 0) {
    paragraphs.push(suggestMonitorTroubleshooting(unexplained, traffic));
  }
  if (podMembers.length < members.length) paragraphs.push(NODE_MEMBER_ADVICE);
  return paragraphs;
}

function suggestMonitorTroubleshooting(members: readonly Member[], traffic: Traffic): string {
  const { bigip, device, cluster, clusterMembers } = traffic;
  if (members.every(({ node }) => node !== null && traffic.hasPodUpOn(node))) {
    return "Other pods on the same nodes are up. Check that these pods respond on the monitored port, that the pool's monitor expects their response, and that no NetworkPolicy blocks the BIG-IP.";
  }

  const podAdvice = 'On the affected nodes, check that the pods respond on the monitored port.';
  if (bigip.mode !== 'vxlan') return podAdvice;

  // If the nodes have the wrong MAC for the tunnel, no pod can reply.
  const isAnyPodUp = clusterMembers.some((member) => member.kind === 'pod' && provesPath(member));
  if (!isAnyPodUp && device.tunnel && device.mac === null) {
    return `The tunnel's MAC was not read, and may differ from the one that the nodes use. Run doctor as a BIG-IP Administrator. Alternatively, compare the VtepMAC in the lease or Node of ${bigip.name} with the output of this command:\n  tmsh show net tunnels tunnel ${device.tunnel.path} all-properties\n${podAdvice}`;
  }

  // Some kernels and drivers compute wrong TCP checksums in a tunnel. Pings are unaffected, because their checksum is not offloaded.
  const deviceName = formatFlannelDeviceName('ipv4', cluster.site.network.config.vxlan.vni);
  return `${podAdvice} If the pods respond there, and the BIG-IP can ping them, disable checksum offload on those nodes:\n  ethtool -K ${deviceName} tx-checksum-ip-generic off`;
}

/** Offers the site file's `ignorePools` setting for pools that are out of service on purpose. */
export function suggestIgnoringPools(
  pools: readonly string[],
  { site, isSiteDerived }: CheckContext,
): string {
  if (isSiteDerived || pools.length > MAX_SUGGESTED_POOLS) {
    return 'To ignore a pool that is not in use, list it under ignorePools in a site file.';
  }
  return `A pool that is not in use can be ignored. ${suggestIgnorePoolsEdit(pools, site)}`;
}

function formatAddresses(members: readonly Member[]): string {
  return truncatedList([...new Set(members.map(({ address }) => address))]);
}
