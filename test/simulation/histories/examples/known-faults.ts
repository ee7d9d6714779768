/**
 * Short histories in which flannel-bigip still violates an invariant. Each title states what must happen. The test expects exactly
 * the recorded violation, so it fails once the fault is fixed. Then move the history to the other examples.
 */
import type { Violation } from '../../oracle/violation.ts';
import type { History } from '../history.ts';
import { history, nodeJoins, rejectRequests, watch } from './shorthand.ts';

interface KnownFault {
  readonly history: History;
  readonly violation: Violation;
}

const monitored = { members: 'monitored', poolSelection: 'default-pool' } as const;
const reachedThroughBgp = { ...monitored, widerRoute: 'unlisted-bgp', start: 'empty' } as const;
const otherCluster = { type: 'store-serves-other-cluster' } as const;
const podsRestart = { type: 'pods-restart', seconds: 30 } as const;

export const KNOWN_FAULTS: Readonly<Record<string, KnownFault>> = {
  'another cluster that shares one pod IP takes no route while the pods restart': {
    history: history(
      { ...monitored, otherCluster: { sharedPodIps: 'one', podPort: 8080 } },
      [1, watch],
      [3, otherCluster],
      [3, podsRestart],
    ),
    violation: {
      invariant: 'reachability',
      message:
        'watch cut off 10.244.10.10 on bigip-1, although the leases were plainly wrong, and a pool member depended on the routes.',
    },
  },
  'another cluster that has its own pool takes no route while the pods restart': {
    history: history(
      { ...monitored, otherCluster: { hasPool: true } },
      [1, watch],
      [3, otherCluster],
      [3, podsRestart],
    ),
    violation: {
      invariant: 'reachability',
      message:
        'watch cut off 10.244.10.10 on bigip-1, although the leases were plainly wrong, and a pool member depended on the routes.',
    },
  },
  'a node gets its route although a leftover Node has the same address': {
    history: history(
      monitored,
      [1, watch],
      [3, { type: 'node-rejoins', node: 0, keeps: 'address', seconds: 45 }],
    ),
    violation: {
      invariant: 'healing',
      message: 'bigip-1 does not reach the pool member 10.244.13.10, 46 s after the last event.',
    },
  },
  'a route moves to the Ready Node although a leftover Node has the same subnet': {
    history: history(
      monitored,
      [1, watch],
      [3, { type: 'node-rejoins', node: 0, keeps: 'subnets', seconds: 45 }],
    ),
    violation: {
      invariant: 'healing',
      message: 'bigip-1 does not reach the pool member 10.244.10.10, 46 s after the last event.',
    },
  },
  'watch does not override BGP after it reloads the site file while the pools are unreadable': {
    history: history(
      reachedThroughBgp,
      [1, watch],
      [25, rejectRequests('pools')],
      [1, { type: 'site-file-changes' }],
    ),
    violation: {
      invariant: 'reachability',
      message:
        'watch cut off 10.244.10.10 on bigip-1, although its member was up behind a wider route.',
    },
  },
  'watch does not override BGP if its first list of the pools takes 10 s': {
    history: history(
      reachedThroughBgp,
      [1, { type: 'pool-list-is-slow', unit: 0, latencyMs: 10_000, seconds: 30 }],
      [0, watch],
    ),
    violation: {
      invariant: 'reachability',
      message:
        'watch cut off 10.244.10.10 on bigip-1, although its member was up behind a wider route.',
    },
  },
  'a new node gets its route although a login that used to work was refused once': {
    history: history(
      monitored,
      [1, watch],
      [3, { type: 'logins-are-refused', unit: 0, seconds: 8 }],
      [1, nodeJoins],
    ),
    violation: {
      invariant: 'healing',
      message: 'bigip-1 does not reach the pool member 10.244.13.10, 70 s after the last event.',
    },
  },
  'a new node gets its route soon after the REST service has restarted': {
    history: history(
      monitored,
      [1, watch],
      [50, { type: 'rest-service-restarts', unit: 0, seconds: 20 }],
      [1, nodeJoins],
    ),
    violation: {
      invariant: 'healing',
      message: 'bigip-1 does not reach the pool member 10.244.13.10, 46 s after the last event.',
    },
  },
};
