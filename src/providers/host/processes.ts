import { readFile, readlink } from 'node:fs/promises';
import path from 'node:path';
import { findLastFlagValue } from '../../core/flannel/flanneld-start.ts';
import {
  DEFAULT_FLANNELD_UNIT,
  type FlanneldUnit,
  type LeftoverUnit,
} from '../../core/flannel/flanneld-unit.ts';
import { DEFAULT_ETCD_PREFIX } from '../../core/flannel/lease-key.ts';
import { isFlanneldProgram } from '../../core/flannel/program-names.ts';
import type { FlanneldProcess, HostState } from '../../core/model/host.ts';
import { findLocalFlanneld, listFlanneldUnits } from '../../io/files/flanneld-environment.ts';
import type { Clock } from '../../util/clock.ts';
import { normalizePrefix } from './flanneld-prefix.ts';
import {
  type FlanneldCandidate,
  hasFlanneldFlag,
  ignoresEtcd,
  readFlanneldRelease,
  runsInPod,
  selectFlanneldProcesses,
  selectFlanneldUnit,
} from './flanneld-program.ts';
import { runHostProgram } from './run.ts';
import { isSystemdHost } from './systemd.ts';

export interface HostProcesses {
  readonly flanneld: HostState['flanneld'];
  readonly flanneldUnit: FlanneldUnit | undefined;
  /** The path of flanneld's `subnet.env`, from its arguments or the default. */
  readonly subnetFile: string;
  /**
   * The ID of one process in each network namespace other than the host's. Any of these may belong
   * to a pod. Empty without root access, and null if the processes could not be listed.
   */
  readonly otherNamespacePids: readonly string[] | null;
}

interface ProcessEntry {
  readonly pid: string;
  /** The inode of the process's network namespace, or `-` if reading it requires root. */
  readonly netns: string;
  readonly ageSeconds: number;
  readonly name: string;
}

const DEFAULT_SUBNET_FILE = '/run/flannel/subnet.env';

/** Matches the log lines of a flanneld that misses new leases or cannot find its network config. */
const FLANNELD_LOG_ERRORS =
  /watch subnets: .*|.*has been compacted.*|couldn't fetch network config.*/gi;

/** flanneld logs this error whenever a load balancer closes its idle connection to etcd, and then connects again. */
const IDLE_CONNECTION_ERROR = /error #\d+: unexpected EOF$/;

/** Searches this host's processes for flanneld, and for network namespaces that may belong to pods. */
export async function readProcesses(clock: Clock): Promise<HostProcesses> {
  const { processes, ownNetns, similarProcesses, candidates, flanneld, flanneldUnit } =
    await searchProcesses();
  if (processes === null)
    return {
      flanneld: 'unseen',
      flanneldUnit,
      subnetFile: DEFAULT_SUBNET_FILE,
      otherNamespacePids: null,
    };

  const isStopped = candidates.length === 0 && isSystemdHost();
  const stateIfNotFound = isStopped ? 'stopped' : 'unseen';

  const inOtherNamespaces = processes.filter(({ netns }) => netns !== ownNetns && netns !== '-');
  const pidByNamespace = new Map(inOtherNamespaces.map(({ netns, pid }) => [netns, pid]));

  // A second flanneld can have another name, or belong to another user, whose network namespace is unknown without root.
  const possibleFlannelds = similarProcesses
    .filter(({ netns }) => netns === ownNetns || netns === '-')
    .filter(hasFlanneldFlag);
  const isEtcdIgnored = [...candidates, ...possibleFlannelds].every(ignoresEtcd);
  return {
    flanneld: flanneld
      ? {
          ...(await inspectFlanneld(flanneld, clock, flanneldUnit?.name)),
          ...(isEtcdIgnored && { ignoresEtcd: true }),
        }
      : stateIfNotFound,
    flanneldUnit,
    subnetFile: flanneld ? await findSubnetFile(flanneld) : DEFAULT_SUBNET_FILE,
    otherNamespacePids: [...pidByNamespace.values()],
  };
}

/** How a running flanneld was started. */
export interface FlanneldStart {
  readonly commandLine: readonly string[];
  /** The folder at which its relative paths start. */
  readonly workingDirectory: string;
}

/** Returns null if no running flanneld was found on this host. */
export async function readFlanneldStart(): Promise<FlanneldStart | null> {
  const { flanneld } = await searchProcesses();
  if (flanneld === undefined) return null;
  return {
    commandLine: flanneld.commandLine,
    workingDirectory: await readWorkingDirectory(flanneld),
  };
}

export async function readFlanneldUnit(): Promise<FlanneldUnit | undefined> {
  return (await searchProcesses()).flanneldUnit;
}

/** Returns null unless flanneld is known to run outside its unit's cgroup, with another prefix than the unit has. */
export async function readLeftoverUnit(): Promise<LeftoverUnit | null> {
  if (listFlanneldUnits().length === 0) return null;
  const { similarProcesses, flanneld, unit } = await searchProcesses();
  if (!flanneld?.cgroup || !unit?.usesEtcd) return null;
  const { name, program } = unit;
  if (similarProcesses.some(({ cgroup }) => cgroup.includes(`/${name}`))) return null;

  // A wrapper script may set the prefix itself, and start flanneld in a container's cgroup.
  const defaultPrefix = isFlanneldProgram(program) ? DEFAULT_ETCD_PREFIX : undefined;
  const [prefix, runningPrefix] = [
    findLocalFlanneld(name)?.settings.prefix ?? defaultPrefix,
    findLastFlagValue([flanneld.commandLine], 'etcd-prefix'),
  ].map((text) => text && normalizePrefix(text));
  if (!prefix || !runningPrefix || prefix === runningPrefix) return null;
  return { name, prefix, runningPrefix };
}

async function findSubnetFile(flanneld: FlanneldCandidate): Promise<string> {
  const file = findLastFlagValue([flanneld.commandLine], 'subnet-file') ?? DEFAULT_SUBNET_FILE;
  return path.resolve(await readWorkingDirectory(flanneld), file);
}

/** Only root can follow the link of another user's process. For other users, the link itself stands for the folder. */
function readWorkingDirectory({ pid }: FlanneldCandidate): Promise<string> {
  const link = `/proc/${pid}/cwd`;
  return readlink(link).catch(() => link);
}

async function searchProcesses() {
  const processes = await listProcesses();
  const ownNetns = /\d+/.exec(await readlink('/proc/self/ns/net'))?.[0];
  const units = listFlanneldUnits();

  const similarProcesses = await Promise.all(
    (processes ?? []).filter(({ name }) => /^flannel(d|$)/.test(name)).map(addProcessDetails),
  );
  const selectInNamespace = (namespace: string | undefined) =>
    selectFlanneldProcesses(
      similarProcesses.filter(({ netns }) => netns === namespace),
      units,
    );
  const ownCandidates = selectInNamespace(ownNetns);
  // Without root, the network namespace of a process is unknown. If several flanneld processes run, as with nodes in
  // containers, this host's own cannot be identified.
  const candidates = ownCandidates.length > 0 ? ownCandidates : selectInNamespace('-');
  const isUnambiguous = ownCandidates.length > 0 || candidates.length === 1;
  const flanneld = isUnambiguous ? candidates[0] : undefined;

  const unit = selectFlanneldUnit(units, flanneld, processes?.map(({ name }) => name) ?? []);
  const flanneldUnit = unit && { name: unit.name, usesEtcd: unit.usesEtcd };
  return { processes, ownNetns, similarProcesses, candidates, flanneld, unit, flanneldUnit };
}

async function addProcessDetails(entry: ProcessEntry): Promise<ProcessEntry & FlanneldCandidate> {
  const text = await readFile(`/proc/${entry.pid}/cmdline`, 'utf8').catch(() => '');
  const cgroup = await readFile(`/proc/${entry.pid}/cgroup`, 'utf8').catch(() => '');
  return { ...entry, cgroup, commandLine: text === '' ? [] : text.replace(/\0$/, '').split('\0') };
}

/** Returns null if the list could not be read. A complete list includes this process. */
async function listProcesses(): Promise<ProcessEntry[] | null> {
  // Up to procps 3.3.11, as on CentOS 7, all that follows `=` is the heading of one column, so each column needs its own `-o`.
  const columnArgs = ['pid', 'netns', 'etimes', 'comm'].flatMap((column) => ['-o', `${column}=`]);
  const { error, stdout } = await runHostProgram('ps', ['-e', ...columnArgs]);
  const processes = stdout.trim().split('\n').map(parseProcessLine);
  if (error !== null || !processes.every((entry) => entry !== null)) return null;
  return processes.some(({ pid }) => Number(pid) === process.pid) ? processes : null;
}

function parseProcessLine(line: string): ProcessEntry | null {
  const [, pid, netns = '', age, name = ''] =
    /^\s*(\d+)\s+(\S+)\s+(-?\d+)\s*(\S*)/.exec(line) ?? [];
  return pid === undefined ? null : { pid, netns, ageSeconds: Number(age), name };
}

async function inspectFlanneld(
  flanneld: ProcessEntry & FlanneldCandidate,
  clock: Clock,
  unitName = DEFAULT_FLANNELD_UNIT,
): Promise<FlanneldProcess> {
  const { ageSeconds } = flanneld;
  const [release, log] = await Promise.all([
    readFlanneldRelease(flanneld),
    runHostProgram('journalctl', ['-u', unitName, '-o', 'cat', '-n', '3', '--since', '-1min']),
  ]);
  const errors = log.stdout.match(FLANNELD_LOG_ERRORS) ?? [];
  return {
    since: new Date(clock.now().getTime() - ageSeconds * 1000).toISOString(),
    release,
    // Take the second error in the log, because flanneld may have recovered if there is only one.
    complaint: errors.filter((line) => !IDLE_CONNECTION_ERROR.test(line))[1] ?? null,
    ...(runsInPod(flanneld) ? { isPod: true } : {}),
  };
}
