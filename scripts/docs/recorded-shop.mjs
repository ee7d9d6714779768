// The site in the manual's examples: a recorded cluster with Container Ingress Services (CIS), two nodes and the Service
// shop/web-ui, and a simulated BIG-IP with the objects that CIS created for that cluster.
import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { loadAs3Tenants } from '../../test/support/bigip/as3.ts';
import { putPool, startApiServer, startBigIp } from '../../test/support/simulators.ts';
import { credentialsFor } from '../demo/terminal.mjs';
import { root } from '../lib/root.mjs';

// The simulators write their certificates to TMPDIR once, and use them for every example.
const tempFolder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-examples-'));
process.env.TMPDIR = tempFolder;
process.on('exit', () => rmSync(tempFolder, { recursive: true, force: true }));

/** Commands and output show these addresses instead of the random ports of the simulators. */
export const BIGIP_URL = 'https://10.1.1.245';
const API_SERVER_URL = 'https://192.0.2.10:6443';

/** The manual's commands use kubectl's current context, so this flag is removed from the commands that doctor suggests. */
const CLUSTER_FLAG = ' --kubeconfig config';

const AS_TERMINAL = new URL('../lib/as-terminal.mjs', import.meta.url).href;

const EXIT_USAGE = 64;

const POOL = '/k8s/Shared/web_ui_80_shop_shop_example_test';

export const WORKER_1_ROUTE = { name: 'worker-1', network: '10.244.1.0/24', gw: '192.0.2.11' };
const WORKER_2_ROUTE = { name: 'worker-2', network: '10.244.2.0/24', gw: '192.0.2.12' };

export const WORKER_3 = {
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'worker-3' },
  spec: { podCIDR: '10.244.3.0/24' },
  status: {
    addresses: [{ type: 'InternalIP', address: '192.0.2.13' }],
    conditions: [{ type: 'Ready', status: 'True' }],
  },
};

/** Returns a route with the name and description that `apply` gives it. */
export function buildSiteRoute(subnetNumber, gw = `192.0.2.1${subnetNumber}`) {
  const address = `10.244.${subnetNumber}.0`;
  const description = 'flannel-bigip prod';
  return { name: `pods-prod-${address}-24`, network: `${address}/24`, gw, description };
}

const renderSiteFile = (bigipUrl) => `apiVersion: flannel-bigip/v1
kind: Site
name: prod
cni: pod-cidr
network: [10.244.0.0/16]
bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 192.0.2.5, management: { url: "${bigipUrl}" } }
`;

const readCisData = (file) =>
  JSON.parse(readFileSync(path.join(root, 'test/data/cis', file), 'utf8'));

/** Runs one command in the site, and returns its output. Throws if the command has another exit status. */
export function runInShop(command, expectedStatus, site = {}) {
  return withShop(site, async ({ start, disguise }) => {
    const { status, stdout, stderr } = await start(command).result;
    if (status !== expectedStatus) {
      throw new Error(`${command} exited with status ${status}:\n${stdout}${stderr}`);
    }
    return disguise(status === EXIT_USAGE ? `${stdout}${stderr}` : stdout);
  });
}

/**
 * Starts the site, and stops it once `work` has finished.
 *
 * @param site.recording a name in test/data/cis/recordings
 * @param site.routes the routes on the BIG-IP
 * @param site.monitors the monitor state of each pool member, by address. By default, the pool has no monitor.
 * @param site.silentAddresses the addresses that answer no ping, besides the members that are down
 * @param site.extraPools the members of further pools, by full path
 * @param site.hasSiteFile whether the commands find the site file of the site `prod`
 * @param site.restrictions what the BIG-IP account may not read
 * @param site.extraObjects Kubernetes objects to add to the recording
 */
export async function withShop(site, work) {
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
      TERM: 'dumb',
      ETCDCTL_ENDPOINTS: 'file:store.json',
      SSL_CERT_FILE: device.ca,
    };
    copyFileSync(cluster.kubeconfig('admin'), path.join(folder, 'config'));
    if (site.hasSiteFile)
      writeFileSync(path.join(folder, 'flannel-bigip.yaml'), renderSiteFile(device.url));

    const start = (command) => {
      const args = `${command}${CLUSTER_FLAG}`.replace(BIGIP_URL, device.url).split(' ');
      return startProgram(args, { cwd: folder, env });
    };
    const disguise = (output) =>
      output
        .replaceAll(new URL(device.url).host, new URL(BIGIP_URL).host)
        .replaceAll(cluster.url, API_SERVER_URL)
        .replaceAll(CLUSTER_FLAG, '')
        .trim();
    return await work({ start, disguise, cluster });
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
    isAnswering: (address) =>
      monitors?.[address] !== 'down' && !site.silentAddresses?.includes(address),
  });
  for (const route of routes) device.put('net/route', route);
  loadAs3Tenants(device, tenants);
  for (const [pool, members] of Object.entries(site.extraPools ?? {}))
    putPool(device, pool, members);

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

function startProgram(args, options) {
  const program = path.join(root, 'bin/flannel-bigip.js');
  let child;
  const result = new Promise((resolve) => {
    child = execFile(
      process.execPath,
      ['--import', AS_TERMINAL, program, ...args],
      options,
      (error, stdout, stderr) => resolve({ status: error ? error.code : 0, stdout, stderr }),
    );
  });
  return { child, result };
}
