/** States how the safety gate and `watch` treat each kind of risk. `core/plan/gate/exceptions.ts` lists when `watch` may take one. */

import type { Risk, RiskId } from './risk.ts';

interface RiskTraits {
  /** Why the risk exists: pool members use the current path, the leases may be wrong, a read is missing, or a user must decide. */
  readonly cause: 'live-traffic' | 'wrong-source' | 'unread-state' | 'needs-user';
  /** What `watch` must read to assess the risk, besides the leases and the BIG-IP's configuration. */
  readonly evidence: 'none' | 'pools' | 'pools-and-slices';
  /**
   * What happens while the evidence is unreadable. The planner omits a `retained` risk, so that a failed read leaves no node without a
   * route, but `watch` retains the risk if an earlier read has shown it. For a `replanned` risk, only the new plan counts.
   */
  readonly whileUnreadable: 'replanned' | 'retained';
  /** What `watch` polls to notice the end of the risk. `suspicion` stands for the members or pods on which `Risk.suspicion` rests. */
  readonly poll: 'none' | 'members' | 'members-slowly' | 'pools-and-slices' | 'suspicion';
  /** Whether the risk also withholds a redirection on the HA peer. Every risk withholds a deletion there. */
  readonly holdsPeer: 'never' | 'always' | 'if-suspicion-has-live-member';
  /** True if a withheld change makes `/readyz` fail, unless the risk applies only to deletions. */
  readonly failsReadiness: boolean;
  /** True if the risk comes from creating a route, which can take traffic from a wider route or a routing protocol. */
  readonly comesFromNewRoute: boolean;
}

const NEEDS_USER: RiskTraits = {
  cause: 'needs-user',
  evidence: 'none',
  whileUnreadable: 'replanned',
  poll: 'none',
  holdsPeer: 'never',
  failsReadiness: false,
  comesFromNewRoute: false,
};

const WRONG_SOURCE: RiskTraits = {
  ...NEEDS_USER,
  cause: 'wrong-source',
  evidence: 'pools-and-slices',
  poll: 'suspicion',
  holdsPeer: 'if-suspicion-has-live-member',
  failsReadiness: true,
};

const LIVE_TRAFFIC: RiskTraits = { ...NEEDS_USER, cause: 'live-traffic', evidence: 'pools' };

const OTHER_PATH: RiskTraits = { ...LIVE_TRAFFIC, comesFromNewRoute: true };

export const RISK_TRAITS: Readonly<Record<RiskId, RiskTraits>> = {
  // The pods behind a redirection have probably moved, so their members should go down soon. Another path may work for months.
  'members-redirected': { ...LIVE_TRAFFIC, poll: 'members', holdsPeer: 'always' },
  'route-in-use': { ...LIVE_TRAFFIC, holdsPeer: 'always' },
  // Members that one unit reaches through a wider route or a routing protocol do not show that the peer's own route is right.
  'wider-route-in-use': { ...OTHER_PATH, poll: 'members-slowly' },
  'dynamic-route-overridden': { ...OTHER_PATH, poll: 'members-slowly' },
  'unknown-path-in-use': { ...OTHER_PATH, poll: 'members-slowly', whileUnreadable: 'retained' },
  // Members without a monitor do not show that a path works, and have no state to poll.
  'wider-route-unmonitored': OTHER_PATH,
  'mixed-pool-diverted': OTHER_PATH,
  'unready-node-in-use': {
    ...LIVE_TRAFFIC,
    evidence: 'pools-and-slices',
    poll: 'pools-and-slices',
  },
  'foreign-members-diverted': {
    ...OTHER_PATH,
    evidence: 'pools-and-slices',
    whileUnreadable: 'retained',
    poll: 'pools-and-slices',
    holdsPeer: 'if-suspicion-has-live-member',
  },

  // `watch` takes the first of these risks, and never makes the changes of the other two, so it reads no evidence for them.
  'first-routes-override-protocol': { ...NEEDS_USER, comesFromNewRoute: true },
  'tunnel-settings-in-use': NEEDS_USER,
  'tunnel-mask-diverts-members': NEEDS_USER,

  'other-cluster': WRONG_SOURCE,
  'most-routes-redirected': WRONG_SOURCE,
  'most-fdb-records-deleted': WRONG_SOURCE,
  'cluster-id-differs': { ...NEEDS_USER, cause: 'wrong-source', failsReadiness: true },

  'pools-unknown': { ...NEEDS_USER, cause: 'unread-state', evidence: 'pools' },
  'leases-unknown': { ...NEEDS_USER, cause: 'unread-state' },

  'routes-unknown': NEEDS_USER,
  'peer-unknown': NEEDS_USER,
  'pods-unreachable': NEEDS_USER,
  'most-routes-deleted': NEEDS_USER,
  'former-site-routes-deleted': NEEDS_USER,
  'foreign-routes-adopted': NEEDS_USER,
  'node-subnets-change': NEEDS_USER,
  'tunnel-settings-change': NEEDS_USER,
  'other-prefix': NEEDS_USER,
  'keys-lost': NEEDS_USER,
  'reservation-pruned': NEEDS_USER,
  'foreign-lease-changed': NEEDS_USER,
  'invalid-key-deleted': NEEDS_USER,
  'node-lease-deleted': NEEDS_USER,
  'lease-reclaimed': NEEDS_USER,
  'flanneld-mac-replaced': NEEDS_USER,
  'bigip-node-recreated': NEEDS_USER,
  'bigip-node-readdressed': NEEDS_USER,
  'first-pod-cidr-ipv6': { ...NEEDS_USER, failsReadiness: true },
  'address-unconfirmed': { ...NEEDS_USER, failsReadiness: true },
  'loss-predicted': NEEDS_USER,
  'saved-with-plan': NEEDS_USER,
};

export function listRisksWith<Trait extends keyof RiskTraits>(
  trait: Trait,
  value: RiskTraits[Trait],
): RiskId[] {
  const riskIds = Object.keys(RISK_TRAITS) as RiskId[];
  return riskIds.filter((id) => RISK_TRAITS[id][trait] === value);
}

/** Returns whether a risk exists only because the pools are unread, so that a successful read ends it. */
export function isCausedByUnreadPools({ id }: Risk): boolean {
  return RISK_TRAITS[id].cause === 'unread-state' && RISK_TRAITS[id].evidence === 'pools';
}
