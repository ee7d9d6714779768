import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  deleteRoute,
  findGateway,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

async function startPausableWatch() {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  const file = path.join(site.folder, 'paused');
  const watch = await startWatch(site, '--pause', file, '--interval', '5s');
  await watch.untilLogged('In sync');

  const fetchProbeStatus = async () => {
    const { url } = await watch.fetchReadiness();
    return (await fetch(`${url}?paused=ok`)).status;
  };
  const pause = () => writeFileSync(file, '');
  return { device, server, watch, fetchProbeStatus, pause, resume: () => rmSync(file) };
}

it('monitors routes and pools during a pause, and writes only after it', async () => {
  const { device, server, watch, pause, resume } = await startPausableWatch();

  pause();
  await watch.untilLogged('Writes are paused');
  server.store.create(leaseNode(154, 80));
  setMemberState(device, 23, 'down');

  await watch.untilMetric('nodes_not_reached{bigip="bigip-1"} 1');
  await watch.untilMetric('pool_down{bigip="bigip-1",pool="/Common/pool-23"} 1');
  expect(findGateway(device, 80)).toBeUndefined();

  resume();
  await watch.untilLogged('The pause has ended');
  await watch.until('the route', () => findGateway(device, 80));
  await watch.untilMetric('paused 0');
});

it('is not ready during a pause, but passes the probe of the pods despite other problems', async () => {
  const { device, watch, fetchProbeStatus, pause } = await startPausableWatch();
  await device.stop();
  await watch.untilMetric('connected{source="bigip-1"} 0');
  expect(await fetchProbeStatus()).toBe(503);

  pause();

  expect(await fetchProbeStatus()).toBe(200);
  expect((await watch.fetchReadiness()).status).toBe(503);
  expect(await watch.fetchMetrics()).toMatch(/^flannel_bigip_paused 1$/m);
});

it('reports the pause only after the write in progress, and postpones the save of that write', async () => {
  const { device, server, watch, pause, resume } = await startPausableWatch();
  const savesBefore = device.saves;
  let metricsDuringWrite = '';
  device.before(async ({ method, path: requestPath }) => {
    if (method !== 'POST' || !requestPath.endsWith('net/route')) return;
    pause();
    metricsDuringWrite = await watch.fetchMetrics();
  });

  server.store.create(leaseNode(154, 80));
  await watch.untilLogged('Writes are paused');

  expect(metricsDuringWrite).toMatch(/^flannel_bigip_paused 0$/m);
  expect(findGateway(device, 80)).toBe('10.1.10.154');

  // A save is attempted once a minute, and right after the poll that this also makes due.
  watch.clock.advance(60_000);
  deleteRoute(device, 23);
  await watch.untilMetric('nodes_not_reached{bigip="bigip-1"} 1');
  expect(device.saves).toBe(savesBefore);

  device.before(null);
  resume();
  watch.clock.advance(60_000);
  await watch.until('the save', () => device.saves > savesBefore);
});
