/** A history of the original job: flannel's keys at the start, and what flannel-bigip, nodes and a colleague then do to them. */
import * as fc from 'fast-check';
import { sampleUnbiased } from '../../support/sample.ts';

/** The bounds of an allocation range. Here and below, a subnet is the third octet of a /24 in 10.244.0.0/20. */
export interface Bounds {
  readonly min?: number;
  readonly max?: number;
}

/** BIG-IPs with the same number have the same public IP. Different BIG-IPs can share a MAC. */
export interface Bigip {
  readonly number: number;
  readonly subnet: number;
  readonly mac: number;
}

/** What a node or a colleague does. `pick` selects one of the candidates that exist at that moment. */
export type Event =
  | { readonly type: 'node-starts'; readonly node: number; readonly pick: number }
  | { readonly type: 'edit-range'; readonly bounds: Bounds }
  | { readonly type: 'toggle-direct-routing' }
  | { readonly type: 'write-lease'; readonly bigip: Bigip; readonly hasTtl: boolean }
  | { readonly type: 'delete-lease' | 'remove-ttl' | 'change-mac'; readonly pick: number };

export type Interruption = 'kill-before' | 'kill-after' | 'ctrl-c' | 'lost-reply';

export type Command = { readonly confirm: boolean } & (
  | {
      readonly type: 'add';
      readonly bigip: Bigip;
      readonly omitsSubnet: boolean;
      readonly range: Bounds | 'keep';
    }
  | {
      readonly type: 'apply';
      readonly bigips: readonly Bigip[];
      readonly bounds: Bounds;
      readonly prune: boolean;
      readonly ignoresRange: boolean;
    }
  | { readonly type: 'remove'; readonly pick: number; readonly force: boolean }
  | { readonly type: 'restore'; readonly runsBack: readonly number[] }
);

/** Happens at a command's write with this index. An event comes between the command's read and that write. */
export interface Disturbance {
  readonly write: number;
  readonly by: Interruption | Event;
}

export type Step =
  | { readonly event: Event }
  /** The user types the previous command again. */
  | { readonly repeats: true; readonly disturbance: Disturbance | null }
  | { readonly command: Command; readonly disturbance: Disturbance | null };

export interface History {
  /** Null if etcd starts without a network config. */
  readonly bounds: Bounds | null;
  readonly steps: readonly Step[];
}

const anyPick = fc.nat(15);
const rarely = fc.nat(4).map((value) => value === 4);
const weigh = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

/** Few values are used, so that steps often meet on the same key, and write the same value again. */
const anyBounds: fc.Arbitrary<Bounds> = fc.oneof(
  weigh(2, fc.constant({})),
  weigh(4, fc.record({ max: fc.constantFrom(7, 11, 12, 14) })),
  weigh(1, fc.record({ min: fc.constant(3), max: fc.constantFrom(7, 11, 15) })),
);

function anyBigipWithNumber(number: number): fc.Arbitrary<Bigip> {
  return fc.record({
    number: fc.constant(number),
    subnet: fc.oneof(
      weigh(3, fc.constant(15 - number)),
      weigh(1, fc.constantFrom(2, 8, 12, 13, 14, 15)),
    ),
    mac: fc.oneof(weigh(3, fc.constant(number)), weigh(1, fc.nat(2))),
  });
}

const anyBigip = fc.nat(2).chain(anyBigipWithNumber);

const anyNodeStart: fc.Arbitrary<Event> = fc.record({
  type: fc.constant('node-starts'),
  node: fc.nat(3),
  pick: anyPick,
});

const anyEvent = fc.oneof(
  weigh<Event>(4, anyNodeStart),
  weigh<Event>(2, fc.record({ type: fc.constant('edit-range'), bounds: anyBounds })),
  weigh<Event>(1, fc.record({ type: fc.constant('toggle-direct-routing') })),
  weigh<Event>(3, fc.record({ type: fc.constant('write-lease'), bigip: anyBigip, hasTtl: rarely })),
  weigh<Event>(
    3,
    fc.record({ type: fc.constantFrom('delete-lease', 'remove-ttl', 'change-mac'), pick: anyPick }),
  ),
);

const confirm = fc.boolean();

const anyAdd: fc.Arbitrary<Command> = fc.record({
  type: fc.constant('add'),
  bigip: anyBigip,
  omitsSubnet: rarely,
  range: fc.oneof(fc.constant({}), fc.constant('keep' as const), anyBounds),
  confirm,
});

const anyApply: fc.Arbitrary<Command & { type: 'apply' }> = fc.record({
  type: fc.constant('apply'),
  bigips: fc
    .subarray([0, 1, 2], { minLength: 1, maxLength: 2 })
    .chain((numbers) => fc.tuple(...numbers.map(anyBigipWithNumber))),
  // Most ranges exclude the usual subnets of the BIG-IPs, because the site file is invalid otherwise.
  bounds: fc.oneof(
    weigh<Bounds>(2, fc.record({ max: fc.constantFrom(7, 11, 12) })),
    weigh(1, anyBounds),
  ),
  prune: fc.boolean(),
  ignoresRange: rarely,
  confirm,
});

const anyRemove: fc.Arbitrary<Command> = fc.record({
  type: fc.constant('remove'),
  pick: anyPick,
  force: fc.boolean(),
  confirm,
});

const anyEarlierRun = fc.oneof(fc.nat(1), anyPick);

const anyRestore: fc.Arbitrary<Command> = fc.record({
  type: fc.constant('restore'),
  runsBack: fc.oneof(
    weigh<number[]>(5, fc.tuple(anyEarlierRun)),
    weigh<number[]>(1, fc.tuple(anyEarlierRun, anyEarlierRun)),
  ),
  confirm,
});

const anyInterruption = fc.constantFrom<Interruption>(
  'kill-before',
  'kill-after',
  'ctrl-c',
  'lost-reply',
);

const anyDisturbance: fc.Arbitrary<Disturbance> = fc.record({
  write: fc.oneof(weigh(4, fc.nat(1)), weigh(1, fc.nat(4))),
  by: fc.oneof(weigh<Disturbance['by']>(2, anyInterruption), weigh<Disturbance['by']>(1, anyEvent)),
});

const maybeDisturbance = fc.oneof(weigh(2, fc.constant(null)), weigh(1, anyDisturbance));

const anyStep = fc.oneof(
  weigh<Step>(1, fc.record({ event: anyEvent })),
  weigh<Step>(
    4,
    fc.record({
      command: fc.oneof(
        weigh(4, anyAdd),
        weigh(2, anyApply),
        weigh(1, anyRemove),
        weigh(5, anyRestore),
      ),
      disturbance: maybeDisturbance,
    }),
  ),
);

const anyRepetition: fc.Arbitrary<Step> = fc.record({
  repeats: fc.constant(true),
  disturbance: maybeDisturbance,
});

/** A BIG-IP gets a second lease, and the deletion of a lease is disturbed and repeated. Single steps rarely form this sequence. */
const anyMove: fc.Arbitrary<Step[]> = fc
  .record({
    apply: anyApply,
    oldSubnet: fc.constantFrom(8, 12, 13),
    remove: fc.option(anyRemove, { freq: 2 }),
    disturbance: anyDisturbance,
    events: fc.array(fc.record({ event: anyEvent }), { maxLength: 1 }),
    repetitions: fc.array(anyRepetition, { minLength: 1, maxLength: 2 }),
  })
  .map(({ apply, oldSubnet, remove, disturbance, events, repetitions }) => {
    const oldLeases = apply.bigips.slice(0, 1).map(
      (bigip): Step => ({
        event: { type: 'write-lease', bigip: { ...bigip, subnet: oldSubnet }, hasTtl: false },
      }),
    );
    return [
      { command: apply, disturbance: null },
      ...oldLeases,
      { command: remove ?? { ...apply, prune: true }, disturbance },
      ...events,
      ...repetitions,
    ];
  });

const anySequence = fc.oneof(
  weigh<Step[]>(15, fc.tuple(anyStep)),
  weigh<Step[]>(1, fc.tuple(anyRepetition)),
  weigh(1, anyMove),
);

const anyHistory: fc.Arbitrary<History> = fc
  .record({
    bounds: fc.option(anyBounds, { freq: 12 }),
    firstNodes: fc.array(anyNodeStart, { maxLength: 2 }),
    sequences: fc.array(anySequence, { minLength: 4, maxLength: 12, size: 'max' }),
  })
  .map(({ bounds, firstNodes, sequences }) => ({
    bounds,
    steps: [...firstNodes.map((event) => ({ event })), ...sequences.flat()],
  }));

export async function generateHistory(seed: number): Promise<History> {
  const [history] = await sampleUnbiased(anyHistory, seed);
  if (history === undefined) throw new Error(`Seed ${seed} generated no history.`);
  return history;
}
