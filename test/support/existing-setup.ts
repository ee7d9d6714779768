import { readFileSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import type { BigIpSimulator } from './bigip/device.ts';
import { configureVxlanManually } from './bigip/manual-setup.ts';
import { bigipStoreJson, DEFAULT_TEST_NODES, TUNNEL_MACS } from './bigip/site.ts';
import { type FastCliOptions, runCliFast } from './cli/built-cli.ts';
import { temporaryFolder } from './cli/process.ts';
import { startApiServer } from './kubernetes/api-server.ts';
import type { NodeObject } from './kubernetes/node-store.ts';
import { leaseNode } from './kubernetes/nodes.ts';
import { sliceOf } from './kubernetes/slices.ts';
import { storeWith } from './sites.ts';

const [MAC = ''] = TUNNEL_MACS;
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
export const NODES = [leaseNode(151, 23), leaseNode(152, 61)];
export const PODS = { '10.244.23.5': 'node-151', '10.244.61.5': 'node-152' };

interface DoctorReport {
  readonly nextStep: string;
  readonly checks: readonly {
    readonly id: string;
    readonly status: string;
    readonly message: string;
    readonly fix: readonly string[];
  }[];
}

/** A working directory without a site file, from which tests run `doctor --bigip`. */
export class ExistingSetup {
  readonly devices: readonly BigIpSimulator[];
  readonly clusterFlags: readonly string[];
  readonly folder: string;
  readonly home = temporaryFolder();

  /** @param clusterFlags select the cluster; the default is the file store `store.json` */
  constructor(
    devices: readonly BigIpSimulator[],
    clusterFlags: readonly string[] = ['--endpoints', 'file:store.json'],
    store = bigipStoreJson(),
  ) {
    this.devices = devices;
    this.clusterFlags = clusterFlags;
    this.folder = temporaryFolder({ 'store.json': store, 'empty.json': storeWith({}) });
  }

  get flags(): string[] {
    const bigipFlags = this.devices.flatMap(({ url, fingerprint }) => [
      '--bigip',
      `${url},fingerprint=${fingerprint}`,
    ]);
    return [...bigipFlags, ...this.clusterFlags];
  }

  get env(): Record<string, string> {
    const { user = '', password = '' } = this.devices[0] ?? {};
    return {
      BIGIP_USERNAME: user,
      BIGIP_PASSWORD: password,
      HOME: this.home,
      XDG_STATE_HOME: path.join(this.home, 'state'),
      // This setting keeps the search for etcd away from its default port.
      ETCDCTL_ENDPOINTS: 'file:empty.json',
    };
  }

  run(args: readonly string[], options: FastCliOptions = {}) {
    return runCliFast(args, { cwd: this.folder, ...options, env: { ...this.env, ...options.env } });
  }

  doctor(args: readonly string[] = [], options: FastCliOptions = {}) {
    return this.run(['doctor', ...args, ...this.flags], options);
  }

  /** Runs `doctor -o json`, and adds the ids of the failed checks to the report. */
  async diagnose(args: readonly string[] = [], options: FastCliOptions = {}) {
    const { code, stdout, stderr } = await this.doctor([...args, '-o', 'json'], options);
    if (stdout === '') throw new Error(`doctor exited with ${code}: ${stderr}`);
    const report = JSON.parse(stdout) as DoctorReport;
    const failures = report.checks.filter(({ status }) => status === 'fail');
    const find = (id: string) => report.checks.find((check) => check.id === id);
    return { ...report, code, failures, failedIds: failures.map(({ id }) => id), find };
  }

  /** Returns the derived site, which only a support bundle shows. */
  async deriveSite() {
    const { code, stderr } = await this.doctor(['bundle', 'case.tar.gz']);
    if (code !== 0) throw new Error(stderr);
    return parse((await readSupportBundle('case.tar.gz', this.folder)).site);
  }

  readFile(name: string): string {
    return readFileSync(path.join(this.folder, name), 'utf8');
  }
}

/** Starts an API server for the current test, with the ConfigMap of flannel's VXLAN backend. */
export async function serveFlannelCluster(
  nodes: readonly NodeObject[],
  slices: readonly object[] = [],
) {
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  const config = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';
  api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': config });
  api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', slices);
  return api;
}

/** Creates a pool whose members all have the same monitor state. */
export function putPool(
  device: BigIpSimulator,
  name: string,
  addresses: readonly string[],
  state: 'up' | 'down',
): void {
  const members = addresses.map((address) => ({ name: `${address}:80`, address, state }));
  device.put('ltm/pool', { name, monitor: '/Common/http', members });
}

/** Creates the tunnel of F5's guide, with the entries that CIS writes and a healthy pool. */
export function connectThroughTunnel(
  bigip: BigIpSimulator,
  store = bigipStoreJson({ '10.244.100.0': MAC }),
) {
  configureVxlanManually(bigip, {
    records: { [NODE_1.mac]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' },
    arp: { '10.244.23.5': NODE_1.mac, '10.244.61.5': NODE_2.mac },
  });
  putPool(bigip, 'web', Object.keys(PODS), 'up');
  return new ExistingSetup([bigip], undefined, store);
}

/** Serves a flannel cluster of two Nodes, each with one pod. */
export async function serveCluster(devices: readonly BigIpSimulator[], user = 'admin') {
  const api = await serveFlannelCluster(NODES, [sliceOf('web', PODS)]);
  return { api, setup: new ExistingSetup(devices, ['--kubeconfig', api.kubeconfig(user)]) };
}
