import { existsSync } from 'node:fs';
import path from 'node:path';

const DEFAULT_NAMES = ['flannel-bigip.yaml', 'flannel-bigip.yml', 'flannel-bigip.json'];

/** The site file of deploy/flannel-bigip-watch.service. */
const SERVICE_SITE_FILE = '/etc/flannel-bigip/site.yaml';

/**
 * Searches a folder for a site file with a default name, such as `flannel-bigip.yaml`. Returns the
 * first name that exists, or null.
 */
export function findDefaultSiteFile(folder: string): string | null {
  return DEFAULT_NAMES.find((name) => existsSync(path.join(folder, name))) ?? null;
}

/**
 * Suggests the site file of this host's `watch` service, or returns null if there is none. Commands never use that file unasked, because
 * the user may mean another site.
 */
export function suggestServiceSiteFile(): string | null {
  if (!existsSync(SERVICE_SITE_FILE)) return null;
  return `To use this host's site file, pass -f ${SERVICE_SITE_FILE}.`;
}
