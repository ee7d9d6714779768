// The one rule that turns a destination's configuration and evidence into its state. Evidence outweighs the configuration in both
// directions.

import type { Evidence } from './evidence.ts';

/** `verified`: a monitor, a ping or client traffic has passed. `routed`: the configuration is correct, but untested. */
export type PathState = 'verified' | 'routed' | 'down' | 'unknown';

const STATE_BY_CAUSE = {
  clients: 'verified',
  monitors: 'verified',
  pings: 'verified',
  untested: 'routed',
  'no-path': 'down',
  'members-down': 'down',
  'no-reply': 'down',
  /** No path to the destination was traced, or CIS has yet to write the ARP entry of a new pod. */
  untraced: 'unknown',
} as const satisfies Record<string, PathState>;

export type PathCause = keyof typeof STATE_BY_CAUSE;

export interface PathStatus {
  readonly state: PathState;
  readonly cause: PathCause;
  readonly evidence: Evidence;
}

/** Whether packets can reach a destination. `open` includes a path that only the evidence shows. */
export type Passage = 'open' | 'blocked' | 'untraced';

/** @param doesAnyPodRespond if no pod responds anywhere, a network policy is no longer the likely reason for unanswered pings */
export function decidePathStatus(
  passage: Passage,
  evidence: Evidence,
  doesAnyPodRespond: boolean,
): PathStatus {
  const cause = findCause(passage, evidence, doesAnyPodRespond);
  return { state: STATE_BY_CAUSE[cause], cause, evidence };
}

function findCause(
  passage: Passage,
  { proof, monitor, unansweredPing }: Evidence,
  doesAnyPodRespond: boolean,
): PathCause {
  if (passage === 'blocked') return 'no-path';
  if (monitor === 'down') return 'members-down';
  if (unansweredPing === 'lost' || (unansweredPing === 'silent' && !doesAnyPodRespond))
    return 'no-reply';
  return proof ?? (passage === 'open' ? 'untested' : 'untraced');
}
