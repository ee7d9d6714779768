import { appendFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { deleteRoute, useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const ROUTE_77 = '/Common/flannel-site-b-10.244.77.0-24';

/** Starts `watch` on a BIG-IP that is missing the route to node-151. */
async function startWithMissingRoute(...flags: string[]) {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  deleteRoute(device, 23);
  const watch = await startWatch(site, '--interval', '5s', ...flags);

  let seenCount = 0;
  const nextChange = () => {
    const index = seenCount++;
    return watch.until('the next change', () => watch.listRecords('"action":')[index]);
  };
  return { device, server, watch, nextChange };
}

it('says for which node and why it wrote each route, in the log and on the status page', async () => {
  const { device, server, watch, nextChange } = await startWithMissingRoute('--prune-after', '3s');
  expect((await nextChange()).msg).toBe(
    'Created the route to node-151 via 10.1.10.151, which was already missing when watch connected to the BIG-IP',
  );

  server.store.create(leaseNode(161, 81));
  expect((await nextChange()).msg).toBe(
    'Created the route to node-161 via 10.1.10.161, because the node is new',
  );

  deleteRoute(device, 77);
  const restored =
    'Restored the route to node-153 via 10.1.10.153, which was deleted on the BIG-IP or lost in a reboot';
  expect(await nextChange()).toMatchObject({
    msg: restored,
    place: 'bigip-1',
    action: 'create',
    object: ROUTE_77,
    node: 'node-153',
    cause: 'deleted',
  });
  expect(await watch.fetchPage()).toContain(`<p>${restored}.</p>`);

  const { metadata, status } = leaseNode(163, 77);
  const node = server.store.get('node-153');
  const { annotations = {} } = metadata;
  server.store.update({ ...node, status, metadata: { ...node.metadata, annotations } });
  expect((await nextChange()).msg).toBe(
    "Updated the route to node-153 via 10.1.10.163, because the node's address changed from 10.1.10.153",
  );

  const route = device.list('net/route').find(({ fullPath }) => fullPath === ROUTE_77);
  deleteRoute(device, 77);
  device.put('net/route', { ...route, gw: '10.1.10.153' });
  expect((await nextChange()).msg).toBe(
    'Restored the route to node-153 via 10.1.10.163, which was changed on the BIG-IP',
  );

  server.store.remove('node-152');
  server.store.create(leaseNode(162, 61));
  expect((await nextChange()).msg).toBe(
    'Updated the route to node-162 via 10.1.10.162, because the pod subnet 10.244.61.0/24 moved from node-152',
  );

  server.store.remove('node-161');
  expect((await nextChange()).msg).toBe(
    'Deleted the route to node-161 via 10.1.10.161, because no node of the site has the pod subnet 10.244.81.0/24',
  );

  server.store.create(leaseNode(171, 81));
  expect((await nextChange())['cause']).toBe('new-node');
});

it('says in the same terms what a dry run would write', async () => {
  const { device, nextChange } = await startWithMissingRoute('--dry-run');
  expect((await nextChange()).msg).toBe(
    'Would create the route to node-151 via 10.1.10.151, which was already missing when watch connected to the BIG-IP',
  );

  deleteRoute(device, 77);
  expect(await nextChange()).toMatchObject({
    msg: 'Would restore the route to node-153 via 10.1.10.153, which was deleted on the BIG-IP or lost in a reboot',
    action: 'create',
    object: ROUTE_77,
    after: expect.stringContaining('"gateway":"10.1.10.153"'),
  });
});

it.each([
  ['info', '--prune-after will delete the routes', ['--prune-after', '1h']],
  ['warn', 'apply --confirm', []],
])(
  'logs at the level %s that two of three nodes have left, with the advice "%s"',
  async (level, advice, flags) => {
    const { site, server } = await createRoutedSite([await startDevice()]);
    const watch = await startWatch(site, ...flags);
    await watch.untilLogged('In sync with the site file');

    server.store.remove('node-152');
    server.store.remove('node-153');
    await watch.untilMetric('stale_routes{bigip="bigip-1"} 2');

    const records = watch.listRecords('has stale routes');
    expect(new Set(records.map((record) => record['level']))).toEqual(new Set([level]));
    expect(records.at(-1)?.['fix']).toContain(advice);
  },
);

it('warns if all nodes leave at once, although no route then counts as stale', async () => {
  const { site, server } = await createRoutedSite([await startDevice()]);
  const watch = await startWatch(site, '--prune-after', '1h');
  await watch.untilLogged('In sync with the site file');

  for (const { metadata } of server.store.all()) server.store.remove(metadata.name);
  expect(await watch.untilLogged('The cluster has no nodes left')).toMatchObject({ level: 'warn' });
});

it('warns of a stale route that it found at startup, even with --prune-after', async () => {
  const { site, server } = await createRoutedSite([await startDevice()]);
  server.store.remove('node-153');
  const watch = await startWatch(site, '--prune-after', '1h');
  expect(await watch.untilLogged('has stale routes')).toMatchObject({ level: 'warn' });
});

it('logs that the site file has changed', async () => {
  const { site } = await createRoutedSite([await startDevice()]);
  const watch = await startWatch(site);
  await watch.untilLogged('In sync with the site file');

  appendFileSync(`${site.folder}/flannel-bigip.yaml`, '# Edited\n');
  const record = await watch.untilLogged('Reloading, because the site file has changed');
  expect(record).toMatchObject({ level: 'info' });
});

it('logs a Ready Node on which flanneld does not start, but none that soon gets its route', async () => {
  const { site, server } = await createRoutedSite([await startDevice()]);
  const watch = await startWatch(site);
  await watch.untilLogged('In sync with the site file');

  const resumeTime = watch.clock.freeze();
  for (const number of [161, 162]) {
    const { metadata, status, ...node } = leaseNode(number, number - 80);
    server.store.create({
      ...node,
      metadata: { ...metadata, annotations: {} },
      status: { ...(status as object), conditions: [{ type: 'Ready', status: 'True' }] },
    });
  }
  await watch.untilMetric('ready_nodes_unreachable{bigip="bigip-1"} 2');
  const node = server.store.get('node-161');
  const { annotations = {} } = leaseNode(161, 81).metadata;
  server.store.update({ ...node, metadata: { ...node.metadata, annotations } });
  await watch.untilMetric('ready_nodes_unreachable{bigip="bigip-1"} 1');

  resumeTime();
  await watch.untilLogged('has no path');
  expect(watch.listRecords('has no path')).toMatchObject([
    { level: 'warn', msg: 'bigip-1 has no path to the pods on node-162' },
  ]);
});
