import type { History, KeptOnRejoin } from '../history.ts';
import { apply, editRoute, history, nodeLeaves, watch } from './shorthand.ts';

const rejoin = (keeps: KeptOnRejoin, seconds = 45) =>
  ({ type: 'node-rejoins', node: 0, keeps, seconds }) as const;

const withRetiredPool = {
  members: 'unmonitored',
  poolSelection: 'default-pool',
  foreignServer: { kind: 'virtual-machine', subnetIndex: 1, isMonitored: false, isRetired: true },
} as const;

/** The named histories in which a Node or a pool is left over. */
export const LEFTOVER_EXAMPLES: Readonly<Record<string, History>> = {
  'a rejoined machine gets its route once its old Node has become NotReady': history(
    { members: 'monitored' },
    [1, watch],
    [3, rejoin('address', 10)],
  ),
  'unmonitored pods on a rejoined machine get the route of its leftover Node': history(
    { members: 'unmonitored', units: 'pair' },
    [1, watch],
    [3, rejoin('subnets')],
  ),
  'the tunnel follows a rejoined machine that kept its address and subnet': history(
    { members: 'monitored', mode: 'vxlan' },
    [1, watch],
    [3, rejoin('address-and-subnets')],
  ),
  'a snapshot in which the leftover Node is Ready does not take the route back': history(
    { members: 'monitored' },
    [1, watch],
    [3, rejoin('subnets')],
    [90, { type: 'store-serves-snapshot', changesAgo: 3 }],
    [25, apply],
  ),
  'the route may stay on a leftover Node while its successor is stopped too': history(
    { members: 'unmonitored', nodeCount: 4 },
    [3, rejoin('subnets', 10)],
    [70, { type: 'node-crashes', node: 4 }],
    [70, watch],
  ),

  'a retired pool with a dead IP does not keep watch from following replaced nodes': history(
    withRetiredPool,
    [1, { type: 'nodes-change', change: 'replaced', count: 2, secondsApart: 0 }],
    [1, watch],
  ),
  'another cluster that shares a node takes no route from a BIG-IP with a retired pool': history(
    withRetiredPool,
    [1, { type: 'store-serves-other-cluster', sharedNode: 0 }],
    [1, watch],
    [70, apply],
  ),

  'a restored Node does not take the next hop that its stale route shares with another node':
    history(
      { mode: 'vxlan' },
      [1, editRoute(0, 'redirected')],
      [0, editRoute(1, 'redirected')],
      [1, nodeLeaves(0)],
      [1, watch],
      [12, { type: 'store-serves-snapshot', changesAgo: 1, seconds: 30 }],
    ),
};
