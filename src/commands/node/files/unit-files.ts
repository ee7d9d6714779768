import { rmSync } from 'node:fs';
import path from 'node:path';
import { CliError, fileAccessError } from '../../../core/model/errors.ts';
import { isGeneratedSystemdUnit, type SystemdUnit } from '../../../core/plan/host/systemd-units.ts';
import { writeAtomic } from '../../../io/files/atomic-file.ts';
import { readFileIfExists } from '../../../io/files/private-file.ts';

const PERMISSION_FIX = 'Run the command as root, or use --unit-dir to choose another folder.';

/** Reads the text of a systemd unit file. Returns null if it does not exist. */
export function readUnitFile(folder: string, name: string): string | null {
  return readFileIfExists(path.join(folder, name));
}

/**
 * Writes a systemd unit file atomically.
 *
 * @throws CliError (exit 1) if it cannot be written, or would overwrite a unit that flannel-bigip did not
 *   generate
 */
export async function writeUnitFile(folder: string, { name, text }: SystemdUnit): Promise<void> {
  rejectForeignUnitFile(folder, name);
  try {
    await writeAtomic(path.join(folder, name), text, 0o644);
  } catch (cause) {
    throw fileAccessError(`Cannot write ${path.join(folder, name)}`, cause, PERMISSION_FIX);
  }
}

/**
 * Deletes a systemd unit file if it exists. The caller must have checked that flannel-bigip generated it.
 *
 * @throws CliError (exit 1) if the file cannot be deleted
 */
export function removeUnitFile(folder: string, name: string): void {
  try {
    rmSync(path.join(folder, name), { force: true });
  } catch (cause) {
    throw fileAccessError(`Cannot delete ${path.join(folder, name)}`, cause, PERMISSION_FIX);
  }
}

/**
 * Guards against overwriting or deleting a systemd unit file that flannel-bigip did not generate.
 *
 * @throws CliError (exit 1) if such a file exists under this name
 */
export function rejectForeignUnitFile(folder: string, name: string): void {
  const text = readFileIfExists(path.join(folder, name));
  if (text === null || isGeneratedSystemdUnit(text)) return;
  throw new CliError(
    `${path.join(folder, name)} was left unchanged, because flannel-bigip did not create it.`,
    {
      fix: 'Move the file elsewhere, or use --unit-dir to choose another folder.',
    },
  );
}
