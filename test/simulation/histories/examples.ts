/** Short histories in which flannel-bigip once violated an invariant, or would without one of its guards. Each title states what must happen. */
import type { History, RouteEdit, SimulationEvent, SiteOptions, Step, Trigger } from './history.ts';

const PLAIN_SITE: SiteOptions = {
  leases: 'kubernetes',
  mode: 'static-routes',
  units: 'standalone',
  nodeCount: 3,
  members: 'none',
  widerRoute: 'none',
  start: 'applied',
  hasNeighbour: false,
};

/** @param steps pairs of a trigger and an event. A number stands for a delay in seconds. */
function history(
  site: Partial<SiteOptions>,
  ...steps: [Trigger | number, SimulationEvent][]
): History {
  const toStep = ([after, event]: (typeof steps)[number]): Step => ({
    after: typeof after === 'number' ? { seconds: after } : after,
    event,
  });
  return { site: { ...PLAIN_SITE, ...site }, steps: steps.map(toStep) };
}

const watch = { type: 'watch', prunes: false } as const;
const pruningWatch = { type: 'watch', prunes: true } as const;
const apply = { type: 'apply', approval: '--yes' } as const;
const nodeJoins = { type: 'node-joins' } as const;
const nodeLeaves = (node: number) => ({ type: 'node-leaves', node }) as const;
const nodeReturns = (node: number) => ({ type: 'node-returns', node }) as const;
const nodeIsDeleted = (node: number) => ({ type: 'node-is-deleted', node }) as const;
const nodeChangesAddress = (node: number) => ({ type: 'node-changes-address', node }) as const;
const editRoute = (subnet: number, edit: RouteEdit, unit = 0) =>
  ({ type: 'route-is-edited', unit, subnet, edit }) as const;
const slowUnit = { type: 'unit-is-slow', unit: 0, latencyMs: 3000, seconds: 200 } as const;
const rejectRequests = (requests: 'pools' | 'writes', unit = 0) =>
  ({ type: 'requests-fail', unit, requests, failure: 'rejected', count: 50 }) as const;

export const EXAMPLES: Readonly<Record<string, History>> = {
  'watch does not follow a snapshot to a dead node while members are up': history(
    { members: 'monitored' },
    [1, watch],
    [1, { type: 'node-is-replaced', node: 0 }],
    [45, { type: 'store-serves-snapshot', changesAgo: 2 }],
  ),
  'watch does not follow another cluster that matches one stale route': history(
    {},
    [1, nodeLeaves(0)],
    [1, watch],
    [12, { type: 'store-serves-other-cluster', sharedNode: 0 }],
  ),
  'watch writes to the standby unit first when it starts': history(
    { units: 'pair' },
    [1, nodeJoins],
    [1, watch],
  ),
  'watch writes to the standby unit first after the site file has changed': history(
    { units: 'pair' },
    [1, watch],
    [1, { type: 'site-file-changes' }],
    [{ requests: 3 }, nodeJoins],
  ),
  'restore rejects the backup of another site': history({ hasNeighbour: true }, [
    1,
    { type: 'restore', run: 'neighbour', approval: '--yes' },
  ]),
  'restore needs a confirmation while the API server is down': history(
    {},
    [1, nodeJoins],
    [1, apply],
    ['exit', { type: 'store-fails', seconds: 90 }],
    [1, { type: 'restore', run: 'latest', approval: '--yes' }],
  ),
  'apply retains the route of a node that returns during the prompt': history(
    {},
    [1, nodeLeaves(0)],
    [1, { type: 'apply', approval: 'cautious' }],
    ['prompt', nodeReturns(0)],
  ),
  'watch recreates a route that apply has just deleted when its node returns': history(
    {},
    [1, nodeLeaves(0)],
    [1, watch],
    [1, apply],
    ['exit', nodeReturns(0)],
  ),
  'watch saves what its killed predecessor wrote': history(
    {},
    [1, watch],
    [1, nodeJoins],
    [{ writes: 1 }, { type: 'watch-is-killed' }],
  ),
  'restore says that it cannot tell whether a rollback was saved': history(
    {},
    [1, nodeJoins],
    [1, apply],
    ['exit', { type: 'restore', run: 'latest', approval: '--confirm' }],
    [{ writes: 1 }, { type: 'command-is-killed' }],
    [1, { type: 'state-folder-is-lost' }],
    [1, { type: 'command-is-repeated' }],
  ),
  'an adoption stops if a reload has removed its temporary routes': history(
    { start: 'manual' },
    [1, { type: 'apply --adopt', approval: '--yes' }],
    [{ writes: 3 }, { type: 'unit-reloads-config', unit: 0 }],
  ),
  'a started plan writes nothing once a manual route is in its way': history(
    { start: 'empty' },
    [1, { type: 'diff --save', adopts: false }],
    ['exit', { type: 'apply --plan', approval: '--yes' }],
    [{ writes: 1 }, { type: 'command-is-killed' }],
    [1, { type: 'route-is-edited', unit: 0, subnet: 2, edit: 'made-manual-and-wrong' }],
    [1, { type: 'command-is-repeated' }],
  ),
  'a plan writes nothing to another device with the same URL': history(
    { start: 'empty' },
    [1, { type: 'diff --save', adopts: false }],
    ['exit', { type: 'unit-is-replaced', unit: 0 }],
    [1, { type: 'apply --plan', approval: '--yes' }],
  ),
  'watch prunes the other subnets while one still has members up': history(
    { nodeCount: 5, members: 'monitored' },
    [1, pruningWatch],
    [1, { type: 'node-is-deleted', node: 0 }],
    [1, nodeLeaves(1)],
  ),
  'watch reports all withheld subnets, although their timers expire at different times': history(
    { nodeCount: 5, members: 'monitored' },
    [1, pruningWatch],
    [1, { type: 'node-is-deleted', node: 0 }],
    [3, { type: 'node-is-deleted', node: 1 }],
  ),
  'watch does not follow a snapshot to an old MAC address while members are up': history(
    { mode: 'vxlan', members: 'monitored' },
    [1, watch],
    [1, { type: 'node-reboots', node: 0 }],
    [45, { type: 'store-serves-snapshot', changesAgo: 2 }],
  ),
  'watch does not prune a unit whose HA peer is not in the site file': history(
    { units: 'undeclared-peer' },
    [1, pruningWatch],
    [1, nodeLeaves(0)],
  ),
  'watch stays ready while it cannot back up what it would prune': history(
    {},
    [1, { type: 'backup-folder-is-unwritable' }],
    [1, pruningWatch],
    [1, nodeLeaves(0)],
  ),
  'apply --yes does not roll out a snapshot while members are up': history(
    { members: 'monitored' },
    [1, nodeChangesAddress(0)],
    [25, apply],
    [12, { type: 'store-serves-snapshot', changesAgo: 1 }],
    [1, apply],
  ),
  'apply --yes does not delete a route with members that have no monitor': history(
    { members: 'unmonitored' },
    [1, nodeIsDeleted(0)],
    [1, apply],
  ),
  'apply retains a route with members that are up': history(
    { members: 'monitored' },
    [1, nodeIsDeleted(0)],
    [1, apply],
  ),
  'apply --yes does not delete most routes': history(
    {},
    [1, nodeIsDeleted(0)],
    [1, nodeIsDeleted(1)],
    [1, apply],
  ),
  'remove does not cut off pool members': history({ members: 'monitored' }, [
    1,
    { type: 'remove', unit: 0, approval: '--yes' },
  ]),
  'apply asks again if a confirmed plan gains a risk during the prompt': history(
    { nodeCount: 5, members: 'monitored' },
    [1, nodeChangesAddress(0)],
    [1, nodeChangesAddress(1)],
    [1, { type: 'apply', approval: '--confirm' }],
    [1, { type: 'node-crashes', node: 0 }],
    [20, { type: 'store-serves-snapshot', changesAgo: 3 }],
    [1, { type: 'apply', approval: 'bold' }],
    ['prompt', nodeReturns(0)],
  ),
  'restore --yes does not delete routes while the Nodes are those of another cluster': history(
    {},
    [1, { type: 'store-serves-other-cluster' }],
    [1, { type: 'restore', run: 'first', approval: '--yes' }],
  ),
  'restore --yes keeps the routes of members that are up, although their leases are wrong': history(
    { mode: 'vxlan', nodeCount: 2, members: 'monitored' },
    ['exit', { type: 'restore', run: 'latest', approval: '--yes' }],
    [0, { type: 'store-serves-other-cluster', sharedNode: 0 }],
  ),
  'watch does not follow another cluster when the tunnel has a single record': history(
    { nodeCount: 1, mode: 'vxlan' },
    [1, watch],
    [12, { type: 'store-serves-other-cluster' }],
  ),
  'restore --yes does not cut off a node': history({}, [
    1,
    { type: 'restore', run: 'first', approval: '--yes' },
  ]),
  'apply asks again if a confirmed plan changes during the prompt': history(
    { members: 'unmonitored' },
    [1, nodeLeaves(0)],
    [1, { type: 'apply', approval: 'bold' }],
    ['prompt', nodeReturns(0)],
  ),
  'apply does not redirect members that came up during the prompt': history(
    { members: 'monitored' },
    [1, nodeChangesAddress(0)],
    [1, { type: 'apply', approval: '--confirm' }],
    [1, { type: 'node-crashes', node: 0 }],
    [20, { type: 'store-serves-snapshot', changesAgo: 2 }],
    [1, { type: 'apply', approval: 'cautious' }],
    ['prompt', nodeReturns(0)],
  ),
  'apply retains the route of a node that returns during slow deletions': history(
    { nodeCount: 5 },
    [1, nodeLeaves(0)],
    [1, nodeLeaves(1)],
    [1, slowUnit],
    [1, apply],
    [12, nodeReturns(1)],
  ),
  'apply does not delete a route that another user has taken over': history(
    {},
    [1, editRoute(0, 'untagged')],
    [1, nodeLeaves(0)],
    [1, apply],
  ),
  'apply does not delete a route that another user takes over during slow deletions': history(
    { nodeCount: 5 },
    [1, nodeLeaves(0)],
    [1, nodeLeaves(1)],
    [1, { ...slowUnit, latencyMs: 1000 }],
    [1, apply],
    [{ writes: 1 }, editRoute(1, 'untagged')],
  ),
  'watch repairs its own route through the tunnel after it was made a blackhole': history(
    { mode: 'vxlan' },
    [1, editRoute(0, 'blackholed')],
    [1, watch],
  ),
  'apply leaves the active unit alone if a write to the standby unit fails': history(
    { units: 'pair' },
    [1, nodeJoins],
    [1, rejectRequests('writes', 1)],
    [1, apply],
  ),
  'apply saves what a killed run wrote': history(
    {},
    [1, nodeJoins],
    [1, apply],
    [{ writes: 1 }, { type: 'command-is-killed' }],
    [1, apply],
  ),
  'watch waits for the first read of a slow standby unit': history(
    { units: 'pair' },
    [1, nodeJoins],
    [1, { ...slowUnit, unit: 1 }],
    [1, watch],
  ),
  'watch notices that the standby unit has lost a route too': history(
    { units: 'pair' },
    [1, watch],
    [1, nodeLeaves(0)],
    [1, editRoute(0, 'deleted')],
    [70, editRoute(0, 'deleted', 1)],
    [12, nodeReturns(0)],
  ),
  'watch does not follow another cluster when the site has a single route': history(
    { nodeCount: 1 },
    [1, watch],
    [12, { type: 'store-serves-other-cluster' }],
  ),
  'watch does not redirect a route while the pools are unreadable': history(
    { members: 'monitored' },
    [1, watch],
    [1, { type: 'node-is-replaced', node: 0 }],
    [45, rejectRequests('pools')],
    [1, { type: 'store-serves-snapshot', changesAgo: 2 }],
  ),
  'watch does not revert a route while the leases are unreadable': history(
    { leases: 'etcd' },
    [1, watch],
    [1, { type: 'store-fails', seconds: 90 }],
    [3, nodeChangesAddress(0)],
    [3, editRoute(0, 'corrected')],
  ),
  'watch follows the new address of a Node at once': history(
    { members: 'monitored' },
    [1, watch],
    [3, nodeChangesAddress(0)],
  ),
  'watch follows a block between two Ready Nodes at once': history(
    { leases: 'calico', members: 'monitored' },
    [1, watch],
    [3, { type: 'subnet-moves', subnet: 0, node: 1 }],
  ),
  'watch does not trust the Ready status in a snapshot': history(
    { leases: 'calico', members: 'monitored' },
    [1, watch],
    [3, { type: 'subnet-moves', subnet: 0, node: 1 }],
    [3, nodeLeaves(0)],
    [12, { type: 'store-serves-snapshot', changesAgo: 3 }],
  ),
  'watch does not take monitored members off a wider route': history(
    { start: 'empty', widerRoute: 'working', members: 'monitored' },
    [1, watch],
  ),
  'watch takes unmonitored members off a wider route only for a new node': history(
    { start: 'empty', widerRoute: 'working', members: 'unmonitored' },
    [1, watch],
    [12, nodeJoins],
  ),
  'watch gives a slow unit the route of a node that joins after the site file has changed': history(
    { units: 'pair', widerRoute: 'working', members: 'unmonitored' },
    [1, watch],
    [3, { ...slowUnit, unit: 1, latencyMs: 1000, seconds: 40 }],
    [1, { type: 'site-file-changes' }],
    [9, nodeJoins],
  ),
  'watch does not override the routes of a routing protocol': history(
    { start: 'empty', widerRoute: 'bgp', members: 'monitored' },
    [1, watch],
  ),
  'watch does not prune the route of a node that returns during slow deletions': history(
    { nodeCount: 5 },
    [1, pruningWatch],
    [1, nodeLeaves(0)],
    [0, nodeLeaves(1)],
    [15, slowUnit],
    [{ writes: 1 }, nodeReturns(1)],
  ),
  'watch does not prune a route with members that have no monitor': history(
    { members: 'unmonitored' },
    [1, pruningWatch],
    [1, nodeIsDeleted(0)],
  ),
  'watch does not redirect a block that moves back during slow writes': history(
    { leases: 'calico', nodeCount: 5 },
    [1, watch],
    [3, slowUnit],
    [1, { type: 'subnet-moves', subnet: 0, node: 2 }],
    [0, { type: 'subnet-moves', subnet: 1, node: 2 }],
    [{ writes: 1 }, { type: 'subnet-moves', subnet: 1, node: 1 }],
  ),
  'watch restores the lease of a BIG-IP': history(
    { leases: 'etcd', mode: 'vxlan' },
    [1, watch],
    [3, { type: 'bigip-leases-are-deleted' }],
  ),
};
