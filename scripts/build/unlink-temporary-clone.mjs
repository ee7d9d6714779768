// For `npm install -g git+URL`, npm runs a second install inside a temporary clone. That install inherits `--global`, and links the global
// folder to the clone. The first install then unpacks the package through the link, and deletes the clone, which leaves a dangling link.
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import path from 'node:path';

/**
 * Replaces the global link to this clone with an empty folder, if the clone lies in npm's cache. A link that a user has asked for, as with
 * `npm link`, leads to a clone elsewhere, and stays.
 *
 * @param env the environment that npm gives to a script
 */
export function unlinkTemporaryClone(clone, env) {
  const { npm_config_cache: cache, npm_config_global_prefix: prefix, npm_package_name: name } = env;
  if (!cache || !prefix || !name || !existsSync(cache)) return;

  const realClone = realpathSync(clone);
  if (!realClone.startsWith(`${realpathSync(cache)}${path.sep}`)) return;

  const libraryFolder = process.platform === 'win32' ? '' : 'lib';
  const globalFolder = path.join(prefix, libraryFolder, 'node_modules', name);
  const isLink = existsSync(globalFolder) && lstatSync(globalFolder).isSymbolicLink();
  if (!isLink || realpathSync(globalFolder) !== realClone) return;

  unlinkSync(globalFolder);
  mkdirSync(globalFolder);
}
