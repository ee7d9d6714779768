// flannel's network config and the BIG-IPs' leases in etcd, without access to a BIG-IP.
import {
  buildEtcdLease,
  buildSiteFiles,
  ETCD_KEYS,
  NETWORK,
  NETWORK_WITH_RANGE,
} from './parts.mjs';

const BIGIP = {
  name: 'bigip-1',
  subnet: '10.244.100.0/24',
  publicIP: '10.1.10.245',
  vtepMAC: '00:0c:29:2e:db:2e',
  selfIP: '10.244.100.10',
};

const SITE_FILES = buildSiteFiles({ network: NETWORK_WITH_RANGE, bigips: [BIGIP] });
const CHANGED_SITE_FILES = buildSiteFiles({
  network: { ...NETWORK_WITH_RANGE, SubnetMax: '10.244.90.0' },
  bigips: [{ ...BIGIP, vtepMAC: '00:0c:29:2e:db:99' }],
});

const buildLifecycle = (api) => ({
  name: `etcd-${api}-lifecycle`,
  files: SITE_FILES,
  etcd: { api, keys: ETCD_KEYS },
  steps: [
    { run: 'diff', status: 2 },
    'apply --yes',
    'diff',
    'list',
    'list -o json',
    'backup before.json',
    { run: 'doctor --only etcd --verbose' },
    'remove bigip-1 --yes',
    { change: { etcd: { keys: { 'subnets/10.244.13.0-24': null } } } },
    'restore before.json --include-nodes --yes',
    'backup list',
  ],
});

const buildSavedPlans = (api) => ({
  name: `etcd-${api}-saved-plans`,
  files: SITE_FILES,
  etcd: { api, keys: ETCD_KEYS },
  steps: [
    { run: 'diff --save plan.json -o json', status: 2 },
    'apply --plan plan.json',
    { change: { files: CHANGED_SITE_FILES } },
    { run: 'diff --save outdated.json', status: 2 },
    { change: { etcd: { keys: { config: { value: NETWORK } } } } },
    { run: 'apply --plan outdated.json --confirm prod', status: 1 },
    'apply --confirm prod -o json',
  ],
});

export const ETCD_SCENARIOS = [
  ...['v2', 'v3'].flatMap((api) => [buildLifecycle(api), buildSavedPlans(api)]),
  {
    name: 'etcd-empty',
    files: SITE_FILES,
    etcd: { api: 'v3' },
    steps: [
      { run: 'diff -o yaml', status: 2 },
      { run: 'apply', status: 64 },
      'apply --dry-run',
      'apply --yes',
      { change: { etcd: { keys: buildEtcdLease(151, 11) } } },
      'list -o map',
      'list -o wide',
      'apply --rewrite --yes',
      { run: 'remove 10.244.11.0/24 --yes', status: 1 },
      'backup prune --keep 1',
    ],
  },
  {
    name: 'etcd-subnet-taken',
    files: SITE_FILES,
    etcd: { api: 'v3', keys: { ...ETCD_KEYS, ...buildEtcdLease(154, 100) } },
    steps: [
      { run: 'apply --yes', status: 1 },
      { run: 'doctor --only etcd', status: 2 },
    ],
  },
  {
    name: 'etcd-watched-prefix',
    files: SITE_FILES,
    etcd: { api: 'v3', keys: ETCD_KEYS },
    steps: [{ run: 'apply --prefix /coreos.com/network/subnets-old --yes', status: 1 }],
  },
  {
    name: 'etcd-migrate',
    files: SITE_FILES,
    etcd: { api: 'v2', keys: ETCD_KEYS },
    steps: [
      'apply --yes',
      { run: 'migrate --from v2 --to v3 --dry-run', status: 2 },
      'migrate --from v2 --to v3 --yes',
      'migrate --from v2 --to v3 --cutover',
      'list --etcd-api v3',
      { run: 'migrate --retire v2 --yes', status: 1 },
    ],
  },
];
