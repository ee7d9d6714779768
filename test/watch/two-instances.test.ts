/** `watch` has no leader election. docs/guides/watch.md says that a brief overlap of two instances with the same site file is harmless. */
import { expect, it } from 'vitest';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { findGateway, useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

it('two instances give a new node one saved route, and log no error', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  const instances = [await startWatch(site), await startWatch(site)];
  for (const watch of instances) await watch.untilLogged('In sync with the site file');

  server.store.create(leaseNode(154, 88));
  await waitUntil('the route', () => findGateway(device, 88));
  for (const watch of instances) await watch.untilMetric('nodes 4');
  await Promise.all(instances.map((watch) => watch.stop()));
  device.reboot();

  expect(findGateway(device, 88)).toBe('10.1.10.154');
  expect(device.list('net/route')).toHaveLength(4);
  expect(instances.flatMap((watch) => watch.listRecords('"level":"error"'))).toEqual([]);
});
