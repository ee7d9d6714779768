/**
 * Describes how running flanneld processes react to an etcd key under `subnets/` whose name or value they cannot parse. The
 * behaviour was observed with v0.12.0 on etcd's v2 store, and with v0.20.0 to v0.28.9 on the v3 store. From v0.28.10 on, flanneld
 * logs such a key and skips it.
 */

import type { StoreApi } from './snapshot.ts';

/**
 * The nodes on which flanneld must restart after an invalid lease is removed or overwritten. `old-nodes` are those whose flanneld
 * was already running when the invalid lease was written.
 */
export type FlanneldRestartScope = 'every-node' | 'old-nodes';

/** Phrases that complete the advice "restart flanneld ...". */
export const RESTART_SCOPE_TEXT: Readonly<Record<FlanneldRestartScope, string>> = {
  'every-node': 'on every node',
  'old-nodes': 'on every node where it was already running when the invalid lease was written',
};

export const RELEASES_THAT_DROP_ROUTES = 'flannel v0.21.3 to v0.28.9';

const IGNORES_NEW_LEASES =
  'flannel v0.17 and earlier ignores new leases until flanneld is restarted';
const DROPS_ALL_ROUTES = `${RELEASES_THAT_DROP_ROUTES} deletes all its routes on every node until flanneld is restarted`;

/** Describes the effect of an invalid lease on the flannel releases that use the given etcd store. The text has no final full stop. */
export function describeInvalidLeaseImpact(api: StoreApi): string {
  if (api === 'v2') return IGNORES_NEW_LEASES;
  return api === 'v3' ? DROPS_ALL_ROUTES : `${DROPS_ALL_ROUTES}. ${IGNORES_NEW_LEASES}`;
}

/**
 * Returns where flanneld must be restarted after a lease with an invalid value is deleted. For etcd's v2 store that is
 * every node: deleting a lease there first rewrites its value with a TTL, so every flanneld sees the invalid value.
 */
export function getRestartScopeForInvalidValue(api: StoreApi): FlanneldRestartScope {
  return api === 'v3' ? 'old-nodes' : 'every-node';
}

/**
 * Describes how removing a lease key that flannel cannot parse disrupts running nodes. Returns null if removal is
 * safe.
 */
export function describeKeyRemovalRisk(name: string, api: StoreApi): string | null {
  if (api !== 'v3') return null;
  return `Deleting the key ${name} can interrupt pod traffic. ${DROPS_ALL_ROUTES}.`;
}
