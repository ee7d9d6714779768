/** Reads the systemd units of other programs, such as flanneld and the kubelet, in the way that systemd loads them. */

import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import {
  findUnitWorkingDirectory,
  listUnitEnvironmentFiles,
} from '../../core/flannel/flanneld-start.ts';
import type { UnitSource } from '../../core/flannel/unit-config-writes.ts';
import { fileAccessError, ignoreCliError } from '../../core/model/errors.ts';
import { readFileText } from './text-file.ts';

/** The folders in which systemd looks for units, from the highest priority to the lowest (systemd.unit(5)). */
export const SYSTEMD_UNIT_FOLDERS: readonly string[] = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];

export interface ServiceUnit {
  readonly file: string;
  /** The unit file, followed by its drop-ins. */
  readonly sources: readonly UnitSource[];
  /** The combined content of `sources`. */
  readonly text: string;
  /** The unit's environment files, without those that do not exist. */
  readonly environmentFiles: readonly string[];
  readonly environmentText: string;
  /** The folder against which the service resolves relative paths. */
  readonly workingDirectory: string;
}

/**
 * Finds a systemd unit by its name, such as `kubelet.service`. Returns null if it does not exist, or if one of its files
 * cannot be read, for example because that requires root.
 */
export function findServiceUnit(name: string, folders: readonly string[]): ServiceUnit | null {
  const file = folders.map((folder) => path.join(folder, name)).find(existsSync);
  if (file === undefined) return null;
  try {
    return readServiceUnit(file, '/', folders);
  } catch (error) {
    return ignoreCliError(error);
  }
}

/** Lists the names of the services and targets in some folders. */
export function listUnitNames(folders: readonly string[]): string[] {
  const files = folders.filter(existsSync).flatMap(listFilesInFolder);
  const names = new Set(files.map((file) => path.basename(file)));
  return [...names].filter((name) => /\.(service|target)$/.test(name));
}

/**
 * Reads a unit file with its drop-ins and environment files.
 *
 * @param searchFolders if the unit file is in one of these folders, all of them are searched for drop-ins
 * @throws CliError if one of the files cannot be read
 */
export function readServiceUnit(
  file: string,
  cwd: string,
  searchFolders = SYSTEMD_UNIT_FOLDERS,
): ServiceUnit {
  const { dir: folder, base: name } = path.parse(path.resolve(cwd, file));
  const dropInFolders = searchFolders.includes(folder) ? searchFolders : [folder];
  const dropIns = name.endsWith('.service') ? listDropInFiles(name, dropInFolders) : [];
  const sources = [file, ...dropIns].map((part) => ({ file: part, text: readFileText(part, cwd) }));

  const text = sources.map((source) => source.text).join('\n');
  const environmentFiles = listUnitEnvironmentFiles(text).filter(existsSync);
  return {
    file,
    sources,
    text,
    environmentFiles,
    environmentText: environmentFiles.map((part) => readFileText(part, cwd)).join('\n'),
    workingDirectory: findUnitWorkingDirectory(text),
  };
}

/** Lists the drop-in files of a systemd unit, sorted by name. If several folders have the same file name, the first folder wins. */
function listDropInFiles(unitName: string, folders: readonly string[]): string[] {
  const files = folders
    .map((folder) => path.join(folder, `${unitName}.d`))
    .filter(existsSync)
    .flatMap(listFilesInFolder)
    .filter((file) => file.endsWith('.conf'));
  const fileByName = new Map(files.toReversed().map((file) => [path.basename(file), file]));
  return [...fileByName].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, file]) => file);
}

function listFilesInFolder(folder: string): string[] {
  try {
    return readdirSync(folder).map((name) => path.join(folder, name));
  } catch (cause) {
    throw fileAccessError(`Cannot read ${folder}`, cause);
  }
}
