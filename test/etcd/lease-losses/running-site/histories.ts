/** Combines every edit with every lease store, kind of access and order of steps. The seed chooses the remaining details. */
import fc from 'fast-check';
import type { Backend, LeaseStore } from './clusters.ts';
import { createEntry, type Entry } from './devices.ts';
import { type Edit, MOVES, SLIPS } from './edits.ts';

export const LEASE_STORES: readonly LeaseStore[] = ['etcd', 'kubernetes'];
const ACCESS_KINDS = ['full access', 'no credentials for watch', 'no management'] as const;

/**
 * `reload` and `restart` give `watch` the edited file. `apply` always uses a copy of the edited file. `apply again` is part of no
 * generated history, and follows the last step only if `watch` has undone the move.
 */
export type Step =
  | 'start'
  | 'reload'
  | 'restart'
  | 'apply'
  | 'apply again'
  | 'configure tunnels'
  | 'configure flannel';

export interface SiteFile {
  readonly backend: Backend;
  readonly entries: readonly Entry[];
}

interface Setting {
  readonly edit: Edit;
  readonly store: LeaseStore;
  readonly access: (typeof ACCESS_KINDS)[number];
}

export interface History extends Setting {
  readonly original: SiteFile;
  readonly edited: SiteFile;
  readonly steps: readonly Step[];
  /** If false, the history ends before `watch` has polled the BIG-IPs again. */
  readonly pollsAfterSteps: boolean;
  /** Whether the entries with `management` leave their subnets to Kubernetes. */
  readonly omitsSubnets: boolean;
}

const listSettings = (edits: readonly Edit[]): Setting[] =>
  edits.flatMap((edit) =>
    LEASE_STORES.flatMap((store) => ACCESS_KINDS.map((access) => ({ edit, store, access }))),
  );

function generateHistory(
  setting: Setting,
  steps: fc.Arbitrary<readonly Step[]>,
): fc.Arbitrary<History> {
  const { isSwap, changeEntry, backend = {} } = setting.edit;
  const details = fc.record({
    steps,
    pollsAfterSteps: fc.boolean(),
    omitsSubnets: setting.store === 'kubernetes' ? fc.boolean() : fc.constant(false),
    hasPeer: fc.boolean(),
    editedDevice: fc.constantFrom(1, 2),
  });
  return details.map(({ hasPeer, editedDevice, ...choices }) => {
    const entries = (hasPeer || isSwap ? [1, 2] : [editedDevice]).map(createEntry);
    const editedEntries = entries.map((entry) => {
      const peer = entries.find((other) => other !== entry) ?? entry;
      return isSwap || entry.device === editedDevice
        ? { ...entry, ...changeEntry?.(entry, peer) }
        : entry;
    });
    return {
      ...setting,
      ...choices,
      original: { backend: {}, entries },
      edited: { backend, entries: editedEntries },
    };
  });
}

function generateSlips(setting: Setting): fc.Arbitrary<History>[] {
  const orders: Step[][] = [
    ['start', 'reload'],
    ['start', 'restart'],
  ];
  if (setting.access !== 'no credentials for watch') orders.push(['apply']);
  return orders.map((steps) => generateHistory(setting, fc.constant(steps)));
}

function generateMoves(setting: Setting): fc.Arbitrary<History>[] {
  const { edit, access } = setting;
  const moveSteps: Step[] = ['apply'];
  if (edit.isManual || access === 'no management') moveSteps.unshift('configure tunnels');
  if (edit.backend) moveSteps.unshift('configure flannel');

  const generateOrder = (editPosition: fc.Arbitrary<number>) =>
    fc
      .tuple(editPosition, fc.constantFrom<Step>('reload', 'restart'))
      .map(([position, editStep]): Step[] => [
        'start',
        ...moveSteps.toSpliced(position, 0, editStep),
      ]);
  const beforeApply = fc.nat(moveSteps.length - 1);
  const afterApply = fc.constant(moveSteps.length);
  return [beforeApply, afterApply].map((position) =>
    generateHistory(setting, generateOrder(position)),
  );
}

export function sampleHistories(seed: number, numRuns: number) {
  const sample = (histories: fc.Arbitrary<History>[]) =>
    fc.sample(fc.tuple(...histories), { seed, numRuns, unbiased: true }).flat();
  return {
    slips: sample(listSettings(SLIPS).flatMap(generateSlips)),
    moves: sample(listSettings(MOVES).flatMap(generateMoves)),
  };
}
