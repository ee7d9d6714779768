/** Each guard against a wrong cluster, and the opposite case in which the same guard must not prevent a repair. */
import type { History } from '../history.ts';
import { apply, history, nodeChangesAddress, nodeJoins, pruningWatch, watch } from './shorthand.ts';

const monitored = { members: 'monitored', poolSelection: 'default-pool' } as const;
const withId = { ...monitored, hasClusterId: true } as const;
const twinsWithId = { ...withId, otherCluster: { sharedPodIps: 'all' } } as const;
const withOtherPool = { ...monitored, otherCluster: { hasPool: true } } as const;

const otherCluster = { type: 'store-serves-other-cluster' } as const;
const podsRestart = { type: 'pods-restart', seconds: 90 } as const;
const newId = { type: 'store-gets-new-id' } as const;
const replaceNodes = (count: number) =>
  ({ type: 'nodes-change', change: 'replaced', count, secondsApart: 0 }) as const;

export const WRONG_CLUSTER_EXAMPLES: Readonly<Record<string, History>> = {
  'another cluster with the same pod IPs on another port takes no route': history(
    { ...monitored, otherCluster: { sharedPodIps: 'all', podPort: 8080 } },
    [1, watch],
    [3, otherCluster],
    [3, podsRestart],
    [25, apply],
  ),
  'another cluster with its own pool takes no route, although it shares a node address': history(
    withOtherPool,
    [1, watch],
    [3, { ...otherCluster, sharedNode: 0 }],
    [3, podsRestart],
    [25, apply],
  ),
  'IPv6 routes without members do not confirm another cluster for IPv4': history(
    {
      ...monitored,
      isDualStack: true,
      pooledPods: 'ipv4',
      otherCluster: { sharedPodIps: 'all', podPort: 8080 },
    },
    [1, watch],
    [3, { ...otherCluster, sharedNode: 0 }],
    [3, podsRestart],
  ),
  'two restarts of the pods do not add up to a forgotten pool': history(
    withOtherPool,
    [1, watch],
    [3, otherCluster],
    [3, { ...podsRestart, seconds: 240 }],
    [270, { ...podsRestart, seconds: 240 }],
  ),
  'a forgotten pool delays the repair of a rebuilt cluster only for a while': history(
    withOtherPool,
    [1, replaceNodes(3)],
    [20, watch],
    [400, nodeJoins],
  ),
  'a pool that has long been down does not delay the repair of a rebuilt cluster': history(
    withOtherPool,
    [1, watch],
    [400, { type: 'store-fails', seconds: 20 }],
    [1, replaceNodes(3)],
  ),
  'a forgotten pool does not delay a repair if one node still serves its pods': history(
    withOtherPool,
    [1, replaceNodes(2)],
    [20, watch],
  ),
  'a twin with another ID takes no route, however long the pods are down': history(
    twinsWithId,
    [1, watch],
    [3, otherCluster],
    [3, { ...podsRestart, seconds: 400 }],
    [25, apply],
  ),
  'a twin with another ID takes no route if watch starts while the pods are down': history(
    twinsWithId,
    [1, otherCluster],
    [1, podsRestart],
    [20, watch],
  ),
  'a twin with another ID takes no route from unmonitored members': history(
    { ...twinsWithId, members: 'unmonitored', units: 'pair' },
    [1, watch],
    [3, otherCluster],
    [25, apply],
  ),
  'a smaller cluster with another ID takes no route in several attempts': history(
    {
      ...withId,
      members: 'unmonitored',
      leases: 'etcd',
      nodeCount: 6,
      otherCluster: { nodeCount: 3 },
    },
    [1, pruningWatch],
    [3, otherCluster],
    [25, apply],
    [25, apply],
    [25, pruningWatch],
  ),
  'an etcd with another ID takes no FDB record while the pods restart': history(
    { ...withId, leases: 'etcd', mode: 'vxlan' },
    [1, watch],
    [3, otherCluster],
    [3, podsRestart],
    [25, apply],
  ),
  "watch does not follow the VTEP MAC of a one-node cluster that shares a node's IP and subnet":
    history(
      {
        ...withId,
        mode: 'vxlan',
        members: 'unmonitored',
        nodeCount: 6,
        otherCluster: { nodeCount: 1 },
      },
      [1, watch],
      [1, { type: 'store-serves-other-cluster', sharedNode: 0 }],
    ),
  'watch follows the nodes after a restore has changed the ID of etcd': history(
    { ...withId, leases: 'etcd' },
    [1, watch],
    [3, newId],
    [10, nodeJoins],
    [3, nodeChangesAddress(0)],
    [30, replaceNodes(4)],
  ),
  'restore --yes brings back no old gateway while the Nodes have another ID': history(
    withId,
    [1, nodeChangesAddress(0)],
    [1, { type: 'apply', approval: '--confirm' }],
    ['exit', podsRestart],
    [25, { ...otherCluster, sharedNode: 1 }],
    [1, { type: 'restore', run: 'latest', approval: '--yes' }],
  ),
  'a cluster with the expected ID is repaired after all nodes were replaced': history(
    withId,
    [1, replaceNodes(3)],
    [20, watch],
  ),
  'a rebuilt cluster is repaired if the site file has no ID': history(
    monitored,
    [1, replaceNodes(3)],
    [1, newId],
    [20, watch],
  ),
  'a rebuilt cluster is repaired if its ID is unreadable': history(
    { ...withId, denied: 'services' },
    [1, replaceNodes(3)],
    [1, newId],
    [20, watch],
  ),
  'watch reports the routes that it withholds from a rebuilt cluster with a new ID': history(
    withId,
    [1, replaceNodes(3)],
    [1, newId],
    [20, watch],
  ),
  'the route of a node that joins later does not confirm a cluster with a new ID': history(
    { ...withId, nodeCount: 5 },
    [1, watch],
    [1, newId],
    [1, replaceNodes(3)],
    [1, nodeJoins],
  ),
  'Ready Nodes with another ID do not swap most routes': history(
    withId,
    [1, watch],
    [3, { type: 'power-cut-swaps-addresses', seconds: 20 }],
    [90, newId],
    [0, { type: 'store-serves-snapshot', changesAgo: 9, seconds: 150 }],
  ),
};
