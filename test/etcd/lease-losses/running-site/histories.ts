/** Combines every edit with every lease store, kind of access and order of steps. The seed chooses the remaining details. */
import * as fc from 'fast-check';
import { sampleUnbiased } from '../../../support/sample.ts';
import type { Backend, LeaseStore } from './clusters.ts';
import { createEntry, type Entry } from './devices.ts';
import { type Edit, MOVES, SECOND_SUCCESSOR, SLIPS } from './edits.ts';

export const LEASE_STORES: readonly LeaseStore[] = ['etcd', 'kubernetes'];
const ACCESS_KINDS = ['full access', 'no credentials for watch', 'no management'] as const;

/**
 * `apply` uses a copy of the user's latest file, and `reload` and `restart` give that file to `watch`. At first, that is the edited file.
 * `edit again` makes it the file of the second move, and `roll back` the original one.
 */
export type Step =
  | 'start'
  | 'reload'
  | 'restart'
  | 'apply'
  | 'edit again'
  | 'pause'
  | 'roll back'
  | 'resume'
  | 'delete the lease'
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
  /** The file of a second move. It equals `edited` unless the steps include `edit again`. */
  readonly editedAgain: SiteFile;
  /** The subnet of the edited entry. */
  readonly subnet: string;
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
    const { subnet } = createEntry(editedDevice);
    const secondChange = choices.steps.includes('edit again') ? SECOND_SUCCESSOR : {};
    const lastEntries = editedEntries.map((entry) =>
      entry.subnet === subnet ? { ...entry, ...secondChange } : entry,
    );
    return {
      subnet,
      editedAgain: { backend, entries: lastEntries },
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
  const orders = [generateOrder(beforeApply), generateOrder(afterApply)];
  const sequels = edit.changeEntry ? listSequels(setting, moveSteps) : [];
  return [...orders, ...sequels].map((steps) => generateHistory(setting, steps));
}

/** Lists the histories that go on after a BIG-IP has got a new IP or MAC. */
function listSequels(
  { edit, store, access }: Setting,
  moveSteps: readonly Step[],
): fc.Arbitrary<Step[]>[] {
  const tunnelSteps: Step[] = access === 'no management' ? ['configure tunnels'] : [];
  // Without the tunnel's MAC, `watch` cannot create a Node, and asks for `apply`.
  const isMacUnknown = store === 'kubernetes' && access === 'no credentials for watch';
  const repairSteps: Step[] = isMacUnknown ? ['apply'] : [];
  const sequels: ((giveFile: Step) => Step[])[] = [
    (giveFile) => ['edit again', ...tunnelSteps, 'apply', giveFile],
    (giveFile) => [giveFile, 'delete the lease', ...repairSteps],
  ];
  // A rollback cannot bring back a tunnel that an administrator has replaced.
  const isOldTunnelGone =
    moveSteps.includes('configure tunnels') && edit.name !== 'a successor device';
  if (!isOldTunnelGone) {
    sequels.push((giveFile) => ['reload', 'pause', 'roll back', giveFile, 'resume']);
    sequels.push((giveFile) => ['reload', 'roll back', giveFile]);
  }

  return sequels.map((listSteps) =>
    fc
      .constantFrom<Step>('reload', 'restart')
      .map((giveFile) => ['start', ...moveSteps, ...listSteps(giveFile)]),
  );
}

export async function sampleHistories(seed: number, numRuns: number) {
  const sample = async (histories: fc.Arbitrary<History>[]) =>
    (await sampleUnbiased(fc.tuple(...histories), seed, numRuns)).flat();
  return {
    slips: await sample(listSettings(SLIPS).flatMap(generateSlips)),
    moves: await sample(listSettings(MOVES).flatMap(generateMoves)),
  };
}
