/**
 * Most outages need several events in a certain order, which independent random events would rarely produce. A mishap is the
 * outline of such a sequence, with random details.
 */
import * as fc from 'fast-check';
import type { SimulationEvent, SiteOptions, Trigger } from './history.ts';
import {
  anyApproval,
  anyBusyMoment,
  anyCommand,
  anyDelay,
  anyNode,
  anyNodeEvent,
  anyOtherCluster,
  anyRequestFailure,
  anyRestart,
  anyRestore,
  anyRouteEdit,
  anySlowUnit,
  anySnapshot,
  anyStoreFailure,
  anyUnit,
  anyWatch,
  type RandomEvent,
} from './random-events.ts';

export interface Mishap {
  /** The options that the site needs for this mishap. The others are random. */
  readonly site?: Partial<SiteOptions> | fc.Arbitrary<Partial<SiteOptions>>;
  readonly steps: readonly (readonly [
    Trigger | fc.Arbitrary<Trigger>,
    SimulationEvent | RandomEvent,
  ])[];
}

export const SOON = { seconds: 1 };
export const AT_ONCE = { seconds: 0 };
/** By this time, the monitors have noticed the previous event. */
export const LATER = { seconds: 25 };

export const withApproval = (type: 'apply' | 'apply --adopt' | 'apply --plan'): RandomEvent =>
  anyApproval.map((approval) => ({ type, approval }));
export const anyApply = withApproval('apply');
export const anyWriter = fc.oneof(anyWatch, anyApply);
const pruningWatch = { type: 'watch', prunes: true } as const;
const anyDeparture: RandomEvent = fc.record({
  type: fc.constantFrom('node-leaves', 'node-is-deleted'),
  node: anyNode,
});
export const anyMove: RandomEvent = fc.oneof(
  fc.record({
    type: fc.constantFrom('node-is-replaced', 'node-changes-address', 'node-reboots'),
    node: anyNode,
  }),
  fc.record({ type: fc.constant('subnet-moves'), subnet: anyNode, node: anyNode }),
);
const anyKill = fc.constantFrom<SimulationEvent>({ type: 'command-is-killed' });
const firstWrites = fc.record({ writes: fc.integer({ min: 1, max: 2 }) });

export const MISHAPS: Readonly<Record<string, Mishap>> = {
  'a snapshot undoes a move': {
    site: { start: 'applied', members: 'monitored' },
    steps: [
      [SOON, anyWatch],
      [SOON, anyMove],
      [{ seconds: 45 }, anySnapshot],
      [anyDelay, anyApply],
    ],
  },
  'a snapshot lacks a new node': {
    site: { start: 'applied' },
    steps: [
      [SOON, pruningWatch],
      [SOON, { type: 'node-joins' }],
      [LATER, anySnapshot],
    ],
  },
  'the store is that of another cluster': {
    site: { start: 'applied' },
    steps: [
      [SOON, anyDeparture],
      [SOON, anyWatch],
      [LATER, anyOtherCluster],
      [anyDelay, anyApply],
    ],
  },
  'a pair has drifted before a write': {
    site: { units: 'pair' },
    steps: [
      [SOON, anyNodeEvent],
      [SOON, fc.oneof(anySlowUnit, anyRequestFailure)],
      [AT_ONCE, anyWriter],
      [anyBusyMoment, { type: 'pair-fails-over' }],
      [anyDelay, { type: 'site-file-changes' }],
      [anyBusyMoment, anyNodeEvent],
    ],
  },
  'a site restores the backup of its neighbour': {
    site: { hasNeighbour: true },
    steps: [
      [SOON, anyApproval.map((approval) => ({ type: 'restore', run: 'neighbour', approval }))],
    ],
  },
  'a command runs while a read fails': {
    site: { start: 'applied' },
    steps: [
      [SOON, anyNodeEvent],
      [SOON, anyApply],
      ['exit', fc.oneof(anyStoreFailure, anyRequestFailure)],
      [AT_ONCE, fc.oneof(anyRestore, anyCommand)],
    ],
  },
  'the pools are unreadable during a change': {
    site: { start: 'applied', members: 'monitored' },
    steps: [
      [SOON, anyWatch],
      [SOON, { type: 'requests-fail', unit: 0, requests: 'pools', failure: 'rejected', count: 50 }],
      [SOON, fc.oneof(anyOtherCluster, anyDeparture)],
    ],
  },
  'a node returns during a prompt': {
    site: { start: 'applied' },
    steps: [
      [SOON, { type: 'node-leaves', node: 0 }],
      [
        LATER,
        fc.record({ type: fc.constant('apply'), approval: fc.constantFrom('cautious', 'bold') }),
      ],
      ['prompt', { type: 'node-returns', node: 0 }],
    ],
  },
  'a node returns during slow deletions': {
    site: { start: 'applied', nodeCount: 5, mode: 'static-routes' },
    steps: [
      [SOON, { type: 'node-leaves', node: 0 }],
      [AT_ONCE, { type: 'node-leaves', node: 1 }],
      [LATER, { type: 'unit-is-slow', unit: 0, latencyMs: 3000, seconds: 200 }],
      [AT_ONCE, fc.oneof(fc.constant(pruningWatch), anyApply)],
      [fc.oneof(anyBusyMoment, anyDelay), { type: 'node-returns', node: 1 }],
    ],
  },
  'a node returns after its route was deleted': {
    site: { start: 'applied' },
    steps: [
      [SOON, { type: 'node-leaves', node: 0 }],
      [LATER, anyWatch],
      [SOON, anyApply],
      ['exit', { type: 'node-returns', node: 0 }],
    ],
  },
  'watch is killed before it saves': {
    steps: [
      [SOON, anyWatch],
      [SOON, { type: 'node-joins' }],
      [anyDelay, anyNodeEvent],
      [firstWrites, { type: 'watch-is-killed' }],
    ],
  },
  'a command is killed and repeated': {
    steps: [
      [SOON, anyNodeEvent],
      [SOON, anyCommand],
      [anyBusyMoment, anyKill],
      [SOON, { type: 'command-is-repeated' }],
    ],
  },
  'a rollback is resumed without its state': {
    site: { start: 'applied' },
    steps: [
      [SOON, { type: 'node-joins' }],
      [SOON, { type: 'apply', approval: '--confirm' }],
      ['exit', { type: 'restore', run: 'latest', approval: '--confirm' }],
      [firstWrites, anyKill],
      [SOON, { type: 'state-folder-is-lost' }],
      [SOON, { type: 'command-is-repeated' }],
    ],
  },
  'an adoption is disturbed': {
    site: { start: 'manual', mode: 'static-routes' },
    steps: [
      [SOON, withApproval('apply --adopt')],
      [
        fc.record({ writes: fc.integer({ min: 1, max: 16 }) }),
        fc.oneof(anyRestart, anyRestart, anyKill, anyRouteEdit, anyRequestFailure),
      ],
      ['exit', fc.oneof(anyRestore, anyWatch, withApproval('apply --adopt'))],
    ],
  },
  'a saved plan meets a changed BIG-IP': {
    site: { start: 'empty', mode: 'static-routes' },
    steps: [
      [SOON, { type: 'diff --save', adopts: false }],
      ['exit', withApproval('apply --plan')],
      [firstWrites, anyKill],
      [
        SOON,
        fc.oneof(
          anyRouteEdit,
          anyNodeEvent,
          fc.record({ type: fc.constant('unit-is-replaced'), unit: anyUnit }),
        ),
      ],
      [SOON, withApproval('apply --plan')],
    ],
  },
  'an edited route is repaired and rolled back': {
    site: { start: 'applied' },
    steps: [
      [SOON, anyRouteEdit],
      [anyDelay, anyWriter],
      ['exit', anyRestore],
    ],
  },
  'several nodes leave while watch prunes': {
    site: { start: 'applied' },
    steps: [
      [SOON, pruningWatch],
      [SOON, anyDeparture],
      [anyDelay, anyDeparture],
      [anyDelay, fc.oneof(anyDeparture, anyNodeEvent)],
    ],
  },
  'pruning cannot back up': {
    site: { start: 'applied' },
    steps: [
      [SOON, { type: 'backup-folder-is-unwritable' }],
      [SOON, pruningWatch],
      [SOON, anyDeparture],
    ],
  },
  'a wider route carries traffic': {
    site: { widerRoute: 'working', mode: 'static-routes' },
    steps: [
      [SOON, anyWriter],
      [anyDelay, { type: 'node-joins' }],
      [anyDelay, anyRouteEdit],
    ],
  },
};
