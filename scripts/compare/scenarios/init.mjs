// The site files that `init` writes without prompting.
import {
  buildSiteFiles,
  buildTunnelEntry,
  ETCD_KEYS,
  LEASE_NODES,
  NETWORK_WITH_RANGE,
  readCaseObjects,
  WEB_SERVICE,
} from './parts.mjs';

const INIT_FROM_CLUSTER =
  'init --yes --name prod --bigip <bigip-1>,ca=ca.pem --kubeconfig kubeconfig';

export const INIT_SCENARIOS = [
  {
    name: 'init-offline',
    steps: [
      { run: 'init --yes --offline', status: 64 },
      'init --yes --offline --name prod --network 10.244.0.0/16 --bigip-public-ip 10.1.10.245 --bigip-vtep-mac 00:0c:29:2e:db:2e',
      'validate',
      { run: 'init --yes --offline --network 10.244.0.0/16 --without-bigip', status: 1 },
    ],
  },
  {
    name: 'init-etcd',
    files: buildSiteFiles({ network: NETWORK_WITH_RANGE, bigips: [buildTunnelEntry(1)] }),
    etcd: { api: 'v3', keys: ETCD_KEYS },
    bigips: [{}],
    steps: [
      'init --yes --name prod --bigip <bigip-1>,ca=ca.pem -f new.yaml',
      'apply --yes',
      'init --from-live --yes --name prod -f imported.yaml',
      'init fill',
    ],
  },
  {
    name: 'init-flannel-kubernetes',
    bigips: [{}],
    cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
    steps: [INIT_FROM_CLUSTER, 'apply --yes'],
  },
  {
    name: 'init-calico',
    bigips: [{ options: { underlay: '10.43.20.5/24' } }],
    cluster: { objects: readCaseObjects('calico-bgp') },
    steps: [INIT_FROM_CLUSTER, { run: 'diff', status: 2 }],
  },
];
