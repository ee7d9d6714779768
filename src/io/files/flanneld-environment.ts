import { existsSync } from 'node:fs';
import path from 'node:path';
import {
  type FlanneldSettings,
  readFlanneldEnvironment,
  readFlanneldPublicIP,
  runsFlanneldDirectly,
} from '../../core/flannel/flanneld-environment.ts';
import {
  isStartScript,
  isSystemdUnit,
  readEnvironmentVariables,
} from '../../core/flannel/flanneld-start.ts';
import {
  DEFAULT_FLANNELD_UNIT,
  FLANNELD_UNIT_NAMES,
  type InstalledFlanneldUnit,
  parseInstalledUnit,
} from '../../core/flannel/flanneld-unit.ts';
import { DEFAULT_ETCD_PREFIX } from '../../core/flannel/lease-key.ts';
import {
  findUnitConfigWrites,
  type UnitConfigWrite,
} from '../../core/flannel/unit-config-writes.ts';
import { ignoreCliError } from '../../core/model/errors.ts';
import {
  findServiceUnit,
  readServiceUnit,
  type ServiceUnit,
  SYSTEMD_UNIT_FOLDERS,
} from './service-units.ts';
import { readFileText } from './text-file.ts';

/** The paths of flanneld's environment file on RHEL and on Debian. */
const DEFAULT_ENVIRONMENT_FILES = ['/etc/sysconfig/flanneld', '/etc/default/flanneld'];

/** A file that configures or starts flanneld, with the etcd settings that it contains. */
export interface FlanneldFile {
  readonly file: string;
  readonly settings: FlanneldSettings;
  /** The commands of a systemd unit that overwrite the network config whenever flanneld starts. */
  readonly configWrites?: readonly UnitConfigWrite[];
}

/**
 * Reads flanneld's etcd settings from a file. For a systemd unit, this includes its drop-ins and environment files.
 *
 * @param explicitFile the file to read. If undefined, the first of `defaultFiles` that sets etcd endpoints is used, or flanneld's unit
 *   if that runs flanneld itself.
 * @returns null if no file was named and no default file sets endpoints
 * @throws CliError if `explicitFile` cannot be read
 */
export function findFlanneldFile(
  explicitFile: string | undefined,
  cwd: string,
  defaultFiles: readonly string[] = DEFAULT_ENVIRONMENT_FILES,
): FlanneldFile | null {
  if (explicitFile !== undefined) return parseFlanneldFile(readServiceUnit(explicitFile, cwd));

  const defaultFile = findDefaultFile(defaultFiles);
  if (defaultFile === null) return null;
  const unit = findOverridingUnit(defaultFile.file, SYSTEMD_UNIT_FOLDERS);
  return unit ? parseFlanneldFile(unit) : defaultFile;
}

/** Finds the unit that is read instead of a default environment file, because the unit shows every setting that flanneld gets. */
function findOverridingUnit(
  defaultFile: string,
  unitFolders: readonly string[],
): ServiceUnit | null {
  const [unit] = FLANNELD_UNIT_NAMES.flatMap((name) => findServiceUnit(name, unitFolders) ?? []);
  if (unit === undefined || !runsFlanneldDirectly(unit.text, unit.environmentText)) return null;

  // A unit of another name may be a leftover that has nothing to do with the file.
  const hasDefaultName = path.basename(unit.file) === DEFAULT_FLANNELD_UNIT;
  return hasDefaultName || unit.environmentFiles.includes(defaultFile) ? unit : null;
}

function parseFlanneldFile({ file, sources, text, environmentText }: ServiceUnit): FlanneldFile {
  const settings = readFlanneldEnvironment(text, environmentText);
  const prefix = settings.prefix ?? DEFAULT_ETCD_PREFIX;
  return { file, settings, configWrites: findUnitConfigWrites(sources, environmentText, prefix) };
}

/** Finds the first environment file that sets etcd endpoints. */
function findDefaultFile(files: readonly string[]): FlanneldFile | null {
  for (const file of files) {
    const settings = tryReadSettings(file);
    if (settings?.endpoints !== undefined) return { file, settings };
  }
  return null;
}

export function listFlanneldUnits(unitFolders = SYSTEMD_UNIT_FOLDERS): InstalledFlanneldUnit[] {
  return FLANNELD_UNIT_NAMES.flatMap((name) => {
    const unit = findServiceUnit(name, unitFolders);
    return (unit && parseInstalledUnit(name, unit)) ?? [];
  });
}

/** The configuration of this node's flanneld. The paths of its certificates are absolute. */
export interface LocalFlanneld extends FlanneldFile {
  /** The files from which flanneld gets environment variables. */
  readonly environmentFiles: readonly string[];
  /** The variables that `environmentFiles` assign. */
  readonly environment: Readonly<Record<string, string>>;
  readonly publicIP: string | undefined;
}

/**
 * Finds the configuration of this node's flanneld in its systemd unit. If the unit sets no etcd endpoints, but
 * /etc/sysconfig/flanneld or /etc/default/flanneld does, that file is used, through `flannel.service` if that unit loads it.
 * Returns null without a unit or such a file.
 */
export function findLocalFlanneld(
  unitName = DEFAULT_FLANNELD_UNIT,
  unitFolders = SYSTEMD_UNIT_FOLDERS,
): LocalFlanneld | null {
  const unit = findServiceUnit(unitName, unitFolders);
  const fromUnit = unit && parseFlanneldUnit(unit);
  if (fromUnit?.settings.endpoints !== undefined) return fromUnit;

  const defaultFile = findDefaultFile(DEFAULT_ENVIRONMENT_FILES);
  if (defaultFile === null) return fromUnit;
  const otherUnit = unit ? null : findOverridingUnit(defaultFile.file, unitFolders);
  return otherUnit ? parseFlanneldUnit(otherUnit) : readLocalFlanneld(defaultFile.file, '/');
}

/**
 * Reads the configuration of this node's flanneld from a systemd unit, an environment file or a start script.
 *
 * @param runningFolder the working directory of the running flanneld, if it is known
 * @throws CliError if the file cannot be read
 */
export function readLocalFlanneld(
  file: string,
  cwd: string,
  runningFolder?: string,
): LocalFlanneld {
  const source = readServiceUnit(file, cwd);
  if (isSystemdUnit(source.text)) return parseFlanneldUnit(source);

  const absoluteFile = path.resolve(cwd, file);
  const scriptFolder = isStartScript(source.text) ? path.dirname(absoluteFile) : undefined;
  return parseFlanneldUnit(
    { ...source, environmentFiles: [absoluteFile], environmentText: source.text },
    [runningFolder, scriptFolder].filter((folder) => folder !== undefined),
  );
}

/** @param likelyFolders the folders in which a relative path is looked for, before it is resolved as systemd would */
function parseFlanneldUnit(
  unit: ServiceUnit,
  likelyFolders: readonly string[] = [],
): LocalFlanneld {
  const { file, text, environmentFiles, environmentText, workingDirectory } = unit;
  const settings = { ...readFlanneldEnvironment(text, environmentText) };
  for (const name of ['ca', 'cert', 'key'] as const) {
    const relativeFile = settings[name];
    if (!relativeFile) continue;
    const candidates = likelyFolders.map((folder) => path.resolve(folder, relativeFile));
    settings[name] = candidates.find(existsSync) ?? path.resolve(workingDirectory, relativeFile);
  }
  const environment = Object.fromEntries(readEnvironmentVariables(environmentText));
  const publicIP = readFlanneldPublicIP(text, environmentText);
  return { file, settings, environmentFiles, environment, publicIP };
}

/** Returns null if the file does not exist or cannot be read, for example because it requires root. */
function tryReadSettings(file: string): FlanneldSettings | null {
  try {
    return readFlanneldEnvironment(readFileText(file, '/'));
  } catch (error) {
    return ignoreCliError(error);
  }
}
