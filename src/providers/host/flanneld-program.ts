// Recognizes flanneld among a host's processes, and finds out its unit and its release.

import { existsSync } from 'node:fs';
import { readlink, stat } from 'node:fs/promises';
import path from 'node:path';
import { enablesKubeSubnetManager } from '../../core/flannel/annotations.ts';
import type { InstalledFlanneldUnit } from '../../core/flannel/flanneld-unit.ts';
import { isFlanneldReleaseName } from '../../core/flannel/program-names.ts';
import { runHostProgram } from './run.ts';

/** A process whose name is `flannel`, or starts with `flanneld`. */
export interface FlanneldCandidate {
  readonly pid: string;
  /** The process's name, which the kernel cuts off after 15 characters. */
  readonly name: string;
  readonly commandLine: readonly string[];
  /** The content of /proc/PID/cgroup, which names the process's unit or pod. */
  readonly cgroup: string;
}

const FLANNELD_FLAG = /^--?(etcd-|iface|ip-masq|kube-|public-ip|subnet-)/;

/** flanneld v0.9 to v0.14 prints this version if it was built with a plain `go build`. */
const UNSET_VERSION = '0.5.3+git';

/**
 * Selects the processes that are flanneld itself. A script counts only if it has the name of a release, and only if no program does, because
 * scripts such as `flanneld-start` merely start flanneld.
 */
export function selectFlanneldProcesses<T extends FlanneldCandidate>(
  candidates: readonly T[],
  units: readonly InstalledFlanneldUnit[],
): T[] {
  // A zombie process, which `ps` still lists, has an empty command line.
  const running = candidates
    .filter(({ commandLine }) => commandLine.length > 0)
    .filter((candidate) => !mayBeCniPlugin(candidate, units));

  const programs = running.filter((candidate) => !isScript(candidate));
  const choices = [programs.filter(hasReleaseName), programs, running.filter(hasReleaseName)];
  return choices.find((choice) => choice.length > 0) ?? [];
}

/** flannel's CNI plugin is called `flannel`, as the daemon is on some hosts. The plugin gets no flags, and no unit starts it. */
function mayBeCniPlugin(
  candidate: FlanneldCandidate,
  units: readonly InstalledFlanneldUnit[],
): boolean {
  return (
    candidate.name === 'flannel' &&
    !hasFlanneldFlag(candidate) &&
    !findStartingUnit(candidate, units)
  );
}

export function hasFlanneldFlag({ commandLine }: FlanneldCandidate): boolean {
  return commandLine.some((word) => FLANNELD_FLAG.test(word));
}

export function ignoresEtcd({ commandLine }: FlanneldCandidate): boolean {
  return enablesKubeSubnetManager(commandLine.join(' '));
}

function findStartingUnit(
  { cgroup, commandLine }: FlanneldCandidate,
  units: readonly InstalledFlanneldUnit[],
): InstalledFlanneldUnit | undefined {
  return (
    units.find(({ name }) => cgroup.includes(`/${name}`)) ??
    units.find(({ program }) => program === commandLine[0])
  );
}

export function runsInPod({ cgroup }: FlanneldCandidate): boolean {
  return cgroup.includes('kubepods');
}

/** Selects flanneld's unit. A unit is a leftover if flannel runs in another way: in k3s, in a pod, or without the unit's etcd. */
export function selectFlanneldUnit(
  units: readonly InstalledFlanneldUnit[],
  flanneld: FlanneldCandidate | undefined,
  processNames: readonly string[],
): InstalledFlanneldUnit | undefined {
  if (flanneld === undefined)
    return processNames.some((name) => name.startsWith('k3s')) ? undefined : units[0];
  if (runsInPod(flanneld)) return undefined;

  const possibleUnits = units.filter(({ usesEtcd }) => !(usesEtcd && ignoresEtcd(flanneld)));
  return findStartingUnit(flanneld, possibleUnits) ?? possibleUnits[0];
}

function hasReleaseName({ name, commandLine }: FlanneldCandidate): boolean {
  const fileName = commandLine
    .map((word) => path.basename(word))
    .find((word) => word.startsWith(name));
  return isFlanneldReleaseName(fileName ?? '');
}

/** A script's process has the name of the script, but its command line starts with the interpreter. */
function isScript({ name, commandLine: [program = ''] }: FlanneldCandidate): boolean {
  return !path.basename(program).startsWith(name);
}

/** Returns the release of a running flanneld, such as `v0.20.0`, or null if it is unknown. */
export async function readFlanneldRelease(flanneld: FlanneldCandidate): Promise<string | null> {
  // Another program might ignore `--version`, and start instead.
  if (!hasReleaseName(flanneld)) return null;
  const program = isScript(flanneld)
    ? await findScriptOnPath(flanneld)
    : await findTrustedExecutable(flanneld);
  if (program === null) return null;
  const { stdout, stderr } = await runHostProgram(program, ['--version']);
  const output = stdout + stderr;
  return output.includes(UNSET_VERSION) ? null : (/\bv?0\.\d+\.\d+/.exec(output)?.[0] ?? null);
}

/** Returns the path of a running script if it is the `flanneld` that this user's PATH has. Another one may be of another release. */
async function findScriptOnPath({ pid, commandLine }: FlanneldCandidate): Promise<string | null> {
  const folders = (process.env['PATH'] ?? '').split(path.delimiter);
  const onPath = folders.map((folder) => path.join(folder, 'flanneld')).find(existsSync);
  const script = commandLine.find((word) => path.basename(word) === 'flanneld');
  if (onPath === undefined || script === undefined) return null;
  return (await isSameFile(onPath, path.resolve(`/proc/${pid}/cwd`, script))) ? onPath : null;
}

/**
 * Returns the path of a process's executable, if running it gives no other user or container this process's privileges. Returns null
 * also if the file has been replaced since the process started.
 */
async function findTrustedExecutable({ pid }: FlanneldCandidate): Promise<string | null> {
  try {
    const file = await readlink(`/proc/${pid}/exe`);
    const isOwnProcess = (await stat(`/proc/${pid}`)).uid === process.getuid?.();
    return isOwnProcess && (await isSameFile(file, `/proc/${pid}/exe`)) ? file : null;
  } catch {
    return null;
  }
}

async function isSameFile(...files: [string, string]): Promise<boolean> {
  const [first, second] = await Promise.all(files.map((file) => stat(file).catch(() => null)));
  return first != null && first.dev === second?.dev && first.ino === second.ino;
}
