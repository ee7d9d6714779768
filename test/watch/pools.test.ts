import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startCli } from '../support/cli/process.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { deleteRoute, findGateway, useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { holdScrapedSamples, testAlerts } from '../support/promtool.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createSite, createRoutedSite, startWatch } = useWatchedSites();

const IN_SYNC = 'In sync with the site file';
const WEB = 'bigip="bigip-1",pool="/Common/web"';

/** node-151 and node-152 have two pods each. */
const PODS = ['10.244.23.5', '10.244.23.6', '10.244.61.5', '10.244.61.6'];

/** Reads stretch the interval to 20 times their real duration. This interval is too long for a busy machine to do that. */
const LONG_INTERVAL_MS = 600_000;

type Watch = Awaited<ReturnType<typeof startWatch>>;

function putPool(device: BigIpSimulator, downPods: readonly string[], addresses = PODS): void {
  const members = addresses.map((address) => ({
    address,
    port: 80,
    state: downPods.includes(address) ? 'down' : 'up',
  }));
  device.put('ltm/pool', { name: 'web', partition: 'Common', members });
}

function putService(server: ApiServer, unreadyPods: readonly string[] = []): void {
  const nodeByPod = PODS.map((ip) => [ip, ip.startsWith('10.244.23.') ? 'node-151' : 'node-152']);
  const slice = sliceOf('web', Object.fromEntries(nodeByPod));
  const endpoints = slice.endpoints.map((endpoint) => ({
    ...endpoint,
    conditions: { ready: !unreadyPods.includes(endpoint.addresses[0] ?? '') },
  }));
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [{ ...slice, endpoints }]);
}

async function createSiteWithPool() {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  putPool(device, []);
  putService(server);
  return { device, site, server };
}

const countPoolReads = (device: BigIpSimulator) =>
  device.requests.filter(({ path }) => path.endsWith('/ltm/pool')).length;

async function getLastReadTime(watch: Watch): Promise<number> {
  const metrics = await watch.fetchMetrics().catch(() => '');
  return Number(/last_read_timestamp_seconds\{.*\} (\S+)/.exec(metrics)?.[1] ?? 0);
}

/** Starts `watch` and waits for its first read of the pools. No time is skipped during a read, because it would count as slow. */
async function startWatchAndRead(
  site: BigIpSite,
  { intervalMs = LONG_INTERVAL_MS, flags = [] as readonly string[] } = {},
): Promise<Watch> {
  const watch = await startWatch(site, `--interval=${intervalMs / 1000}s`, ...flags);
  await waitUntil('the first read of the pools', () => getLastReadTime(watch));
  return watch;
}

/** Skips ahead to the next read of the pools, and returns the metrics after it. */
async function readPoolsAgain(watch: Watch, skippedMs = LONG_INTERVAL_MS): Promise<string> {
  const previousTime = await getLastReadTime(watch);
  watch.clock.advance(skippedMs);
  await waitUntil('a read of the pools', async () => (await getLastReadTime(watch)) > previousTime);
  return watch.fetchMetrics();
}

function expectAlerts(metrics: string, alerts: readonly string[]): void {
  const scenario = {
    name: 'scrape',
    series: holdScrapedSamples(metrics),
    firing: { '5m': alerts },
  };
  const { status, output } = testAlerts([scenario], ['alertname', 'severity', 'node', 'pool']);
  expect(status, output).toBe(0);
}

it('logs an outage at the first read, alerts after the second, and is in sync only after the recovery', async () => {
  const { device, site } = await createSiteWithPool();
  putPool(device, PODS);
  const watch = await startWatchAndRead(site);

  expect(watch.listRecords('are down')).toMatchObject([
    { level: 'error', source: 'bigip-1', nodes: 'node-151,node-152' },
  ]);
  expect(watch.listRecords('No members of')).toMatchObject([
    { level: 'error', source: 'bigip-1', pools: '/Common/web' },
  ]);
  expectAlerts(await watch.fetchMetrics(), []);
  expectAlerts(await readPoolsAgain(watch), [
    '{alertname="FlannelBigipNodePodsDown",severity="critical",node="node-151"}',
    '{alertname="FlannelBigipNodePodsDown",severity="critical",node="node-152"}',
    '{alertname="FlannelBigipPoolDown",severity="critical",pool="/Common/web"}',
  ]);
  expect(watch.listRecords('are down')).toHaveLength(1);
  expect(watch.listRecords('No members of')).toHaveLength(1);
  expect(watch.listRecords(IN_SYNC)).toEqual([]);
  expect(await (await watch.fetchReadiness()).text()).toBe('ok\n');

  putPool(device, []);
  expectAlerts(await readPoolsAgain(watch), []);
  expect(watch.listRecords('Recovered')).toHaveLength(2);
  await watch.untilLogged(IN_SYNC);
});

it('fires no alert for one member that is down, and only a warning for pods that are not ready', async () => {
  const { device, site, server } = await createSiteWithPool();
  putPool(device, ['10.244.23.5']);
  const watch = await startWatchAndRead(site);
  const metrics = await readPoolsAgain(watch);
  expect(metrics).toContain(`flannel_bigip_pool_members{${WEB},state="down"} 1\n`);
  expect(metrics).toContain(`flannel_bigip_pool_members{${WEB},state="up"} 3\n`);
  expectAlerts(metrics, []);

  putPool(device, PODS);
  putService(server, PODS);
  await readPoolsAgain(watch);
  expectAlerts(await readPoolsAgain(watch), [
    '{alertname="FlannelBigipPoolDown",severity="warning",pool="/Common/web"}',
  ]);
  expect(watch.listRecords('No members of')).toMatchObject([
    { level: 'warn', pools: '/Common/web' },
  ]);
});

it.each([
  ['an emptied pool', [], 'error', 'empty', 'The pool is empty, but 4 pods are ready.'],
  ['a partial loss', [...PODS, '10.244.23.70'], 'warn', 'stale', '1 member has no pod.'],
])(
  'logs %s once, in the words of the table, and is in sync only after the recovery',
  async (_, addresses, level, problem, reason) => {
    const { device, site, server } = await createSiteWithPool();
    server.lists.set('/api/v1/services', [serviceOf('web')]);
    const watch = await startWatchAndRead(site);
    await watch.untilLogged(IN_SYNC);

    const members = addresses.map((address) => ({ address, port: 80, state: 'unchecked' }));
    device.put('ltm/pool', { name: 'web', members });
    await readPoolsAgain(watch);
    await readPoolsAgain(watch);
    expect(watch.listRecords('serve clients')).toMatchObject([
      { level, source: 'bigip-1', pools: '/Common/web', problem, reason },
    ]);
    expect(watch.listRecords(IN_SYNC)).toHaveLength(1);

    putPool(device, []);
    await readPoolsAgain(watch);
    expect(watch.listRecords('Recovered')).toMatchObject([{ pools: '/Common/web' }]);
    await watch.until('the second sync', () => watch.listRecords(IN_SYNC).length === 2);
  },
);

it('warns about a Service that is scaled to zero, and is then in sync', async () => {
  const { device, site, server } = await createSiteWithPool();
  server.lists.set('/api/v1/services', [serviceOf('web')]);
  const watch = await startWatchAndRead(site);
  await watch.untilLogged(IN_SYNC);

  putPool(device, [], []);
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [sliceOf('web', {})]);
  await readPoolsAgain(watch);
  expect(watch.listRecords('serve clients')).toMatchObject([
    { level: 'warn', problem: 'no-endpoints' },
  ]);
  await watch.until('the second sync', () => watch.listRecords(IN_SYNC).length === 2);
});

it('counts stale and missing members, and exports series only for the pools of this cluster that exist', async () => {
  const { device, site } = await createSiteWithPool();
  putPool(device, [], [...PODS.slice(2), '10.244.77.9']);
  device.put('ltm/pool', { name: 'other', members: [{ address: '192.0.2.7', state: 'down' }] });
  const watch = await startWatchAndRead(site);

  const metrics = await watch.fetchMetrics();
  expect(metrics).toContain(`flannel_bigip_pool_stale_members{${WEB}} 1\n`);
  expect(metrics).toContain(`flannel_bigip_pool_missing_members{${WEB}} 2\n`);
  expect(metrics).not.toContain('/Common/other');

  device.drop('ltm/pool/~Common~web');
  expect(await readPoolsAgain(watch)).not.toContain('pool="');
});

it('keeps alerting for a node without a route while the API server is unreachable', async () => {
  const { device, site, server } = await createSiteWithPool();
  deleteRoute(device, 77);
  const watch = await startWatchAndRead(site, { flags: ['--dry-run'] });

  await server.goOffline();
  await watch.untilMetric('connected{source="kubernetes"} 0');
  expect(await readPoolsAgain(watch)).toContain(
    'node_unreachable{bigip="bigip-1",node="node-153",role="active"} 1\n',
  );
});

it('says once that it may not list EndpointSlices, and still reports the monitors', async () => {
  const { device, site, server } = await createSiteWithPool();
  const siteFile = `${site.folder}/flannel-bigip.yaml`;
  const kubeconfig = `kubeconfig: "${server.kubeconfig('annotator')}"`;
  writeFileSync(
    siteFile,
    readFileSync(siteFile, 'utf8').replace(/kubeconfig: "[^"]*"/, kubeconfig),
  );
  putPool(device, PODS);
  const watch = await startWatchAndRead(site);

  const metrics = await readPoolsAgain(watch);
  expect(metrics).toContain(`flannel_bigip_pool_down{${WEB}} 1\n`);
  expect(metrics).not.toContain('flannel_bigip_pool_stale_members{');
  expect(watch.listRecords('Cannot compare pool members')).toMatchObject([
    { level: 'warn', reason: expect.stringContaining('permission') },
  ]);
});

it('stays connected and ready while the pools cannot be read, and drops the outdated series', async () => {
  const { device, site } = await createSiteWithPool();
  const watch = await startWatchAndRead(site);
  device.fail({ path: '/ltm/pool', answer: 'role', times: 100 });

  watch.clock.advance(LONG_INTERVAL_MS);
  await waitUntil('the failure', () => watch.listRecords('Failed to read the pools')[0]);
  expect(await watch.fetchMetrics()).toContain(WEB);

  watch.clock.advance(3 * LONG_INTERVAL_MS);
  await waitUntil('the series to expire', async () => !(await watch.fetchMetrics()).includes(WEB));
  expect(await watch.fetchMetrics()).toContain('flannel_bigip_connected{source="bigip-1"} 1\n');
  expect(await (await watch.fetchReadiness()).text()).toBe('ok\n');
  expect(watch.listRecords('Failed to read')).toHaveLength(1);
});

it('retains the series for longer than three short intervals', async () => {
  const { device, site } = await createSiteWithPool();
  const watch = await startWatchAndRead(site, { intervalMs: 5_000 });
  const earlierRequests = device.requests.length;
  device.fail({ path: '/ltm/pool', answer: 'role', times: 100 });

  watch.clock.advance(90_000);
  await waitUntil('the poll', () => device.requests.length > earlierRequests);
  expect(await watch.fetchMetrics()).toContain(WEB);
});

it('writes a route, and exits, while a read of the pools hangs', async () => {
  const { device, site, server } = await createSiteWithPool();
  const earlierReads = countPoolReads(device);
  device.fail({ path: '/ltm/pool', answer: 'hang', times: 100 });
  // Only a real process shows that the abandoned read does not keep it alive.
  const watch = startCli(['watch', '--timeout=2m'], { cwd: site.folder, env: site.env });
  onTestFinished(() => void watch.child.kill('SIGKILL'));
  await waitUntil('the read', () => countPoolReads(device) > earlierReads);

  server.store.create(leaseNode(154, 88));
  await waitUntil('the save', () => watch.stderr().includes('Saved the running configuration'));
  expect(findGateway(device, 88)).toBe('10.1.10.154');
  expect(watch.stderr()).toContain('Saved the running configuration place=bigip-1\n');

  watch.child.kill('SIGTERM');
  expect(await watch.result).toEndWith(0);
});

it('keeps the interval after one slow read, and shows when the pools were read', async () => {
  const { device, site } = await createSiteWithPool();
  const watch = await startWatchAndRead(site, { intervalMs: 60_000 });
  let slowReadCount = 1;
  device.before(({ path }) => {
    if (path.endsWith('/ltm/pool') && slowReadCount-- > 0) watch.clock.advance(9_000);
  });
  await readPoolsAgain(watch, 60_000);
  await readPoolsAgain(watch, 60_000);

  const readAt = new Date((await getLastReadTime(watch)) * 1000).toISOString().slice(11, 16);
  watch.clock.advance(20_000);
  expect(await watch.fetchPage()).toMatch(
    new RegExp(`The pools of bigip-1 were read at [\\d -]*${readAt} UTC \\([2-5]\\ds ago\\)`),
  );
});

it('spends at most 5% of the time on reading pools after two slow reads in a row', async () => {
  const { device, site } = await createSiteWithPool();
  const watch = await startWatchAndRead(site, { intervalMs: 30_000 });
  let slowReadCount = 2;
  device.before(({ path }) => {
    if (path.endsWith('/ltm/pool') && slowReadCount-- > 0) watch.clock.advance(20_000);
  });
  await readPoolsAgain(watch);
  await readPoolsAgain(watch, 30_000);

  const readCount = countPoolReads(device);
  // Each poll ends with a request for Declarative Onboarding.
  const countPolls = () =>
    device.requests.filter(({ path, status }) => path.endsWith('/info') && status !== 'reset')
      .length;
  for (let poll = 0; poll < 3; poll++) {
    const earlierPolls = countPolls();
    watch.clock.advance(30_000);
    await watch.until('a poll', () => countPolls() > earlierPolls);
  }
  expect(countPoolReads(device)).toBe(readCount);

  await readPoolsAgain(watch, 800_000);
});

it('compares a pool with the latest EndpointSlices, although another BIG-IP is slow and has an older read', async () => {
  const [device, slowDevice] = await Promise.all([
    startDevice(),
    startDevice({ underlay: '10.1.10.246/24' }),
  ]);
  const { site, server } = await createRoutedSite([device, slowDevice]);
  putPool(slowDevice, []);
  putService(server);
  // The first BIG-IP is unreachable while time is skipped for the slow read, so that its own read stays fast.
  device.fail({ path: '/net/self', answer: 'role' });
  const watch = await startWatch(site, '--interval=60s');
  let slowReadCount = 1;
  slowDevice.before(({ path }) => {
    if (path.endsWith('/ltm/pool') && slowReadCount-- > 0) watch.clock.advance(20_000);
  });
  const findStaleCount = async (bigip: string) =>
    new RegExp(`pool_stale_members\\{bigip="${bigip}".* (\\d+)`).exec(
      await watch.fetchMetrics().catch(() => ''),
    )?.[1];
  await waitUntil('the slow read', () => findStaleCount('bigip-2'));
  slowDevice.fail({ path: '/ltm/pool', answer: 'hang' });

  const newPod = '10.244.23.9';
  putPool(device, [], [newPod]);
  const slices = [sliceOf('web', { [newPod]: 'node-151' })];
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', slices);
  watch.clock.advance(60_000);
  expect(await waitUntil('the fast read', () => findStaleCount('bigip-1'))).toBe('0');
});

it.each(['4s', 'soon'])('rejects --interval %s', async (interval) => {
  const site = new BigIpSite([await startDevice()], {});
  const result = await site.run(['watch', '--interval', interval]);
  expect(result).toEndWith(64, { stderr: ['--interval'] });
});

describe('with --dry-run and a read-only account', () => {
  const putCisRoute = (device: BigIpSimulator, node: number, subnet: number) =>
    device.put('net/route', {
      name: `k8s-node-${node}-10.1.10.${node}`,
      partition: 'Common',
      network: `10.244.${subnet}.0/24`,
      gw: `10.1.10.${node}`,
    });

  it('monitors the routes of CIS without proposing to take them over', async () => {
    const device = await startDevice({ role: 'manager' });
    const { site, server } = await createSite([device]);
    putCisRoute(device, 151, 23);
    putCisRoute(device, 152, 61);
    putCisRoute(device, 153, 77);
    putPool(device, []);
    putService(server);
    const watch = await startWatchAndRead(site, { flags: ['--dry-run'] });
    await watch.untilLogged(IN_SYNC);
    expectAlerts(await watch.fetchMetrics(), []);

    server.store.create(leaseNode(154, 88));
    await watch.untilLogged('bigip-1 has no correct route to the pods on 1 node');
    expect((await watch.fetchReadiness()).status).toBe(200);
    await watch.untilMetric('ready_nodes_unreachable{bigip="bigip-1"} 1');
    expectAlerts(await watch.fetchMetrics(), [
      '{alertname="FlannelBigipNodesUnreachable",severity="critical",node="node-154"}',
    ]);

    putCisRoute(device, 154, 88);
    await readPoolsAgain(watch);
    await watch.until('the recovery', () => watch.listRecords(IN_SYNC).length === 2);
    expect(watch.listRecords('Monitoring the routes that CIS maintains')).toHaveLength(1);
    expect(watch.listRecords('Would ')).toEqual([]);
    expect(listWriteRequests(device)).toEqual([]);
  });
});
