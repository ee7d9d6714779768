/** Builds a site with traffic, and performs the steps of a history on it. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type BigIpSimulator, DEFAULT_SIMULATOR_SETTINGS } from '../../../support/bigip/device.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';
import { listRisksOfRefusal } from '../messages.ts';
import { NodeTables } from '../node-tables.ts';
import { type Backend, buildNetworkConfig, type Cluster, startCluster } from './clusters.ts';
import { Commands, type Shell, SITE_NAME } from './commands.ts';
import { configureTunnel, startDevice, writeCisEntries } from './devices.ts';
import { MOVES } from './edits.ts';
import type { History, SiteFile, Step } from './histories.ts';
import { receivesPackets } from './packets.ts';
import { type Speaker, Timeline } from './timeline.ts';

const WATCHED_FILE = 'site.yaml';
const COPIED_FILE = 'new.yaml';
const CREDENTIALS = {
  BIGIP_USERNAME: DEFAULT_SIMULATOR_SETTINGS.user,
  BIGIP_PASSWORD: DEFAULT_SIMULATOR_SETTINGS.password,
};

export class RunningSite {
  readonly timeline: Timeline;
  readonly #commands = new Commands();
  readonly #devices = new Map<number, BigIpSimulator>();
  /** flanneld reads its config only when it starts. */
  #backendOnNodes: Backend = {};
  #hasWatchOldFile = false;

  private constructor(
    readonly history: History,
    readonly folder: string,
    readonly cluster: Cluster,
  ) {
    const { edit, original, edited } = history;
    const correctEntries = [...original.entries, ...(MOVES.includes(edit) ? edited.entries : [])];
    this.timeline = new Timeline(correctEntries, this);
  }

  static async start(history: History): Promise<RunningSite> {
    const folder = temporaryFolder();
    const subnets = history.original.entries.map(({ subnet }) => subnet);
    const site = new RunningSite(
      history,
      folder,
      await startCluster(history.store, folder, subnets),
    );
    await site.#setUp();
    return site;
  }

  listReachedDevices(): number[] {
    const tables = new NodeTables(this.cluster.listLeaseEvents());
    return [...this.#devices]
      .filter(([, device]) => receivesPackets(device, tables, this.#backendOnNodes))
      .map(([number]) => number);
  }

  /** Returns whether `watch` has the old site file, and a lease has its old IP or MAC again after it had another one. */
  isMoveUndone(): boolean {
    if (!this.#hasWatchOldFile) return false;
    const events = this.cluster.listLeaseEvents();
    return this.history.original.entries.some(({ subnet, publicIP, vtepMAC }) => {
      const values = events
        .filter(({ name }) => name === subnet.replace('/', '-'))
        .flatMap(({ value }) => value ?? []);
      return [publicIP, vtepMAC].some((oldAddress) => {
        const hasOldAddress = (value = '') => value.includes(`"${oldAddress}"`);
        return hasOldAddress(values.at(-1)) && !values.every(hasOldAddress);
      });
    });
  }

  async perform(step: Step): Promise<void> {
    const { edited, access, pollsAfterSteps } = this.history;
    // Manual changes precede the step, because flannel-bigip cannot announce the losses that they cause.
    if (step === 'configure tunnels') this.#configureTunnels(edited);
    if (step === 'configure flannel') this.#configureFlannel(edited);
    for (const device of this.#devices.values()) writeCisEntries(device);
    this.timeline.beginStep(step);

    if (step === 'apply' || step === 'apply again') await this.#applyEditedFile();
    if (step === 'start') this.#hasWatchOldFile = true;
    if (step === 'restart') await this.#commands.stopWatch();
    if (step === 'restart' || step === 'reload') {
      this.#writeSiteFile(WATCHED_FILE, edited);
      this.#hasWatchOldFile = false;
    }
    if (step === 'restart' || step === 'start')
      this.#commands.startWatch(WATCHED_FILE, this.#openShell('watch'));

    const includesPoll = pollsAfterSteps && access === 'full access' && step !== 'start';
    await this.#commands.letWatchReact(includesPoll);
    this.timeline.checkTraffic();
  }

  async stop(): Promise<void> {
    await this.#commands.stopWatch();
    await Promise.all([this.cluster, ...this.#devices.values()].map((server) => server.stop()));
  }

  async #setUp(): Promise<void> {
    const { original, edited, access } = this.history;
    const entries = [...original.entries, ...edited.entries];
    for (const number of new Set(entries.map(({ device }) => device))) {
      this.#devices.set(number, await startDevice(number));
    }

    // These checks catch a loss that ends before the next output.
    for (const device of this.#devices.values()) device.before(() => this.timeline.checkTraffic());
    this.cluster.onNodeLeaseChange?.(() => this.timeline.checkTraffic());

    this.#writeSiteFile(WATCHED_FILE, original);
    this.#writeSiteFile(COPIED_FILE, edited);
    if (access === 'no management') this.#configureTunnels(original);
    await this.#commands.apply(WATCHED_FILE, '--confirm', this.#openShell('apply'));
  }

  /** Tries `--yes` first, and confirms only if `apply` refuses because of a risk. */
  async #applyEditedFile(): Promise<void> {
    const shell = this.#openShell('apply');
    let output = '';
    const status = await this.#commands.apply(COPIED_FILE, '--yes', {
      ...shell,
      onOutput(text) {
        output += text;
        shell.onOutput(text);
      },
    });
    const risks = listRisksOfRefusal(output, status);
    if (risks.length === 0) return;

    this.timeline.checkTraffic();
    this.timeline.confirmedRisks = risks;
    await this.#commands.apply(COPIED_FILE, '--confirm', shell);
    this.timeline.checkTraffic();
    this.timeline.confirmedRisks = [];
  }

  #configureTunnels({ entries, backend }: SiteFile): void {
    for (const entry of entries) configureTunnel(this.#getDevice(entry.device), entry, backend);
  }

  #configureFlannel({ backend }: SiteFile): void {
    this.cluster.configure(backend);
    this.#backendOnNodes = backend;
  }

  #getDevice(number: number): BigIpSimulator {
    return this.#devices.get(number) as BigIpSimulator;
  }

  #openShell(speaker: Speaker): Shell {
    const hasCredentials = speaker === 'apply' || this.history.access === 'full access';
    return {
      cwd: this.folder,
      env: hasCredentials ? CREDENTIALS : {},
      onOutput: (text) => this.timeline.recordOutput(speaker, text),
    };
  }

  #writeSiteFile(name: string, { entries, backend }: SiteFile): void {
    const { store, access, edit, omitsSubnets } = this.history;
    const bigips = entries.map(({ device, subnet, selfIP, vtepMAC, ...fields }) => {
      if (access === 'no management') return { ...fields, subnet, vtepMAC };
      const { url, ca } = this.#getDevice(device);
      return {
        ...fields,
        ...(!omitsSubnets && { subnet, selfIP }),
        ...(edit.needsMac && { vtepMAC }),
        management: { url, ca },
      };
    });
    const text = JSON.stringify({
      apiVersion: 'flannel-bigip/v1',
      kind: 'Site',
      name: SITE_NAME,
      ...this.cluster.siteFields,
      network: buildNetworkConfig(store, backend),
      bigips,
    });
    writeFileSync(path.join(this.folder, name), text);
    this.timeline.transcript += `$ cat ${name}\n${text}\n`;
  }
}
