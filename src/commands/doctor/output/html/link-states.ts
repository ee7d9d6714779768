/** The labels and symbols for the paths between BIG-IPs and nodes in the HTML diagram. They make each state recognizable without colour. */

import { truncatedList } from '../../../../util/wording.ts';
import type { LinkEvidence, LinkState, TopologyBigip } from '../../pure/report/topology.ts';

export const STATES_WORST_FIRST: readonly LinkState[] = [
  'down',
  'not-ready',
  'idle',
  'unknown',
  'routed',
  'verified',
];

export const STATE_SYMBOLS: Readonly<Record<TopologyBigip['state'], string>> = {
  verified: '✓',
  down: '✗',
  degraded: '!',
  routed: '→',
  'not-ready': '–',
  idle: '–',
  unknown: '?',
};

/** A node whose path is down may be Ready and serve other clients, so the node itself is never called down. */
export const STATE_LABELS: Readonly<Record<LinkState, string>> = {
  verified: 'verified',
  down: 'unreachable',
  routed: 'routed',
  'not-ready': 'NotReady',
  idle: 'no Ready Node',
  unknown: 'unknown',
};

export const STATE_LEGEND: Readonly<Record<LinkState, string>> = {
  verified: 'Verified by monitor, ping or client traffic',
  down: 'Unreachable',
  routed: 'Routed, not verified',
  'not-ready': 'NotReady, needs no path',
  idle: 'No Ready Node, needs no path',
  unknown: 'Unknown',
};

export const EVIDENCE_LABELS: Readonly<Record<LinkEvidence, string>> = {
  clients: 'Client traffic flows',
  monitors: 'A pool member is up',
  'monitors-without-path': 'A pool member is up, but the path to pods is broken',
  pings: 'Pings get replies',
  'node-port-up': 'A node port is up',
  'members-down': 'Pool members are down',
  'no-reply': 'Pods do not reply to pings',
  'no-path': 'The path to pods is missing',
  'no-path-to-node': 'The route to the node is missing',
  obstructed: 'The path to pool members is broken',
  'node-silent': 'Nothing responds on the node',
  'no-return-path': 'The return path is missing',
  'host-failure': 'A check on this node failed',
  maintenance: 'Has no ready pool member',
  'idle-lease': 'Has no pool member',
  untested: 'No health monitor has verified the path',
  'node-port-down': 'Node ports are down, which is normal with externalTrafficPolicy: Local',
  'node-port-silent': 'No node port answers on this node',
  'node-port-untested': 'No monitor result for a node port',
  untraced: 'The path was not checked',
};

export function formatUnreachableFrom(bigipNames: readonly string[]): string {
  const names = bigipNames.length === 2 ? bigipNames.join(' and ') : truncatedList(bigipNames);
  return `unreachable from ${names}`;
}

/** Counts nodes or links by state, such as `1 unreachable, 4 verified`. */
export function formatStateCounts(items: readonly { readonly state: LinkState }[]): string {
  return STATES_WORST_FIRST.flatMap((state) => {
    const count = items.filter((item) => item.state === state).length;
    return count > 0 ? [`${count} ${STATE_LABELS[state]}`] : [];
  }).join(', ');
}
