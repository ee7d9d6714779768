/** A situation is a mishap with an event of its own, which the generator also mixes into the other situations. */
import * as fc from 'fast-check';
import type { SiteOptions } from './history.ts';
import { AT_ONCE, anyApply, anyMove, anyWriter, LATER, type Mishap, SOON } from './mishaps.ts';
import { ONCE_CONNECTED, workingSite } from './node-mishaps.ts';
import {
  anyChangeOfNodes,
  anyDelay,
  anyNewId,
  anyNode,
  anyNodeEvent,
  anyOtherCluster,
  anyUnit,
  anyWatch,
  oneOf,
  type RandomEvent,
} from './random-events.ts';

interface Situation extends Mishap {
  /** This event also occurs at random moments, in this situation and in the others. */
  readonly typicalEvent: RandomEvent;
}

const anyRejoin: RandomEvent = fc.record({
  type: oneOf('node-rejoins'),
  node: anyNode,
  keeps: oneOf('address', 'subnets', 'address-and-subnets'),
  // After the shorter time, the old Node is still Ready.
  seconds: oneOf(45, 10),
});
const anySlowPoolList: RandomEvent = fc.record({
  type: oneOf('pool-list-is-slow'),
  unit: anyUnit,
  latencyMs: oneOf(10_000, 5_000, 20_000),
  seconds: oneOf(30, 90),
});
const anyPoolFailure: RandomEvent = fc.record({
  type: oneOf('requests-fail'),
  unit: anyUnit,
  requests: oneOf('pools'),
  failure: oneOf('rejected', 'busy', 'hang'),
  count: oneOf(50),
});
const anyLoginRefusal: RandomEvent = fc.record({
  type: oneOf('logins-are-refused'),
  unit: anyUnit,
  seconds: oneOf(8, 30),
});
const anyRestRestart: RandomEvent = fc.record({
  type: oneOf('rest-service-restarts'),
  unit: anyUnit,
  seconds: oneOf(20, 8, 45, 90),
});
const reload: RandomEvent = fc.record({ type: oneOf('site-file-changes') });
const anyJoinOrMove: RandomEvent = fc.oneof(fc.record({ type: oneOf('node-joins') }), anyMove);

/** The members are up although the site has no routes yet. */
const anySiteWithOtherPath = fc.record({
  start: oneOf('empty'),
  members: oneOf('monitored'),
  widerRoute: oneOf('unlisted-bgp', 'unlisted-bgp', 'bgp', 'working'),
});

/** The site's pods fail their monitors while the store serves another cluster. */
function outlineWrongCluster(otherCluster: fc.Arbitrary<SiteOptions['otherCluster']>): Situation {
  return {
    typicalEvent: anyOtherCluster,
    site: workingSite({ otherCluster, hasClusterId: fc.boolean() }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyOtherCluster],
      [anyDelay, fc.record({ type: oneOf('pods-restart'), seconds: oneOf(30, 90) })],
      [LATER, anyApply],
    ],
  };
}

/** A node needs a route while a unit accepts no requests. The fault begins at any moment between two polls. */
function outlineChangeDuring(fault: RandomEvent): Situation {
  return {
    typicalEvent: fault,
    site: workingSite({}),
    steps: [
      [SOON, anyWatch],
      [fc.record({ seconds: fc.integer({ min: 3, max: 62 }) }), fault],
      [SOON, anyJoinOrMove],
    ],
  };
}

export const SITUATIONS = {
  // The leases come from another cluster, which shares one or all pod IPs with the site's cluster.
  'shared-pod-ips': outlineWrongCluster(
    fc.record({ sharedPodIps: oneOf('one', 'all'), podPort: oneOf(8080, 80) }),
  ),
  // The leases come from another cluster, which has its own pool on the BIG-IP.
  'other-cluster-pool': outlineWrongCluster(
    fc.record({ hasPool: fc.constant(true), podPort: oneOf(8080, 80) }),
  ),
  // The leases come from a cluster with another ID, which has only some of the site's subnets, and may have others.
  'smaller-cluster': {
    typicalEvent: anyOtherCluster,
    site: workingSite({
      nodeCount: oneOf(6, 4, 5),
      members: oneOf('unmonitored', 'unmonitored', 'monitored'),
      otherCluster: fc.record({ nodeCount: oneOf(3, 2, 1), unknownSubnetCount: oneOf(0, 2) }),
      hasClusterId: fc.constant(true),
    }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyOtherCluster],
      [anyDelay, anyApply],
      [anyDelay, anyWriter],
    ],
  },
  // The site's own cluster gets a new ID, and its nodes then change. The user may update `clusterId` later.
  'new-cluster-id': {
    typicalEvent: anyNewId,
    site: workingSite({ hasClusterId: fc.constant(true) }),
    steps: [
      [SOON, anyWatch],
      [anyDelay, anyNewId],
      [anyDelay, fc.oneof(anyNodeEvent, anyChangeOfNodes)],
      [anyDelay, anyJoinOrMove],
      [{ seconds: 70 }, fc.oneof(anyApply, fc.record({ type: oneOf('site-file-accepts-id') }))],
    ],
  },
  // A machine rejoins under a new name. Its old Node stays NotReady, with the same address or subnet.
  'leftover-node': {
    typicalEvent: anyRejoin,
    site: workingSite({ leases: oneOf('kubernetes', 'calico') }),
    steps: [
      [SOON, anyWriter],
      [ONCE_CONNECTED, anyRejoin],
      [anyDelay, anyWatch],
    ],
  },
  // `watch` reloads the site file while the pools are slow or unreadable.
  'site-file-reload': {
    typicalEvent: reload,
    site: anySiteWithOtherPath,
    steps: [
      [SOON, anyWatch],
      [LATER, fc.oneof(anyPoolFailure, anySlowPoolList)],
      [SOON, reload],
    ],
  },
  // Listing the pools takes 5 to 20 s when `watch` starts.
  'slow-first-read': {
    typicalEvent: anySlowPoolList,
    site: anySiteWithOtherPath,
    steps: [
      [SOON, anySlowPoolList],
      [AT_ONCE, anyWatch],
      [anyDelay, { type: 'node-joins' }],
    ],
  },
  // A BIG-IP ends all sessions, and rejects the correct password for up to 30 s.
  'refused-login': outlineChangeDuring(anyLoginRefusal),
  // A BIG-IP ends all sessions, and responds with HTTP 503 for up to 90 s.
  'rest-restart': outlineChangeDuring(anyRestRestart),
} satisfies Record<string, Situation>;
