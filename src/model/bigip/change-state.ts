// Decides whether a change to a BIG-IP object is already applied. Writes, saved plans and rollbacks
// all use this file, so that they agree on how far an interrupted run got.

import { type Attributes, matchesAttributes } from './attributes.ts';
import type { ResourceKind } from './kinds.ts';
import type { FdbRecord } from './objects.ts';

/** The part of a change that describes its object. Null attributes mean that the object does not exist. */
interface ObjectChange {
  readonly target: ResourceKind;
  readonly before: Attributes | null;
  readonly after: Attributes | null;
}

/** How the current state of an object relates to one change. */
export interface ObjectState {
  /** True if the object is as the change expects to find it. */
  readonly isBefore: boolean;
  /** True if the object is as the change leaves it. */
  readonly isAfter: boolean;
}

/** Returns whether an object has all the expected attributes, or is absent as expected. Null stands for an absent object. */
export function isInState(expected: Attributes | null, current: Attributes | null): boolean {
  if (expected === null || current === null) return expected === current;
  return matchesAttributes(expected, current);
}

/** Returns whether a change may be written to an object, and whether it is already applied. */
export function compareWithChange(change: ObjectChange, current: Attributes | null): ObjectState {
  const { before, after } = change;
  if (!isFdbRestore(change)) {
    return { isBefore: isInState(before, current), isAfter: isInState(after, current) };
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

/** Returns the records in the attributes of a tunnel's FDB. */
export function getFdbRecords(attributes: Attributes | null): readonly FdbRecord[] {
  return (attributes?.['records'] ?? []) as readonly FdbRecord[];
}
