import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  findGateway,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const STALE_NETWORK = '10.244.77.0/24';
const { createRoutedSite, startWatch } = useWatchedSites();

const hasStaleRoute = (device: BigIpSimulator) =>
  device.list('net/route').some(({ network }) => network === STALE_NETWORK);

it('prunes an HA pair, standby first, once the pool members are down and without any event', async () => {
  const active = await startDevice({ hostname: 'a', peer: 'b', failoverState: 'active' });
  const standby = await startDevice({
    hostname: 'b',
    peer: 'a',
    failoverState: 'standby',
    underlay: '10.1.10.246/24',
  });
  const { site, server } = await createRoutedSite([active, standby]);
  setMemberState(active, 77, 'up');
  server.store.remove('node-153');

  const watch = await startWatch(site, '--prune-after', '300ms');
  await watch.untilLogged('Postponed pruning stale routes on bigip-2');
  await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
  await watch.untilMetric('ready 1');
  expect([active, standby].map(hasStaleRoute)).toEqual([true, true]);

  setMemberState(active, 77, 'down');
  await watch.untilMetric('stale_routes{bigip="bigip-1"} 0');
  expect([active, standby].map(hasStaleRoute)).toEqual([false, false]);
  const deletions = watch.listRecords('"action":"delete"');
  expect(deletions.map(({ place }) => place)).toEqual(['bigip-2', 'bigip-1']);
  for (const { backup = '' } of deletions)
    expect(readFileSync(backup, 'utf8')).toContain(STALE_NETWORK);
  await watch.clock.advanceUntil('the configuration to be saved', () => active.saves > 1);
});

it('does not prune on the basis of its watch if the Nodes cannot be listed', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  const watch = await startWatch(site, '--prune-after', '50ms');
  await watch.untilLogged('In sync with the site file');

  server.fail({ verb: 'list', times: 1000, answer: 403 });
  server.store.remove('node-153');

  await watch.untilLogged('Failed to read from Kubernetes');
  expect(hasStaleRoute(device)).toBe(true);
});

it('keeps the route of a Node that exists although the watch has not reported it', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.store.create(leaseNode(154, 88));
  const watch = await startWatch(site, '--prune-after', '50ms');
  await watch.untilMetric('nodes 4');
  await watch.untilLogged('In sync with the site file');

  // Lists now include node-153, while the open watch reports that it is gone.
  server.lists.set('/api/v1/nodes', [leaseNode(151, 23), leaseNode(152, 61), leaseNode(153, 77)]);
  server.store.remove('node-153');
  server.store.remove('node-154');

  await watch.untilLogged('"action":"delete","object":"/Common/flannel-site-b-10.244.88.0-24"');
  expect(hasStaleRoute(device)).toBe(true);
});

it.each([
  [[], 'has stale routes'],
  [
    ['--prune-after', '50ms', '--dry-run'],
    '"action":"delete","object":"/Common/flannel-site-b-10.244.77.0-24"',
  ],
])('counts a stale route and keeps it with the flags %j', async (flags, message) => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.store.remove('node-153');

  const watch = await startWatch(site, ...flags);
  await watch.untilLogged(message);
  await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
  expect(hasStaleRoute(device)).toBe(true);
});

it('prunes the tunnel entries of a lease that was deleted from etcd', async () => {
  const device = await startDevice();
  configureVxlanManually(device);
  const site = new BigIpSite([device], {
    'flannel-bigip.yaml': bigipSiteYaml([device]).replace('    management:', '    cis: false\n$&'),
  });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  writeFileSync(`${site.folder}/store.json`, bigipStoreJson({}, DEFAULT_TEST_NODES.slice(0, 1)));

  const watch = await startWatch(site, '--only', 'bigip', '--prune-after', '50ms');
  await watch.clock.advanceUntil(
    'three deletions',
    () => watch.listRecords('"action":"delete"').length === 3,
  );

  const collections = ['net/route', 'net/arp', 'net/fdb/tunnel/~Common~fl-tunnel/records'];
  expect(collections.map((collection) => device.list(collection).length)).toEqual([1, 1, 1]);
});

it('prunes the other stale routes while one stale subnet has a member up', async () => {
  const device = await startDevice();
  const nodes = [23, 61, 77, 88].map((subnet, i) => leaseNode(151 + i, subnet));
  const { site, server } = await createRoutedSite([device], nodes);
  setMemberState(device, 77, 'up');
  server.store.remove('node-153');
  server.store.remove('node-154');

  const watch = await startWatch(site, '--prune-after', '50ms');

  const { reason } = await watch.untilLogged('Postponed pruning');
  expect(reason).toBe(
    'Pool members in 10.244.77.0/24 may still get traffic, because no monitor has marked them down.',
  );
  expect([77, 88].map((subnet) => findGateway(device, subnet))).toEqual(['10.1.10.153', undefined]);
});

it('does not prune a unit whose HA peer is not in the site file', async () => {
  const device = await startDevice({ hostname: 'a', peer: 'b', failoverState: 'active' });
  const { site, server } = await createRoutedSite([device]);
  server.store.remove('node-153');

  const watch = await startWatch(site, '--prune-after', '50ms');

  await watch.untilLogged('An HA peer of bigip-1 is not in the site file');
  expect(hasStaleRoute(device)).toBe(true);
  server.store.create(leaseNode(154, 88));
  await watch.until('the route of a new node', () => findGateway(device, 88));
});

it('stays ready and logs one warning while the backup folder is unwritable', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  const obstacle = `${site.folder}/not-a-folder`;
  writeFileSync(obstacle, '');
  server.store.remove('node-153');
  const countAttempts = () => device.requests.filter(({ path }) => path.endsWith('/pool')).length;

  const watch = await startWatch(site, '--prune-after', '50ms', '--backup-dir', `${obstacle}/b`);
  await watch.untilLogged('Cannot write a backup');
  const earlierAttempts = countAttempts();
  await watch.until('further attempts', () => countAttempts() >= earlierAttempts + 2);

  expect((await watch.fetchReadiness()).status).toBe(200);
  expect(watch.listRecords('Cannot write a backup')).toMatchObject([{ level: 'warn' }]);
  expect(hasStaleRoute(device)).toBe(true);
  await watch.untilMetric('pruning_blocked{bigip="bigip-1"} 1');

  rmSync(obstacle);
  await watch.until('the deletion', () => !hasStaleRoute(device));
  await watch.untilMetric('pruning_blocked{bigip="bigip-1"} 0');
});

it('advises apply with --confirm if more than half of the routes are stale', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.store.remove('node-152');
  server.store.remove('node-153');

  const watch = await startWatch(site, '--prune-after', '50ms');

  for (const message of ['has stale routes', 'Postponed pruning']) {
    expect((await watch.untilLogged(message))['fix']).toMatch(/apply.* --confirm[ =]site-b/);
  }
  expect(device.list('net/route')).toHaveLength(3);
});

it.each(['0', 'soon'])('rejects --prune-after %s', async (duration) => {
  expect(await new BigIpSite([]).run(['watch', '--prune-after', duration])).toEndWith(64);
});
