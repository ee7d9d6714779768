/** A unit with `BindsTo=flanneld.service` stops whenever flanneld does, whatever the job mode, and stops the units that depend on it. */

import { DEFAULT_FLANNELD_UNIT } from '../../core/flannel/flanneld-unit.ts';
import type { UnitProperties } from '../../core/plan/host/unit-results.ts';
import { isSystemdHost, readUnitProperties } from './systemd.ts';

/** These properties list the units to which systemd propagates a stop. `ConsistsOf` is the inverse of `PartOf`. */
const DEPENDENTS = ['BoundBy', 'RequiredBy', 'RequisiteOf', 'ConsistsOf', 'PropagatesStopTo'];

const RUNNING_STATES = ['active', 'activating', 'reloading'];

/** Lists the running units that any stop of flanneld also stops. Returns null if systemd cannot be asked. */
export async function readUnitsBoundToFlanneld(
  unitName = DEFAULT_FLANNELD_UNIT,
): Promise<string[] | null> {
  if (!isSystemdHost()) return null;
  const flanneld = await readUnit(unitName);
  if (flanneld === null) return null;

  const runningNames: string[] = [];
  const boundNames = new Set(listRelatedUnits(flanneld, ['BoundBy']));
  // The loop also visits the names that it adds to the set.
  for (const name of boundNames) {
    if (name === unitName) continue;
    const unit = await readUnit(name);
    if (unit === null) return null;

    if (RUNNING_STATES.includes(unit['ActiveState'] ?? '')) runningNames.push(name);
    for (const dependent of listRelatedUnits(unit, DEPENDENTS)) boundNames.add(dependent);
  }

  // A scope cannot be started, and a target would also start units that were not running.
  return runningNames.filter((name) => !/\.(scope|target)$/.test(name)).sort();
}

async function readUnit(name: string): Promise<UnitProperties | null> {
  // A container may share /run with its host, but have no systemctl.
  const units = await readUnitProperties([name], ['ActiveState', ...DEPENDENTS]).catch(() => null);
  return units?.[0] ?? null;
}

function listRelatedUnits(unit: UnitProperties, properties: readonly string[]): string[] {
  const words = properties.flatMap((property) => unit[property]?.match(/\S+/g) ?? []);
  // systemctl quotes a name that contains an escape such as `\x2d`, and doubles its backslash.
  return words.map((word) => word.replaceAll('"', '').replaceAll('\\\\', '\\'));
}
