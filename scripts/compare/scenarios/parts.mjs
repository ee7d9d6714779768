// The site files, leases, Nodes and BIG-IP objects that scenarios share. Node N has the address 10.1.10.N.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { root } from '../../lib/root.mjs';
import { leaseNode, serviceOf, sliceOf } from '../test-support.mjs';

export const readRepositoryFile = (file) => readFileSync(path.join(root, file), 'utf8');

/** Returns the `files` of a site whose site file has these fields. */
export function buildSiteFiles(fields) {
  const site = { apiVersion: 'flannel-bigip/v1', kind: 'Site', name: 'prod', ...fields };
  return { 'flannel-bigip.yaml': stringify(site, { aliasDuplicateObjects: false }) };
}

export const NETWORK = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } };
export const NETWORK_WITH_RANGE = {
  ...NETWORK,
  SubnetMin: '10.244.10.0',
  SubnetMax: '10.244.99.0',
};

export const KUBERNETES = { kubeconfig: 'kubeconfig' };
export const LEASES_IN_KUBERNETES = {
  subnetManager: 'kubernetes',
  kubernetes: KUBERNETES,
  network: NETWORK,
};

const buildBigipEntry = (number) => ({
  name: `bigip-${number}`,
  publicIP: `10.1.10.${244 + number}`,
  management: { url: `<bigip-${number}>`, ca: 'ca.pem' },
});

/** Returns the site file's entry for a BIG-IP with static routes. */
export const buildRoutedEntry = (number) => ({ ...buildBigipEntry(number), mode: 'static-routes' });

/** Returns the site file's entry for a BIG-IP with a tunnel. */
export const buildTunnelEntry = (number) => ({
  ...buildBigipEntry(number),
  subnet: `10.244.${99 + number}.0/24`,
  selfIP: `10.244.${99 + number}.10`,
});

export const ROUTED_SITE_FILES = buildSiteFiles({
  ...LEASES_IN_KUBERNETES,
  bigips: [buildRoutedEntry(1)],
});

export const ACTIVE_UNIT = { peer: 'bigip-2.example.com', macs: ['00:0c:29:2e:db:2e'] };
export const STANDBY_UNIT = {
  peer: 'bigip-1.example.com',
  macs: ['00:0c:29:2e:db:3e'],
  underlay: '10.1.10.246/24',
  failoverState: 'standby',
};

/** Returns the etcd key of the lease for 10.244.SUBNET.0/24. */
export function buildEtcdLease(nodeNumber, subnet) {
  const value = {
    PublicIP: `10.1.10.${nodeNumber}`,
    BackendType: 'vxlan',
    BackendData: { VNI: 1, VtepMAC: `5a:7d:2e:91:00:${nodeNumber.toString(16)}` },
  };
  return { [`subnets/10.244.${subnet}.0-24`]: { value, ttl: 23 * 3600 } };
}

export const ETCD_KEYS = {
  config: { value: NETWORK_WITH_RANGE },
  ...buildEtcdLease(151, 11),
  ...buildEtcdLease(152, 12),
  ...buildEtcdLease(153, 13),
};

export const LEASE_NODES = [leaseNode(151, 11), leaseNode(152, 12), leaseNode(153, 13)];

const WEB_PODS = {
  '10.244.11.5': 'node-151',
  '10.244.12.5': 'node-152',
  '10.244.13.5': 'node-153',
};

/** The Service shop/web, with one pod on each node. */
export const WEB_SERVICE = [
  serviceOf('web'),
  { ...sliceOf('web', WEB_PODS), ports: [{ protocol: 'TCP', port: 8080 }] },
];

/** Returns the pool and the virtual server of the Service shop/web. The monitor succeeds for all members but `downAddresses`. */
export function buildWebApplication(downAddresses = []) {
  const members = Object.keys(WEB_PODS).map((address) => ({
    address,
    port: 8080,
    state: downAddresses.includes(address) ? 'down' : 'up',
  }));
  return {
    pools: { '/Common/web': members },
    virtualServers: { '/Common/shop': { pool: '/Common/web' } },
  };
}

/** Returns a route with the name and the owner tag that `apply` gives it. */
export const buildOwnedRoute = (subnet, gw) => ({
  name: `flannel-prod-10.244.${subnet}.0-24`,
  network: `10.244.${subnet}.0/24`,
  gw,
  description: 'flannel-bigip prod',
});

export const OWNED_ROUTES = [11, 12, 13].map((subnet) =>
  buildOwnedRoute(subnet, `10.1.10.${140 + subnet}`),
);

/** Returns the objects of a cluster in test/data/cases. */
export const readCaseObjects = (name) =>
  JSON.parse(readRepositoryFile(`test/data/cases/${name}.json`)).items;
