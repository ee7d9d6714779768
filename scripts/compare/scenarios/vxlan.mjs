// BIG-IPs that reach the pods through a VXLAN tunnel.
import { nodeObject } from '../test-support.mjs';
import {
  ACTIVE_UNIT,
  buildEtcdLease,
  buildRoutedEntry,
  buildSiteFiles,
  buildTunnelEntry,
  buildWebApplication,
  ETCD_KEYS,
  KUBERNETES,
  LEASE_NODES,
  LEASES_IN_KUBERNETES,
  NETWORK_WITH_RANGE,
  STANDBY_UNIT,
  WEB_SERVICE,
} from './parts.mjs';

const WRONG_SELF_IP = {
  name: '10.244.100.10',
  address: '10.244.100.10/24',
  vlan: '/Common/fl-tunnel',
};

export const VXLAN_SCENARIOS = [
  {
    name: 'vxlan-with-cis',
    files: buildSiteFiles({ network: NETWORK_WITH_RANGE, bigips: [buildTunnelEntry(1)] }),
    etcd: { api: 'v3', keys: ETCD_KEYS },
    bigips: [{}],
    steps: [
      { run: 'diff', status: 2 },
      { run: 'diff --tmsh', status: 2 },
      'apply --yes',
      'list bigip-1',
      { run: 'doctor --only etcd,bigip --verbose', status: 2 },
      { change: { bigips: [{ objects: { 'net/self': [WRONG_SELF_IP] } }] } },
      { run: 'doctor --only etcd,bigip', status: 2 },
      'apply --confirm prod',
      'remove bigip-1 --confirm prod',
    ],
  },
  {
    name: 'vxlan-without-cis',
    files: buildSiteFiles({
      network: NETWORK_WITH_RANGE,
      bigips: [{ ...buildTunnelEntry(1), cis: false }],
    }),
    etcd: { api: 'v2', keys: ETCD_KEYS },
    bigips: [{}],
    steps: [
      'apply --yes',
      {
        change: { etcd: { keys: { 'subnets/10.244.13.0-24': null, ...buildEtcdLease(154, 14) } } },
      },
      { run: 'diff -o json', status: 2 },
      'apply --yes',
      'list bigip -o json',
      {
        change: {
          files: buildSiteFiles({ network: NETWORK_WITH_RANGE, bigips: [buildRoutedEntry(1)] }),
        },
      },
      'apply --prune --confirm prod',
      'diff',
    ],
  },
  {
    name: 'vxlan-node-annotations',
    files: buildSiteFiles({
      kubernetes: KUBERNETES,
      network: NETWORK_WITH_RANGE,
      bigips: [buildTunnelEntry(1)],
    }),
    etcd: { api: 'v3', keys: ETCD_KEYS },
    bigips: [{}],
    cluster: { objects: [nodeObject(151), nodeObject(152), nodeObject(153)] },
    steps: [
      { run: 'diff --only nodes', status: 2 },
      { run: 'doctor --only nodes', status: 2 },
      'node annotate --node node-151 --kubeconfig kubeconfig --yes',
      'apply --yes',
      'list -o wide',
      'remove --only nodes --confirm prod',
      'restore <last-backups:1> --yes',
    ],
  },
  {
    name: 'vxlan-leases-in-kubernetes',
    files: buildSiteFiles({ ...LEASES_IN_KUBERNETES, bigips: [buildTunnelEntry(1)] }),
    bigips: [{}],
    cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
    steps: [
      { run: 'diff', status: 2 },
      'apply --yes',
      'list',
      { change: { bigips: [buildWebApplication()] } },
      'doctor',
      { run: 'remove bigip-1 --yes', status: 1 },
      { change: { bigips: [{ pools: { '/Common/web': [] } }] } },
      'remove bigip-1 --confirm prod',
    ],
  },
  {
    name: 'vxlan-ha-pair',
    files: buildSiteFiles({
      network: NETWORK_WITH_RANGE,
      bigips: [buildTunnelEntry(1), buildTunnelEntry(2)],
    }),
    etcd: { api: 'v3', keys: ETCD_KEYS },
    bigips: [{ options: ACTIVE_UNIT }, { options: STANDBY_UNIT }],
    steps: [
      { run: 'apply --yes', status: 1 },
      'apply --disable-configsync --yes',
      { run: 'doctor --only etcd,bigip -o json', status: 2 },
    ],
  },
];
