import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

export const CONFIG_KEY = '/coreos.com/network/config';
export const LEASE_KEY = '/coreos.com/network/subnets/10.244.100.0-24';
export const NODE_KEY = '/coreos.com/network/subnets/10.244.23.0-24';
export const RUN = '9f3c21ab';
export const BIGIP_URL = 'https://10.1.1.245';
export const STORE = 'etcd v3 at https://10.1.10.151:2379, prefix /coreos.com/network';

const HEADER = { apiVersion: 'flannel-bigip/v1', createdAt: '2026-12-23T04:17:56.099Z' };

export const formatLease = (PublicIP: string, VtepMAC = '00:0c:29:2e:db:2e') =>
  JSON.stringify({ PublicIP, BackendType: 'vxlan', BackendData: { VtepMAC } });

export const buildKey = (key: string, value: string, expires = false) => ({
  key,
  value,
  revision: '1',
  expires,
  ttl: null,
});

export const buildOrigin = (pending: readonly string[] = []) => ({
  site: 'site-a',
  command: 'apply',
  run: RUN,
  pending,
});

export const buildEtcdBackup = (overrides: object) => ({
  ...HEADER,
  kind: 'Backup',
  store: STORE,
  api: 'v3',
  prefix: '/coreos.com/network',
  clusterId: null,
  revision: '1',
  config: null,
  leases: [],
  origin: buildOrigin(),
  ...overrides,
});

export const buildRecord = (objects: readonly unknown[], overrides: object = {}) => ({
  ...HEADER,
  kind: 'ReplacedObjects',
  place: 'bigip-1',
  at: BIGIP_URL,
  objects,
  origin: buildOrigin(),
  ...overrides,
});

/** Stores the backups in a new folder, in order, and shows their run. */
export function showRun(backups: readonly unknown[], ...flags: string[]) {
  const files = backups.map((backup, index) => [
    `2026-12-23T04-17-56.10${index}Z-1.json`,
    JSON.stringify(backup),
  ]);
  const cwd = temporaryFolder(Object.fromEntries(files));
  return runBuiltCli(['show', RUN, '--backup-dir', '.', ...flags], { cwd });
}

export function showFile(content: unknown, ...flags: string[]) {
  const text = typeof content === 'string' ? content : JSON.stringify(content);
  const cwd = temporaryFolder({ 'file.json': text });
  return runBuiltCli(['show', 'file.json', ...flags], { cwd });
}

/** Creates a folder with a site file and a file store that has a network config and one node. */
export function createSite(storedBackend: object, declaredBackend: object) {
  const network = { Network: '10.244.0.0/16', SubnetMax: '10.244.99.0' };
  const keys = {
    [CONFIG_KEY]: { revision: 1, value: JSON.stringify({ ...network, Backend: storedBackend }) },
    [NODE_KEY]: {
      revision: 2,
      expires: '2099-01-01T00:00:00Z',
      value: formatLease('10.1.10.151', '5a:7d:2e:91:0c:44'),
    },
  };
  const bigip = { name: 'bigip-1', subnet: '10.244.100.0/24', publicIP: '10.1.10.245' };
  const site = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: 'site-a',
    etcd: { endpoints: ['file:store.json'] },
    network: { ...network, Backend: declaredBackend },
    bigips: [{ ...bigip, vtepMAC: '00:0c:29:2e:db:2e' }],
  };
  const cwd = temporaryFolder({
    'flannel-bigip.yaml': JSON.stringify(site),
    'store.json': JSON.stringify({ flannelBigipStore: 1, revision: 2, keys }),
  });
  return {
    cwd,
    run: (...args: string[]) => runBuiltCli(args, { cwd }),
    read: (name: string) => readFileSync(path.join(cwd, name), 'utf8'),
    write: (name: string, text: string) => writeFileSync(path.join(cwd, name), text),
  };
}
