/** The mishaps in which the BIG-IP has more than the site's routes and pods, or in which only EndpointSlices identify a member. */
import * as fc from 'fast-check';
import type { ForeignServerOptions } from './history.ts';
import { anyApply, anyMove, anyWriter, LATER, type Mishap, SOON, withApproval } from './mishaps.ts';
import {
  anyChangeOfNodes,
  anyDelay,
  anyRouteEdit,
  anySnapshot,
  anyWatch,
  oneOf,
} from './random-events.ts';

const inKubernetes = oneOf('kubernetes', 'calico');

/** Generates a server in the subnet of the third node. */
function anyServer(kind: ForeignServerOptions['kind']): fc.Arbitrary<ForeignServerOptions> {
  const sometimes = fc.constantFrom(false, false, true);
  return fc.record({
    kind: fc.constant(kind),
    subnetIndex: fc.constant(2),
    isMonitored: sometimes,
    isRetired: sometimes,
  });
}

export const SHARED_BIGIP_MISHAPS: Readonly<Record<string, Mishap>> = {
  'a snapshot undoes a move between nodes with ARP entries': {
    site: { start: 'applied', members: 'monitored', hasNodeArpEntries: true },
    steps: [
      [SOON, anyMove],
      [LATER, anyWriter],
      [LATER, anySnapshot],
      [anyDelay, anyApply],
    ],
  },
  'a node gets the subnet of a virtual machine': {
    site: fc.record({
      leases: inKubernetes,
      nodeCount: oneOf(2, 2, 3),
      widerRoute: oneOf('default'),
      foreignServer: anyServer('virtual-machine'),
    }),
    steps: [
      [SOON, anyWriter],
      [anyDelay, { type: 'node-joins' }],
      [anyDelay, anyWriter],
    ],
  },
  'a node gets a subnet of another cluster': {
    site: fc.record({ nodeCount: oneOf(2), foreignServer: anyServer('pod-of-other-cluster') }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, { type: 'node-joins' }],
      [anyDelay, withApproval('apply --adopt')],
    ],
  },
  'the pods are reached through BGP that the route domain does not list': {
    site: fc.record({
      widerRoute: oneOf('unlisted-bgp'),
      members: oneOf('monitored'),
      start: oneOf('empty', 'empty', 'applied'),
    }),
    steps: [
      [SOON, anyWriter],
      [anyDelay, anyRouteEdit],
      [anyDelay, { type: 'node-joins' }],
    ],
  },
  'most nodes change unseen, and the members have no monitors': {
    site: fc.record({
      leases: inKubernetes,
      start: oneOf('applied'),
      members: oneOf('unmonitored'),
      poolFollowsPods: fc.boolean(),
    }),
    steps: [
      [SOON, anyChangeOfNodes],
      [anyDelay, anyWatch],
      [fc.constantFrom({ seconds: 70 }, LATER), fc.oneof(anyWatch, anySnapshot)],
      [anyDelay, anyApply],
    ],
  },
};
