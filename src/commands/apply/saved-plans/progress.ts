// Determines which changes of a saved plan are already done. Progress is derived from the objects
// themselves, so a run can resume after it was killed, and on another machine.

import { type Change, isNotConfigSave } from '../../../core/model/change.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { groupBy } from '../../../util/group-by.ts';
import { ObservedObjects } from './object-states.ts';

export interface PlanProgress {
  /** The changes that are not done, in the order of the plan. They are conditional on the objects' current revisions. */
  readonly remaining: readonly Change[];
  /** The remaining changes whose object another client has modified: it has neither the old nor the new value from the plan. */
  readonly conflicts: readonly Change[];
  /** True if at least one change is done. */
  readonly isStarted: boolean;
}

export function measureSavedPlanProgress(
  changes: readonly Change[],
  observed: ObservedState,
): PlanProgress {
  const objects = new ObservedObjects(observed);
  const objectChanges = changes.filter(isNotConfigSave);
  const histories = [...groupBy(objectChanges, formatObjectId).values()];

  const done = new Set<Change>();
  const conflicts: Change[] = [];
  for (const history of histories) {
    const doneCount = countDoneChanges(history, objects);
    if (doneCount === null) conflicts.push(...history.slice(0, 1));
    for (const change of history.slice(0, doneCount ?? 0)) done.add(change);
  }
  for (const change of findFinishedTemporaryRouteChanges(objectChanges, histories, done))
    done.add(change);

  const isFinished = objectChanges.length > 0 && done.size === objectChanges.length;
  const remaining = changes.flatMap((change) => {
    if (!isNotConfigSave(change)) return planConfigSaveIfNeeded(change, observed, isFinished);
    return done.has(change) ? [] : [objects.withCurrentRevisions(change)];
  });
  return { remaining, conflicts, isStarted: done.size > 0 };
}

function formatObjectId(change: Change): string {
  const kind = change.kind === 'device' ? change.target : change.kind;
  return `${change.place} ${kind} ${change.object}`;
}

/**
 * Counts how many of a saved plan's successive changes to one object are done. Returns null if the object has a value that it
 * would not have before, between or after those changes.
 */
function countDoneChanges(history: readonly Change[], objects: ObservedObjects): number | null {
  const states = history.map((change) => objects.compareWith(change));
  const isInInitialState = states[0]?.isBefore ?? false;
  // An object in its initial state counts as not started. A temporary route looks the same after its deletion, so
  // `findFinishedTemporaryRouteChanges` handles that case.
  if (isInInitialState && history.length > 1) return 0;

  const doneCount = states.findLastIndex(({ isAfter }) => isAfter) + 1;
  return doneCount > 0 || isInInitialState ? doneCount : null;
}

/**
 * Returns the changes of the temporary routes that were already created and deleted again. Such a route is also absent before the
 * plan starts, so it counts as deleted only if the BIG-IP's other changes that precede the deletion are done.
 */
function findFinishedTemporaryRouteChanges(
  changes: readonly Change[],
  histories: readonly (readonly Change[])[],
  done: ReadonlySet<Change>,
): Change[] {
  const temporaryHistories = histories.filter(
    (history) => history[0]?.action === 'create' && history.at(-1)?.action === 'delete',
  );
  const temporaryChanges = new Set(temporaryHistories.flat());

  const unfinishedProviders = new Set<string>();
  const reachedChanges = new Set<Change>();
  for (const change of changes) {
    if (!temporaryChanges.has(change) && !done.has(change)) unfinishedProviders.add(change.place);
    if (!unfinishedProviders.has(change.place)) reachedChanges.add(change);
  }

  const isFinished = (change: Change) => !done.has(change) && reachedChanges.has(change);
  return temporaryHistories.filter((history) => history.every(isFinished)).flat();
}

/**
 * Decides whether a resumed plan still saves a BIG-IP's configuration. A BIG-IP does not report whether it has unsaved changes,
 * so the save is skipped only if all changes are done and no interrupted run is recorded for that BIG-IP.
 */
function planConfigSaveIfNeeded(
  save: Change,
  { bigips }: ObservedState,
  isFinished: boolean,
): Change[] {
  const result = bigips.get(save.place);
  const unsaved = result?.state === 'read' ? result.value.unsaved : null;
  if (unsaved !== null) return [{ ...save, before: { unsavedSince: unsaved.begun } }];
  return isFinished ? [] : [save];
}
