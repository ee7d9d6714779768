// Compares a BIG-IP's objects other than routes with the changes that runs have recorded, and decides which changes are reverted.

import { dequal } from 'dequal';
import { groupBy } from '../../../../util/group-by.ts';
import { listLeaseMacs } from '../../../flannel/lease.ts';
import type { Attributes } from '../../../model/bigip/attributes.ts';
import { getFdbRecords, matchesExpectedState } from '../../../model/bigip/change-state.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import type { ResourceKind } from '../../../model/bigip/kinds.ts';
import { buildDeviceStep, type DeviceStep } from '../../bigip/step.ts';
import type { DevicePlanInput } from '../../options.ts';
import { createAttributeLookup } from './current-attributes.ts';

/** A change that an earlier run planned, as recorded in its backup. */
export interface RecordedChange {
  /** The index of the change among all changes of the BIG-IP. */
  readonly position: number;
  readonly target: ResourceKind;
  readonly object: string;
  readonly before: Attributes | null;
  /** Absent if the backup does not record the values that were written. */
  readonly after?: Attributes | null;
}

/** The kinds of object that can be rolled back while the tunnel and its self IP stay in place. */
const KINDS_THAT_KEEP_TUNNEL: readonly ResourceKind[] = ['folder', 'db', 'arp-entry', 'fdb'];

/** A step that reverts one recorded change. `position` is the index of that change in the backup. */
export interface Reversal {
  readonly position: number;
  readonly step: DeviceStep;
}

/**
 * How many of an object's recorded changes are in effect, or null if the object was modified after the backup. Changes that cancel each
 * other out are a `round-trip`. If the object has been deleted after such changes, it is `missing`.
 */
type AppliedChanges = number | null | 'round-trip' | 'missing';

export interface ObjectRollback {
  /** The steps that revert the recorded changes that are still in effect, newest first. */
  readonly reversals: readonly Reversal[];
  /** The first recorded change of each object that is not reverted, because it was modified or deleted after the backup. */
  readonly modifiedObjects: readonly RecordedChange[];
  /** True if one of those objects is missing, which an interrupted rollback on another host would explain. */
  readonly mayBeInterrupted: boolean;
}

/** @param isUnfinished true if a backed-up run, or an earlier rollback of it, may have stopped before it had made all of its writes */
export function planObjectReversals(
  changes: readonly RecordedChange[],
  { device, leases }: DevicePlanInput,
  isUnfinished: boolean,
): ObjectRollback {
  const getCurrentAttributes = createAttributeLookup(device);
  const isTunnelRepaired = hasReplacementSelfIp(changes, device);
  const changesByObject = groupBy(changes, ({ target, object }) => `${target} ${object}`);
  const objects = [...changesByObject.values()].map(dropChangesPlannedAgain).map((history) => {
    const firstChange = history[0] as RecordedChange;
    const current = getCurrentAttributes(firstChange);
    const applied = assessAppliedChanges(history, current, isUnfinished);
    const isReplaced =
      isTunnelRepaired && firstChange.target === 'self-ip' && current === null && applied !== 0;
    return { history, firstChange, applied: isReplaced ? null : applied };
  });

  const changesToRevert = new Set(
    objects.flatMap(({ history, applied }) =>
      typeof applied === 'number' ? history.slice(0, applied) : [],
    ),
  );
  // Some objects are deleted and recreated unchanged, such as the self IP of a tunnel that is replaced. The rollback needs the same
  // detour, so these changes are reverted too, provided that the rollback has another reason to touch the tunnel.
  if (changesToRevert.values().some(({ target }) => !KINDS_THAT_KEEP_TUNNEL.includes(target))) {
    const roundTrips = objects.filter(({ applied }) => applied === 'round-trip');
    for (const change of roundTrips.flatMap(({ history }) => history)) changesToRevert.add(change);
  }

  const reversals = changes
    .filter((change) => changesToRevert.has(change))
    .reverse()
    .map((change): Reversal => {
      const { position, target, object, before, after = getCurrentAttributes(change) } = change;
      return { position, step: buildDeviceStep(target, object, after, before) };
    });

  // The ARP entry of a node that was retired or has another MAC is missing for a good reason.
  const leasedMacs = new Set(leases?.flatMap(listLeaseMacs));
  const isStillNeeded = ({ target, before }: RecordedChange) =>
    target !== 'arp-entry' || leasedMacs.has(String(before?.['macAddress']));
  const missingObjects = objects.filter(
    ({ applied, firstChange }) => applied === 'missing' && isStillNeeded(firstChange),
  );
  const modifiedObjects = objects.filter(({ applied }) => applied === null);
  return {
    reversals,
    modifiedObjects: [...modifiedObjects, ...missingObjects].map(({ firstChange }) => firstChange),
    mayBeInterrupted: missingObjects.length > 0,
  };
}

/** No self IP survives the deletion of its tunnel, so one that the backups lack shows that someone has repaired the tunnel since. */
function hasReplacementSelfIp(changes: readonly RecordedChange[], device: DeviceState): boolean {
  const deletedTunnel = changes.some(({ target, after }) => target === 'tunnel' && after === null);
  const isRecorded = (path: string) => changes.some(({ object }) => object === path);
  return deletedTunnel && listTunnelSelfIps(device).some(({ path }) => !isRecorded(path));
}

/**
 * Drops the changes of an object that an interrupted run did not make. The next run then found the object in an earlier state, and
 * planned the changes again from there.
 */
function dropChangesPlannedAgain(history: readonly RecordedChange[]): RecordedChange[] {
  const madeChanges: RecordedChange[] = [];
  for (const change of history) {
    const followsLastChange = dequal(madeChanges.at(-1)?.after, change.before);
    const restartIndex = madeChanges.findLastIndex(({ before }) => dequal(before, change.before));
    if (!followsLastChange && restartIndex >= 0) madeChanges.length = restartIndex;
    madeChanges.push(change);
  }
  return madeChanges;
}

function assessAppliedChanges(
  history: readonly RecordedChange[],
  current: Attributes | null,
  isUnfinished: boolean,
): AppliedChanges {
  const [{ before: original, target }] = history as [RecordedChange];
  const states = [original, ...history.map(({ after }) => after)];
  const matchesCurrent = (state: Attributes | null | undefined) =>
    state === undefined || matchesExpectedState(state, current);

  const finalState = states.at(-1);
  if (history.length > 1 && JSON.stringify(finalState) === JSON.stringify(original))
    return assessRoundTrip(history, current, isUnfinished);
  if (matchesCurrent(original)) return 0;
  // The tunnel differs from the original, and the backup has no new values to compare it with. Tunnels are never updated in
  // place, so it counts as modified after the backup.
  if (finalState === undefined && target === 'tunnel' && current !== null) return null;

  const appliedCount = states.findLastIndex(matchesCurrent);
  return appliedCount < 0 ? null : appliedCount;
}

/** Compares an object with recorded changes that cancel each other out. */
function assessRoundTrip(
  history: readonly RecordedChange[],
  current: Attributes | null,
  isUnfinished: boolean,
): AppliedChanges {
  const [{ before: original, target }] = history as [RecordedChange];
  const isAbsent = (state: Attributes | null | undefined) =>
    state === null ||
    (target === 'fdb' && state !== undefined && getFdbRecords(state).length === 0);
  const deletionIndex = history.findIndex(({ after }) => isAbsent(after));
  const isMissing = isAbsent(current) && !isAbsent(original) && deletionIndex >= 0;

  // An unfinished run may have deleted the object, but not recreated it.
  if (isMissing && isUnfinished) return deletionIndex + 1;
  // CIS keeps writing FDB records, so the FDB is expected to differ from the backup.
  if (target === 'fdb') return 'round-trip';
  if (isMissing) return 'missing';
  // The nodes may have changed since the backup, so `orderArpEntriesAroundSelfIps` recreates ARP entries with their current values.
  if (target === 'arp-entry') return 0;
  return matchesExpectedState(original, current) ? 'round-trip' : null;
}
