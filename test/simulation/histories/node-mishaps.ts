/** The mishaps in which many routes are wrong at once: either the nodes have really changed, or the leases are another cluster's. */
import * as fc from 'fast-check';
import type { SiteOptions } from './history.ts';
import { AT_ONCE, LATER, type Mishap, SOON } from './mishaps.ts';
import {
  anyChangeOfNodes,
  anyDelay,
  anyNode,
  anyOtherCluster,
  anyWatch,
  oneOf,
  type RandomEvent,
} from './random-events.ts';

/** By this time, `watch` has read everything. */
export const ONCE_CONNECTED = { seconds: 3 };

/** Generates the options of a site that works at first. */
export function workingSite(
  options: { [Name in keyof SiteOptions]?: fc.Arbitrary<SiteOptions[Name]> },
) {
  const defaults = {
    start: oneOf('applied'),
    members: oneOf('monitored', 'monitored', 'monitored', 'unmonitored'),
    widerRoute: oneOf('none', 'default'),
  };
  return fc.record({ ...defaults, ...options }) as fc.Arbitrary<Partial<SiteOptions>>;
}

const withTunnel = {
  leases: oneOf('kubernetes', 'etcd'),
  mode: oneOf('vxlan'),
  isDualStack: fc.constant(false),
};
const anyWatchStop: RandomEvent = fc.record({ type: oneOf('watch-is-evicted', 'watch-is-killed') });
const anyLastingOtherCluster: RandomEvent = fc.record({
  type: oneOf('store-serves-other-cluster'),
});
const redirectRoute = (unit: number, subnet: number) =>
  ({ type: 'route-is-edited', unit, subnet, edit: 'redirected' }) as const;

export const NODE_MISHAPS: Readonly<Record<string, Mishap>> = {
  'many nodes change': {
    site: workingSite({ nodeCount: oneOf(3, 3, 2, 5) }),
    steps: [
      [SOON, anyWatch],
      [ONCE_CONNECTED, anyChangeOfNodes],
      [anyDelay, { type: 'node-joins' }],
    ],
  },
  'many nodes change while watch is down': {
    site: workingSite({ nodeCount: oneOf(1, 2, 3) }),
    steps: [
      [SOON, anyWatch],
      [ONCE_CONNECTED, anyWatchStop],
      [AT_ONCE, anyChangeOfNodes],
      [anyDelay, anyWatch],
    ],
  },
  'a new node reuses the subnet of one of many that have left': {
    site: workingSite({ ...withTunnel, nodeCount: oneOf(5, 3) }),
    steps: [
      [SOON, anyWatch],
      [ONCE_CONNECTED, { type: 'nodes-change', change: 'removed', count: 3, secondsApart: 0 }],
      [anyDelay, fc.oneof(anyWatch, anyWatchStop)],
      [LATER, fc.record({ type: oneOf('node-is-replaced'), node: fc.nat(2) })],
    ],
  },
  'the standby unit misses several changes': {
    site: workingSite({ units: oneOf('pair'), nodeCount: oneOf(3, 2) }),
    steps: [
      [SOON, anyWatch],
      [ONCE_CONNECTED, { type: 'unit-is-away', unit: 1, seconds: 70 }],
      [SOON, { type: 'node-is-replaced', node: 0 }],
      [LATER, { type: 'node-is-replaced', node: 1 }],
      [LATER, fc.oneof(anyWatch, anyWatchStop)],
      [LATER, anyWatch],
      [
        anyDelay,
        fc.record({ type: oneOf('node-is-replaced', 'node-changes-address'), node: anyNode }),
      ],
    ],
  },
  'the standby unit has more wrong routes than the active unit': {
    site: workingSite({
      units: oneOf('pair'),
      nodeCount: oneOf(3, 2),
      members: oneOf('unmonitored', 'unmonitored', 'monitored'),
      isDualStack: fc.constant(false),
    }),
    steps: [
      [SOON, redirectRoute(1, 0)],
      [AT_ONCE, redirectRoute(1, 1)],
      [AT_ONCE, redirectRoute(0, 0)],
      [anyDelay, anyWatch],
    ],
  },
  'only the standby unit still reaches the members of a node that is replaced': {
    site: workingSite({ units: oneOf('pair'), members: oneOf('monitored') }),
    steps: [
      [SOON, redirectRoute(0, 0)],
      [LATER, { type: 'node-is-replaced', node: 0 }],
      [SOON, anyWatch],
    ],
  },
  'two nodes swap addresses in a power cut': {
    site: workingSite({ nodeCount: oneOf(3, 2) }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, fc.record({ type: oneOf('power-cut-swaps-addresses'), seconds: oneOf(30, 8) })],
    ],
  },
  'a node joins under a summary route while watch is down': {
    site: workingSite({ widerRoute: oneOf('summary'), members: oneOf('unmonitored') }),
    steps: [
      [SOON, anyWatch],
      [ONCE_CONNECTED, anyWatchStop],
      [SOON, { type: 'node-joins' }],
      [anyDelay, anyWatch],
    ],
  },
  'another cluster meets members without monitors': {
    site: workingSite({ members: oneOf('unmonitored'), nodeCount: oneOf(3, 4) }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyOtherCluster],
      [anyDelay, { type: 'apply', approval: '--yes' }],
    ],
  },
  'another cluster meets a single route': {
    site: workingSite({
      leases: oneOf('kubernetes', 'calico'),
      mode: oneOf('static-routes'),
      members: oneOf('unmonitored'),
      nodeCount: oneOf(1),
    }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyLastingOtherCluster],
    ],
  },
  'another cluster meets a single FDB record': {
    site: workingSite({ ...withTunnel, members: oneOf('unmonitored'), nodeCount: oneOf(1) }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyLastingOtherCluster],
    ],
  },
  'another cluster meets a single member that restarts': {
    site: workingSite({ members: oneOf('monitored'), pooledPods: oneOf('one') }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyOtherCluster],
      [anyDelay, { type: 'pods-restart', seconds: 90 }],
      [LATER, { type: 'apply', approval: '--yes' }],
    ],
  },
};
