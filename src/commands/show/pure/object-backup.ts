// The backup of a BIG-IP or of the Nodes has one entry for each write. Up to release 0.3, an entry had only the old value.

import type { ManagedAnnotation } from '../../../core/flannel/annotations.ts';
import { diffFieldMaps } from '../../../core/flannel/compare-config.ts';
import type { RollbackEntry, RollbackRecord } from '../../../core/model/backup.ts';
import type { Attributes } from '../../../core/model/bigip/attributes.ts';
import { ALL_RESOURCE_KINDS, type ResourceKind } from '../../../core/model/bigip/kinds.ts';
import type { Change, NodeChange } from '../../../core/model/change.ts';
import { buildDeviceStep, stepToChange } from '../../../core/plan/bigip/step.ts';
import { buildNodeChange } from '../../../core/plan/nodes/annotations.ts';
import { isObject } from '../../../util/json-object.ts';
import type { StoredValue } from './review.ts';

type Annotations = Readonly<Record<string, string | null>>;

const NODE_TARGETS = ['annotations', 'node'];

/** Returns whether a backup has the types that the functions below rely on. This format has no schema. */
export function isWellFormedRecord({
  createdAt,
  place,
  at,
  objects,
  origin,
}: RollbackRecord): boolean {
  const texts: unknown[] = [
    createdAt,
    place,
    at,
    ...(origin?.pending ?? []),
    ...(origin?.undoes ?? []),
  ];
  const knownTargets: readonly unknown[] = place === 'nodes' ? NODE_TARGETS : ALL_RESOURCE_KINDS;
  const isWellFormedEntry = (entry: unknown) => {
    if (!isObject(entry)) return false;
    const { object, target, before, after } = entry;
    const hasValues = [before, after ?? null].every((value) => value === null || isObject(value));
    return (
      typeof object === 'string' &&
      hasValues &&
      (after === undefined || knownTargets.includes(target))
    );
  };
  return texts.every((text) => typeof text === 'string') && objects.every(isWellFormedEntry);
}

/** Lists the entries that have no new value. */
export function listStoredObjectValues({ place, objects }: RollbackRecord): StoredValue[] {
  return objects
    .filter(({ after }) => after === undefined)
    .map(({ object, before }) => {
      const fields = diffFieldMaps(new Map(Object.entries(before ?? {})), new Map());
      return { place, kind: 'object', object, value: before, fields };
    });
}

export function listObjectChanges({ place, objects }: RollbackRecord): Change[] {
  return objects
    .filter(({ after }) => after !== undefined)
    .map((entry) => (place === 'nodes' ? toNodeChange(entry) : toDeviceChange(place, entry)));
}

function toDeviceChange(
  bigipName: string,
  { target, object, before, after }: RollbackEntry,
): Change {
  const step = buildDeviceStep(
    target as ResourceKind,
    object,
    before as Attributes | null,
    after as Attributes | null,
  );
  return stepToChange(bigipName, step);
}

function toNodeChange({ target, object, before, after, podCIDR }: RollbackEntry): NodeChange {
  const oldValues = (before ?? {}) as Annotations;
  const newValues = (after ?? {}) as Annotations;
  const annotations = Object.keys({ ...newValues, ...oldValues }).map((name) => ({
    annotation: name as ManagedAnnotation,
    before: oldValues[name] ?? null,
    after: newValues[name] ?? null,
  }));
  const change = buildNodeChange({ name: object, resourceVersion: '' }, annotations);
  if (target !== 'node') return change;
  if (before !== null) return { ...change, action: 'delete', after: {} };

  const subnetFields = podCIDR ? [{ field: 'podCIDR', before: undefined, after: podCIDR }] : [];
  return {
    ...change,
    action: 'create',
    fields: [...subnetFields, ...change.fields],
    podCIDR: podCIDR ?? null,
  };
}
