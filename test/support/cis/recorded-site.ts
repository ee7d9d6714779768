/** Rebuilds a cluster with CIS on the fake API server, and its BIG-IP on the simulator. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { loadAs3Tenants } from '../bigip/as3.ts';
import { type BigIpSimulator, startBigIp } from '../bigip/device.ts';
import type { AccountRestrictions } from '../bigip/restrictions.ts';
import { runWithPromptsInProcess } from '../cli/built-cli.ts';
import type { CliResult } from '../cli/process.ts';
import { ExistingSetup } from '../existing-setup.ts';
import { type ApiServer, startApiServer } from '../kubernetes/api-server.ts';
import type { RecordedObject, Recording } from './recordings.ts';

export interface RecordedSite {
  readonly device: BigIpSimulator;
  readonly api: ApiServer;
  /** The working directory of all commands. It has no site file. */
  readonly folder: string;
  /** Runs a command, such as `doctor`, with `--bigip` and `--kubeconfig`. */
  run(...args: string[]): Promise<CliResult>;
  /** Works like `run`, in a terminal of 80 columns. */
  runInTerminal(...args: string[]): Promise<{ readonly code: number; readonly screen: string }>;
  /** Runs a command with only `--kubeconfig`. */
  runWithoutBigip(...args: string[]): Promise<CliResult>;
  /** Runs a command with `--bigip`, and with an export of the cluster as `--node-list`. */
  runWithExport(...args: string[]): Promise<CliResult>;
  /** Runs a command with neither `--bigip` nor a cluster. */
  runOffline(...args: string[]): Promise<CliResult>;
  stop(): Promise<void>;
}

/** The CIS Deployments in the test data name this BIG-IP. */
const RECORDED_BIGIP_URL = 'https://127.0.0.1:8443';
const EXPORT_FILE = 'cluster.json';

/** A real API server lists these kinds even if it has no such object. */
const BUILT_IN_LISTS = [
  '/api/v1/namespaces',
  '/api/v1/services',
  '/apis/discovery.k8s.io/v1/endpointslices',
  '/apis/networking.k8s.io/v1/ingressclasses',
  '/apis/networking.k8s.io/v1/ingresses',
];

/** Every cluster has this Service, but the recordings omit its namespace. */
const API_SERVER_SERVICE: RecordedObject = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'kubernetes', namespace: 'default' },
  spec: { type: 'ClusterIP', ports: [{ protocol: 'TCP', port: 443, targetPort: 6443 }] },
};

/** Starts both sides of a recording. The BIG-IP also gets a route to the pods of each node. */
export async function startRecordedSite(
  { objects, acceptedTenants, logLines }: Recording,
  restrictions: AccountRestrictions = {},
): Promise<RecordedSite> {
  const routeDomain = Number(Object.values(acceptedTenants)[0]?.['defaultRouteDomain'] ?? 0);
  const suffix = routeDomain === 0 ? '' : `%${routeDomain}`;
  const device = await startBigIp({ underlay: `192.0.2.5${suffix}/24`, restrictions });
  if (routeDomain !== 0)
    device.put('net/route-domain', { name: 'pods', id: routeDomain, vlans: ['/Common/internal'] });
  for (const node of [1, 2]) {
    device.put('net/route', {
      name: `worker-${node}`,
      network: `10.244.${node}.0${suffix}/24`,
      gw: `192.0.2.1${node}${suffix}`,
    });
  }
  loadAs3Tenants(device, acceptedTenants);

  const site = await connectCluster(device, [...objects, API_SERVER_SERVICE]);
  site.api.logs.set('kube-system/cis', logLines);
  return site;
}

/** Serves a cluster whose CIS manages `device`. Stopping the site also stops the device. */
export async function connectCluster(
  device: BigIpSimulator,
  objects: readonly RecordedObject[],
): Promise<RecordedSite> {
  const list = { apiVersion: 'v1', kind: 'List', items: objects };
  const exportText = JSON.stringify(list).replaceAll(RECORDED_BIGIP_URL, device.url);
  const api = await serveObjects(JSON.parse(exportText).items);

  const setup = new ExistingSetup([device], []);
  const kubeconfigFlags = ['--kubeconfig', api.kubeconfig('admin')];
  writeFileSync(path.join(setup.folder, EXPORT_FILE), exportText);
  return {
    device,
    api,
    folder: setup.folder,
    run: (...args) => setup.run([...args, ...setup.flags, ...kubeconfigFlags]),
    runInTerminal: (...args) =>
      runWithPromptsInProcess([...args, ...setup.flags, ...kubeconfigFlags], setup.folder, [], {
        columns: 80,
        env: setup.env,
      }),
    runWithoutBigip: (...args) => setup.run([...args, ...kubeconfigFlags]),
    runWithExport: (...args) => setup.run([...args, ...setup.flags, '--node-list', EXPORT_FILE]),
    runOffline: (...args) => setup.run(args),
    async stop() {
      await Promise.all([device.stop(), api.stop()]);
    },
  };
}

async function serveObjects(objects: readonly RecordedObject[]): Promise<ApiServer> {
  const api = await startApiServer();
  for (const listPath of BUILT_IN_LISTS) api.lists.set(listPath, []);
  api.addObjects(objects);
  for (const { metadata, data } of objects.filter(({ kind }) => kind === 'ConfigMap')) {
    api.configMaps.set(
      `${metadata.namespace}/configmaps/${metadata.name}`,
      data as Record<string, string>,
    );
  }
  return api;
}
