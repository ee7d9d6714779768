import { existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { getHomeFolder } from './home-folder.ts';

/**
 * Returns the folder in which flannel-bigip stores files between runs, as the XDG Base Directory standard defines
 * it.
 */
export function resolveStateFolder(env: Readonly<Record<string, string | undefined>>): string {
  const stateHome = env['XDG_STATE_HOME'] || path.join(getHomeFolder(env), '.local', 'state');
  return path.join(stateHome, 'flannel-bigip');
}

/**
 * Creates a folder and its missing parents. Node's `recursive` option is avoided because it hangs on some paths
 * under /proc.
 *
 * @throws NodeJS.ErrnoException if a folder cannot be created
 */
export function ensureFolder(folder: string, mode: number): void {
  if (existsSync(folder)) return;
  ensureFolder(path.dirname(folder), mode);
  try {
    mkdirSync(folder, { mode });
  } catch (error) {
    // Another process may have created the folder in the meantime.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}
