// Drift, changes that could disrupt traffic, and BIG-IPs that reject requests.
import {
  buildOwnedRoute,
  buildRoutedEntry,
  buildSiteFiles,
  buildWebApplication,
  LEASE_NODES,
  LEASES_IN_KUBERNETES,
  OWNED_ROUTES,
  ROUTED_SITE_FILES,
  WEB_SERVICE,
} from './parts.mjs';

/** Returns a site with three nodes and one healthy application, whose BIG-IP has these routes. */
const buildSiteWithRoutes = (routes) => ({
  files: ROUTED_SITE_FILES,
  bigips: [{ objects: { 'net/route': routes }, ...buildWebApplication() }],
  cluster: { objects: [...LEASE_NODES, ...WEB_SERVICE] },
});

const ROUTES_TO_OTHER_CLUSTER = [11, 12, 13].map((subnet) =>
  buildOwnedRoute(subnet, `10.1.10.${subnet}`),
);
const MANUAL_ROUTES = OWNED_ROUTES.map(({ network, gw }, index) => ({
  name: `manual-${index}`,
  network,
  gw,
}));

export const SAFETY_SCENARIOS = [
  {
    name: 'safety-drift',
    ...buildSiteWithRoutes([OWNED_ROUTES[0], buildOwnedRoute(12, '10.1.10.99')]),
    steps: [
      { change: { bigips: [buildWebApplication(['10.244.12.5', '10.244.13.5'])] } },
      { run: 'diff', status: 2 },
      { run: 'doctor', status: 2 },
      { run: 'doctor -o html', status: 2 },
      { run: 'doctor -o junit', status: 2 },
      { run: 'doctor trace /Common/shop', status: 2 },
      'apply --yes',
    ],
  },
  {
    name: 'safety-stale-routes',
    ...buildSiteWithRoutes([...OWNED_ROUTES, buildOwnedRoute(14, '10.1.10.154')]),
    steps: [
      { change: { cluster: { deletedNodes: ['node-153'] } } },
      { run: 'diff', status: 2 },
      'doctor',
      'apply --yes',
      { change: { bigips: [buildWebApplication(['10.244.13.5'])] } },
      'apply --yes',
    ],
  },
  {
    name: 'safety-wrong-cluster',
    ...buildSiteWithRoutes(ROUTES_TO_OTHER_CLUSTER),
    steps: [
      { run: 'diff -o json', status: 2 },
      { run: 'apply --yes', status: 64 },
      { run: 'apply --confirm staging', status: 64 },
      'apply --confirm prod',
    ],
  },
  {
    name: 'safety-wider-route',
    ...buildSiteWithRoutes([{ name: 'pods', network: '10.244.0.0/16', gw: '10.1.10.1' }]),
    steps: [{ run: 'apply --yes', status: 64 }, 'apply --confirm prod'],
  },
  {
    name: 'safety-adoption',
    ...buildSiteWithRoutes(MANUAL_ROUTES),
    steps: [
      'diff',
      'apply --adopt --yes',
      {
        change: {
          files: buildSiteFiles({
            ...LEASES_IN_KUBERNETES,
            name: 'live',
            bigips: [buildRoutedEntry(1)],
          }),
        },
      },
      { run: 'diff --adopt=prod', status: 2 },
    ],
  },
  {
    name: 'safety-rejected-requests',
    ...buildSiteWithRoutes([]),
    steps: [
      { run: 'diff', env: { BIGIP_PASSWORD: 'wrong' }, status: 1 },
      { run: 'diff', env: { BIGIP_PASSWORD: '' }, status: 1 },
      { change: { bigips: [{ faults: [{ method: 'POST', path: 'net/route', answer: 'role' }] }] } },
      { run: 'apply --confirm prod', status: 1 },
      'apply --confirm prod',
    ],
  },
];
