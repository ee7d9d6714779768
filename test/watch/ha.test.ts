import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  deleteRoute,
  findGateway,
  replaceNodes,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

/** Creates a site whose first BIG-IP is the active unit, so that the order of the site file is the wrong one. */
async function createPairSite() {
  const active = await startDevice({ hostname: 'a', peer: 'b', failoverState: 'active' });
  const standby = await startDevice({
    hostname: 'b',
    peer: 'a',
    failoverState: 'standby',
    underlay: '10.1.10.246/24',
  });
  return { active, standby, ...(await createRoutedSite([active, standby])) };
}

/** Delays all reads of a BIG-IP until the returned function is called. */
function holdReads(device: BigIpSimulator): () => void {
  const release = new AbortController();
  const released = once(release.signal, 'abort');
  device.before(async ({ method }) => {
    if (method === 'GET') await released;
  });
  return () => release.abort();
}

it('writes the standby unit first at the start, even if the active unit responds first', async () => {
  const { standby, site, server } = await createPairSite();
  server.store.create(leaseNode(154, 88));
  const releaseReads = holdReads(standby);

  const watch = await startWatch(site);
  await watch.untilLogged('Connected to bigip-1');
  await watch.untilMetric('nodes_not_reached{bigip="bigip-1"} 1');
  releaseReads();

  await watch.untilLogged('In sync with the site file');
  expect(watch.listRecords('"action":"create"').map(({ place }) => place)).toEqual([
    'bigip-2',
    'bigip-1',
  ]);
});

it('writes the standby unit first after the site file has changed', async () => {
  const { active, standby, site } = await createPairSite();
  const watch = await startWatch(site);
  await watch.untilLogged('In sync with the site file');
  const releaseReads = holdReads(standby);
  for (const unit of [active, standby]) deleteRoute(unit, 77);

  const siteFile = `${site.folder}/flannel-bigip.yaml`;
  writeFileSync(siteFile, `${readFileSync(siteFile, 'utf8')}# Edited.\n`);
  await watch.untilMetric('nodes_not_reached{bigip="bigip-1"} 1');
  releaseReads();

  await watch.until('both routes', () => watch.listRecords('"action":"create"').length === 2);
  expect(watch.listRecords('"action":"create"').map(({ place }) => place)).toEqual([
    'bigip-2',
    'bigip-1',
  ]);
});

it('withholds a redirect on both units while a member is up on one of them', async () => {
  const { active, standby, site, server } = await createPairSite();
  setMemberState(active, 77, 'up');
  const watch = await startWatch(site);
  await watch.untilLogged('In sync with the site file');
  setMemberState(standby, 77, 'down');
  const listGateways = () => [active, standby].map((unit) => findGateway(unit, 77));

  await replaceNodes(server, [leaseNode(151, 23), leaseNode(152, 61), leaseNode(159, 77)]);
  await watch.untilLogged('"risk":"members-redirected"');
  expect(listGateways()).toEqual(['10.1.10.153', '10.1.10.153']);

  setMemberState(active, 77, 'down');
  await watch.until('both updates', () => watch.listRecords('"action":"update"').length === 2);
  expect(watch.listRecords('"action":"update"').map(({ place }) => place)).toEqual([
    'bigip-2',
    'bigip-1',
  ]);
  expect(listGateways()).toEqual(['10.1.10.159', '10.1.10.159']);
});
