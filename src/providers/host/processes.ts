import { readFile, readlink } from 'node:fs/promises';
import type { FlanneldProcess, HostState } from '../../core/model/host.ts';
import type { Clock } from '../../util/clock.ts';
import { runHostProgram } from './run.ts';
import { isSystemdHost } from './systemd.ts';

export interface HostProcesses {
  readonly flanneld: HostState['flanneld'];
  /** The path of flanneld's `subnet.env`, from its arguments or the default. */
  readonly subnetFile: string;
  /**
   * The ID of one process in each network namespace other than the host's. Any of these may belong
   * to a pod. Empty without root access.
   */
  readonly otherNamespacePids: readonly string[];
}

interface ProcessEntry {
  readonly pid: string;
  /** The inode of the process's network namespace, or `-` if reading it requires root. */
  readonly netns: string;
  readonly ageSeconds: number;
  readonly name: string;
  readonly args: string;
}

const DEFAULT_SUBNET_FILE = '/run/flannel/subnet.env';

/** Matches the log lines of a flanneld that misses new leases or cannot find its network config. */
const FLANNELD_LOG_ERRORS =
  /watch subnets: .*|.*has been compacted.*|couldn't fetch network config.*/gi;

/** Searches this host's processes for flanneld, and for network namespaces that may belong to pods. */
export async function readProcesses(clock: Clock): Promise<HostProcesses> {
  const { processes, ownNetns, candidates, flanneld } = await searchProcesses();
  const isStopped = processes.length > 0 && candidates.length === 0 && isSystemdHost();
  const stateIfNotFound = isStopped ? 'stopped' : 'unseen';

  const inOtherNamespaces = processes.filter(({ netns }) => netns !== ownNetns && netns !== '-');
  const pidByNamespace = new Map(inOtherNamespaces.map(({ netns, pid }) => [netns, pid]));
  return {
    flanneld: flanneld ? await inspectFlanneld(flanneld, clock) : stateIfNotFound,
    subnetFile: /--?subnet-file[= ](\S+)/.exec(flanneld?.args ?? '')?.[1] ?? DEFAULT_SUBNET_FILE,
    otherNamespacePids: [...pidByNamespace.values()],
  };
}

/** Returns the command line of this host's running flanneld. It is empty if that process was not found. */
export async function readFlanneldArguments(): Promise<string[]> {
  const { flanneld } = await searchProcesses();
  return flanneld ? readCommandLine(flanneld) : [];
}

async function searchProcesses() {
  const processes = await listProcesses();
  const ownNetns = /\d+/.exec(await readlink('/proc/self/ns/net'))?.[0];

  const candidates = await omitExitedProcesses(
    processes.filter(({ name, netns }) => name === 'flanneld' && [ownNetns, '-'].includes(netns)),
  );
  // Without root, the network namespace of a process is unknown. If several flanneld processes run, as with nodes in
  // containers, this host's own cannot be identified.
  const isUnambiguous = candidates.length === 1 || candidates[0]?.netns === ownNetns;
  return { processes, ownNetns, candidates, flanneld: isUnambiguous ? candidates[0] : undefined };
}

async function readCommandLine({ pid }: ProcessEntry): Promise<string[]> {
  const text = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
  return text === '' ? [] : text.replace(/\0$/, '').split('\0');
}

async function listProcesses(): Promise<ProcessEntry[]> {
  const psArgs = ['-e', '-o', 'pid=,netns=,etimes=,comm=,args=', '-ww'];
  const { stdout } = await runHostProgram('ps', psArgs);
  return stdout.split('\n').flatMap((line) => {
    const [, pid = '', netns = '', age, name = '', args = ''] =
      /^\s*(\d+)\s+(\S+)\s+(\d+)\s+(\S+)\s*(.*)/.exec(line) ?? [];
    return pid === '' ? [] : [{ pid, netns, ageSeconds: Number(age), name, args }];
  });
}

/** Omits zombie processes, which `ps` still lists. They are recognized by their empty command line. */
async function omitExitedProcesses(processes: readonly ProcessEntry[]): Promise<ProcessEntry[]> {
  const commandLines = await Promise.all(processes.map(readCommandLine));
  return processes.filter((_, index) => commandLines[index]?.length);
}

async function inspectFlanneld(
  { ageSeconds, pid }: ProcessEntry,
  clock: Clock,
): Promise<FlanneldProcess> {
  const [version, log, cgroup] = await Promise.all([
    runHostProgram('flanneld', ['--version']),
    runHostProgram('journalctl', ['-u', 'flanneld', '-o', 'cat', '-n', '3', '--since', '-1min']),
    readFile(`/proc/${pid}/cgroup`, 'utf8').catch(() => ''),
  ]);
  return {
    since: new Date(clock.now().getTime() - ageSeconds * 1000).toISOString(),
    release: /v?\d+\.\d+\.\d+/.exec(version.stdout + version.stderr)?.[0] ?? null,
    // Take the second error in the log, because flanneld may have recovered if there is only one.
    complaint: log.stdout.match(FLANNELD_LOG_ERRORS)?.[1] ?? null,
    ...(/kubepods/.test(cgroup) ? { isPod: true } : {}),
  };
}
