// The nodes of this site are reached at 10.1.10.5x, which only the site file declares. Their Nodes report 10.1.10.15x.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  findGateway,
  replaceNodes,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createSite, startWatch } = useWatchedSites();

const GATEWAYS =
  'gateways: { 10.244.23.0/24: 10.1.10.51, 10.244.61.0/24: 10.1.10.52, 10.244.77.0/24: 10.1.10.53 }';
const NODES = 'nodes: { node-151: 10.1.10.51, node-152: 10.1.10.52, node-153: 10.1.10.53 }';

/** Inserts a key into the site file, in front of an existing key. */
function addKey(site: BigIpSite, key: string, nextKey: string): void {
  const file = path.join(site.folder, 'flannel-bigip.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace(nextKey, `${key}, ${nextKey}`));
}

describe.each([
  ['gateways', GATEWAYS, 'management:'],
  ['kubernetes.nodes', NODES, 'kubeconfig:'],
])('with next hops in %s', (_, key, nextKey) => {
  it('apply, doctor, restore and watch agree that the routes lead to the nodes', async () => {
    const device = await startDevice();
    const { site } = await createSite([device]);
    addKey(site, key, nextKey);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(findGateway(device, 23)).toBe('10.1.10.51');
    const routes = device.list('net/route');

    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['3/3 nodes routed'] });

    const doctor = await site.run(['doctor', '--verbose']);
    expect(doctor).toEndWith(0);
    expect.soft(doctor.stdout).not.toMatch(/Is this the right|another cluster/);

    const [backup = ''] = readdirSync(path.join(site.folder, 'state/flannel-bigip/backups'));
    const restore = await site.run(['restore', backup, '--dry-run']);
    expect(restore.stdout).toContain('10.244.23.0/24');
    expect.soft(restore.stdout + restore.stderr).not.toContain('another cluster');

    const watch = await startWatch(site);
    await watch.untilMetric('ready 1');
    expect(watch.listRecords('"level":"warn')).toEqual([]);
    expect(device.list('net/route')).toEqual(routes);
  });

  it('apply, doctor and watch agree which route is stale', async () => {
    const device = await startDevice();
    const { site, server } = await createSite([device]);
    addKey(site, key, nextKey);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    // A temporary route, as an interrupted run leaves it, has no lease of its own, but is not stale.
    device.put('net/route', {
      name: 'flannel-site-b-10.244.23.0-25',
      network: '10.244.23.0/25',
      gw: '10.1.10.51',
      description: 'flannel-bigip site-b',
    });
    server.store.remove('node-153');

    const plan = JSON.parse((await site.run(['apply', '--dry-run', '-o', 'json'])).stdout);
    expect(
      plan.problems.filter(({ rule }: { rule: string }) => rule === 'route-without-lease'),
    ).toMatchObject([{ object: expect.stringContaining('10.244.77.0-24') }]);
    expect((await site.run(['doctor'])).stdout).toContain(
      'no longer exist in Kubernetes: 10.1.10.53.',
    );
    const watch = await startWatch(site, '--dry-run');
    await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
  });

  it('still asks for confirmation before it moves a working route to a declared next hop', async () => {
    const device = await startDevice();
    const { site } = await createSite([device]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    setMemberState(device, 23, 'up');
    addKey(site, key, nextKey);

    const { code, stdout, stderr } = await site.run(['apply', '--yes']);

    expect(code).not.toBe(0);
    expect(stdout + stderr).toContain('10.244.23.5 (from 10.1.10.151 to 10.1.10.51)');
    expect(findGateway(device, 23)).toBe('10.1.10.151');
  });
});

it('does not let routes that follow gateways hide another cluster with the same subnets', async () => {
  const device = await startDevice();
  const { site, server } = await createSite([device]);
  const subnets = [23, 61, 77, 80, 81];
  const listNodes = (firstHost: number) =>
    subnets.map((subnet, index) => leaseNode(firstHost + index, subnet));
  await replaceNodes(server, listNodes(151));
  addKey(site, GATEWAYS, 'management:');
  expect(await site.run(['apply', '--yes'])).toEndWith(0);

  await replaceNodes(server, listNodes(201));

  expect((await site.run(['doctor'])).stdout).toContain('Is this the right');
  const [backup = ''] = readdirSync(path.join(site.folder, 'state/flannel-bigip/backups'));
  const restore = await site.run(['restore', backup, '--dry-run']);
  expect(restore.stdout + restore.stderr).toContain('another cluster');
});

it('asks for confirmation before a mistyped gateway takes over from a wider route to a declared address', async () => {
  const device = await startDevice();
  const { site } = await createSite([device]);
  device.put('net/route', { name: 'pods', network: '10.244.0.0/16', gw: '10.1.10.51' });
  setMemberState(device, 23, 'up');
  addKey(site, 'nodes: { node-151: 10.1.10.51 }', 'kubeconfig:');
  addKey(site, 'gateways: { 10.244.23.0/24: 10.1.10.99 }', 'management:');

  const { code, stdout, stderr } = await site.run(['apply', '--yes']);

  expect(code).not.toBe(0);
  expect(stdout + stderr).toContain('--confirm');
  expect(findGateway(device, 23)).toBeUndefined();
});
