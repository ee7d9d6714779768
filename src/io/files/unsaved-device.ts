/**
 * Changes to a BIG-IP are lost on reboot until its configuration is saved. A marker file exists from the first
 * change of a run until that save, so that the next run can finish the job if this one is interrupted.
 */

import { createHash } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { UnsavedRun } from '../../core/model/state.ts';
import { parseJsonObject } from '../../util/json-object.ts';
import type { Environment } from './home-folder.ts';
import { readFileIfExists, writePrivateJson } from './private-file.ts';
import { resolveStateFolder } from './state-folder.ts';

const MARKER_FOLDER = 'unsaved';

/** Returns the path of the marker file that records unsaved changes on a BIG-IP. Each tunnel has its own file. */
export function unsavedMarkerPath(env: Environment, url: string, tunnel: string): string {
  return path.join(resolveStateFolder(env), MARKER_FOLDER, toHashedFileName(`${url} ${tunnel}`));
}

/** Returns whether the folder for "unsaved changes" marker files exists, which shows that a BIG-IP was changed from this host. */
export function hasUnsavedMarkerFolder(env: Environment): boolean {
  return existsSync(path.join(resolveStateFolder(env), MARKER_FOLDER));
}

/**
 * Returns the path of the marker file in which `watch` records a site's unsaved changes on a BIG-IP. It is separate from the
 * marker file of `apply`, which may list FDB records that only `apply` restores.
 */
export function unsavedMarkerPathForWatch(env: Environment, url: string, siteName: string): string {
  // systemd sets STATE_DIRECTORY. For flannel-bigip-watch.service, it is the only writable folder.
  const [unitFolder] = env['STATE_DIRECTORY']?.split(':') ?? [];
  const stateFolder = unitFolder || resolveStateFolder(env);
  return path.join(stateFolder, 'unsaved-by-watch', toHashedFileName(`${url} ${siteName}`));
}

function toHashedFileName(key: string): string {
  return `${createHash('sha256').update(key).digest('hex').slice(0, 16)}.json`;
}

/**
 * Reads the marker file that an interrupted run leaves behind if it changed a BIG-IP but did not
 * save the configuration. Returns null if the file is missing or invalid.
 */
export function readUnsavedMarker(file: string): UnsavedRun | null {
  const marker = parseJsonObject(readFileIfExists(file) ?? '') as Partial<UnsavedRun> & {
    kind?: unknown;
  };
  const { kind, begun = '', records = [], selfIps } = marker ?? {};
  return kind === 'UnsavedDevice' ? { begun, records, ...(selfIps && { selfIps }) } : null;
}

/**
 * Records that a run is about to change a BIG-IP and has not saved its configuration yet.
 *
 * @param run includes the BIG-IP's URL and the full path of its tunnel, which are only for human readers
 * @throws CliError (exit 1) if the marker cannot be written; the caller must not change the BIG-IP then
 */
export async function writeUnsavedMarker(
  file: string,
  run: UnsavedRun & { readonly url: string; readonly tunnel?: string },
): Promise<void> {
  const document = { apiVersion: 'flannel-bigip/v1', kind: 'UnsavedDevice', ...run };
  await writePrivateJson(file, document, 'Set XDG_STATE_HOME to a writable folder.');
}

/** Deletes the marker file after the BIG-IP's configuration has been saved. Never throws. */
export function clearUnsavedMarker(file: string): void {
  try {
    rmSync(file, { force: true });
  } catch {
    // A stale marker is harmless: it only makes the next run save the configuration again.
  }
}
