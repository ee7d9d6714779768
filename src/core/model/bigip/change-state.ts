// Decides whether a change to a BIG-IP object is already applied. Writes, saved plans and rollbacks
// all use this file, so that they agree on how far an interrupted run got.

import { type Attributes, matchesAttributes } from './attributes.ts';
import type { ResourceKind } from './kinds.ts';
import type { FdbRecord } from './objects.ts';

/** A BIG-IP object's attributes before and after a change. Null means that the object does not exist. */
interface ObjectChange {
  readonly target: ResourceKind;
  readonly before: Attributes | null;
  readonly after: Attributes | null;
}

/** Whether a BIG-IP object is currently in the state before or after a planned change. */
export interface ObjectState {
  /** True if the object has the attributes in the change's `before`, so that the change can be written. */
  readonly isBefore: boolean;
  /** True if the object has the attributes in the change's `after`, so that the change is already applied. */
  readonly isAfter: boolean;
}

/** Returns whether an object has all the expected attributes, or is absent as expected. Null stands for an absent object. */
export function matchesExpectedState(
  expected: Attributes | null,
  current: Attributes | null,
): boolean {
  if (expected === null || current === null) return expected === current;
  return matchesAttributes(expected, current);
}

/** Compares a BIG-IP object's current attributes with those before and after a change. Null means that the object does not exist. */
export function compareWithChange(change: ObjectChange, current: Attributes | null): ObjectState {
  const { before, after } = change;
  if (!isFdbRestore(change)) {
    return {
      isBefore: matchesExpectedState(before, current),
      isAfter: matchesExpectedState(after, current),
    };
  }

  const currentMacs = new Set(getFdbRecords(current).map(({ mac }) => mac));
  return { isBefore: true, isAfter: getFdbRecords(after).every(({ mac }) => currentMacs.has(mac)) };
}

/**
 * Returns whether a change restores the FDB records of a recreated tunnel. Such records are merged
 * with any that CIS has written in the meantime.
 */
export function isFdbRestore({ target, after }: ObjectChange): boolean {
  return target === 'fdb' && getFdbRecords(after).length > 0;
}

/** Returns the `records` attribute of a tunnel's forwarding database (FDB), or an empty list if there is none. */
export function getFdbRecords(attributes: Attributes | null): readonly FdbRecord[] {
  return (attributes?.['records'] ?? []) as readonly FdbRecord[];
}
