/** Builds the advice for pool members that are down although no other check has found a cause. */

import { toPlainAddress } from '../../model/bigip/addresses.ts';
import type { DownReason } from '../../model/state.ts';
import { formatMemberKey } from '../../traffic/member-state.ts';
import type { Member } from '../../traffic/pools.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContext } from '../check-context.ts';
import { adviseOnSilence, type Silence } from '../silence-causes.ts';
import { suggestCisTroubleshooting, WRONG_PORT_ADVICE } from './pool-members.ts';

const NODE_MEMBER_ADVICE =
  "For members with node addresses, check that the Service has ready pods, that the members use its current node port or host port, and that the nodes' firewall allows the BIG-IP.";

/** Returns one paragraph for each likely reason why the members are down. */
export function suggestFixForDownMembers(
  members: readonly Member[],
  traffic: Traffic,
  context: CheckContext,
): string {
  const reasons = findDownReasons(members, traffic);
  const nodeMonitorReason = reasons.find(({ cause }) => cause === 'node-monitor');
  if (nodeMonitorReason) {
    return `The monitor of the LTM node, and not the pool's own monitor, marks ${toPlainAddress(nodeMonitorReason.address)} as down: "${nodeMonitorReason.text}". A node monitor usually pings the address, which hosts and network policies may drop. Allow the pings, or remove the node monitor. To see the default one, run:\n  tmsh list ltm default-node-monitor`;
  }

  const podMembers = members.filter(({ kind }) => kind === 'pod');
  const selectMembers = (...states: readonly Member['endpoint'][]) =>
    podMembers.filter(({ endpoint }) => states.includes(endpoint));
  const stale = selectMembers('stale');
  const notReady = selectMembers('not-ready');
  const wrongPort = selectMembers('wrong-port');
  const unexplained = selectMembers('ready', 'unknown');

  const paragraphs = reasons
    .slice(0, 1)
    .map(({ text }) => `The BIG-IP gives this reason: "${text}"`);
  if (stale.length > 0) {
    paragraphs.push(`These pool members are not pods of any Service: ${formatAddresses(stale)}.`);
  }
  if (notReady.length > 0) {
    paragraphs.push(`The pods of these members are not ready: ${formatAddresses(notReady)}.`);
  }
  // If every pod is unready, this advice is requested only when the Service has other, ready pods. CIS should have added those.
  if (stale.length > 0 || notReady.length === members.length) {
    paragraphs.push(suggestCisTroubleshooting(context.cisCalls));
  }
  if (wrongPort.length > 0) {
    paragraphs.push(
      `These pool members use a port that no Service targets: ${formatAddresses(wrongPort)}. ${WRONG_PORT_ADVICE}`,
    );
  }
  if (unexplained.length > 0)
    paragraphs.push(
      adviseOnSilence(describeSilence(unexplained, traffic), context.report.formatCommand),
    );
  if (podMembers.length < members.length) paragraphs.push(NODE_MEMBER_ADVICE);
  return paragraphs.join('\n');
}

function findDownReasons(members: readonly Member[], { options }: Traffic): readonly DownReason[] {
  const keys = new Set(members.map(formatMemberKey));
  return options.pings?.downReasons?.filter((reason) => keys.has(formatMemberKey(reason))) ?? [];
}

function describeSilence(members: readonly Member[], traffic: Traffic): Silence {
  const poolPaths = new Set(members.map(({ pool }) => pool));
  const pools = traffic.clusterPools.filter(({ path }) => poolPaths.has(path));
  const [example] = members;
  return {
    traffic,
    doNeighboursRespond: members.every(({ node }) => node !== null && traffic.hasPodUpOn(node)),
    areMonitorsDown: true,
    services: [...new Set(pools.flatMap(({ service }) => service?.name ?? []))],
    exampleIP: example && toPlainAddress(example.address),
  };
}

function formatAddresses(members: readonly Member[]): string {
  return truncatedList([...new Set(members.map(({ address }) => address))]);
}
