// Runs `watch --dry-run` in situations that occur in production, and evaluates the shipped rules on its metrics with promtool.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';
import { endpointsOf, serveEndpoints } from '../support/kubernetes/endpoints.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { deleteRoute, useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { listFiringAlerts } from '../support/promtool.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const INTERVAL_MS = 600_000;
const POOL = '/Common/web';

/** Node N has the subnet N. The pods run on the first two of the three nodes, and a pod that ends in `.99` is not ready. */
const NODES = [11, 12, 13];
const PODS = ['10.244.11.5', '10.244.11.6', '10.244.12.5'];
const UNREADY_PODS = ['10.244.11.99', '10.244.12.99'];

interface Scene {
  readonly active: BigIpSimulator;
  readonly standby: BigIpSimulator;
  readonly server: ApiServer;
}

function putPool(
  { active, standby }: Scene,
  addresses: readonly string[],
  { state = 'up', name = 'web', port = 80 } = {},
): void {
  const members = addresses.map((address) => ({ address, port, state }));
  for (const unit of [active, standby]) unit.put('ltm/pool', { name, members });
}

function putPods({ server }: Scene, addresses: readonly string[]): void {
  const nodeByPod = addresses.map((ip) => [ip, `node-${ip.split('.')[2]}`]);
  const slice = sliceOf('web', Object.fromEntries(nodeByPod));
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [slice]);
}

function markNotReady({ server }: Scene, number: number): void {
  const node = server.store.all().find(({ metadata }) => metadata.name === `node-${number}`);
  const conditions = [{ type: 'Ready', status: 'Unknown' }];
  if (node) server.store.update({ ...node, status: { ...(node['status'] as object), conditions } });
}

function deleteRoutes({ active, standby }: Scene, subnet: number): void {
  for (const unit of [active, standby]) deleteRoute(unit, subnet);
}

/**
 * Starts with a healthy HA pair, lets `change` happen, and returns the alerts and the metrics after two more reads of the pools.
 *
 * @param changeWhileDisconnected happens next, once the API server has stopped, and is followed by another two reads
 */
async function observe(
  change: (scene: Scene) => void,
  siteFileLines = '',
  changeWhileDisconnected?: (scene: Scene) => void,
) {
  const active = await startDevice({ hostname: 'a', peer: 'b' });
  const standby = await startDevice({
    hostname: 'b',
    peer: 'a',
    failoverState: 'standby',
    underlay: '10.1.10.246/24',
  });
  const nodes = NODES.map((number) => leaseNode(number, number));
  const { site, server } = await createRoutedSite([active, standby], nodes);
  const siteFile = `${site.folder}/flannel-bigip.yaml`;
  writeFileSync(siteFile, readFileSync(siteFile, 'utf8') + siteFileLines);

  const scene = { active, standby, server };
  putPool(scene, PODS);
  putPods(scene, PODS);
  server.lists.set('/api/v1/services', [serviceOf('web')]);
  const virtualServer = { name: 'web', destination: '/Common/10.2.1.5:443', pool: POOL };
  for (const unit of [active, standby]) unit.put('ltm/virtual', virtualServer);

  const watch = await startWatch(site, '--dry-run', `--interval=${INTERVAL_MS / 1000}s`);
  const waitForReadsAfter = (time: number) =>
    waitUntil('a read of the pools of both units', async () => {
      const metrics = await watch.fetchMetrics().catch(() => '');
      const times = [...metrics.matchAll(/last_read_timestamp_seconds\{.*\} (\S+)/g)];
      return times.length === 2 && times.every(([, seconds]) => Number(seconds) * 1000 > time);
    });
  await waitForReadsAfter(0);

  change(scene);
  const nodeCount = server.store.all().length;
  await waitUntil('the Nodes', async () =>
    (await watch.fetchMetrics()).includes(`flannel_bigip_nodes ${nodeCount}\n`),
  );
  const readTwice = async () => {
    for (let read = 0; read < 2; read++) {
      const time = watch.clock.now().getTime();
      watch.clock.advance(INTERVAL_MS);
      await waitForReadsAfter(time + INTERVAL_MS / 2);
    }
  };
  await readTwice();
  if (changeWhileDisconnected) {
    await server.goOffline();
    changeWhileDisconnected(scene);
    await readTwice();
  }

  const metrics = await watch.fetchMetrics();
  const [alerts = []] = listFiringAlerts([metrics]);
  return { alerts, metrics, watch };
}

/** The problems that the description of a pool's alert looks up. */
function listProblems(metrics: string, bigip?: string, pool?: string): string[] {
  return metrics
    .split('\n')
    .filter((line) => line.includes(`bigip="${bigip}"`) && line.includes(`pool="${pool}"`))
    .flatMap((line) => /problem="(.*?)"/.exec(line)?.[1] ?? []);
}

/** The pages, and the warnings about the active unit. */
async function summarize(...args: Parameters<typeof observe>): Promise<string[]> {
  const { alerts, metrics } = await observe(...args);
  return alerts
    .filter(({ severity, bigip }) => severity === 'critical' || bigip !== 'bigip-2')
    .map(({ severity, alertname = '', bigip, pool, node, check }) => {
      const name = alertname.replace('FlannelBigip', '');
      const problems = name === 'PoolMembersStale' ? [] : listProblems(metrics, bigip, pool);
      return [severity, name, pool ?? node ?? check, ...problems].filter(Boolean).join(' ');
    })
    .toSorted();
}

it.each<[string, (scene: Scene) => void]>([
  ['a healthy site', () => undefined],
  [
    'a drained node whose route was removed',
    (scene) => {
      markNotReady(scene, 13);
      deleteRoutes(scene, 13);
    },
  ],
  [
    'a NodePort cluster without routes',
    (scene) => {
      const nodeIPs = NODES.map((number) => `10.1.10.${number}`);
      putPool(scene, nodeIPs, { port: 30080 });
      for (const subnet of NODES) deleteRoutes(scene, subnet);
    },
  ],
  [
    "a retired pool and another team's pool that are down",
    (scene) => {
      putPool(scene, ['10.244.13.70', '10.244.13.71'], { name: 'old', state: 'down' });
      putPool(scene, ['192.0.2.7', '192.0.2.8'], { name: 'other', state: 'down' });
    },
  ],
])('raises no alert for %s', async (_, change) => {
  expect((await observe(change)).alerts).toEqual([]);
});

it('pages if the pods are lost with their NotReady nodes', async () => {
  const loseNodes = (scene: Scene) => {
    for (const number of [11, 12]) markNotReady(scene, number);
    putPods(scene, UNREADY_PODS);
    putPool(scene, UNREADY_PODS, { state: 'down' });
  };
  expect(await summarize(loseNodes)).toEqual([`critical PoolDown ${POOL} pods-lost-with-nodes`]);
});

it('pages if the nodes, their pods and the members are all deleted between two reads', async () => {
  const deleteNodes = (scene: Scene) => {
    for (const number of [11, 12]) scene.server.store.remove(`node-${number}`);
    putPods(scene, []);
    putPool(scene, []);
  };
  expect(await summarize(deleteNodes)).toEqual([`critical PoolDown ${POOL} pods-lost-with-nodes`]);
});

it('warns if the pods fail on Ready nodes', async () => {
  const crash = (scene: Scene) => {
    putPods(scene, UNREADY_PODS);
    putPool(scene, UNREADY_PODS, { state: 'down' });
  };
  expect(await summarize(crash)).toEqual([`warning PoolDown ${POOL} pods-not-ready`]);
});

const scaleToZero = (scene: Scene) => {
  putPods(scene, []);
  putPool(scene, []);
};

it('warns about a Service that is scaled to zero, and keeps the series of its pool', async () => {
  const { alerts, metrics } = await observe(scaleToZero);
  expect(alerts).toMatchObject(
    ['bigip-1', 'bigip-2'].map((bigip) => ({ bigip, pool: POOL, severity: 'warning' })),
  );
  expect(metrics).toContain(`pool_members{bigip="bigip-1",pool="${POOL}",state="up"} 0\n`);
  expect(metrics).toContain(`pool_down{bigip="bigip-1",pool="${POOL}"} 0\n`);
});

it('raises no alert for a Service that is scaled to zero if ignorePools names its pool', async () => {
  expect((await observe(scaleToZero, `ignorePools: [${POOL}]\n`)).alerts).toEqual([]);
});

it('pages and names the Service if the pool has been emptied although its pods are ready', async () => {
  const { alerts, metrics } = await observe((scene) => putPool(scene, []));
  expect(alerts.filter(({ severity }) => severity === 'critical')).toMatchObject([
    { alertname: 'FlannelBigipPoolDown', bigip: 'bigip-1', service: 'shop/web' },
  ]);
  expect(listProblems(metrics, 'bigip-1', POOL)).toEqual(['empty']);
  expect(metrics).toContain(`pool_missing_members{bigip="bigip-1",pool="${POOL}"} 3\n`);
});

it('pages for the pool and the node if the route to two members is missing', async () => {
  const cutOff = (scene: Scene) => {
    putPool(scene, PODS, { state: 'unchecked' });
    deleteRoutes(scene, 11);
  };
  expect(await summarize(cutOff)).toEqual([
    'critical NodesUnreachable node-11',
    `critical TrafficLost ${POOL} no-path`,
  ]);
});

it('only warns if one member without a pod is still selected', async () => {
  const addStaleMember = (scene: Scene) =>
    putPool(scene, [...PODS, '10.244.12.70'], { state: 'unchecked' });
  expect(await summarize(addStaleMember)).toEqual([
    `warning PoolMembersStale ${POOL}`,
    `warning TrafficLost ${POOL} stale`,
  ]);
});

it('reports no loss for a member that may be a terminating pod on Kubernetes 1.18', async () => {
  const rollOut = (scene: Scene) => {
    serveEndpoints(scene.server, [endpointsOf('web', PODS)]);
    putPool(scene, [...PODS, '10.244.12.70'], { state: 'unchecked', port: 8080 });
  };
  expect(await summarize(rollOut)).toEqual([`warning PoolMembersStale ${POOL}`]);
});

it.each([
  ['only warns', 'unchecked', 'warning PoolMembersStale /Common/web_80_shop'],
  ['pages', 'down', 'critical PoolDown /Common/web_80_shop stale'],
])('%s on Kubernetes 1.18 if the only member is unlisted and %s', async (_, state, alert) => {
  // The name that CIS gives the pool ties it to the Service.
  const name = 'web_80_shop';
  const replacePod = (scene: Scene) => {
    serveEndpoints(scene.server, [endpointsOf('web', PODS)]);
    putPool(scene, PODS, { port: 8080 });
    putPool(scene, ['10.244.12.70'], { name, state, port: 8080 });
    for (const unit of [scene.active, scene.standby])
      unit.put('ltm/virtual', {
        name,
        destination: '/Common/10.2.1.6:443',
        pool: `/Common/${name}`,
      });
  };
  const alerts = await summarize(replacePod);
  expect(alerts).toContain(alert);
  expect(alerts.some((text) => text.startsWith('critical'))).toBe(state === 'down');
});

it('only warns if the standby unit has no routes', async () => {
  const { alerts } = await observe((scene) => {
    putPool(scene, PODS, { state: 'unchecked' });
    for (const subnet of NODES) deleteRoute(scene.standby, subnet);
  });
  expect(new Set(alerts.map(({ severity, bigip }) => `${severity} ${bigip}`))).toEqual(
    new Set(['warning bigip-2']),
  );
});

it.each<[string, (scene: Scene) => void, (scene: Scene) => void, string[]]>([
  [
    'does not start to page for pods that are not ready, or for a retired pool',
    (scene) => {
      putPods(scene, UNREADY_PODS);
      putPool(scene, UNREADY_PODS, { state: 'down' });
      putPool(scene, ['10.244.13.70', '10.244.13.71'], { name: 'old', state: 'down' });
    },
    (scene) => putPool(scene, ['192.0.2.7'], { name: 'other' }),
    [],
  ],
  [
    'keeps paging for an emptied pool',
    (scene) => putPool(scene, []),
    () => undefined,
    [`critical PoolDown ${POOL} empty`],
  ],
  [
    'does not mistake the members that CIS adds meanwhile for stale ones',
    () => undefined,
    (scene) => putPool(scene, ['10.244.11.70', '10.244.12.70'], { state: 'unchecked' }),
    [],
  ],
])('while the API server is unreachable, %s', async (_, change, laterChange, pages) => {
  const alerts = await summarize(change, '', laterChange);
  expect(alerts.filter((alert) => alert.startsWith('critical'))).toEqual(pages);
});

/** Replaces the pool of pods with a pool of node ports, which `watch` has never seen working, and removes the routes. */
function switchToNodePorts(scene: Scene, nodes: readonly number[], state: string): void {
  const ports = [{ protocol: 'TCP', port: 80, targetPort: 8080, nodePort: 30080 }];
  scene.server.lists.set('/api/v1/services', [serviceOf('web', { type: 'NodePort', ports })]);
  const nodeIPs = nodes.map((number) => `10.1.10.${number}`);
  putPool(scene, nodeIPs, { name: 'ports', port: 30080, state });
  for (const unit of [scene.active, scene.standby]) {
    unit.drop('ltm/pool/~Common~web');
    unit.put('ltm/virtual', {
      name: 'web',
      destination: '/Common/10.2.1.5:443',
      pool: '/Common/ports',
    });
  }
  for (const subnet of NODES) deleteRoutes(scene, subnet);
}

it('warns if an unmonitored pool still selects a NotReady node', async () => {
  const loseNode = (scene: Scene) => {
    switchToNodePorts(scene, NODES, 'unchecked');
    markNotReady(scene, 13);
  };
  expect(await summarize(loseNode)).toEqual(['warning NotReadyNodeSelected /Common/ports']);
});

it.each([
  ['its nodes', NODES, ['critical PoolDown /Common/ports all-down']],
  ['replaced nodes', [21, 22, 23], []],
])(
  'raises no alert about pod routes for a NodePort cluster whose only pool is down on %s',
  async (_, nodes, alerts) => {
    expect(await summarize((scene) => switchToNodePorts(scene, nodes, 'down'))).toEqual(alerts);
  },
);

/** Adds the Service `api`, and a pool in another partition whose only member was a pod on a removed node. */
function addDeadPool({ active, standby, server }: Scene, name: string, labels = {}): void {
  server.lists.set('/api/v1/services', [serviceOf('web'), serviceOf('api', {}, { labels })]);
  const slicesPath = '/apis/discovery.k8s.io/v1/endpointslices';
  const slice = sliceOf('api', { '10.244.13.5': 'node-13' });
  server.lists.set(slicesPath, [...(server.lists.get(slicesPath) ?? []), slice]);

  const folder = { partition: 'shop', subPath: 'app' };
  const members = [{ address: '10.244.70.5', port: 8080, state: 'down' }];
  for (const unit of [active, standby]) {
    unit.put('ltm/pool', { ...folder, name, members });
    unit.put('ltm/virtual', {
      ...folder,
      name: 'api',
      destination: '/shop/10.2.1.6:443',
      pool: `/shop/app/${name}`,
    });
  }
}

it('pages for a dead pool that only the AS3 labels of a Service tie to this cluster', async () => {
  const labels = {
    'cis.f5.com/as3-tenant': 'shop',
    'cis.f5.com/as3-app': 'app',
    'cis.f5.com/as3-pool': 'backend',
  };
  const alerts = await summarize((scene) => addDeadPool(scene, 'backend', labels));
  expect(alerts.filter((alert) => alert.startsWith('critical'))).toEqual([
    'critical PoolDown /shop/app/backend stale',
  ]);
});

it('names a dead pool that may be ours on the page, but raises no alert and stays ready', async () => {
  const { alerts, watch } = await observe((scene) => addDeadPool(scene, 'api_8080_shop'));
  const readiness = await watch.fetchReadiness();
  const page = await fetch(new URL('/', readiness.url));

  expect(await page.text()).toContain('/shop/app/api_8080_shop');
  expect(alerts).toEqual([]);
  expect(await readiness.text()).toBe('ok\n');
  expect(watch.listRecords('serve clients')).toEqual([]);
});
