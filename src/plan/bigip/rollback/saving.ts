// A BIG-IP does not report whether its configuration is saved. If a rollback was interrupted just before the save, only the
// state folder of that run shows that the save is still due.

import { EMPTY_PLAN, type Plan } from '../../../model/change.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { ObservedState } from '../../../model/state.ts';
import { stepsToChanges } from '../step.ts';

export interface SaveOptions {
  /** True if each BIG-IP saves its configuration, even if nothing is left to roll back. */
  readonly save: boolean;
  /** The BIG-IPs that an earlier `restore` changed with this state folder, which therefore shows whether a save is due. */
  readonly trackedBigips: ReadonlySet<string>;
}

/** Plans a save for each BIG-IP that has nothing left to roll back, or warns that it may need one. */
export function planSavesOfUnchangedBigips(
  { changes }: Plan,
  { bigips }: ObservedState,
  { save, trackedBigips }: SaveOptions,
): Plan {
  const changedProviders = new Set(changes.map(({ place }) => place));
  const unchangedNames = [...bigips]
    .filter(([name, { state }]) => state === 'read' && !changedProviders.has(name))
    .map(([name]) => name);

  if (save) {
    const saves = unchangedNames.flatMap((name) => stepsToChanges(name, [], null, true));
    return { ...EMPTY_PLAN, changes: saves };
  }
  const untrackedNames = unchangedNames.filter((name) => !trackedBigips.has(name));
  return { ...EMPTY_PLAN, findings: untrackedNames.map(createUnknownSaveWarning) };
}

function createUnknownSaveWarning(bigipName: string): Finding {
  const message = `Cannot tell whether ${bigipName} has saved its configuration, because the state folder has no record of this rollback. A reboot would undo an unsaved rollback.`;
  const fix = 'Run the same command again with --save.';
  return { ...liveWarning('rollback-maybe-unsaved', undefined, message, fix), place: bigipName };
}
