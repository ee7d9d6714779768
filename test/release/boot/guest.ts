import type { ChildProcess } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { ShellResult } from '../../lab/shell.ts';
import { waitUntil } from '../../support/wait.ts';
import { findOwnCgroups } from './cgroups.ts';
import { runProgram, runProgramOrThrow, startServer, stopServer } from './run.ts';

export const PIN_UNIT = 'flannel-bigip-pin-mac.service';
export const ANNOTATE_UNIT = 'flannel-bigip-annotate.service';
export const RETRY_UNIT = 'flannel-bigip-annotate-again.service';

const NSPAWN_FLAGS =
  '--boot --register=no --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=read-only --private-network';

/** Polls a condition. The limit only ends a test that hangs, and exceeds the sum of the units' timeouts. */
export function waitFor<T>(description: string, condition: () => Promise<T | false>): Promise<T> {
  return waitUntil(description, condition, 180_000, () => 300);
}

/** What a guest needs from the site in which it runs. */
export interface GuestHost {
  readonly folder: string;
  /** The command prefix that runs a program in the site's network and mount namespaces. */
  readonly commandPrefix: readonly string[];
  sh(script: string): Promise<string>;
}

/** A machine that boots a real systemd in a container. Its disk survives a reboot, and its network state does not. */
export class Guest {
  readonly host: GuestHost;
  readonly name: string;
  /** The folder with the files in which this guest differs from the image. */
  readonly disk: string;
  /** The mount point of the guest's file system, in the site's mount namespace. */
  readonly root: string;
  readonly #cgroups: readonly string[];
  readonly #nicMac = `02${randomBytes(5).toString('hex').replace(/../g, ':$&')}`;
  #container: ChildProcess | null = null;
  #initPid = '';

  constructor(host: GuestHost, name: string) {
    this.host = host;
    this.name = name;
    this.disk = path.join(host.folder, `${name}.disk`);
    this.root = path.join(host.folder, name);
    const cgroupName = `flannel-bigip-guest-${randomUUID()}`;
    this.#cgroups = findOwnCgroups().map((parent) => path.join(parent, cgroupName));
  }

  get consoleFile(): string {
    return `${this.root}.console`;
  }

  async mountDisk(imageLayers: string): Promise<void> {
    const { disk, root } = this;
    await this.host.sh(`mkdir -p ${disk} ${disk}.work ${root}
      mount -t overlay overlay -o lowerdir=${imageLayers},upperdir=${disk},workdir=${disk}.work ${root}`);
  }

  /** Writes a file to the guest's disk, whether or not the guest is running. */
  async writeFile(file: string, text: string): Promise<void> {
    const script = 'mkdir -p "$(dirname "$1")"; printf "%s\\n" "$2" > "$1"';
    const args = [path.join(this.root, file), text];
    await runProgramOrThrow([...this.host.commandPrefix, 'sh', '-ec', script, 'sh', ...args]);
  }

  /** Adds settings to one of the guest's units. */
  overrideUnit(unit: string, text: string): Promise<void> {
    return this.writeFile(`/etc/systemd/system/${unit}.d/override.conf`, text);
  }

  /**
   * Sets the address that eth0 gets at the next boot.
   *
   * @param options commands to run before and after the address is assigned
   */
  setAddress(address: string, { before = '', after = '' } = {}): Promise<void> {
    const commands = [before, `ip addr add ${address}/24 dev eth0`, after];
    return this.writeFile('/etc/configure-network', commands.join('\n'));
  }

  /** Starts the guest, and returns as soon as its systemd accepts commands. */
  async powerOn(): Promise<void> {
    const { name, host } = this;
    await host.sh(`ip netns add ${name}
      ip link add ${name} up master lan type veth peer name eth0 address ${this.#nicMac} netns ${name}
      ip -n ${name} link set eth0 up`);

    const enterCgroups = this.#cgroups.map(
      (cgroup) => `mkdir ${cgroup}; echo $$ > ${cgroup}/cgroup.procs`,
    );
    const flags = `--directory=${this.root} --bind=${host.folder}/shared:/mnt --network-namespace-path=/run/netns/${name}`;
    const script = [...enterCgroups, `exec systemd-nspawn ${NSPAWN_FLAGS} ${flags}`].join('\n');
    const command = [...host.commandPrefix, 'sh', '-ec', script];
    this.#container = startServer(command, openSync(this.consoleFile, 'w'));

    const findInit = ['pgrep', '--parent', `${this.#container.pid}`, '--exact', 'systemd'];
    await waitFor(`the systemd of ${name}`, async () => {
      this.#initPid = await runProgramOrThrow(findInit);
      return this.sh('systemctl show --property=Version');
    });
  }

  /** Starts the guest, and waits until systemd has no more jobs and the pod runs. */
  async boot(): Promise<void> {
    await this.powerOn();
    await this.finishBoot();
  }

  async finishBoot(): Promise<void> {
    await waitFor(`${this.name} to finish booting`, async () => {
      const { stdout } = await this.run('systemctl is-system-running');
      return /running|degraded/.test(stdout);
    });
    // If systemd has broken an ordering cycle, the pod may never start.
    const cycle = /.*ordering cycle.*/i.exec(await this.readLog());
    if (cycle) throw new Error(cycle[0]);
    await waitFor(`the pod of ${this.name}`, () => this.readPodIP());
  }

  async powerOff(): Promise<void> {
    if (this.#container === null) return;
    // systemd-nspawn turns this signal into an orderly shutdown.
    await stopServer(this.#container, 'SIGTERM');
    this.#container = null;

    await waitFor(`the cgroups of ${this.name} to become empty`, async () => {
      const script = 'for cgroup; do [ ! -e "$cgroup" ] || find "$cgroup" -type d -delete; done';
      await runProgramOrThrow(['sh', '-ec', script, 'sh', ...this.#cgroups]);
      return true;
    });
    await this.host.sh(`ip link del ${this.name}; ip netns del ${this.name}`);
  }

  async reboot(): Promise<void> {
    await this.powerOff();
    await this.boot();
  }

  /** Runs a command line as root, like a user who is logged in to the guest. */
  run(script: string): Promise<ShellResult> {
    return runProgram(this.buildCommand(script));
  }

  /** Runs a command line that must succeed, and returns its stdout. */
  sh(script: string): Promise<string> {
    return runProgramOrThrow(this.buildCommand(script));
  }

  private buildCommand(script: string): string[] {
    const enter = ['nsenter', `--target=${this.#initPid}`, '--all', '--root', '--wd'];
    const environment = ['HOME=/root', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin'];
    // A guest cannot shut down while a command hangs in it.
    return [
      'timeout',
      '--signal=KILL',
      '180',
      ...enter,
      'env',
      '-i',
      ...environment,
      'sh',
      '-ec',
      script,
    ];
  }

  /** Runs the two commands of the guide, and returns the result of the first. */
  async installUnits(flags = ''): Promise<ShellResult> {
    const result = await this.run(`flannel-bigip node service install --yes ${flags}`);
    if (result.code !== 0) throw new Error(result.stderr);
    await this.sh('flannel-bigip node pin-mac');
    return result;
  }

  async readMac(): Promise<string> {
    return JSON.parse(await this.sh('/bin/ip -j link show flannel.1'))[0].address;
  }

  async readPodIP(): Promise<string> {
    return JSON.parse(await this.sh('/bin/ip -j -4 addr show cni0'))[0].addr_info[0].local;
  }

  /** Returns the console and the journal of the current boot. */
  async readLog(): Promise<string> {
    const journal = await this.sh('journalctl --boot --no-pager --output=short-monotonic');
    return `${readFileSync(this.consoleFile, 'utf8')}\n${journal}`;
  }

  readUnitProperty(unit: string, property: string): Promise<string> {
    return this.sh(`/bin/systemctl show --value --property=${property} ${unit}`);
  }

  /** Returns the `result` of each unit in `node service status`. */
  async readUnitResults(): Promise<Record<string, string>> {
    const statuses: { unit: string; result: string }[] = JSON.parse(
      await this.sh('flannel-bigip node service status -o json'),
    );
    return Object.fromEntries(statuses.map(({ unit, result }) => [unit, result]));
  }

  /** Waits until the retry unit has run and succeeded. */
  async waitForGoodRetry(): Promise<void> {
    await waitFor('the retry unit to succeed', async () => {
      const state = await this.sh(
        `systemctl show -p ActiveState,ExecMainCode,Result ${RETRY_UNIT}`,
      );
      return ['ActiveState=inactive', 'ExecMainCode=1', 'Result=success'].every((line) =>
        state.includes(line),
      );
    });
  }

  /** Returns whether the first unit's process had exited when the second unit's process started. */
  async hasFinishedBefore(first: string, second: string): Promise<boolean> {
    const exit = Number(await this.readUnitProperty(first, 'ExecMainExitTimestampMonotonic'));
    const start = Number(await this.readUnitProperty(second, 'ExecMainStartTimestampMonotonic'));
    return exit > 0 && exit <= start;
  }

  async canPing(address: string): Promise<boolean> {
    return (await this.run(`ping -c 1 -w 3 ${address}`)).code === 0;
  }
}
