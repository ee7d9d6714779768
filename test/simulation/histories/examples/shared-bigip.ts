import type { ForeignServerOptions, History, SiteOptions } from '../history.ts';
import { apply, history, nodeIsDeleted, nodeJoins, nodeReturns, watch } from './shorthand.ts';

const otherCluster = { type: 'store-serves-other-cluster' } as const;
const snapshot = { type: 'store-serves-snapshot', changesAgo: 2 } as const;
const unlistedBgp = { members: 'monitored', widerRoute: 'unlisted-bgp' } as const;
const changeNodes = (count: number, change: 'replaced' | 'rebuilt') =>
  ({ type: 'nodes-change', change, count, secondsApart: 0 }) as const;

/** Returns a site with an unmonitored server in the subnet that the next node will get. */
function withServer(server: Partial<ForeignServerOptions> = {}): Partial<SiteOptions> {
  return {
    members: 'monitored',
    widerRoute: 'default',
    poolSelection: 'default-pool',
    foreignServer: { kind: 'virtual-machine', subnetIndex: 3, isMonitored: false, ...server },
  };
}

/** The named histories in which the BIG-IP has more than the site's routes and pods, or in which only EndpointSlices identify a member. */
export const SHARED_BIGIP_EXAMPLES: Readonly<Record<string, History>> = {
  'a wrong Node does not take a live subnet although the nodes have static ARP entries': history(
    { members: 'monitored', hasNodeArpEntries: true },
    [1, { type: 'node-is-replaced', node: 0 }],
    [25, apply],
    [25, snapshot],
    [1, apply],
  ),

  'apply --yes does not take the traffic of an unmonitored virtual machine': history(
    withServer(),
    [1, nodeJoins],
    [1, apply],
  ),
  'watch spares a virtual machine that a policy selects, and routes the next node': history(
    { ...withServer(), poolSelection: 'policy', denied: 'services' },
    [1, watch],
    [3, nodeJoins],
    [25, nodeJoins],
  ),
  'a retired pool of virtual machines does not hold back the route of a new node': history(
    withServer({ isRetired: true }),
    [1, watch],
    [3, nodeJoins],
  ),
  'apply --adopt --yes does not take the route of another cluster with the same pod range': history(
    withServer({ kind: 'pod-of-other-cluster' }),
    [1, nodeJoins],
    [1, { type: 'apply --adopt', approval: '--yes' }],
  ),

  'neither apply --yes nor watch overrides BGP that the route domain does not list': history(
    { ...unlistedBgp, start: 'empty' },
    [1, apply],
    ['exit', watch],
  ),
  'watch does not override unlisted BGP once a new node has its route': history(
    { ...unlistedBgp, start: 'empty', pooledPods: 'all' },
    [1, watch],
    [25, nodeJoins],
    [60, nodeJoins],
    [60, apply],
  ),
  'watch does not override unlisted BGP for a node that it learns of after its members are up':
    history(
      // The IPv6 subnets have no members, and so get their routes.
      { ...unlistedBgp, start: 'empty', isDualStack: true, pooledPods: 'ipv4' },
      [1, watch],
      [3, { type: 'store-fails', seconds: 30 }],
      [1, nodeJoins],
    ),
  'watch does not override unlisted BGP for a new Node whose pod was already a member': history(
    { ...unlistedBgp, start: 'empty', pooledPods: 'one' },
    [1, nodeIsDeleted(0)],
    [1, watch],
    [25, { type: 'unit-is-away', unit: 0, seconds: 30 }],
    [1, nodeReturns(0)],
  ),

  'watch heals unmonitored pools after most nodes were replaced while it was down': history(
    { members: 'unmonitored', denied: 'services' },
    [1, changeNodes(2, 'replaced')],
    [1, watch],
  ),
  'watch heals unmonitored pools once the pods of the old nodes have left them': history(
    { members: 'unmonitored', poolFollowsPods: true },
    [1, changeNodes(3, 'rebuilt')],
    [1, watch],
  ),
  'another cluster redirects no unmonitored members while EndpointSlices are denied': history(
    { members: 'unmonitored', denied: 'services-and-slices', nodePorts: 'monitored' },
    [1, watch],
    [3, otherCluster],
    [70, apply],
  ),
  'an event of another cluster does not move the route of a node that shares only its IP': history(
    {
      leases: 'etcd',
      mode: 'vxlan',
      nodeCount: 3,
      members: 'unmonitored',
      denied: 'services-and-slices',
    },
    [1, { ...otherCluster, sharedNode: 1, seconds: 90 }],
    [1, watch],
    [12, { ...otherCluster, seconds: 30 }],
  ),
  'BGP on one unit does not keep watch from updating the static route of its peer': history(
    { leases: 'etcd', units: 'pair', nodeCount: 4, members: 'monitored', widerRoute: 'bgp' },
    [25, watch],
    [25, { type: 'route-is-edited', unit: 0, subnet: 4, edit: 'deleted' }],
    ['exit', changeNodes(2, 'replaced')],
  ),
};
