import { CliError } from '../../../core/model/errors.ts';
import { type FamilyName, formatFlannelDeviceName } from '../../../core/plan/host/pinned-device.ts';
import { PIN_UNIT, parseUnitStateFolder } from '../../../core/plan/host/systemd-units.ts';
import { findServiceUnit } from '../../../io/files/service-units.ts';
import { readVxlanDevice } from '../../../providers/host/vxlan.ts';
import { pinnedStatePath, readPinnedState } from '../files/pinned-state.ts';
import type { MacMismatch } from '../output/pin.ts';

/**
 * Lists the VXLAN devices whose MAC is not the one that the pin unit restores. flanneld can replace a device after that unit has
 * succeeded. A device is omitted if the unit, the saved MAC or the device is missing or unreadable.
 */
export async function findMacMismatches(unitFolder: string): Promise<MacMismatch[]> {
  const unit = findServiceUnit(PIN_UNIT, [unitFolder]);
  const stateFolder = unit && parseUnitStateFolder(unit.text);
  if (stateFolder === null) return [];

  const mismatches = await Promise.all([
    findMacMismatch('ipv4', stateFolder),
    findMacMismatch('ipv6', stateFolder),
  ]);
  return mismatches.filter((mismatch) => mismatch !== null);
}

async function findMacMismatch(
  family: FamilyName,
  stateFolder: string,
): Promise<MacMismatch | null> {
  try {
    const saved = readPinnedState(pinnedStatePath(stateFolder))[family];
    if (saved === undefined) return null;

    const name = formatFlannelDeviceName(family, saved.vni);
    const device = await readVxlanDevice(name);
    if (device === null || device.mac === saved.mac) return null;
    return { name, mac: device.mac, savedMac: saved.mac, stateFolder };
  } catch (error) {
    if (error instanceof CliError) return null;
    throw error;
  }
}
