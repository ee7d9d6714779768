/**
 * A flannel cluster with two nodes, for each place that can hold its leases. A file replaces etcd, so that the test can read the leases at
 * the very moment at which a warning is printed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { startApiServer } from '../../../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../../../support/kubernetes/controller-manager.ts';
import type { NodeObject } from '../../../support/kubernetes/node-store.ts';
import { leaseNode } from '../../../support/kubernetes/nodes.ts';
import { ETCD_PREFIX, nodeLease, storeWith } from '../../../support/sites.ts';
import type { LeaseEvent } from '../lease-events.ts';

export type LeaseStore = 'etcd' | 'kubernetes';

export interface Backend {
  readonly Port?: number;
  readonly VNI?: number;
}

export const FLANNEL_DEFAULTS = { Port: 8472, VNI: 1 };

export const NODES = [152, 153].map((number, index) => ({
  number,
  subnetNumber: index + 1,
  podIP: `10.244.${index + 1}.5`,
  publicIP: `10.1.10.${number}`,
  mac: `5a:7d:2e:91:00:${number.toString(16)}`,
}));

export interface Cluster {
  /** The fields of a site file that select this cluster. */
  readonly siteFields: object;
  /** Returns all writes to the leases so far, as flanneld receives them. */
  listLeaseEvents(): readonly LeaseEvent[];
  /** Calls the listener after each write to a Node's lease. */
  onNodeLeaseChange?(listener: () => void): void;
  /** Edits flannel's network config and restarts flanneld, which writes the VNI to its lease. */
  configure(backend: Backend): void;
  deleteLease(subnet: string): void;
  stop(): Promise<void>;
}

export const buildNetworkConfig = (store: LeaseStore, backend: Backend) => ({
  Network: '10.244.0.0/16',
  ...(store === 'etcd' && { SubnetMax: '10.244.99.0' }),
  Backend: { Type: 'vxlan', ...backend },
});

/** @param freeSubnets the subnets that Kubernetes allocates to new Nodes, in order */
export async function startCluster(
  store: LeaseStore,
  folder: string,
  freeSubnets: readonly string[],
): Promise<Cluster> {
  const cluster =
    store === 'etcd' ? createEtcdCluster(folder) : await startKubernetesCluster(freeSubnets);
  cluster.configure({});
  return cluster;
}

const replaceVni = (leaseText: string, { VNI = FLANNEL_DEFAULTS.VNI }: Backend) =>
  leaseText.replace(/(?<=VNI\W+)\d+/, String(VNI));

interface StoreFile {
  revision: number;
  readonly keys: Record<string, { value: string; revision: number; expires?: string }>;
}

function createEtcdCluster(folder: string): Cluster {
  const file = path.join(folder, 'store.json');
  const nodeLeases = NODES.map(({ subnetNumber, publicIP, mac }) => [
    `subnets/10.244.${subnetNumber}.0-24`,
    nodeLease(publicIP, mac),
  ]);
  writeFileSync(file, storeWith({}, Object.fromEntries(nodeLeases)));
  const readStore = (): StoreFile => JSON.parse(readFileSync(file, 'utf8'));
  const events: LeaseEvent[] = [];
  let knownKeys: StoreFile['keys'] = {};

  return {
    siteFields: { etcd: { endpoints: ['file:store.json'] } },
    listLeaseEvents() {
      const { keys } = readStore();
      const changedKeys = Object.keys({ ...knownKeys, ...keys })
        .filter((key) => keys[key]?.revision !== knownKeys[key]?.revision)
        .sort((a, b) => (keys[a]?.revision ?? 0) - (keys[b]?.revision ?? 0));
      for (const key of changedKeys) {
        const [, name] = key.split('/subnets/');
        const { value = null, expires } = keys[key] ?? {};
        if (name) events.push({ name, value, expires: Boolean(expires) });
      }
      knownKeys = keys;
      return events;
    },
    configure(backend) {
      const store = readStore();
      const value = JSON.stringify(buildNetworkConfig('etcd', backend));
      store.revision += 1;
      store.keys[`${ETCD_PREFIX}/config`] = { value, revision: store.revision };
      for (const lease of Object.values(store.keys).filter(({ expires }) => expires)) {
        lease.value = replaceVni(lease.value, backend);
        lease.revision = store.revision;
      }
      writeFileSync(file, JSON.stringify(store));
    },
    deleteLease(subnet) {
      const store = readStore();
      store.revision += 1;
      delete store.keys[`${ETCD_PREFIX}/subnets/${subnet.replace('/', '-')}`];
      writeFileSync(file, JSON.stringify(store));
    },
    stop: async () => undefined,
  };
}

async function startKubernetesCluster(freeSubnets: readonly string[]): Promise<Cluster> {
  const nodes = NODES.map(({ number, subnetNumber }) => leaseNode(number, subnetNumber));
  const api = await startApiServer(nodes);
  allocatePodCidrs(api.store, ...freeSubnets);
  const events: LeaseEvent[] = [];
  api.store.watch(0, ({ type, object }) => {
    const lease = readNodeLease(object);
    if (lease === null) return;
    const value = type === 'DELETED' ? null : lease.value;
    // flanneld ignores an update of a Node that leaves its lease unchanged.
    const knownLease = events.findLast(({ name }) => name === lease.name);
    if (value !== knownLease?.value) events.push({ ...lease, value });
  });

  return {
    siteFields: {
      subnetManager: 'kubernetes',
      kubernetes: { kubeconfig: api.kubeconfig('admin') },
    },
    listLeaseEvents: () => events,
    onNodeLeaseChange: (listener) => void api.store.watch(api.store.revision, listener),
    configure(backend) {
      api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', {
        'net-conf.json': JSON.stringify(buildNetworkConfig('kubernetes', backend)),
      });
      for (const node of nodes)
        api.store.update(JSON.parse(replaceVni(JSON.stringify(node), backend)));
    },
    deleteLease(subnet) {
      const node = api.store
        .all()
        .find(({ spec }) => (spec as { podCIDR?: string }).podCIDR === subnet);
      api.store.remove(node?.metadata.name ?? '');
    },
    stop: () => api.stop(),
  };
}

/** Returns the lease that flanneld derives from a Node, or null if flanneld ignores the Node. */
function readNodeLease({ metadata, spec }: NodeObject): LeaseEvent | null {
  const readAnnotation = (name: string) =>
    metadata.annotations?.[`flannel.alpha.coreos.com/${name}`];
  const { podCIDR } = spec as { podCIDR?: string };
  const publicIP = readAnnotation('public-ip');
  const mac = JSON.parse(readAnnotation('backend-data') ?? 'null')?.VtepMAC;
  const isVxlanLease =
    readAnnotation('kube-subnet-manager') === 'true' && readAnnotation('backend-type') === 'vxlan';
  if (!isVxlanLease || !podCIDR || !publicIP || !mac) return null;
  return { name: podCIDR.replace('/', '-'), value: nodeLease(publicIP, mac), expires: false };
}
