// `watch` while nodes join and change their addresses.
import { leaseNode } from '../test-support.mjs';
import {
  buildEtcdLease,
  buildOwnedRoute,
  buildSiteFiles,
  buildTunnelEntry,
  buildWebApplication,
  ETCD_KEYS,
  LEASE_NODES,
  NETWORK_WITH_RANGE,
  OWNED_ROUTES,
  ROUTED_SITE_FILES,
  WEB_SERVICE,
} from './parts.mjs';

const buildRoutedSite = (routes, application = {}) => ({
  files: ROUTED_SITE_FILES,
  bigips: [{ objects: { 'net/route': routes }, ...application }],
  cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
});

const NODE_153_WITH_NEW_ADDRESS = JSON.parse(
  JSON.stringify(leaseNode(153, 13)).replaceAll('10.1.10.153', '10.1.10.163'),
);

const IN_SYNC = { waitFor: /In sync/ };
const SAVED = { waitFor: /Saved the running configuration/ };
const NODE_JOINS = { change: { cluster: { objects: [leaseNode(154, 14)] } } };

export const WATCH_SCENARIOS = [
  {
    name: 'watch-join',
    ...buildRoutedSite(OWNED_ROUTES, buildWebApplication()),
    steps: [{ run: 'watch', events: [IN_SYNC, NODE_JOINS, SAVED, IN_SYNC] }, 'diff'],
  },
  {
    name: 'watch-address-change',
    ...buildRoutedSite(OWNED_ROUTES),
    steps: [
      {
        run: 'watch --log-format json',
        events: [
          IN_SYNC,
          { change: { cluster: { updatedNodes: [NODE_153_WITH_NEW_ADDRESS] } } },
          SAVED,
          IN_SYNC,
        ],
      },
      'diff',
    ],
  },
  {
    name: 'watch-dry-run',
    ...buildRoutedSite(OWNED_ROUTES),
    steps: [
      { run: 'watch --dry-run', events: [IN_SYNC, NODE_JOINS, { waitFor: /10\.244\.14\.0/ }] },
      { run: 'diff', status: 2 },
    ],
  },
  {
    name: 'watch-wrong-cluster',
    ...buildRoutedSite(
      [11, 12, 13].map((subnet) => buildOwnedRoute(subnet, `10.1.10.${subnet}`)),
      buildWebApplication(),
    ),
    steps: [
      {
        run: 'watch',
        events: [
          { waitFor: /risk=most-routes-redirected/ },
          { waitFor: /risk=other-cluster/ },
          { waitFor: /risk=members-redirected/ },
        ],
      },
    ],
  },
  {
    name: 'watch-etcd-tunnel',
    files: buildSiteFiles({
      network: NETWORK_WITH_RANGE,
      bigips: [{ ...buildTunnelEntry(1), cis: false }],
    }),
    etcd: { api: 'v3', keys: ETCD_KEYS },
    bigips: [{}],
    steps: [
      'apply --yes',
      {
        run: 'watch',
        events: [
          IN_SYNC,
          { change: { etcd: { keys: buildEtcdLease(154, 14) } } },
          SAVED,
          IN_SYNC,
          { change: { etcd: { keys: { 'subnets/10.244.100.0-24': null } } } },
          IN_SYNC,
        ],
      },
      'diff',
    ],
  },
];
