// Runs `doctor` and `watch` on situations that lose traffic, and on the working situations that resemble them.
import { expect, it, onTestFinished } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import type { AccountRestrictions } from '../support/bigip/restrictions.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startRecordedSite } from '../support/cis/recorded-site.ts';
import { loadRecording } from '../support/cis/recordings.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { deleteRoute, useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const INTERVAL_MS = 600_000;
const SLICES = '/apis/discovery.k8s.io/v1/endpointslices';
const POOL_NAME = 'web_8080_shop';
const POOL = `/Common/${POOL_NAME}`;
const NODES = [11, 12, 13];
const PODS = { '10.244.11.5': 'node-11', '10.244.12.5': 'node-12' };
const MIRRORED_SLICE = sliceOf('web', PODS, 'endpointslicemirroring-controller.k8s.io');

const buildMembers = (fields: object = {}) =>
  Object.keys(PODS).map((address) => ({ address, port: 8080, ...fields }));

async function createScene() {
  const restrictions: AccountRestrictions = {};
  const silentIPs = new Set<string>();
  const device = await startDevice({ restrictions, isAnswering: (ip) => !silentIPs.has(ip) });
  const nodes = NODES.map((number) => leaseNode(number, number));
  const { site, server } = await createRoutedSite([device], nodes);

  const ports = [{ protocol: 'TCP', port: 80, targetPort: 8080, nodePort: 30080 }];
  server.lists.set('/api/v1/services', [serviceOf('web', { type: 'NodePort', ports })]);
  server.lists.set(SLICES, [{ ...sliceOf('web', PODS), ports: [{ port: 8080 }] }]);
  putPool(device, POOL, buildMembers({ state: 'up' }));
  putVirtualServer(device, '/Common/front', { pool: POOL });
  return { device, site, server, restrictions, silentIPs };
}

type Scene = Awaited<ReturnType<typeof createScene>>;

async function expectDoctor({ site }: Scene, isLost: boolean): Promise<void> {
  const { code, stdout } = await site.run(['doctor', '--only', 'bigip,nodes']);
  expect([code, /Traffic (is|may be) lost:/.test(stdout)], stdout).toEqual([
    isLost ? 2 : 0,
    isLost,
  ]);
}

async function expectDoctorAndWatch(scene: Scene, isLost: boolean): Promise<void> {
  await expectDoctor(scene, isLost);

  const watch = await startWatch(scene.site, '--dry-run', `--interval=${INTERVAL_MS / 1000}s`);
  const waitForReadAfter = (time: number) =>
    waitUntil('a read of the pools', async () => {
      const metrics = await watch.fetchMetrics().catch(() => '');
      return Number(/last_read_timestamp_seconds\{.*\} (\S+)/.exec(metrics)?.[1]) * 1000 > time;
    });
  await waitForReadAfter(0);
  const firstReadTime = watch.clock.now().getTime();
  watch.clock.advance(INTERVAL_MS);
  await waitForReadAfter(firstReadTime + INTERVAL_MS / 2);

  const metrics = await watch.fetchMetrics();
  const criticalSeries = metrics.match(/^\w+(\{.*state="lost"|_node_unreachable\{).*/gm) ?? [];
  expect(criticalSeries.length > 0, criticalSeries.join('\n')).toBe(isLost);
}

it.each([
  ['tcp', 'unanswered', true],
  ['tcp', 'both', false],
  ['udp', 'unanswered', false],
])('judges a SNAT pool by its %s counters: %s', async (ipProtocol, traffic, isLost) => {
  const scene = await createScene();
  putPool(scene.device, POOL, buildMembers({ state: 'up', connections: 9, traffic }));
  scene.device.put('ltm/snatpool', { name: 'web', members: ['/Common/10.1.10.60'] });
  scene.device.put('ltm/virtual', {
    name: 'front',
    destination: '/Common/192.0.2.80:443',
    pool: POOL,
    ipProtocol,
    sourceAddressTranslation: { type: 'snat', pool: '/Common/web' },
  });
  await expectDoctor(scene, isLost);
});

it.each([
  [[13], true],
  [NODES, false],
  [[], false],
])('judges a NotReady node by pings, if the nodes %j are silent', async (silentNodes, isLost) => {
  const scene = await createScene();
  const members = NODES.map((number) => ({ address: `10.1.10.${number}`, port: 30080 }));
  putPool(scene.device, POOL, members);
  for (const number of silentNodes) scene.silentIPs.add(`10.1.10.${number}`);

  const { store } = scene.server;
  const node = store.all().find(({ metadata }) => metadata.name === 'node-13');
  const conditions = [{ type: 'Ready', status: 'Unknown' }];
  if (node) store.update({ ...node, status: { ...(node['status'] as object), conditions } });
  await expectDoctor(scene, isLost);
});

it.each(['down', 'up'])('judges a pool with a sorry server by its pods: %s', async (state) => {
  const scene = await createScene();
  const sorryServer = { address: '10.1.10.99', port: 80, state: 'up', priorityGroup: 1 };
  const members = [...buildMembers({ state, priorityGroup: 10 }), sorryServer];
  scene.device.put('ltm/pool', { name: POOL_NAME, minActiveMembers: 1, members });
  await expectDoctorAndWatch(scene, state === 'down');
});

it.each([9090, 8080])('judges unmonitored pods by their port: %i', async (port) => {
  const scene = await createScene();
  putPool(scene.device, POOL, buildMembers({ port }));
  await expectDoctorAndWatch(scene, port !== 8080);
});

it.each([
  ['with', MIRRORED_SLICE.endpoints],
  ['without', MIRRORED_SLICE.endpoints.map(({ addresses }) => ({ addresses }))],
])('accepts mirrored endpoints %s Pod references', async (_, endpoints) => {
  const scene = await createScene();
  putPool(scene.device, POOL, buildMembers());
  scene.server.lists.set(SLICES, [{ ...MIRRORED_SLICE, endpoints }]);
  await expectDoctorAndWatch(scene, false);
});

it.each([
  ['static routes', [], [], false],
  ['the default route', NODES, [], false],
  ['BGP', NODES, ['BGP'], false],
  ['BGP beside static routes', [11], ['BGP'], false],
  ['a missing route', [11], [], true],
])('judges UDP monitors by the path: %s', async (_, unroutedNodes, routingProtocol, isLost) => {
  const scene = await createScene();
  const { device } = scene;
  const members = buildMembers({ state: 'up' });
  device.put('ltm/pool', { name: POOL_NAME, monitor: '/Common/udp', members });
  device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
  device.put('net/route-domain', { name: '0', id: 0, routingProtocol });
  for (const node of unroutedNodes) deleteRoute(device, node);
  if (isLost) scene.silentIPs.add('10.244.11.5').add('10.244.11.0');
  await expectDoctorAndWatch(scene, isLost);
});

it.each([
  ['/ltm/policy', false],
  ['/ltm/virtual', false],
  ['/ltm/policy', true],
])('without %s, a dead pool is lost only if it is visibly used: %s', async (deniedPath, isUsed) => {
  const scene = await createScene();
  const pool = '/Common/old';
  putPool(scene.device, pool, [{ address: '10.244.11.70', port: 80, state: 'down' }]);
  if (isUsed) putVirtualServer(scene.device, '/Common/old', { pool, destination: '192.0.2.81:80' });
  scene.restrictions.deniedPaths = [deniedPath];
  await expectDoctorAndWatch(scene, isUsed);
});

it('says that only the paths are verified if nothing is published', async () => {
  const site = await startRecordedSite(loadRecording('bad-as3-422'));
  onTestFinished(() => site.stop());
  const { stdout } = await site.run('doctor');
  expect(stdout).toContain('Only the network paths are verified, on 2 nodes.');
  expect(stdout).not.toContain('Traffic is verified');
});

it('passes without permission to list the resources of CIS', async () => {
  const site = await startRecordedSite(loadRecording('ok-vs-and-ts'));
  onTestFinished(() => site.stop());
  for (const kind of ['virtualservers', 'transportservers', 'ingresslinks'])
    site.api.listFailures.set(`/apis/cis.f5.com/v1/${kind}`, 403);
  for (const kind of ['ingresses', 'ingressclasses'])
    site.api.listFailures.set(`/apis/networking.k8s.io/v1/${kind}`, 403);
  const result = await site.run('doctor');
  expect(result).toEndWith(0);
  expect(result.stdout).toContain('Traffic is verified for');
});
