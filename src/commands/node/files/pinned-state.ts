/**
 * The state file of `node pin-mac`. It stores the properties of this host's flannel VXLAN devices, so that they can
 * be recreated with the same MAC addresses after a reboot.
 */

import path from 'node:path';
import { DEFAULT_VXLAN_PORT } from '../../../core/flannel/backends.ts';
import { CliError, EXIT, fileAccessError } from '../../../core/model/errors.ts';
import type {
  ExistingVxlanDevice,
  FamilyName,
  VxlanDevice,
} from '../../../core/plan/host/pinned-device.ts';
import { writeAtomic } from '../../../io/files/atomic-file.ts';
import { readFileIfExists } from '../../../io/files/private-file.ts';
import { ensureFolder } from '../../../io/files/state-folder.ts';
import { parseJsonObject } from '../../../util/json-object.ts';
import { isAssignableMac, parseMac } from '../../../util/net/mac.ts';

const PERMISSION_FIX = 'Run the command as root, or use --state-dir to choose another folder.';

/** The stored properties of this host's flannel VXLAN devices, by address family. */
export type PinnedState = Readonly<Partial<Record<FamilyName, VxlanDevice>>>;

export function pinnedStatePath(folder: string): string {
  return path.join(folder, 'pinned-devices.json');
}

/**
 * Reads the stored properties of this host's flannel VXLAN devices. Returns an empty state if the file is missing.
 *
 * @throws CliError with exit 1 if the file cannot be read, or exit 3 if it is corrupt
 */
export function readPinnedState(file: string): PinnedState {
  const text = readFileIfExists(file);
  if (text === null) return {};

  const document = parseJsonObject(text) ?? {};
  const families = ['ipv4', 'ipv6'].filter((family) => document[family] !== undefined);
  const hasExpectedKind = document['kind'] === 'PinnedDevices';
  if (!hasExpectedKind || !families.every((family) => isValidPinnedDevice(document[family]))) {
    throw new CliError(`The state file ${file} is corrupt.`, {
      exit: EXIT.invalid,
      fix: "Delete the file, then run the command again while flannel's VXLAN interface exists.",
    });
  }

  // State files from earlier releases of flannel-bigip have no MTU. With iproute2 3.10, releases up to 0.12 saved a port of null.
  const readDevice = (family: string) => {
    const device = document[family] as Omit<ExistingVxlanDevice, 'mtu'>;
    return { mtu: null, ...device, port: device.port ?? DEFAULT_VXLAN_PORT };
  };
  return Object.fromEntries(families.map((family) => [family, readDevice(family)]));
}

function isValidPinnedDevice(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const device = value as Partial<ExistingVxlanDevice>;
  const mac = typeof device.mac === 'string' ? parseMac(device.mac) : null;
  return (
    mac !== null &&
    mac === device.mac &&
    isAssignableMac(mac) &&
    Number.isInteger(device.vni) &&
    (device.port === null || Number.isInteger(device.port)) &&
    typeof device.interface === 'string' &&
    typeof device.local === 'string' &&
    typeof device.learning === 'boolean' &&
    typeof device.gbp === 'boolean' &&
    (device.mtu == null || Number.isInteger(device.mtu))
  );
}

/**
 * Stores the properties of this host's flannel VXLAN devices.
 *
 * @throws CliError (exit 1) if the file cannot be written
 */
export async function writePinnedState(file: string, state: PinnedState): Promise<void> {
  const document = { apiVersion: 'flannel-bigip/v1', kind: 'PinnedDevices', ...state };
  try {
    ensureFolder(path.dirname(file), 0o755);
    await writeAtomic(file, `${JSON.stringify(document, null, 2)}\n`, 0o644);
  } catch (cause) {
    throw fileAccessError(`Cannot write ${file}`, cause, PERMISSION_FIX);
  }
}

/** @throws CliError (exit 1) if the folder is missing and cannot be created */
export function createStateFolder(folder: string): void {
  try {
    ensureFolder(folder, 0o755);
  } catch (cause) {
    throw fileAccessError(`Cannot create ${folder}`, cause, PERMISSION_FIX);
  }
}
