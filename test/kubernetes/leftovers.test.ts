// Runs the commands on a site with leftovers of daily work: an old Node, a retired pool, a virtual machine in a pool, a ticket number.

import { expect, it } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { findGateway, replaceNodes, useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite } = useWatchedSites();

const CONFIRM = ['--yes', '--confirm', 'site-b'];
const OTHER_NODES = [leaseNode(152, 61), leaseNode(153, 77)];
const POD = { address: '10.244.23.5', port: 8080 };

/** Routes the default Nodes, and then replaces them. The first new Node runs the only pod. */
async function createChangedSite(
  nodes: readonly NodeObject[],
  members: Parameters<typeof putPool>[2],
) {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  await replaceNodes(server, nodes);
  const slice = sliceOf('web', { [POD.address]: nodes[0]?.metadata.name ?? '' });
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [slice]);
  putPool(device, '/Common/web', members);
  putVirtualServer(device, '/Common/shop', { pool: '/Common/web' });
  return { device, site };
}

function markUnready(node: NodeObject): NodeObject {
  const conditions = [{ type: 'Ready', status: 'Unknown' }];
  return {
    ...node,
    status: { ...(node['status'] as object), conditions, nodeInfo: { kubeletVersion: 'v1.34.3' } },
  };
}

it('fails doctor while a route leads to a leftover Node, until apply moves the route', async () => {
  const nodes = [leaseNode(161, 23), markUnready(leaseNode(151, 23)), ...OTHER_NODES];
  const { device, site } = await createChangedSite(nodes, [POD]);

  expect(await site.run(['doctor'])).toEndWith(2, { stdout: ['only through another node'] });
  expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['node-151 is not Ready'] });
  expect(findGateway(device, 23)).toBe('10.1.10.161');
  expect(await site.run(['doctor'])).toEndWith(0);
});

it('follows replaced nodes despite a dead IP in a retired pool', async () => {
  const nodes = [leaseNode(151, 23), leaseNode(162, 61), leaseNode(163, 77)];
  const { device, site } = await createChangedSite(nodes, [{ ...POD, state: 'up' }]);
  putPool(device, '/Common/retired', [{ address: '10.244.61.77' }]);

  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  expect(findGateway(device, 61)).toBe('10.1.10.162');
});

it('needs --confirm to divert a virtual machine in a pool of node ports', async () => {
  const nodes = [leaseNode(151, 23), ...OTHER_NODES, leaseNode(154, 88)];
  const members = [{ address: '10.1.10.151', port: 30080 }, { address: '10.244.88.77' }];
  const { device, site } = await createChangedSite(nodes, members);
  device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });

  expect(await site.run(['apply', '--yes'])).toEndWith(64, { stderr: ['10.244.88.77'] });
  expect(await site.run(['apply', ...CONFIRM])).toEndWith(0);
});

it('keeps a ticket number through apply and restore, and removes its route', async () => {
  const { device, site } = await createChangedSite([leaseNode(161, 23), ...OTHER_NODES], []);
  const description = 'flannel-bigip site-b CHG0042';
  for (const route of device.list('net/route')) device.put('net/route', { ...route, description });
  const expectRouteVia = (gw: string) =>
    expect(device.list('net/route')).toContainEqual(expect.objectContaining({ gw, description }));

  const { stdout, stderr } = await site.run(['apply', '--yes']);
  expectRouteVia('10.1.10.161');

  const [, run = ''] = /flannel-bigip restore (\S+)/.exec(`${stdout}${stderr}`) ?? [];
  expect(await site.run(['restore', run, ...CONFIRM])).toEndWith(0);
  expectRouteVia('10.1.10.151');

  expect(await site.run(['remove', 'bigip-1', ...CONFIRM])).toEndWith(0);
  expect(device.list('net/route')).toEqual([]);
});
