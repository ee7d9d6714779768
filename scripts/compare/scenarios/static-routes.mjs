// BIG-IPs that reach the pods through one static route for each pod subnet.
import { leaseNode, nodeObject } from '../test-support.mjs';
import {
  ACTIVE_UNIT,
  buildOwnedRoute,
  buildRoutedEntry,
  buildSiteFiles,
  buildWebApplication,
  ETCD_KEYS,
  KUBERNETES,
  LEASE_NODES,
  LEASES_IN_KUBERNETES,
  NETWORK_WITH_RANGE,
  ROUTED_SITE_FILES,
  readCaseObjects,
  STANDBY_UNIT,
  WEB_SERVICE,
} from './parts.mjs';

const OPENSHIFT_NODES = [0, 1, 2].map((index) =>
  nodeObject(151 + index, {
    annotations: { 'k8s.ovn.org/node-subnets': `{"default":["10.${128 + index}.0.0/23"]}` },
  }),
);

/** None of these next hops is an address of a Node. */
const GATEWAYS = {
  '10.244.11.0/24': '10.1.10.51',
  '10.244.12.0/24': '10.1.10.52',
  '10.244.13.0/24': '10.1.10.53',
};

const buildGatewaySiteFiles = (gateways) =>
  buildSiteFiles({ ...LEASES_IN_KUBERNETES, bigips: [{ ...buildRoutedEntry(1), gateways }] });

const buildCniScenario = ({ cni, network, publicIP, objects }) => ({
  name: `routes-${cni}`,
  files: buildSiteFiles({
    cni,
    kubernetes: KUBERNETES,
    network: [network],
    bigips: [{ ...buildRoutedEntry(1), publicIP }],
  }),
  bigips: [{ options: { underlay: `${publicIP}/24` } }],
  cluster: { objects },
  steps: ['list', 'apply --yes', 'doctor'],
});

export const STATIC_ROUTE_SCENARIOS = [
  {
    name: 'routes-flannel-etcd',
    files: buildSiteFiles({
      etcd: { manageConfig: false },
      network: NETWORK_WITH_RANGE,
      bigips: [buildRoutedEntry(1)],
    }),
    etcd: { api: 'v3', keys: ETCD_KEYS },
    bigips: [{}],
    steps: [
      { run: 'diff --tmsh', status: 2 },
      'apply --yes',
      'list bigip-1',
      'doctor --only etcd,bigip',
      'remove bigip-1 --confirm prod',
    ],
  },
  {
    name: 'routes-flannel-kubernetes',
    files: ROUTED_SITE_FILES,
    bigips: [{}],
    cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
    steps: [
      { run: 'diff --save plan.json', status: 2 },
      'apply --plan plan.json',
      { change: { cluster: { deletedNodes: ['node-153'], objects: [leaseNode(154, 14)] } } },
      { run: 'diff -o json', status: 2 },
      'apply --yes -o json',
      'backup list',
      'restore <last-backups:1> --dry-run',
      'restore <last-backups:1> --confirm prod',
    ],
  },
  buildCniScenario({
    cni: 'calico',
    network: '172.28.0.0/16',
    publicIP: '10.43.20.5',
    objects: readCaseObjects('calico-bgp'),
  }),
  buildCniScenario({
    cni: 'cilium',
    network: '10.207.0.0/16',
    publicIP: '10.47.10.5',
    objects: readCaseObjects('cilium-dead-pool'),
  }),
  buildCniScenario({
    cni: 'ovn-kubernetes',
    network: '10.128.0.0/14',
    publicIP: '10.1.10.245',
    objects: OPENSHIFT_NODES,
  }),
  {
    name: 'routes-ha-pair',
    files: buildSiteFiles({
      ...LEASES_IN_KUBERNETES,
      bigips: [buildRoutedEntry(1), buildRoutedEntry(2)],
    }),
    bigips: [{ options: ACTIVE_UNIT }, { options: STANDBY_UNIT }],
    cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
    steps: [
      'apply --yes',
      { change: { bigips: [buildWebApplication(), buildWebApplication()] } },
      'doctor',
      { change: { cluster: { objects: [leaseNode(154, 14)] } } },
      'apply --only bigip-2 --yes',
      'doctor -o json',
      { change: { cluster: { objects: [leaseNode(155, 15)] } } },
      'apply --yes',
      'restore <last-backups:2> --confirm prod',
    ],
  },
  {
    name: 'declared-gateways',
    files: buildGatewaySiteFiles(GATEWAYS),
    bigips: [{}],
    cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
    steps: [
      { run: 'diff', status: 2 },
      'apply --yes',
      'diff',
      'doctor --verbose',
      { change: { bigips: [buildWebApplication()] } },
      'diff',
      'doctor --verbose',
      'doctor -o json',
      'doctor trace shop/web',
      { change: { files: buildGatewaySiteFiles({ ...GATEWAYS, '10.244.13.0/24': '10.1.10.63' }) } },
      'apply --confirm prod',
      'restore <last-backups:1> --dry-run',
      'restore <last-backups:1> --confirm prod',
      { change: { files: buildGatewaySiteFiles(GATEWAYS) } },
      'diff',
      {
        change: {
          bigips: [
            {
              objects: { 'net/route': [buildOwnedRoute(12, '10.1.10.152')] },
              ...buildWebApplication(['10.244.12.5']),
            },
          ],
        },
      },
      { run: 'doctor', status: 2 },
      'apply --yes',
      { change: { bigips: [buildWebApplication()] } },
      'restore <last-backups:1> --dry-run',
      { change: { bigips: [{ pools: { '/Common/web': [] } }] } },
      'remove bigip-1 --confirm prod',
      'restore <last-backups:1> --yes',
    ],
  },
];
