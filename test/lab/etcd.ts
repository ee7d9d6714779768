import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import path from 'node:path';
import { createEtcdTestClient, type EtcdTestClient } from '../support/etcd/test-client.ts';
import { type Certificates, getTestCertificates } from '../support/network/certificates.ts';
import { issueCertificate, locateKeyPair } from '../support/network/issue-certificate.ts';
import { waitForStep } from './time-limits.ts';

const PREFIX = '/coreos.com/network';
export const LAB_ETCD_URL = 'http://10.1.10.150:2379';

/** The value and revision of a key in flanneld's store. */
interface EtcdEntry {
  readonly revision: string;
  readonly value: string;
}

/** Runs a real etcd, and writes to it as flanneld and its users do. */
export class LabEtcd {
  readonly securedApi: 'v2' | 'v3' | undefined;
  readonly url: string;
  /** Null unless etcd requires client certificates. */
  readonly tls: Certificates | null;
  /** The store that flanneld uses. */
  readonly store: EtcdTestClient;
  readonly #v2Store: EtcdTestClient;
  readonly #folder: string;
  #process: ChildProcess;
  #isV2Enabled: boolean;

  /** @param securedApi if set, etcd requires client certificates, and flanneld uses this store instead of v3 without TLS */
  constructor(folder: string, securedApi?: 'v2' | 'v3') {
    this.securedApi = securedApi;
    this.url = securedApi ? LAB_ETCD_URL.replace('http:', 'https:') : LAB_ETCD_URL;
    this.tls = securedApi ? getTestCertificates() : null;
    const connection = { endpoints: [this.url], tls: this.tls };
    this.store = createEtcdTestClient(connection, securedApi ?? 'v3');
    this.#v2Store = createEtcdTestClient(connection, 'v2');
    this.#folder = folder;
    this.#isV2Enabled = securedApi === 'v2';
    this.#process = this.launch();
  }

  private launch(): ChildProcess {
    const log = openSync(`${this.#folder}/etcd.log`, 'a');
    return spawn(
      'etcd',
      [
        ...['--data-dir', `${this.#folder}/etcd`, '--unsafe-no-fsync'],
        ...['--listen-client-urls', this.url, '--advertise-client-urls', this.url],
        ...(this.#isV2Enabled ? ['--enable-v2'] : []),
        ...(this.tls ? this.buildTlsFlags(this.tls) : []),
      ],
      { stdio: ['ignore', log, log] },
    );
  }

  private buildTlsFlags({ ca }: Certificates): string[] {
    const issuer = locateKeyPair(path.dirname(ca), 'ca');
    const hosts = [new URL(this.url).hostname];
    const { cert, key } = issueCertificate(this.#folder, 'etcd', { issuer, hosts });
    return [
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--trusted-ca-file=${ca}`,
      '--client-cert-auth',
    ];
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
    await waitForStep('etcd to start', () => this.store.keys());
  }

  /** @param lifetime 'a-day' gives the key the TTL of a node's lease */
  async put(key: string, value: string, lifetime: 'for-ever' | 'a-day'): Promise<void> {
    await this.store.put(`${PREFIX}/${key}`, value, lifetime === 'a-day' ? 86_400 : undefined);
  }

  async remove(key: string): Promise<void> {
    await this.store.remove(`${PREFIX}/${key}`);
  }

  /** Returns the entries under `subnets/`, indexed by the rest of their key. */
  async leases(): Promise<Map<string, EtcdEntry>> {
    const subnetsPrefix = `${PREFIX}/subnets/`;
    const entries = Object.entries(await this.store.keys());
    const leases = entries.filter(([key]) => key.startsWith(subnetsPrefix));
    return new Map(leases.map(([key, entry]) => [key.slice(subnetsPrefix.length), entry]));
  }

  async config(): Promise<string | null> {
    return (await this.store.keys())[`${PREFIX}/config`]?.value ?? null;
  }

  /** Writes a key to the v2 store, which then stays enabled until `clear` is called. */
  async putV2(key: string, value: string): Promise<void> {
    await this.setV2Enabled(true);
    await this.#v2Store.put(`${PREFIX}/${key}`, value);
  }

  async clear(): Promise<void> {
    await this.store.fill({});
    if (!this.#isV2Enabled || this.securedApi) return;
    await this.#v2Store.fill({});
    await this.setV2Enabled(false);
  }

  stop(): void {
    this.#process.kill('SIGKILL');
  }
}
