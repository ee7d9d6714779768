/** Hand-written histories. Each lists the writes of its last command, so that it cannot pass without testing what its title says. */
import type { Bigip, Command, Disturbance, History, Step } from './history.ts';

const BIGIP: Bigip = { number: 0, subnet: 15, mac: 0 };
const PEER: Bigip = { number: 1, subnet: 14, mac: 1 };

const run = (command: Command, disturbance: Disturbance | null = null): Step => ({
  command,
  disturbance,
});
const add = (bigip: Bigip) =>
  run({ type: 'add', bigip, omitsSubnet: false, range: {}, confirm: false });
const restoreLatest = (disturbance: Disturbance | null = null) =>
  run({ type: 'restore', runsBack: [0], confirm: false }, disturbance);
const writePeerWithSameMac: Step = {
  event: { type: 'write-lease', bigip: { ...PEER, mac: BIGIP.mac }, hasTtl: false },
};
const KILL_AFTER_FIRST_WRITE: Disturbance = { write: 0, by: 'kill-after' };
const repeat = (disturbance: Disturbance | null = null): Step => ({ repeats: true, disturbance });
/** Leaves two leases with the MAC of `BIGIP`. The old one, in subnet 12, is the first lease. */
const moveBigip: readonly Step[] = [
  add(BIGIP),
  { event: { type: 'write-lease', bigip: { ...BIGIP, subnet: 12 }, hasTtl: false } },
];
const REMOVE_OLD_LEASE: Command = { type: 'remove', pick: 0, force: false, confirm: false };
const PRUNE_OLD_LEASE: Command & { type: 'apply' } = {
  type: 'apply',
  bigips: [BIGIP],
  bounds: { max: 7 },
  prune: true,
  ignoresRange: false,
  confirm: true,
};

const WIDEN_RANGE: Command = { ...PRUNE_OLD_LEASE, bounds: { max: 11 }, prune: false };

interface Example extends History {
  readonly lastWrites: readonly string[];
}

export const EXAMPLES: Readonly<Record<string, Example>> = {
  'a rollback deletes the lease before it widens the range': {
    bounds: {},
    steps: [add(BIGIP), restoreLatest()],
    lastWrites: ['10.244.15.0-24', 'config'],
  },
  'the rollback of a rollback narrows the range before it recreates the lease': {
    bounds: {},
    steps: [add(BIGIP), restoreLatest(), restoreLatest()],
    lastWrites: ['config', '10.244.15.0-24'],
  },
  'the repetition of an incomplete rollback does not revert the config a second time': {
    bounds: { max: 7 },
    steps: [
      run(WIDEN_RANGE),
      { event: { type: 'change-mac', pick: 0 } },
      restoreLatest(),
      run({ ...WIDEN_RANGE, confirm: true }),
      run({ type: 'restore', runsBack: [2], confirm: false }),
    ],
    lastWrites: ['10.244.15.0-24'],
  },
  'a rollback rewrites the lease that shares its MAC with the deleted lease': {
    bounds: { max: 7 },
    steps: [add(BIGIP), writePeerWithSameMac, restoreLatest()],
    lastWrites: ['10.244.15.0-24', '10.244.14.0-24'],
  },
  'a repeated rollback rewrites that lease, if the first attempt was killed after the deletion': {
    bounds: { max: 7 },
    steps: [
      add(BIGIP),
      writePeerWithSameMac,
      restoreLatest(KILL_AFTER_FIRST_WRITE),
      run({ type: 'restore', runsBack: [1], confirm: false }),
    ],
    lastWrites: ['10.244.14.0-24'],
  },
  'a repeated `remove` rewrites the remaining lease, if it was killed after the deletion': {
    bounds: { max: 7 },
    steps: [...moveBigip, run(REMOVE_OLD_LEASE, KILL_AFTER_FIRST_WRITE), repeat()],
    lastWrites: ['10.244.15.0-24'],
  },
  'a repeated `apply --prune` rewrites the remaining lease, if it was killed after the deletion': {
    bounds: { max: 7 },
    steps: [...moveBigip, run(PRUNE_OLD_LEASE, KILL_AFTER_FIRST_WRITE), repeat()],
    lastWrites: ['10.244.15.0-24'],
  },
  'a third `remove` rewrites the remaining lease, if the second was killed too': {
    bounds: { max: 7 },
    steps: [
      ...moveBigip,
      run(REMOVE_OLD_LEASE, KILL_AFTER_FIRST_WRITE),
      repeat({ write: 0, by: 'kill-before' }),
      repeat(),
    ],
    lastWrites: ['10.244.15.0-24'],
  },
  'a rollback of two runs warns about a restored lease that was outside the range of its own run': {
    bounds: {},
    steps: [
      add(BIGIP),
      { event: { type: 'write-lease', bigip: { ...PEER, subnet: 8 }, hasTtl: false } },
      { event: { type: 'edit-range', bounds: { max: 7 } } },
      run({ type: 'remove', pick: 0, force: false, confirm: false }),
      { event: { type: 'edit-range', bounds: { max: 11 } } },
      run({ type: 'restore', runsBack: [0, 1], confirm: false }),
    ],
    lastWrites: ['10.244.15.0-24', '10.244.8.0-24'],
  },
  'apply warns if its range newly includes the lease of a BIG-IP that is not in the site file': {
    bounds: { max: 7 },
    steps: [
      add({ ...PEER, subnet: 8 }),
      run({
        type: 'apply',
        bigips: [BIGIP],
        bounds: { max: 11 },
        prune: false,
        ignoresRange: false,
        confirm: false,
      }),
    ],
    lastWrites: ['config', '10.244.15.0-24'],
  },
};
