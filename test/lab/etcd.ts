import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { waitForStep } from './time-limits.ts';

const PREFIX = '/coreos.com/network';
export const LAB_ETCD_URL = 'http://10.1.10.150:2379';
const CONNECTION = { endpoints: [LAB_ETCD_URL], tls: null };

/** The value and revision of a key in the v3 store. */
interface EtcdEntry {
  readonly revision: string;
  readonly value: string;
}

/** Runs a real etcd with default settings, and writes to it as flanneld and its users do. */
export class LabEtcd {
  readonly #v3Store = createEtcdTestClient(CONNECTION, 'v3');
  readonly #v2Store = createEtcdTestClient(CONNECTION, 'v2');
  readonly #folder: string;
  #process: ChildProcess;
  #isV2Enabled = false;

  constructor(folder: string) {
    this.#folder = folder;
    this.#process = this.launch();
  }

  private launch(): ChildProcess {
    const log = openSync(`${this.#folder}/etcd.log`, 'a');
    return spawn(
      'etcd',
      [
        ...['--data-dir', `${this.#folder}/etcd`, '--unsafe-no-fsync'],
        ...['--listen-client-urls', LAB_ETCD_URL, '--advertise-client-urls', LAB_ETCD_URL],
        ...(this.#isV2Enabled ? ['--enable-v2'] : []),
      ],
      { stdio: ['ignore', log, log] },
    );
  }

  /** Restarts etcd, keeping its data, to enable or disable the v2 store. */
  private async setV2Enabled(isEnabled: boolean): Promise<void> {
    if (this.#isV2Enabled === isEnabled) return;
    const exited = once(this.#process, 'exit');
    this.stop();
    await exited;
    this.#isV2Enabled = isEnabled;
    this.#process = this.launch();
    await this.waitUntilReady();
  }

  async waitUntilReady(): Promise<void> {
    await waitForStep('etcd to start', () => this.#v3Store.keys());
  }

  /** @param lifetime 'a-day' gives the key the TTL of a node's lease */
  async put(key: string, value: string, lifetime: 'for-ever' | 'a-day'): Promise<void> {
    await this.#v3Store.put(`${PREFIX}/${key}`, value, lifetime === 'a-day' ? 86_400 : undefined);
  }

  async remove(key: string): Promise<void> {
    await this.#v3Store.remove(`${PREFIX}/${key}`);
  }

  /** Returns the entries under `subnets/`, indexed by the rest of their key. */
  async leases(): Promise<Map<string, EtcdEntry>> {
    const subnetsPrefix = `${PREFIX}/subnets/`;
    const entries = Object.entries(await this.#v3Store.keys());
    const leases = entries.filter(([key]) => key.startsWith(subnetsPrefix));
    return new Map(leases.map(([key, entry]) => [key.slice(subnetsPrefix.length), entry]));
  }

  async config(): Promise<string | null> {
    return (await this.#v3Store.keys())[`${PREFIX}/config`]?.value ?? null;
  }

  /** Writes a key to the v2 store, which then stays enabled until `clear` is called. */
  async putV2(key: string, value: string): Promise<void> {
    await this.setV2Enabled(true);
    await this.#v2Store.put(`${PREFIX}/${key}`, value);
  }

  async clear(): Promise<void> {
    await this.#v3Store.fill({});
    if (!this.#isV2Enabled) return;
    await this.#v2Store.fill({});
    await this.setV2Enabled(false);
  }

  stop(): void {
    this.#process.kill('SIGKILL');
  }
}
