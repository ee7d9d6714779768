import type { FieldChange } from '../../flannel/compare-config.ts';
import { type Attributes, isSameAttributeValue } from '../../model/bigip/attributes.ts';
import type { Named } from '../../model/bigip/objects.ts';
import type { DeviceChange } from '../../model/change.ts';
import type { Finding, ManualStep } from '../../model/finding.ts';
import type { UnsavedRun } from '../../model/state.ts';

/** One write request to a BIG-IP. */
export interface DeviceStep extends Pick<DeviceChange, 'target' | 'before' | 'after'> {
  readonly action: 'create' | 'update' | 'delete';
  /** The full path of the BIG-IP object, or the name of a db variable. `AttributesByKind` has the format for each kind. */
  readonly path: string;
}

/** The steps for one BIG-IP, before they are simulated and checked for risks. */
export interface StepPlan {
  /** The steps are ordered so that a run can safely stop after any of them. */
  readonly steps: readonly DeviceStep[];
  readonly findings: readonly Finding[];
  /** True if routes should move to another folder, but cannot yet because the HA peer is not part of this run. */
  readonly isWaitingForPeer: boolean;
}

/**
 * Builds the step that changes a BIG-IP object from one set of attributes to another.
 *
 * @param before null if the step creates the object
 * @param after null if the step deletes the object
 */
export function buildDeviceStep(
  target: DeviceStep['target'],
  path: string,
  before: Attributes | null,
  after: Attributes | null,
): DeviceStep {
  if (before === null) return { action: 'create', target, path, before, after };
  return { action: after === null ? 'delete' : 'update', target, path, before, after };
}

export function buildCreateStep<T extends object>(
  target: DeviceStep['target'],
  object: Named<T>,
): DeviceStep {
  return buildDeviceStep(target, object.path, null, getObjectAttributes(object));
}

export function buildDeleteSteps(
  target: DeviceStep['target'],
  objects: readonly Named<object>[],
): DeviceStep[] {
  return objects.map((object) =>
    buildDeviceStep(target, object.path, getObjectAttributes(object), null),
  );
}

/** Plans one update of those `fields` that differ, or no step if none differs. */
export function planAttributeUpdate<T extends object>(
  target: 'profile' | 'self-ip',
  current: Named<T>,
  desired: T,
  fields: readonly (keyof T & string)[],
): DeviceStep[] {
  const changedFields = fields.filter((field) => current[field] !== desired[field]);
  if (changedFields.length === 0) return [];
  const pickChanged = (object: T) =>
    Object.fromEntries(changedFields.map((field) => [field, object[field]])) as Attributes;
  return [buildDeviceStep(target, current.path, pickChanged(current), pickChanged(desired))];
}

/** Returns all attributes of a BIG-IP object except its path. */
export function getObjectAttributes({ path: _, ...attributes }: Named<object>): Attributes {
  return attributes;
}

/** Lists the attributes that an update changes, or all attributes of an object that is created or deleted. */
function listFieldChanges({ target, before, after }: DeviceStep): FieldChange[] {
  if (target === 'fdb') {
    const countRecords = (attributes: Attributes | null) =>
      [attributes?.['records'] ?? []].flat().length;
    return [{ field: 'records', before: countRecords(before), after: countRecords(after) }];
  }

  const isUpdate = before !== null && after !== null;
  const fields = [...new Set([...Object.keys(after ?? {}), ...Object.keys(before ?? {})])];
  return fields.flatMap((field) => {
    const oldValue = before?.[field];
    const newValue = after?.[field];
    if (isUpdate && (newValue === undefined || isSameAttributeValue(oldValue, newValue))) return [];
    return [{ field, before: oldValue, after: newValue }];
  });
}

export function stepToChange(bigipName: string, step: DeviceStep): DeviceChange {
  const { path, ...rest } = step;
  return {
    place: bigipName,
    kind: 'device',
    object: path,
    about: bigipName,
    fields: listFieldChanges(step),
    ttl: null,
    ...rest,
  };
}

/** Converts steps into the manual steps that a finding asks the user to perform. */
export function toManualSteps(steps: readonly DeviceStep[]): readonly ManualStep[] {
  return steps.map(({ path, action: _, ...rest }) => ({ object: path, ...rest }));
}

/**
 * Converts the steps on a BIG-IP into changes, and appends the change that saves the configuration.
 *
 * @param unsaved an earlier run that was interrupted before it saved the configuration
 * @param save saves the configuration even if nothing has changed
 */
export function stepsToChanges(
  bigipName: string,
  steps: readonly DeviceStep[],
  unsaved: UnsavedRun | null,
  save = false,
): DeviceChange[] {
  const changes = steps.map((step) => stepToChange(bigipName, step));
  const needsSave = changes.length > 0 || unsaved !== null;
  if (!needsSave && !save) return [];

  const before = unsaved && { unsavedSince: unsaved.begun };
  const saveChange = stepToChange(
    bigipName,
    buildDeviceStep('saved-config', 'sys config', before, null),
  );
  return [...changes, { ...saveChange, action: needsSave ? 'update' : 'rewrite', fields: [] }];
}
