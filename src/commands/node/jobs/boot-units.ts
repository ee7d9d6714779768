import {
  type BootOrder,
  type BootUnit,
  decideBootOrder,
  NETWORK_TARGETS,
  parseBootUnit,
} from '../../../core/plan/host/boot-order.ts';
import { SYSTEMD_UNIT_NAMES } from '../../../core/plan/host/systemd-units.ts';
import { findServiceUnit, listUnitNames } from '../../../io/files/service-units.ts';
import { isSystemdHost, readUnitProperties } from '../../../providers/host/systemd.ts';

/** The properties that list the units which start a unit. An enabled service has `multi-user.target` in `WantedBy`. */
const STARTED_BY_PROPERTIES = ['WantedBy', 'RequiredBy', 'BoundBy'];

/**
 * Reads how this host orders flanneld, the kubelet and the network. A running systemd is asked, because it also knows implicit ordering,
 * and which units it starts. Without it, the unit files in `folders` are read.
 */
export async function readBootOrder(
  flanneldUnit: string,
  kubeletUnit: string,
  folders: readonly string[],
): Promise<BootOrder> {
  const rootNames = [flanneldUnit, kubeletUnit, ...NETWORK_TARGETS];
  const loadedUnits = isSystemdHost() ? await queryBootUnits(rootNames) : [];
  const units = loadedUnits.length > 0 ? loadedUnits : readBootUnitFiles(folders);
  return decideBootOrder(units, flanneldUnit, kubeletUnit);
}

/** Asks systemd for some units, and for all that they wait for. `After` includes the other units' `Before`. */
async function queryBootUnits(rootNames: readonly string[]): Promise<BootUnit[]> {
  const units: BootUnit[] = [];
  // The units of an earlier `install` are skipped, because they put flanneld before the kubelet on any host.
  const visitedNames = new Set<string>(SYSTEMD_UNIT_NAMES);
  let pendingNames = rootNames;
  while (pendingNames.length > 0) {
    for (const name of pendingNames) visitedNames.add(name);
    const properties = ['Names', 'LoadState', 'After', ...STARTED_BY_PROPERTIES];
    const loadedUnits = (await readUnitProperties(pendingNames, properties))
      .filter((unit) => unit['LoadState'] === 'loaded')
      .map((unit) => ({
        names: splitNames(unit['Names']),
        after: splitNames(unit['After']),
        before: [],
        startsAtBoot: STARTED_BY_PROPERTIES.some((property) => unit[property]),
      }));
    units.push(...loadedUnits);

    const earlierNames = new Set(loadedUnits.flatMap(({ after }) => after));
    pendingNames = [...earlierNames].filter((name) => !visitedNames.has(name));
  }
  return units;
}

/** Splits a list of unit names. Other types of unit, such as mounts and devices, are omitted, because they do not wait for flanneld. */
function splitNames(list = ''): string[] {
  return list.split(' ').filter((name) => /\.(service|target|socket)$/.test(name));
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
