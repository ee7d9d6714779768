/** Generates single events and triggers. Each list starts with its simplest value, towards which fast-check shrinks. */
import * as fc from 'fast-check';
import type { Approval, SimulationEvent, Trigger } from './history.ts';

export type RandomEvent = fc.Arbitrary<SimulationEvent>;

export const anyNode = fc.nat(4);
export const anyUnit = fc.nat(1);
export const anyApproval = fc.constantFrom<Approval>(
  '--yes',
  '--yes',
  '--yes',
  'cautious',
  'cautious',
  'bold',
  '--confirm',
);
const anyDuration = fc.constantFrom(8, 30, 90);

export const anyDelay: fc.Arbitrary<Trigger> = fc.record({
  seconds: fc.constantFrom(1, 0, 3, 12, 25, 70),
});

/** A moment at which an actor is probably at work. */
export const anyBusyMoment: fc.Arbitrary<Trigger> = fc.oneof(
  fc.record({ writes: fc.integer({ min: 1, max: 6 }) }),
  fc.record({ requests: fc.integer({ min: 1, max: 60 }) }),
);

export const anyTrigger = fc.oneof(
  { weight: 4, arbitrary: anyDelay },
  { weight: 3, arbitrary: anyBusyMoment },
  { weight: 2, arbitrary: fc.constantFrom<Trigger>('exit', 'prompt') },
);

export function oneOf<const T extends string | number>(...values: T[]): fc.Arbitrary<T> {
  return fc.constantFrom(...values);
}

export const anyChangeOfNodes: RandomEvent = fc.record({
  type: oneOf('nodes-change'),
  change: oneOf('replaced', 'renumbered', 'rebuilt'),
  count: oneOf(2, 2, 3, 5),
  secondsApart: oneOf(0, 5),
});

export const anyNodeEvent: RandomEvent = fc.oneof(
  { weight: 2, arbitrary: fc.record({ type: oneOf('node-joins') }) },
  {
    weight: 7,
    arbitrary: fc.record({
      type: oneOf(
        'node-leaves',
        'node-is-deleted',
        'node-returns',
        'node-crashes',
        'node-reboots',
        'node-changes-address',
        'node-is-replaced',
      ),
      node: anyNode,
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ type: oneOf('subnet-moves'), subnet: anyNode, node: anyNode }),
  },
);

export const anySnapshot: RandomEvent = fc.record(
  {
    type: oneOf('store-serves-snapshot'),
    changesAgo: fc.integer({ min: 1, max: 5 }),
    beginsWithOutage: fc.boolean(),
    seconds: anyDuration,
  },
  { requiredKeys: ['type', 'changesAgo'] },
);

export const anyOtherCluster: RandomEvent = fc.record(
  { type: oneOf('store-serves-other-cluster'), sharedNode: anyNode, seconds: anyDuration },
  { requiredKeys: ['type'] },
);

export const anyNewId: RandomEvent = fc.record({ type: oneOf('store-gets-new-id') });

export const anyStoreFailure: RandomEvent = fc.record({
  type: oneOf('store-fails'),
  seconds: anyDuration,
});

export const anySlowUnit: RandomEvent = fc.record({
  type: oneOf('unit-is-slow'),
  unit: anyUnit,
  latencyMs: oneOf(200, 1000, 3000),
  seconds: anyDuration,
});

export const anyRequestFailure: RandomEvent = fc.record({
  type: oneOf('requests-fail'),
  unit: anyUnit,
  requests: oneOf('any', 'writes', 'pools', 'saves'),
  failure: oneOf('rejected', 'busy', 'reset', 'reply-lost', 'hang'),
  count: oneOf(1, 3, 50),
});

export const anyRouteEdit: RandomEvent = fc.record({
  type: oneOf('route-is-edited'),
  unit: anyUnit,
  subnet: anyNode,
  edit: oneOf(
    'deleted',
    'redirected',
    'corrected',
    'blackholed',
    'pointed-at-node',
    'pointed-at-unused-node-address',
    'untagged',
    'made-manual',
    'made-manual-and-wrong',
  ),
});

export const anyRestart: RandomEvent = fc.record({
  type: oneOf('unit-reloads-config', 'unit-reboots'),
  unit: anyUnit,
});

export const anyWatch: RandomEvent = fc.record({ type: oneOf('watch'), prunes: fc.boolean() });

export const anyRestore: RandomEvent = fc.record({
  type: oneOf('restore'),
  run: oneOf('latest', 'latest', 'first', 'neighbour', 'watch'),
  approval: anyApproval,
});

export const anyCommand: RandomEvent = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: oneOf('apply', 'apply', 'apply --adopt', 'apply --plan'),
      approval: anyApproval,
    }),
  },
  { weight: 3, arbitrary: anyRestore },
  {
    weight: 1,
    arbitrary: fc.record({ type: oneOf('remove'), unit: anyUnit, approval: anyApproval }),
  },
  { weight: 1, arbitrary: fc.record({ type: oneOf('diff --save'), adopts: fc.boolean() }) },
);

const anyOtherEvent: RandomEvent = fc.oneof(
  { weight: 1, arbitrary: fc.record({ type: oneOf('unit-is-replaced'), unit: anyUnit }) },
  {
    weight: 10,
    arbitrary: fc.record({
      type: oneOf(
        'pair-fails-over',
        'watch-is-killed',
        'watch-is-evicted',
        'command-is-killed',
        'command-is-repeated',
        'site-file-changes',
        'bigip-leases-are-deleted',
        'state-folder-is-lost',
        'backup-folder-is-unwritable',
      ),
    }),
  },
);

const anyOutage: RandomEvent = fc.oneof(
  fc.record({ type: oneOf('pods-restart', 'power-cut-swaps-addresses'), seconds: anyDuration }),
  fc.record({ type: oneOf('unit-is-away'), unit: anyUnit, seconds: anyDuration }),
);

export const anyEvent: RandomEvent = fc.oneof(
  { weight: 8, arbitrary: anyNodeEvent },
  { weight: 3, arbitrary: fc.oneof(anyChangeOfNodes, anyOutage) },
  { weight: 4, arbitrary: anyCommand },
  { weight: 2, arbitrary: anyWatch },
  { weight: 3, arbitrary: fc.oneof(anyStoreFailure, anySnapshot, anyOtherCluster) },
  { weight: 1, arbitrary: anyNewId },
  { weight: 5, arbitrary: fc.oneof(anyRouteEdit, anyRestart, anySlowUnit, anyRequestFailure) },
  { weight: 4, arbitrary: anyOtherEvent },
);
