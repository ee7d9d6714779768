// A VXLAN site on which a run has just finished, and is to be rolled back. It has a real etcd, a fake API server and simulated BIG-IPs.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { assert, expect, onTestFinished } from 'vitest';
import { type BigIpOptions, type BigIpSimulator, startBigIp } from '../../support/bigip/device.ts';
import { BigIpSite, isWriteRequest } from '../../support/bigip/site.ts';
import type { FastCliOptions } from '../../support/cli/built-cli.ts';
import type { CliResult } from '../../support/cli/process.ts';
import { listBackupFilesOfRun } from '../../support/cli/rollback-command.ts';
import { startGrpcProxy } from '../../support/etcd/grpc-proxy.ts';
import type { Etcd } from '../../support/etcd/server.ts';
import { createEtcdTestClient, type EtcdTestClient } from '../../support/etcd/test-client.ts';
import { FastForwardClock } from '../../support/fast-forward-clock.ts';
import { type ApiServer, startApiServer } from '../../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../../support/kubernetes/nodes.ts';
import { CONFIG_VALUE, ETCD_PREFIX, nodeLease, siteFileHeader } from '../../support/sites.ts';

export interface Scenario {
  /** `apply --replace` gives each tunnel another local address. */
  readonly run: 'the first apply' | 'apply --replace' | 'remove';
  readonly form: 'restore RUN' | 'restore FILE';
  readonly cis: boolean;
  readonly store: 'etcd' | 'kubernetes';
  readonly units: 'one unit' | 'a pair' | 'a standby unit with a floating address';
}

/** Is called before each write to any system. It returns true to have that write refused. */
type WriteHook = () => Promise<boolean>;

export const TUNNEL = '/Common/fl-tunnel';
export const FDB_RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';

/** The MAC of the tunnel on the active unit, if the site file has only the standby unit. */
export const ACTIVE_UNIT_MAC = '00:0c:29:2e:99:99';

/** `number` is the last octet of the node's IP, and `subnet` the third octet of its pod subnet. */
const NODES = [
  { number: 151, subnet: 23, mac: '5a:7d:2e:91:00:97' },
  { number: 152, subnet: 61, mac: '5a:7d:2e:91:00:98' },
];

const GRPC_PERMISSION_DENIED = { code: 7, message: 'etcdserver: permission denied' };
const NODE_WRITE_VERBS = ['create', 'patch', 'delete'];

export const getFirstAddress = (unit: number) => `10.1.10.${245 + unit}`;
export const getMovedAddress = (unit: number) => `10.1.10.${235 + unit}`;

export class RollbackSite {
  readonly scenario: Scenario;
  readonly devices: readonly BigIpSimulator[];
  readonly api: ApiServer;
  readonly etcd: EtcdTestClient;
  readonly folder: string;
  /** The arguments of the rollback. */
  rollback: readonly string[] = [];
  beforeWrite: WriteHook | null = null;
  readonly #cli: BigIpSite;
  #etcdEndpoint = '';

  /**
   * Sets up the site, and makes the scenario's run. The site stops when the test ends.
   *
   * @param options replaces settings of the simulators
   */
  static async create(etcd: Etcd, scenario: Scenario, options: BigIpOptions = {}) {
    const nodes = NODES.map(({ number, subnet }) =>
      scenario.store === 'etcd' ? nodeObject(number) : leaseNode(number, subnet),
    );
    const devices = await startUnits(scenario, options);
    const site = new RollbackSite(scenario, devices, await startApiServer(nodes), etcd);
    onTestFinished(() => site.stop());

    await site.#watchWrites(etcd);
    await site.#fillEtcd();
    await site.#makeRun();
    return site;
  }

  private constructor(scenario: Scenario, devices: BigIpSimulator[], api: ApiServer, etcd: Etcd) {
    this.scenario = scenario;
    this.devices = devices;
    this.api = api;
    this.etcd = createEtcdTestClient(etcd, 'v3');
    this.#cli = new BigIpSite(devices);
    this.folder = this.#cli.folder;
  }

  get device(): BigIpSimulator {
    return this.getDevice(0);
  }

  /** @param unit 0 for `bigip-1`, which is the active unit of a pair */
  getDevice(unit: number): BigIpSimulator {
    const device = this.devices[unit];
    assert(device, `The site has no unit ${unit}.`);
    return device;
  }

  async stop(): Promise<void> {
    await Promise.all([this.api.stop(), ...this.devices.map((device) => device.stop())]);
  }

  /** Runs a command, and approves all of its risks. */
  confirm(args: readonly string[], options: FastCliOptions = {}): Promise<CliResult> {
    const clock = new FastForwardClock();
    return this.#cli.run([...args, '--confirm', 'prod'], { clock, ...options });
  }

  rollBack(options: FastCliOptions = {}): Promise<CliResult> {
    return this.confirm(this.rollback, options);
  }

  /** Starts the rollback as a process, which can get signals. */
  startRollback() {
    return this.#cli.start([...this.rollback, '--confirm', 'prod']);
  }

  /** @param overrideEntry returns the keys to replace in the entry of a unit */
  writeSiteFile(overrideEntry: (unit: number) => object = () => ({})): void {
    const { cis, store, units } = this.scenario;
    const isFloating = units === 'a standby unit with a floating address';
    const bigips = this.devices.map(({ url, ca }, unit) => ({
      name: `bigip-${unit + 1}`,
      subnet: `10.244.${100 + unit}.0/24`,
      selfIP: `10.244.${100 + unit}.1`,
      publicIP: getFirstAddress(unit),
      vtepMAC: isFloating ? ACTIVE_UNIT_MAC : 'device',
      cis,
      management: { url, ca },
      ...overrideEntry(unit),
    }));
    const leaseStore =
      store === 'etcd'
        ? `etcd: { endpoints: ["${this.#etcdEndpoint}"], api: v3 }\nnetwork: ${CONFIG_VALUE}`
        : 'subnetManager: kubernetes\nnetwork: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }';
    const kubernetes = `kubernetes: { kubeconfig: "${this.api.kubeconfig('admin')}" }`;
    const text = `${siteFileHeader('prod')}${leaseStore}\n${kubernetes}\nbigips: ${JSON.stringify(bigips)}\n`;
    writeFileSync(path.join(this.folder, 'flannel-bigip.yaml'), text);
  }

  async #watchWrites(etcd: Etcd): Promise<void> {
    const mustRefuse = async () => (await this.beforeWrite?.()) ?? false;

    const proxy = await startGrpcProxy(etcd.endpoints[0] ?? '', async () =>
      (await mustRefuse()) ? GRPC_PERMISSION_DENIED : undefined,
    );
    this.#etcdEndpoint = proxy.endpoint;

    this.api.before(async ({ verb }) => {
      if (NODE_WRITE_VERBS.includes(verb) && (await mustRefuse()))
        this.api.fail({ verb, times: 1, answer: 403 });
    });

    for (const device of this.devices) {
      device.before(async (request) => {
        if (isWriteRequest(request) && (await mustRefuse()))
          device.fail({ ...request, answer: 'role' });
      });
    }
  }

  async #fillEtcd(): Promise<void> {
    const leases = NODES.map(({ number, subnet, mac }) => [
      `${ETCD_PREFIX}/subnets/10.244.${subnet}.0-24`,
      { value: nodeLease(`10.1.10.${number}`, mac), expires: true },
    ]);
    const config = { value: CONFIG_VALUE, expires: false };
    const keys = { [`${ETCD_PREFIX}/config`]: config, ...Object.fromEntries(leases) };
    await this.etcd.fill(this.scenario.store === 'etcd' ? keys : {});
  }

  async #makeRun(): Promise<void> {
    const { run, form, cis } = this.scenario;
    this.writeSiteFile();
    let runId = await this.#record('apply', '--disable-configsync');

    // `remove` refuses to delete a tunnel that CIS still uses.
    if (cis && run !== 'remove') this.#writeCisEntries();
    if (run === 'apply --replace') {
      this.writeSiteFile((unit) => ({ publicIP: getMovedAddress(unit), vtepMAC: 'device' }));
      runId = await this.#record('apply', '--replace');
    } else if (run === 'remove') {
      runId = await this.#record('remove', ...this.devices.map((_, unit) => `bigip-${unit + 1}`));
    }

    const byId = ['restore', runId];
    this.rollback =
      form === 'restore RUN' ? byId : ['restore', ...listBackupFilesOfRun(this.folder, byId)];
  }

  /** Runs a command that must succeed, and returns the ID of its run. */
  async #record(...args: string[]): Promise<string> {
    const result = await this.confirm([...args, '-o', 'json']);
    expect(result).toEndWith(0);
    return JSON.parse(result.stdout).run;
  }

  #writeCisEntries(): void {
    for (const device of this.devices) {
      for (const { number, subnet, mac } of NODES) {
        const ipAddress = `10.244.${subnet}.5`;
        const entry = { name: `k8s-${ipAddress}`, partition: 'Common', ipAddress, macAddress: mac };
        device.put(FDB_RECORDS, { name: mac, endpoint: `10.1.10.${number}` });
        device.put('net/arp', entry);
      }
      device.save();
    }
  }
}

async function startUnits({ units }: Scenario, options: BigIpOptions): Promise<BigIpSimulator[]> {
  const getHostname = (unit: number) => `bigip-${unit + 1}.example.com`;
  const startUnit = async (unit: number, failoverState: 'active' | 'standby') => {
    const device = await startBigIp({
      hostname: getHostname(unit),
      peer: units === 'one unit' ? null : getHostname(1 - unit),
      failoverState,
      underlay: `${getFirstAddress(unit)}/24`,
      macs: [1, 2, 3].map((tunnel) => `00:0c:29:2e:0${unit}:0${tunnel}`),
      macDelay: 0,
      ...options,
    });
    const address = `${getMovedAddress(unit)}/24`;
    device.put('net/self', { name: 'second', address, vlan: '/Common/internal' });
    device.save();
    return device;
  };
  if (units === 'one unit') return [await startUnit(0, 'active')];
  if (units === 'a pair') return [await startUnit(0, 'active'), await startUnit(1, 'standby')];

  // The active unit already has a tunnel, so ConfigSync for tunnels is off.
  const standby = await startUnit(0, 'standby');
  const underlay = standby.list('net/self').find(({ name }) => name === 'underlay');
  standby.put('net/self', { ...underlay, trafficGroup: '/Common/traffic-group-1' });
  standby.put('sys/db', { name: 'iptunnel.configsync', value: 'disable' });
  standby.save();
  return [standby];
}
