/** The labels and symbols for the paths between BIG-IPs and nodes in the HTML diagram. They make each state recognizable without colour. */

import type { LinkEvidence } from '../../../doctor/topology.ts';
import type { PathState } from '../../../traffic/path-state.ts';

export const STATES_WORST_FIRST: readonly PathState[] = ['down', 'unknown', 'routed', 'verified'];

export const STATE_SYMBOLS: Readonly<Record<PathState, string>> = {
  verified: '✓',
  down: '✗',
  routed: '→',
  unknown: '?',
};

export const STATE_LEGEND: Readonly<Record<PathState, string>> = {
  verified: 'Verified by monitor, ping or client traffic',
  down: 'Down',
  routed: 'Routed, not verified',
  unknown: 'Unknown',
};

export const EVIDENCE_LABELS: Readonly<Record<LinkEvidence, string>> = {
  clients: 'Client traffic flows',
  monitors: 'A pool member is up',
  pings: 'Pings get replies',
  'node-port-up': 'A node port is up',
  'members-down': 'Pool members are down',
  'no-reply': 'Pods do not reply to pings',
  'no-path': 'The path to pods is missing',
  'no-return-path': 'The return path is missing',
  'host-failure': 'A check on this node failed',
  maintenance: 'NotReady, and without a ready pool member',
  untested: 'Not verified, because no pool member is up',
  'node-port-down': 'Node ports are down, which is normal with externalTrafficPolicy: Local',
  'node-port-untested': 'No monitor result for a node port',
  untraced: 'The path was not checked',
};

/** Counts nodes or links by state, such as `1 down, 4 verified`. */
export function formatStateCounts(items: readonly { readonly state: PathState }[]): string {
  return STATES_WORST_FIRST.flatMap((state) => {
    const count = items.filter((item) => item.state === state).length;
    return count > 0 ? [`${count} ${state}`] : [];
  }).join(', ');
}
