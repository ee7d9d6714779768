import {
  type BootOrder,
  type BootUnit,
  decideBootOrder,
  listUnitsStartedBy,
  NETWORK_TARGETS,
  parseBootUnit,
} from '../../../core/plan/host/boot-order.ts';
import { SYSTEMD_UNIT_NAMES } from '../../../core/plan/host/systemd-units.ts';
import type { UnitProperties } from '../../../core/plan/host/unit-results.ts';
import { findServiceUnit, listUnitNames } from '../../../io/files/service-units.ts';
import { isSystemdHost, readUnitProperties } from '../../../providers/host/systemd.ts';

const DEFAULT_TARGET = 'default.target';

/** `After` includes the other units' `Before`. */
const PROPERTIES = [
  'Names',
  'LoadState',
  'NeedDaemonReload',
  'After',
  'Wants',
  'Requires',
  'BindsTo',
];

export interface ObservedBootOrder extends BootOrder {
  /** True if a unit file has changed since systemd loaded it, so that the next boot may have another order. */
  readonly isOutdated: boolean;
}

/**
 * Reads how this host orders flanneld, the kubelet and the network. A running systemd is asked, because it also knows implicit ordering,
 * and which units it starts. Without its complete answer, the unit files in `folders` are read, and all are assumed to start.
 */
export async function readBootOrder(
  names: { readonly flanneldUnit: string; readonly kubeletUnit: string },
  folders: readonly string[],
): Promise<ObservedBootOrder> {
  const rootNames = [DEFAULT_TARGET, names.flanneldUnit, names.kubeletUnit, ...NETWORK_TARGETS];
  const loadedUnits = isSystemdHost() ? await queryRelatedUnits(rootNames) : null;
  if (loadedUnits === null || loadedUnits.length === 0) {
    const units = readBootUnitFiles(folders);
    return { ...decideBootOrder(units, new Set(units), names), isOutdated: false };
  }

  const units = loadedUnits.map(toBootUnit);
  return {
    ...decideBootOrder(units, listUnitsStartedBy(DEFAULT_TARGET, units), names),
    isOutdated: loadedUnits.some((unit) => unit['NeedDaemonReload'] === 'yes'),
  };
}

/** Asks systemd for some units, and for all that they start or wait for. Returns null if any answer is unreadable. */
async function queryRelatedUnits(rootNames: readonly string[]): Promise<UnitProperties[] | null> {
  const units: UnitProperties[] = [];
  // The units of an earlier `install` are skipped, because they put flanneld before the kubelet on any host.
  const visitedNames = new Set<string>(SYSTEMD_UNIT_NAMES);
  let pendingNames = rootNames;
  while (pendingNames.length > 0) {
    for (const name of pendingNames) visitedNames.add(name);
    const queriedUnits = await readUnitProperties(pendingNames, PROPERTIES);
    if (queriedUnits === null) return null;
    const loadedUnits = queriedUnits.filter((unit) => unit['LoadState'] === 'loaded');
    units.push(...loadedUnits);

    const relatedNames = loadedUnits
      .map(toBootUnit)
      .flatMap(({ after, wants }) => [...after, ...wants]);
    pendingNames = [...new Set(relatedNames)].filter((name) => !visitedNames.has(name));
  }
  return units;
}

function toBootUnit(unit: UnitProperties): BootUnit {
  // Other types of unit, such as mounts and devices, are omitted, because they do not wait for flanneld.
  const listNames = (...properties: string[]) =>
    properties
      .flatMap((property) => unit[property]?.split(' ') ?? [])
      .filter((name) => /\.(service|target|socket)$/.test(name));
  return {
    names: listNames('Names'),
    after: listNames('After'),
    before: [],
    wants: listNames('Wants', 'Requires', 'BindsTo'),
  };
}

function readBootUnitFiles(folders: readonly string[]): BootUnit[] {
  const ownNames: readonly string[] = SYSTEMD_UNIT_NAMES;
  return listUnitNames(folders)
    .filter((name) => !ownNames.includes(name))
    .flatMap((name) => {
      const unit = findServiceUnit(name, folders);
      // The file of a masked unit is empty.
      return unit?.sources[0]?.text ? [parseBootUnit(name, unit.text)] : [];
    });
}
