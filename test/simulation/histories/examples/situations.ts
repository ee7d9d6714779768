/** The shortest history of each situation in `../situations.ts`. */
import type { History } from '../history.ts';
import { history, nodeJoins, rejectRequests, watch } from './shorthand.ts';

const monitored = { members: 'monitored', poolSelection: 'default-pool' } as const;
const reachedThroughBgp = { ...monitored, widerRoute: 'unlisted-bgp', start: 'empty' } as const;
const otherCluster = { type: 'store-serves-other-cluster' } as const;
const podsRestart = { type: 'pods-restart', seconds: 30 } as const;

export const SITUATION_EXAMPLES: Readonly<Record<string, History>> = {
  'another cluster that shares one pod IP takes no route while the pods restart': history(
    { ...monitored, otherCluster: { sharedPodIps: 'one', podPort: 8080 } },
    [1, watch],
    [3, otherCluster],
    [3, podsRestart],
  ),
  'another cluster that has its own pool takes no route while the pods restart': history(
    { ...monitored, otherCluster: { hasPool: true } },
    [1, watch],
    [3, otherCluster],
    [3, podsRestart],
  ),
  'a node gets its route although a leftover Node has the same address': history(
    monitored,
    [1, watch],
    [3, { type: 'node-rejoins', node: 0, keeps: 'address', seconds: 45 }],
  ),
  'a route moves to the Ready Node although a leftover Node has the same subnet': history(
    monitored,
    [1, watch],
    [3, { type: 'node-rejoins', node: 0, keeps: 'subnets', seconds: 45 }],
  ),
  'watch does not override BGP after it reloads the site file while the pools are unreadable':
    history(
      reachedThroughBgp,
      [1, watch],
      [25, rejectRequests('pools')],
      [1, { type: 'site-file-changes' }],
    ),
  'watch does not override BGP if its first list of the pools takes 10 s': history(
    reachedThroughBgp,
    [1, { type: 'pool-list-is-slow', unit: 0, latencyMs: 10_000, seconds: 30 }],
    [0, watch],
  ),
  'a new node gets its route although a login that used to work was refused once': history(
    monitored,
    [1, watch],
    [3, { type: 'logins-are-refused', unit: 0, seconds: 8 }],
    [1, nodeJoins],
  ),
  'a new node gets its route soon after the REST service has restarted': history(
    monitored,
    [1, watch],
    [50, { type: 'rest-service-restarts', unit: 0, seconds: 20 }],
    [1, nodeJoins],
  ),
  'a unit that was slow returns to the write order although routes are withheld': history(
    { ...reachedThroughBgp, units: 'pair', pooledPods: 'one' },
    [1, { type: 'pool-list-is-slow', unit: 0, latencyMs: 20_000, seconds: 30 }],
    [0, watch],
    [40, { type: 'pool-list-is-slow', unit: 1, latencyMs: 2_000, seconds: 30 }],
    [10, nodeJoins],
  ),
  'a slow active unit is updated separately, and may then precede the standby unit': history(
    { members: 'monitored', units: 'pair', widerRoute: 'working', start: 'empty' },
    [1, { type: 'pool-list-is-slow', unit: 1, latencyMs: 10_000, seconds: 90 }],
    [0, watch],
    [1, { type: 'pair-fails-over' }],
    [1, { type: 'node-rejoins', node: 1, keeps: 'subnets', seconds: 45 }],
    [12, nodeJoins],
  ),
};
