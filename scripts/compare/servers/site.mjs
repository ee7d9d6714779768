// The servers and the working folder for one run of a scenario.
import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { freePorts } from '../test-support.mjs';
import { changeBigip, startDevice } from './bigip.mjs';
import { changeCluster, startCluster } from './cluster.mjs';
import { startRecordedEtcd } from './etcd.mjs';
import { isWriteRequest, recordHttpWrites } from './http-writes.mjs';

const BACKUP_FOLDER = 'state/flannel-bigip/backups';

/** The CIS Deployments in test/data name this BIG-IP. */
const RECORDED_BIGIP_HOST = '127.0.0.1:8443';

export async function reserveScenarioPorts({ etcd, bigips = [] }) {
  const [cluster] = await freePorts(1);
  return { cluster, etcd: await freePorts(etcd ? 2 : 0), bigips: await freePorts(bigips.length) };
}

/** Sets up the initial state of a scenario, and removes the servers and the folder once `work` has finished. */
export async function withSite(scenario, { folder, ports }, work) {
  const site = new Site(folder);
  try {
    await site.start(scenario, ports);
    await site.change(scenario);
    return await work(site);
  } finally {
    await site.stop();
  }
}

class Site {
  #etcd = null;
  #cluster = null;
  #devices = [];
  #cleanups = [];
  #writes = [];
  #etcdReads = Promise.resolve();

  constructor(folder) {
    this.folder = folder;
  }

  /** Commands do not inherit the user's environment, and never use etcd's default address, so they cannot find a real server. */
  get env() {
    const [device] = this.#devices;
    return {
      PATH: process.env.PATH,
      HOME: this.folder,
      XDG_STATE_HOME: path.join(this.folder, 'state'),
      LC_ALL: 'C.UTF-8',
      ETCDCTL_ENDPOINTS: this.#etcd?.url ?? 'file:store.json',
      ...(device && { BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password }),
    };
  }

  async start({ etcd, bigips = [], cluster }, ports) {
    mkdirSync(this.folder);
    if (etcd) {
      this.#etcd = await startRecordedEtcd(etcd, ports.etcd);
      this.#cleanups.push(this.#etcd.stop);
      await this.#etcd.waitUntilReady();
      await this.#collectEtcdWrites();
    }
    for (const [index, { options }] of bigips.entries()) {
      await this.#startDevice(`bigip-${index + 1}`, { ...options, port: ports.bigips[index] });
    }
    if (cluster) await this.#startCluster(cluster.user ?? 'admin', ports.cluster);
  }

  async #startDevice(name, options) {
    const device = await startDevice({ hostname: `${name}.example.com`, ...options });
    this.#devices.push(device);
    this.#recordServer(name, device, (request) => isWriteRequest(request.method, request.path));
    copyFileSync(device.ca, path.join(this.folder, 'ca.pem'));
  }

  async #startCluster(user, port) {
    this.#cluster = await startCluster(port);
    const isWrite = ({ verb }) => ['create', 'patch', 'delete'].includes(verb);
    this.#recordServer('kubernetes', this.#cluster, isWrite);
    copyFileSync(this.#cluster.kubeconfig(user), path.join(this.folder, 'kubeconfig'));
  }

  #recordServer(name, server, isWrite) {
    const endRecording = recordHttpWrites(name, server.url, (write) => this.#writes.push(write));
    this.#cleanups.push(endRecording, () => server.stop());
    // Collecting etcd's history before every other write keeps the writes to all servers in one order.
    server.before((request) => (isWrite(request) ? this.#collectEtcdWrites() : undefined));
  }

  #collectEtcdWrites() {
    this.#etcdReads = this.#etcdReads.then(async () => {
      const writes = (await this.#etcd?.takeWrites()) ?? [];
      this.#writes.push(...writes);
    });
    return this.#etcdReads;
  }

  /** Returns the writes of flannel-bigip since the previous call, oldest first. */
  async takeWrites() {
    await this.#collectEtcdWrites();
    return this.#writes.splice(0);
  }

  async change({ files = {}, etcd, bigips = [], cluster }) {
    for (const [name, text] of Object.entries(files)) {
      const file = path.join(this.folder, name);
      mkdirSync(path.dirname(file), { recursive: true });
      writeFileSync(file, this.fillPlaceholders(text));
    }
    for (const [index, change] of bigips.entries()) changeBigip(this.#devices[index], change);
    if (cluster) {
      changeCluster(this.#cluster, JSON.parse(this.fillPlaceholders(JSON.stringify(cluster))));
    }
    if (etcd?.keys) await this.#etcd.change(etcd.keys);
  }

  fillPlaceholders(text) {
    return text
      .replace(/<bigip-(\d)>/g, (_, number) => this.#devices[number - 1].url)
      .replace(/<last-backups:(\d)>/g, (_, count) => this.#listLastBackups(count))
      .replaceAll(RECORDED_BIGIP_HOST, (host) =>
        this.#devices[0] ? new URL(this.#devices[0].url).host : host,
      );
  }

  #listLastBackups(count) {
    const folder = path.join(this.folder, BACKUP_FOLDER);
    const names = existsSync(folder) ? readdirSync(folder) : [];
    return names.toSorted().slice(-count).join(' ');
  }

  async stop() {
    await Promise.all(this.#cleanups.map((cleanUp) => cleanUp()));
    rmSync(this.folder, { recursive: true, force: true });
  }
}
