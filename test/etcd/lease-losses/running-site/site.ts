/** Builds a site with traffic, and performs the steps of a history on it. */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type BigIpSimulator, DEFAULT_SIMULATOR_SETTINGS } from '../../../support/bigip/device.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';
import { extractRollbackArgs } from '../../../support/cli/rollback-command.ts';
import { listRisksOfRefusal } from '../messages.ts';
import { NodeTables } from '../node-tables.ts';
import { type Backend, buildNetworkConfig, type Cluster, startCluster } from './clusters.ts';
import { Commands, PAUSE_FILE, type Shell, SITE_NAME } from './commands.ts';
import { configureTunnel, startDevice, writeCisEntries } from './devices.ts';
import { MOVES } from './edits.ts';
import type { History, SiteFile, Step } from './histories.ts';
import { receivesPackets } from './packets.ts';
import { type Speaker, Timeline } from './timeline.ts';

const WATCHED_FILE = 'site.yaml';
const COPIED_FILE = 'new.yaml';
const COMPARED_FILE = 'compared.yaml';
const CONFIRM = `--confirm=${SITE_NAME}`;
const CREDENTIALS = {
  BIGIP_USERNAME: DEFAULT_SIMULATOR_SETTINGS.user,
  BIGIP_PASSWORD: DEFAULT_SIMULATOR_SETTINGS.password,
};

export class RunningSite {
  readonly history: History;
  readonly folder: string;
  readonly cluster: Cluster;
  readonly timeline: Timeline;
  readonly #commands = new Commands();
  readonly #devices = new Map<number, BigIpSimulator>();
  /** flanneld reads its config only when it starts. */
  #backendOnNodes: Backend = {};
  /** The file that describes what the user wants now. */
  latestFile: SiteFile;
  /** The output of the last command that the user ran to write. */
  #lastOutput = '';

  private constructor(history: History, folder: string, cluster: Cluster) {
    this.history = history;
    this.folder = folder;
    this.cluster = cluster;
    const { edit, original, edited, editedAgain } = history;
    const movedEntries = MOVES.includes(edit) ? [...edited.entries, ...editedAgain.entries] : [];
    const correctEntries = [...original.entries, ...movedEntries];
    this.latestFile = edited;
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

  /** Returns whether `diff` exits with 0 for a site file. */
  async isInSyncWith(file: SiteFile): Promise<boolean> {
    writeFileSync(path.join(this.folder, COMPARED_FILE), this.#renderSiteFile(file));
    const shell = { cwd: this.folder, env: CREDENTIALS, onOutput: () => undefined };
    return (await this.#commands.run(['diff', '-f', COMPARED_FILE], shell)) === 0;
  }

  async perform(step: Step): Promise<void> {
    const { access, pollsAfterSteps } = this.history;
    this.timeline.beginStep(step, () => this.#makeManualChange(step));

    if (step === 'apply') await this.#applyLatestFile();
    if (step === 'roll back') await this.#rollBack();
    if (step === 'restart') await this.#commands.stopWatch();
    if (step === 'restart' || step === 'reload') this.#writeSiteFile(WATCHED_FILE, this.latestFile);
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
    const { original, edited, editedAgain, access } = this.history;
    const entries = [...original.entries, ...edited.entries, ...editedAgain.entries];
    for (const number of new Set(entries.map(({ device }) => device))) {
      this.#devices.set(number, await startDevice(number));
    }

    // These checks catch a loss that ends before the next output.
    for (const device of this.#devices.values()) device.before(() => this.timeline.checkTraffic());
    this.cluster.onNodeLeaseChange?.(() => this.timeline.checkTraffic());

    this.#writeSiteFile(WATCHED_FILE, original);
    if (access === 'no management') this.#configureTunnels(original);
    await this.#commands.run(['apply', '-f', WATCHED_FILE, CONFIRM], this.#openShell('apply'));
  }

  #makeManualChange(step: Step): void {
    const pauseFile = path.join(this.folder, PAUSE_FILE);
    if (step === 'edit again') this.latestFile = this.history.editedAgain;
    if (step === 'configure tunnels') this.#configureTunnels(this.latestFile);
    if (step === 'configure flannel') this.#configureFlannel(this.latestFile);
    if (step === 'delete the lease') this.cluster.deleteLease(this.history.subnet);
    if (step === 'pause') writeFileSync(pauseFile, '');
    if (step === 'resume') rmSync(pauseFile);
    for (const device of this.#devices.values()) writeCisEntries(device);
  }

  #applyLatestFile(): Promise<void> {
    this.#writeSiteFile(COPIED_FILE, this.latestFile);
    return this.#runWithApproval(['apply', '-f', COPIED_FILE, '--replace']);
  }

  async #rollBack(): Promise<void> {
    await this.#runWithApproval(extractRollbackArgs({ stdout: this.#lastOutput }));
    this.latestFile = this.history.original;
  }

  /** Tries `--yes` first, and confirms only if the command refuses because of a risk. */
  async #runWithApproval(args: readonly string[]): Promise<void> {
    const screen = this.#openShell('apply');
    const onOutput = (text: string) => {
      this.#lastOutput += text;
      screen.onOutput(text);
    };
    const shell = { ...screen, onOutput };
    this.#lastOutput = '';
    const status = await this.#commands.run([...args, '--yes'], shell);
    const risks = listRisksOfRefusal(this.#lastOutput, status);
    if (risks.length === 0) return;

    this.timeline.checkTraffic();
    this.timeline.confirmedRisks = risks;
    await this.#commands.run([...args, CONFIRM], shell);
    this.timeline.checkTraffic();
    this.timeline.confirmedRisks = [];
  }

  #configureTunnels({ entries, backend }: SiteFile): void {
    for (const entry of entries) configureTunnel(this.#getDevice(entry.device), entry, backend);
  }

  #configureFlannel({ backend }: SiteFile): void {
    // The timeline checks the traffic at each write to a Node, so the nodes must have their new backend by then.
    this.#backendOnNodes = backend;
    this.cluster.configure(backend);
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

  #writeSiteFile(name: string, file: SiteFile): void {
    const text = this.#renderSiteFile(file);
    writeFileSync(path.join(this.folder, name), text);
    this.timeline.transcript += `$ cat ${name}\n${text}\n`;
  }

  #renderSiteFile({ entries, backend }: SiteFile): string {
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
    return JSON.stringify({
      apiVersion: 'flannel-bigip/v1',
      kind: 'Site',
      name: SITE_NAME,
      ...this.cluster.siteFields,
      network: buildNetworkConfig(store, backend),
      bigips,
    });
  }
}
