/** Builds the advice for pool members that are down although no other check has found a cause. */

import { getObservedDevice } from '../../model/state.ts';
import { formatFlannelDeviceName } from '../../plan/host/pinned-device.ts';
import { vxlanBigips } from '../../site/site.ts';
import { suggestIgnorePoolsEdit } from '../../site/snippets.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContext } from '../check.ts';
import type { ClusterHealth, EvaluatedMember } from '../pool-health.ts';
import { suggestCisTroubleshooting, WRONG_PORT_ADVICE } from './pool-members.ts';

/** If more pools than this are down, the advice mentions `ignorePools` without listing the pools. */
const MAX_SUGGESTED_POOLS = 3;

const NODE_MEMBER_ADVICE =
  "For members with node addresses, check that the Service has ready pods, that the members use its current node port or host port, and that the nodes' firewall allows the BIG-IP.";

/** Returns one paragraph for each likely reason why the members are down. */
export function suggestFixForDownMembers(
  bigipName: string,
  members: readonly EvaluatedMember[],
  health: ClusterHealth,
  context: CheckContext,
): string[] {
  const { cisCalls } = context;
  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const selectMembers = (...states: readonly EvaluatedMember['endpoint'][]) =>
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
    paragraphs.push(suggestMonitorTroubleshooting(bigipName, unexplained, health, context));
  }
  if (podMembers.length < members.length) paragraphs.push(NODE_MEMBER_ADVICE);
  return paragraphs;
}

function suggestMonitorTroubleshooting(
  bigipName: string,
  members: readonly EvaluatedMember[],
  { nodes }: ClusterHealth,
  { site, observed }: CheckContext,
): string {
  const upNodes = new Set(nodes.filter(({ state }) => state === 'up').map(({ node }) => node));
  if (members.every(({ node }) => node !== null && upNodes.has(node))) {
    return "Other pods on the same nodes are up. Check that these pods respond on the monitored port, that the pool's monitor expects their response, and that no NetworkPolicy blocks the BIG-IP.";
  }

  const podAdvice = 'On the affected nodes, check that the pods respond on the monitored port.';
  if (!vxlanBigips(site).some(({ name }) => name === bigipName)) return podAdvice;

  // If the nodes have the wrong MAC for the tunnel, no pod can reply.
  const device = getObservedDevice(observed, bigipName);
  if (upNodes.size === 0 && device?.tunnel && device.mac === null) {
    return `The tunnel's MAC was not read, and may differ from the one that the nodes use. Run doctor as a BIG-IP Administrator. Alternatively, compare the VtepMAC in the lease or Node of ${bigipName} with the output of this command:\n  tmsh show net tunnels tunnel ${device.tunnel.path} all-properties\n${podAdvice}`;
  }

  // Some kernels and drivers compute wrong TCP checksums in a tunnel. Pings are unaffected, because their checksum is not offloaded.
  const deviceName = formatFlannelDeviceName('ipv4', site.network.config.vxlan.vni);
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

function formatAddresses(members: readonly EvaluatedMember[]): string {
  return truncatedList([...new Set(members.map(({ address }) => address))]);
}
