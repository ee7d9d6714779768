/** A BIG-IP on which a first cluster's CIS maintains a tunnel, and the site file of a cluster that comes later. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { BACKEND_DATA } from '../../../src/core/flannel/annotations.ts';
import { startApiServer } from '../kubernetes/api-server.ts';
import type { NodeObject } from '../kubernetes/node-store.ts';
import { leaseNode, nodeObject } from '../kubernetes/nodes.ts';
import { sliceOf } from '../kubernetes/slices.ts';
import { CONFIG_VALUE, nodeLease, siteFileHeader, storeWith } from '../sites.ts';
import { putPool, putVirtualServer } from './applications.ts';
import type { BigIpSimulator } from './device.ts';
import { BigIpSite, listWriteRequests } from './site.ts';

export const FIRST_POD = '10.244.55.4';
export const FIRST_NODE = { host: 152, mac: '86:a8:e1:95:5e:cf' };
export const SLICES_PATH = '/apis/discovery.k8s.io/v1/endpointslices';

/** The MAC that `leaseNode` gives a node. */
export const formatNodeMac = (host: number) => `5a:7d:2e:91:00:${host.toString(16)}`;

type PodState = 'up' | 'down' | 'unmonitored';

export interface FirstClusterSettings {
  readonly tunnel?: string;
  readonly partition?: string;
  readonly state?: PodState;
  /** The node to which the ARP entry and the FDB record lead. */
  readonly node?: typeof FIRST_NODE;
}

export function setFirstPodState(device: BigIpSimulator, state: PodState): void {
  const member = { address: FIRST_POD, port: 80, ...(state !== 'unmonitored' && { state }) };
  putPool(device, '/first/web', [member]);
}

/** Sets up a tunnel as F5's guide and CIS would. Returns a function that tests, without the product's code, whether the pod is reachable. */
export function setUpFirstCluster(device: BigIpSimulator, settings: FirstClusterSettings = {}) {
  const { tunnel = 'fl-tunnel', partition = 'Common', state = 'up', node = FIRST_NODE } = settings;
  const tunnelPath = `/${partition}/${tunnel}`;
  const profileName = tunnel === 'fl-tunnel' ? 'fl-vxlan' : `${tunnel}-profile`;
  const profile = `/${partition}/${profileName}`;
  const recordsPath = `net/fdb/tunnel/~${partition}~${tunnel}/records`;

  for (const name of new Set(['first', partition]).difference(new Set(['Common'])))
    device.put('auth/partition', { name });
  device.put('net/tunnels/vxlan', {
    name: profileName,
    partition,
    port: 8472,
    floodingType: 'none',
  });
  device.put('net/tunnels/tunnel', {
    name: tunnel,
    partition,
    profile,
    key: 1,
    localAddress: '10.1.10.245',
  });
  device.put('net/self', {
    name: '10.244.100.10',
    partition,
    address: '10.244.100.10/16',
    vlan: tunnelPath,
  });
  device.put(recordsPath, { name: node.mac, endpoint: `10.1.10.${node.host}` });
  device.put('net/arp', {
    name: `k8s-${FIRST_POD}`,
    partition,
    ipAddress: FIRST_POD,
    macAddress: node.mac,
  });
  setFirstPodState(device, state);
  putVirtualServer(device, '/first/shop', { pool: '/first/web' });

  const has = (collection: string, fields: Record<string, unknown>) =>
    device
      .list(collection)
      .some((object) => Object.entries(fields).every(([key, value]) => object[key] === value));
  return () =>
    has('net/tunnels/tunnel', { fullPath: tunnelPath, key: 1 }) &&
    has('net/tunnels/vxlan', { fullPath: profile, port: 8472 }) &&
    has('net/self', { vlan: tunnelPath, address: '10.244.100.10/16' }) &&
    has('net/arp', { ipAddress: FIRST_POD, macAddress: node.mac }) &&
    has(recordsPath, { name: node.mac }) &&
    !has('net/route', { network: '10.244.55.0/24' });
}

export interface SecondSiteSettings {
  readonly store?: 'etcd' | 'kubernetes';
  /** For each subnet 10.244.N.0/24, the last octet of its node's IP. */
  readonly nodes?: Readonly<Record<number, number>>;
  /** The keys that override those of the BIG-IP's entry. By default, the entry has the first cluster's names and addresses. */
  readonly entry?: object;
  readonly management?: object;
  readonly backend?: { readonly VNI?: number; readonly Port?: number };
  /** Replaces `10.244.` in the site file, the config and the leases. */
  readonly networkPrefix?: string;
  /** With leases in etcd, whether the site has a kubeconfig. */
  readonly hasKubeconfig?: boolean;
  /** With leases in etcd, replaces the nodes' leases. */
  readonly leases?: Readonly<Record<string, string>>;
  /** The further keys in etcd that have no TTL. */
  readonly reservations?: Readonly<Record<string, string>>;
}

export const STATIC_ROUTES = {
  mode: 'static-routes',
  subnet: undefined,
  selfIP: undefined,
  vtepMAC: undefined,
};

function setVni(node: NodeObject, VNI: number): NodeObject {
  const { annotations = {} } = node.metadata;
  const backendData = JSON.stringify({ ...JSON.parse(annotations[BACKEND_DATA] ?? ''), VNI });
  const metadata = {
    ...node.metadata,
    annotations: { ...annotations, [BACKEND_DATA]: backendData },
  };
  return { ...node, metadata };
}

/** Creates the site `second`. Its nodes are 10.1.10.160 and .161, whose subnets do not contain the first cluster's pod. */
export async function createSecondSite(device: BigIpSimulator, settings: SecondSiteSettings = {}) {
  const { store = 'etcd', nodes = { 60: 160, 61: 161 }, networkPrefix = '10.244.' } = settings;
  const nodeEntries = Object.entries(nodes);
  const vni = settings.backend?.VNI ?? 1;
  const api = await startApiServer(
    nodeEntries.map(([subnet, host]) =>
      store === 'etcd' ? nodeObject(host) : setVni(leaseNode(host, Number(subnet)), vni),
    ),
  );
  onTestFinished(() => api.stop());

  const Backend = { Type: 'vxlan', ...settings.backend };
  const network =
    store === 'etcd'
      ? { ...JSON.parse(CONFIG_VALUE), Backend }
      : { Network: '10.244.0.0/16', Backend };
  const bigip = {
    name: 'bigip-1',
    publicIP: '10.1.10.245',
    subnet: '10.244.100.0/24',
    selfIP: '10.244.100.10',
    vtepMAC: 'device',
    ...settings.entry,
    management: { url: device.url, ca: device.ca, ...settings.management },
  };
  const usesKubeconfig = store === 'kubernetes' || settings.hasKubeconfig;
  const lines = [
    store === 'etcd' ? 'etcd: { endpoints: ["file:store.json"] }' : 'subnetManager: kubernetes',
    ...(usesKubeconfig ? [`kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }`] : []),
    `network: ${JSON.stringify(network)}`,
    `bigips: ${JSON.stringify([bigip])}`,
  ];
  const nodeLeases = nodeEntries.map(([subnet, host]) => {
    const lease = JSON.parse(nodeLease(`10.1.10.${host}`, formatNodeMac(host)));
    const BackendData = { ...lease.BackendData, VNI: vni };
    return [`subnets/10.244.${subnet}.0-24`, JSON.stringify({ ...lease, BackendData })];
  });
  const storeText = storeWith(
    { config: JSON.stringify(network), ...settings.reservations },
    settings.leases ?? Object.fromEntries(nodeLeases),
  );
  const site = new BigIpSite([device], {
    'flannel-bigip.yaml': `${siteFileHeader('second')}${lines.join('\n')}\n`.replaceAll(
      '10.244.',
      networkPrefix,
    ),
    'store.json': storeText.replaceAll('10.244.', networkPrefix),
  });

  const doctorParts = [
    store === 'etcd' ? 'etcd' : [],
    usesKubeconfig ? 'nodes' : [],
    'bigip',
  ].flat();

  /** Returns everything that a command can write. */
  const readWrites = () => ({
    bigip: listWriteRequests(device).filter((request) => request !== 'POST util/ping'),
    etcd: readFileSync(path.join(site.folder, 'store.json'), 'utf8'),
    nodes: JSON.stringify(api.store.all()),
  });

  /** Runs a command, and expects it to write nothing. */
  async function runWithoutWrites(...args: string[]) {
    const before = readWrites();
    const result = await site.run(args);
    expect(readWrites()).toEqual(before);
    return { ...result, output: `${result.stdout}${result.stderr}`.replace(/\s+/g, ' ') };
  }

  return {
    site,
    api,
    readWrites,
    runWithoutWrites,
    runDoctor: (...flags: string[]) =>
      runWithoutWrites('doctor', '--only', doctorParts.join(), ...flags),
    /** Makes Kubernetes list the address of the first cluster's pod as a pod of this cluster. */
    listFirstPodOn: (host: number) =>
      api.lists.set(SLICES_PATH, [sliceOf('web', { [FIRST_POD]: `node-${host}` })]),
  };
}
