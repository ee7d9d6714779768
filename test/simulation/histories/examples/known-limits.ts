/** Histories that still violate an invariant. The section "Limits" of docs/reference/safety.md describes each of them. */
import type { Violation } from '../../oracle/violation.ts';
import type { History } from '../history.ts';
import {
  apply,
  editRoute,
  history,
  nodeJoins,
  pruningWatch,
  rejectRequests,
  watch,
} from './shorthand.ts';

interface KnownLimit {
  readonly history: History;
  /** Its message is the start of the oracle's message. */
  readonly violation: Violation;
}

const otherCluster = { type: 'store-serves-other-cluster' } as const;
const podsRestart = { type: 'pods-restart', seconds: 90 } as const;
const nodeRejoins = {
  type: 'node-rejoins',
  node: 0,
  keeps: 'address-and-subnets',
  seconds: 10,
} as const;

export const KNOWN_LIMITS: Readonly<Record<string, KnownLimit>> = {
  'after an old snapshot was restored, watch prunes the routes of newer nodes that have no pool members':
    {
      history: history(
        { members: 'monitored', pooledPods: 'one' },
        [1, { type: 'nodes-change', change: 'rebuilt', count: 2, secondsApart: 5 }],
        [3, pruningWatch],
        [25, { type: 'store-serves-snapshot', changesAgo: 5, beginsWithOutage: true, seconds: 30 }],
      ),
      violation: {
        invariant: 'reachability',
        message: 'watch cut off 10.244.13.10 on bigip-1, although the leases were plainly wrong',
      },
    },
  'without permission to read the ID, a wrong cluster makes watch prune the routes that have no pool members':
    {
      history: history(
        {
          members: 'unmonitored',
          pooledPods: 'one',
          nodeCount: 4,
          widerRoute: 'default',
          denied: 'services',
          poolSelection: 'default-pool',
          hasClusterId: true,
          foreignServer: {
            kind: 'virtual-machine',
            subnetIndex: 0,
            isMonitored: false,
            isRetired: false,
          },
          otherCluster: { nodeCount: 1, unknownSubnetCount: 2 },
        },
        [1, pruningWatch],
        [1, { ...otherCluster, sharedNode: 0 }],
      ),
      violation: {
        invariant: 'reachability',
        message: 'watch cut off 10.244.11.10 on bigip-1, although the leases were plainly wrong',
      },
    },
  'with an outdated clusterId, watch does not repair the tunnel after most nodes have changed': {
    history: history(
      { mode: 'vxlan', members: 'monitored', nodeCount: 4, hasClusterId: true },
      [1, { type: 'nodes-change', change: 'rebuilt', count: 2, secondsApart: 0 }],
      [1, watch],
      [1, { type: 'store-gets-new-id' }],
      [1, { type: 'nodes-change', change: 'replaced', count: 2, secondsApart: 0 }],
    ),
    violation: {
      invariant: 'healing',
      message: 'bigip-1 does not reach the pool member 10.244.12.10',
    },
  },
  'apply --yes overrides an unlisted BGP path while the BIG-IP rejects the request for its pools': {
    history: history(
      { members: 'monitored', widerRoute: 'unlisted-bgp', start: 'empty' },
      [25, rejectRequests('pools')],
      [1, apply],
    ),
    violation: {
      invariant: 'reachability',
      message:
        'apply cut off 10.244.10.10 on bigip-1, although its member was up behind a wider route.',
    },
  },
  'watch is not ready while a leftover Node and its stopped successor have the same address': {
    history: history(
      { members: 'monitored', nodeCount: 4 },
      [3, nodeRejoins],
      [12, pruningWatch],
      [12, { type: 'node-crashes', node: 4 }],
    ),
    violation: {
      invariant: 'convergence',
      message: 'watch is not ready, although all pods are reachable',
    },
  },
  'without EndpointSlices, watch does not repair the route to the unmonitored pods of a rejoined machine':
    {
      history: history(
        {
          members: 'unmonitored',
          nodeCount: 6,
          denied: 'services-and-slices',
          otherCluster: { nodeCount: 3 },
        },
        [1, watch],
        [0, { ...otherCluster, sharedNode: 2, seconds: 30 }],
        [1, nodeRejoins],
      ),
      violation: {
        invariant: 'healing',
        message: 'bigip-1 does not reach the pool member 10.244.10.10',
      },
    },
  'without clusterId, a second wrong cluster takes the routes while the pods restart': {
    history: history(
      { leases: 'calico', members: 'monitored', nodeCount: 2, poolSelection: 'policy' },
      [1, watch],
      [12, { ...otherCluster, sharedNode: 0, seconds: 90 }],
      [3, podsRestart],
      [{ requests: 24 }, { ...otherCluster, seconds: 30 }],
    ),
    violation: {
      invariant: 'reachability',
      message: 'watch cut off 10.244.10.10 on bigip-1, although the leases were plainly wrong',
    },
  },
  'without clusterId, a wrong cluster that already has a route takes the others while the pods restart':
    {
      history: history(
        { members: 'monitored', nodeCount: 2, otherCluster: { hasPool: true, podPort: 8080 } },
        [1, { ...otherCluster, sharedNode: 0 }],
        [3, { type: 'nodes-change', change: 'rebuilt', count: 2, secondsApart: 5 }],
        [1, pruningWatch],
        [3, nodeJoins],
        [3, { type: 'pool-list-is-slow', unit: 0, latencyMs: 10_000, seconds: 90 }],
        [25, { ...otherCluster, sharedNode: 0, seconds: 8 }],
        [70, { ...otherCluster, sharedNode: 2, seconds: 30 }],
        [12, podsRestart],
      ),
      violation: {
        invariant: 'reachability',
        message: 'watch cut off 10.244.13.10 on bigip-1, although the leases were plainly wrong',
      },
    },
  'a change that is withheld on the standby unit keeps the active unit from recovering after a wrong cluster':
    {
      history: history(
        { mode: 'vxlan', units: 'pair', nodeCount: 2, members: 'unmonitored' },
        [12, editRoute(0, 'made-manual', 1)],
        [1, editRoute(0, 'redirected', 1)],
        [0, editRoute(1, 'redirected', 1)],
        [0, editRoute(0, 'redirected')],
        [1, { ...otherCluster, sharedNode: 1, seconds: 90 }],
        [70, watch],
      ),
      violation: {
        invariant: 'healing',
        message: 'bigip-1 does not reach the pool member 10.244.10.10',
      },
    },
  'watch recreates a rolled-back route, although an unmonitored virtual machine has become reachable without it':
    {
      history: history(
        {
          nodeCount: 2,
          members: 'monitored',
          pooledPods: 'all',
          poolFollowsPods: false,
          widerRoute: 'default',
          foreignServer: {
            kind: 'virtual-machine',
            subnetIndex: 1,
            isMonitored: false,
            isRetired: false,
          },
        },
        [1, watch],
        [{ writes: 1 }, { type: 'restore', run: 'latest', approval: '--confirm' }],
        [{ writes: 2 }, { type: 'nodes-change', change: 'replaced', count: 2, secondsApart: 0 }],
      ),
      violation: {
        invariant: 'reachability',
        message: 'watch cut off 10.244.11.77 on bigip-1, although a virtual server used it',
      },
    },
};
