import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Readable, Writable } from 'node:stream';
import { systemClock } from '../../../src/system-clock.ts';
import { buildEnvironment, builtCli } from '../../support/cli/built-cli.ts';
import { createTestRuntime } from '../../support/cli/in-process.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import type { Etcd } from '../../support/etcd/server.ts';
import { createEtcdTestClient } from '../../support/etcd/test-client.ts';
import { siteFileHeader } from '../../support/sites.ts';
import type { Store } from './lease-events.ts';
import { type Host, NODE, respell, type Scenario } from './scenarios.ts';

const SITE_NAME = 'site-a';
const IPV4_CONFIG = {
  Network: '10.244.0.0/16',
  SubnetMax: '10.244.99.0',
  Backend: { Type: 'vxlan' },
};
const IPV6_CONFIG = {
  EnableIPv6: true,
  IPv6Network: 'fd00:10:244::/48',
  IPv6SubnetMax: 'fd00:10:244:63::',
};

/** A scenario's flannel network in a real etcd, and the folder in which its user runs commands. */
export class Network {
  readonly etcd: Etcd;
  readonly prefix: string;
  readonly scenario: Scenario;
  readonly #cwd = temporaryFolder();
  readonly #config: object;
  readonly otherStore: Store;
  /** The files, commands and output so far, which explain a failure. */
  readonly transcript: string[] = [];

  constructor(etcd: Etcd, prefix: string, scenario: Scenario) {
    this.etcd = etcd;
    this.prefix = prefix;
    this.scenario = scenario;
    this.#config = { ...IPV4_CONFIG, ...(scenario.isDualStack && IPV6_CONFIG) };
    this.otherStore = scenario.store === 'v2' ? 'v3' : 'v2';
  }

  /** Writes the config and all leases, as an administrator and flanneld would. */
  async fill(bigips: readonly Host[], store = this.scenario.store): Promise<void> {
    await this.startFlanneld(store);
    await this.putKeysWithoutTtl(bigips, store);
  }

  /** A starting flanneld writes its node's lease, even if the store already has that lease. */
  async startFlanneld(store = this.scenario.store): Promise<void> {
    const { key, value } = this.#formatLease(NODE);
    await createEtcdTestClient(this.etcd, store).put(key, value, 86_400);
  }

  async putKeysWithoutTtl(bigips: readonly Host[], store: Store): Promise<void> {
    const client = createEtcdTestClient(this.etcd, store);
    await client.put(`${this.prefix}/config`, JSON.stringify(this.#config));
    for (const host of [...this.scenario.otherHosts, ...bigips]) {
      const { key, value } = this.#formatLease(
        this.scenario.isRespelledInStore ? respell(host) : host,
      );
      await client.put(key, value);
    }
  }

  /** Writes a site file, and returns the flags that select it and approve any plan. */
  writeSiteFile(hosts: readonly Host[]): { fileFlags: string[]; confirmFlags: string[] } {
    const bigips = hosts.map((host) => {
      const { name, subnet, publicIP, vtepMAC } = host;
      return this.scenario.isDualStack ? host : { name, subnet, publicIP, vtepMAC };
    });
    const sections = `network: ${JSON.stringify(this.#config)}\nbigips: ${JSON.stringify(bigips)}\n`;
    this.#writeFile('edited.yaml', siteFileHeader(SITE_NAME) + sections);
    return { fileFlags: ['-f', 'edited.yaml'], confirmFlags: [`--confirm=${SITE_NAME}`] };
  }

  /** Writes a backup of the network in which the BIG-IPs have other values, and returns the file's name. */
  async writeBackup(bigips: readonly Host[]): Promise<string> {
    const { output } = await this.run(['backup', '-']);
    const leases = [...this.scenario.otherHosts, ...bigips]
      .map((host) => ({ ...this.#formatLease(host), revision: '1', expires: false, ttl: null }))
      .sort((a, b) => a.key.localeCompare(b.key));
    this.#writeFile('backup.json', JSON.stringify({ ...JSON.parse(output), leases }));
    return 'backup.json';
  }

  /** Runs the built CLI. `announcement` is the part of the output that it printed before it began to write. */
  async run(
    args: readonly string[],
  ): Promise<{ output: string; announcement: string; status: number }> {
    let output = '';
    let announcement: string | undefined;
    const screen = new Writable({
      write(chunk: unknown, _, done) {
        output += String(chunk);
        done();
      },
    });
    const runtime = createTestRuntime({
      cwd: this.#cwd,
      env: buildEnvironment(this.#cwd, {}),
      clock: systemClock,
      stdin: Readable.from([]),
      stdout: screen,
      stderr: screen,
    });

    const status = await builtCli.main([...args, ...this.#listEtcdFlags(args)], {
      ...runtime,
      whileWriting: (work) => {
        announcement ??= output;
        return work();
      },
    });
    this.transcript.push(`$ flannel-bigip ${args.join(' ')}\n${output}(status ${status})`);
    return { output, announcement: announcement ?? output, status };
  }

  #listEtcdFlags([command]: readonly string[]): string[] {
    return [
      `--endpoints=${this.etcd.endpoints.join(',')}`,
      `--prefix=${this.prefix}`,
      '--settle=0s',
      // Many commands share the test's process, which delays their requests.
      '--timeout=60s',
      ...(command === 'migrate' ? [] : [`--etcd-api=${this.scenario.store}`]),
    ];
  }

  #formatLease(host: Host): { key: string; value: string } {
    const { isDualStack } = this.scenario;
    const subnets = isDualStack ? `${host.subnet}&${host.ipv6Subnet}` : host.subnet;
    const value = JSON.stringify({
      PublicIP: host.publicIP,
      BackendType: 'vxlan',
      BackendData: { VtepMAC: host.vtepMAC },
      ...(isDualStack && {
        PublicIPv6: host.publicIPv6,
        BackendV6Data: { VtepMAC: host.vtepMACv6 },
      }),
    });
    return { key: `${this.prefix}/subnets/${subnets.replaceAll('/', '-')}`, value };
  }

  #writeFile(name: string, text: string): void {
    writeFileSync(path.join(this.#cwd, name), text);
    this.transcript.push(`$ cat ${name}\n${text}`);
  }
}
