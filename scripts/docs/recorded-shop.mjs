// The site in the manual's examples of doctor: a recorded cluster with Container Ingress Services (CIS), two nodes and the Service
// shop/web-ui, and a simulated BIG-IP with the objects that CIS created for that cluster.
import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { credentialsFor } from '../demo/terminal.mjs';
import { importTypeScript } from '../lib/bundle-typescript.mjs';
import { root } from '../lib/root.mjs';

const { loadAs3Tenants, putPool, startApiServer, startBigIp } = await importTypeScript(
  'test/support/simulators.ts',
  'test/support/bigip/as3.ts',
);

/** Commands and output show these addresses instead of the random ports of the simulators. */
export const BIGIP_URL = 'https://10.1.1.245';
const API_SERVER_URL = 'https://192.0.2.10:6443';

/** The manual's commands use kubectl's current context, so this flag is removed from the commands that doctor suggests. */
const CLUSTER_FLAG = ' --kubeconfig config';

const POOL = '/k8s/Shared/web_ui_80_shop_shop_example_test';

export const WORKER_1_ROUTE = { name: 'worker-1', network: '10.244.1.0/24', gw: '192.0.2.11' };
const WORKER_2_ROUTE = { name: 'worker-2', network: '10.244.2.0/24', gw: '192.0.2.12' };

const readCisData = (file) =>
  JSON.parse(readFileSync(path.join(root, 'test/data/cis', file), 'utf8'));

/**
 * Starts the site, runs one command, and returns its output. Throws if the command has another exit status.
 *
 * @param site.recording a name in test/data/cis/recordings
 * @param site.routes the routes on the BIG-IP
 * @param site.monitors the monitor state of each pool member, by address. By default, the pool has no monitor.
 * @param site.restrictions what the BIG-IP account may not read
 * @param site.extraObjects Kubernetes objects to add to the recording
 */
export async function runInShop(command, expectedStatus, site = {}) {
  const { recording = 'ok-vs-one-path', extraObjects = [] } = site;
  const { objects, acceptedTenants } = readCisData(`recordings/${recording}.json`);
  const device = await startDevice(acceptedTenants, site);
  const cluster = await startCluster([...objects, ...extraObjects]);
  const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-docs-'));
  try {
    // The command does not inherit the user's environment, so it cannot find a real cluster, etcd or BIG-IP.
    const env = {
      ...credentialsFor(device),
      HOME: folder,
      LC_ALL: 'C.UTF-8',
      ETCDCTL_ENDPOINTS: 'file:store.json',
      SSL_CERT_FILE: device.ca,
    };
    copyFileSync(cluster.kubeconfig('admin'), path.join(folder, 'config'));
    const args = `${command}${CLUSTER_FLAG}`.replace(BIGIP_URL, device.url).split(' ');
    const { status, stdout, stderr } = await runProgram(args, { cwd: folder, env });
    if (status !== expectedStatus) {
      throw new Error(`${command} exited with status ${status}:\n${stdout}${stderr}`);
    }
    return stdout
      .replaceAll(new URL(device.url).host, new URL(BIGIP_URL).host)
      .replaceAll(cluster.url, API_SERVER_URL)
      .replaceAll(CLUSTER_FLAG, '')
      .trim();
  } finally {
    await Promise.all([device.stop(), cluster.stop()]);
    rmSync(folder, { recursive: true, force: true });
  }
}

async function startDevice(tenants, site) {
  const { routes = [WORKER_1_ROUTE, WORKER_2_ROUTE], monitors, restrictions = {} } = site;
  const device = await startBigIp({
    underlay: '192.0.2.5/24',
    user: 'auditor',
    restrictions,
    isAnswering: (address) => monitors?.[address] !== 'down',
  });
  for (const route of routes) device.put('net/route', route);
  loadAs3Tenants(device, tenants);

  if (monitors) {
    const members = Object.entries(monitors).map(([address, state]) => ({
      address,
      port: 8080,
      state,
    }));
    putPool(device, POOL, members);
  }
  return device;
}

async function startCluster(objects) {
  const cluster = await startApiServer();
  cluster.lists.set('/apis/networking.k8s.io/v1/ingressclasses', []);
  cluster.lists.set('/apis/networking.k8s.io/v1/ingresses', []);
  cluster.logs.set('kube-system/cis', []);
  cluster.addObjects([...readCisData('common-objects.json'), ...objects]);
  return cluster;
}

function runProgram(args, options) {
  const program = path.join(root, 'bin/flannel-bigip.js');
  return new Promise((resolve) => {
    execFile(process.execPath, [program, ...args], options, (error, stdout, stderr) =>
      resolve({ status: error ? error.code : 0, stdout, stderr }),
    );
  });
}
