import { existsSync } from 'node:fs';
import path from 'node:path';

const DEFAULT_NAMES = ['flannel-bigip.yaml', 'flannel-bigip.yml', 'flannel-bigip.json'];

/**
 * Searches a folder for a site file with a default name, such as `flannel-bigip.yaml`. Returns the
 * first name that exists, or null.
 */
export function findDefaultSiteFile(folder: string): string | null {
  return DEFAULT_NAMES.find((name) => existsSync(path.join(folder, name))) ?? null;
}
