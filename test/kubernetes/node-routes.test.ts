import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { freePorts } from '../support/network/ports.ts';
import { siteFileHeader } from '../support/sites.ts';

const device = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

const NODES = [leaseNode(151, 23), leaseNode(152, 61)];

function siteText(kubernetes: string): string {
  return `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { ${kubernetes} }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`;
}

const routes = () => bigip.list('net/route').map(({ network, gw }) => `${network} ${gw}`);
const BOTH_ROUTES = ['10.244.23.0/24 10.1.10.151', '10.244.61.0/24 10.1.10.152'];

/** Addresses that do not answer the BIG-IP's pings. */
let silent: readonly string[];

beforeEach(async () => {
  api = await startApiServer(NODES);
  silent = [];
  bigip = await device({ isAnswering: (address) => !silent.includes(address) });
  site = new BigIpSite([bigip], {
    'flannel-bigip.yaml': siteText(`kubeconfig: "${api.kubeconfig('reader')}"`),
  });
});
afterEach(() => api.stop());
const startWatch = useWatch();

describe('a BIG-IP with static routes, with leases in Kubernetes', () => {
  it('gets one route for each Node, with an account that may only read Nodes', async () => {
    const { stdout } = await site.run(['apply', '--yes']);
    expect(routes()).toEqual(BOTH_ROUTES);
    expect(await site.run(['diff'])).toEndWith(0);
    expect(await site.run(['doctor'])).toEndWith(0);
    const [, rollbackCommand = ''] =
      /To roll back, run:\n {2}flannel-bigip (.*)/.exec(stdout) ?? [];
    expect(await site.run([...rollbackCommand.split(' '), '--confirm', 'site-b'])).toEndWith(0);
    expect(routes()).toEqual([]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stderr: '' });
    const listed = JSON.parse((await site.run(['list', '-o', 'json'])).stdout);
    expect(listed).toMatchObject([
      { node: 'node-151', name: null, subnet: '10.244.23.0/24', publicIP: '10.1.10.151' },
      { node: 'node-152', name: null, subnet: '10.244.61.0/24', publicIP: '10.1.10.152' },
    ]);
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect(routes()).toEqual([]);
    expect(new Set(api.requests.map(({ verb }) => verb))).toEqual(new Set(['list']));
  });

  it('is checked by doctor with one ping per node', async () => {
    const pods = {
      '10.244.23.5': 'node-151',
      '10.244.23.6': 'node-151',
      '10.244.61.5': 'node-152',
    };
    api.lists.set(ENDPOINT_SLICES_PATH, [sliceOf('web', pods)]);
    const admin = ['--kubeconfig', api.kubeconfig('admin')];
    const runDoctor = async (words = admin) => {
      const { code, stdout } = await site.run(['doctor', ...words, '-o', 'json']);
      const { checks } = JSON.parse(stdout) as { checks: { id: string; message: string }[] };
      return [
        code,
        ...checks.flatMap(({ id, message }) => (id === 'bigip-to-pods' ? message : [])),
      ];
    };
    const pings = () =>
      bigip.requests.filter(({ path: requestPath }) => requestPath.endsWith('util/ping')).length;
    await site.run(['apply', '--yes']);
    expect(await runDoctor()).toEqual([
      0,
      expect.stringContaining('2/2 nodes (2 verified by ping)'),
    ]);
    expect(pings()).toBe(2);
    silent = ['10.244.61.5'];
    const lost = [2, 'bigip-1 gets no reply from any pod on node-152.'];
    expect(await runDoctor()).toEqual(lost);
    await site.run(['doctor', 'bundle', 'case.tar.gz', ...admin]);
    silent = Object.keys(pods);
    expect(await runDoctor(['--from', 'case.tar.gz'])).toEqual(lost);
    expect(await runDoctor()).toEqual([
      2,
      expect.stringContaining('no pod replied to pings on 2 nodes. The node IPs do respond.'),
    ]);
    // A network policy may close the Service that was asked first.
    api.lists.set(ENDPOINT_SLICES_PATH, [
      sliceOf('web', pods),
      sliceOf('open', { '10.244.23.7': 'node-151' }),
    ]);
    const [code, ...checkLines] = await runDoctor();
    expect([code, checkLines.join()]).toEqual([
      0,
      expect.stringContaining('1/2 nodes (1 verified by ping)'),
    ]);
    const members = Object.keys(pods).map((address) => {
      return { name: `${address}:80`, address, connections: 3, traffic: 'both' };
    });
    bigip.put('ltm/pool', { name: 'web', members });
    expect(await runDoctor()).toEqual([
      0,
      expect.stringContaining('2/2 nodes (2 verified by client traffic)'),
    ]);
  });

  it.each([
    [
      403,
      'no permission to list endpointslices (ask a cluster administrator for the permission, or use deploy/kubernetes/reader.yaml, which defines a service account that can read endpointslices)',
    ],
    [404, 'the cluster does not serve discovery.k8s.io/v1'],
  ])('is checked without pods if the API server responds with %i', async (status, reason) => {
    if (status === 403) api.lists.set(ENDPOINT_SLICES_PATH, []);
    await site.run(['apply', '--yes']);
    const { code, stdout } = await site.run(['doctor']);
    expect([code, stdout.replace(/\s+/g, ' ')]).toEqual([0, expect.stringContaining(reason)]);
  });

  it('gets its routes from a node list file, and loses none without --prune', async () => {
    const file = path.join(site.folder, 'nodes.json');
    const put = (items: readonly object[]) =>
      writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    put(NODES);
    const line = ['apply', '--yes', '--node-list', 'nodes.json'];
    expect(await site.run(line)).toEndWith(0, { stdout: ['nodes.json, written '] });
    expect(routes()).toEqual(BOTH_ROUTES);
    put(NODES.slice(0, 1));
    expect(await site.run(line)).toEndWith(0);
    expect(routes()).toEqual(BOTH_ROUTES);
    expect(await site.run([...line, '--prune'])).toEndWith(0);
    expect(routes()).toEqual(BOTH_ROUTES.slice(0, 1));
    expect(api.requests).toEqual([]);
  });

  it('has its routes reconciled by watch as Nodes join and leave', async () => {
    const [port] = await freePorts(1);
    const running = startWatch(['watch', '--listen', `127.0.0.1:${port}`], {
      cwd: site.folder,
      env: site.env,
    });
    await running.clock.advanceUntil('the first routes', () => routes().length === 2);
    api.store.create(leaseNode(153, 77));
    await running.clock.advanceUntil('the route of the new Node', () => routes().length === 3);
    api.store.remove('node-151');
    api.store.create(leaseNode(161, 23));
    await running.clock.advanceUntil('the subnet at its new Node', () =>
      routes().includes('10.244.23.0/24 10.1.10.161'),
    );
    api.store.remove('node-152');
    const reason = 'No Node has a pod subnet for 10.244.61.0/24.';
    await running.clock.advanceUntil('the log to say what stays', () =>
      running.stderr().includes(reason),
    );
    const ready = await fetch(`http://127.0.0.1:${port}/readyz`);
    expect([ready.status, await ready.text()]).toEqual([200, expect.stringContaining(reason)]);
    running.sendSignal('SIGTERM');
    expect(await running.result).toEndWith(0);
    expect(running.stderr().split(reason)).toHaveLength(2);
  });

  it('is not changed without --confirm if the Nodes belong to another cluster', async () => {
    await site.run(['apply', '--yes']);
    const otherApi = await startApiServer([leaseNode(51, 23), leaseNode(52, 61)]);
    const line = ['apply', '--yes', '--kubeconfig', otherApi.kubeconfig('reader')];
    const before = listWriteRequests(bigip).length;
    expect(await site.run(line)).toEndWith(64, { stderr: ['--confirm site-b'] });
    expect({ routes: routes(), writesOf: listWriteRequests(bigip).length }).toEqual({
      routes: BOTH_ROUTES,
      writesOf: before,
    });
    expect(await site.run([...line, '--confirm', 'site-b'])).toEndWith(0);
    expect(routes()).toEqual(['10.244.23.0/24 10.1.10.51', '10.244.61.0/24 10.1.10.52']);
    await otherApi.stop();
  });

  it('follows the cluster of --kubeconfig, whatever list the site file names', async () => {
    await site.run(['apply', '--yes']);
    api.store.remove('node-152');
    writeFileSync(path.join(site.folder, 'listed.yaml'), siteText('nodeList: nodes.json'));
    const line = ['apply', '--yes', '-f', 'listed.yaml', '--kubeconfig', api.kubeconfig('reader')];
    expect(await site.run(line)).toEndWith(0);
    expect(routes()).toEqual(BOTH_ROUTES.slice(0, 1));
  });

  it('loses its routes on remove, even if the cluster is unreachable', async () => {
    await site.run(['apply', '--yes']);
    await api.goOffline();
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0, { stderr: '' });
    expect(routes()).toEqual([]);
  });

  it("keeps another cluster's routes with the same site name on remove, if their pool members are up", async () => {
    await site.run(['apply', '--yes']);
    const [managedRoute] = bigip.list('net/route');
    const name = String(managedRoute?.['name']).replace('10.244.23.0', '10.244.77.0');
    bigip.put('net/route', { ...managedRoute, name, network: '10.244.77.0/24', gw: '10.1.10.177' });
    const pod = { name: '10.244.77.5:80', address: '10.244.77.5', state: 'up' };
    bigip.put('ltm/pool', { name: 'web', partition: 'Common', members: [pod] });
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect(routes()).toEqual(['10.244.77.0/24 10.1.10.177']);
  });

  it('loses the Node of an earlier tunnel with --only nodes', async () => {
    api.store.create({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'bigip-1' }, spec: {} });
    const kubeconfig = api.kubeconfig('admin');
    const line = ['remove', 'bigip-1', '--only', 'nodes', '--yes', '--kubeconfig', kubeconfig];
    expect(await site.run(line)).toEndWith(0);
    expect(api.store.all().map(({ metadata }) => metadata.name)).toEqual(['node-151', 'node-152']);
  });

  it('rejects an unknown name in remove, and does not suggest --only if it is the only target', async () => {
    const removed = await site.run(['remove', 'bigip-3', '--yes']);
    expect(removed.stderr).toBe(
      "error: The site file has no BIG-IP named bigip-3. To remove the BIG-IP's remaining objects, add it back to the site file with `flannel-bigip init --bigip https://BIGIP-ADDRESS`, then run this command again.\n",
    );
    const { stderr } = await site.run(['diff'], { env: { BIGIP_PASSWORD: 'wrong' } });
    expect(stderr).not.toContain('--only');
  });

  it('rejects --node-list together with --kubeconfig', async () => {
    const line = ['diff', '--node-list', 'nodes.json', '--kubeconfig', 'admin.conf'];
    expect(await site.run(line)).toEndWith(64, {
      stderr: ['--node-list cannot be used with --kubeconfig'],
    });
  });

  it('names the missing permissions if the API server denies access, also in list --watch', async () => {
    api.fail({ verb: 'list', times: 1000, answer: 403 });
    const { stderr } = await site.run(['diff']);
    expect(stderr).toContain(
      'deploy/kubernetes/reader.yaml, which defines a service account that can read nodes',
    );
    const watched = await site.run(['list', '--watch']);
    expect(watched).toEndWith(1, { stderr: /^error: .* denied permission/ });
  });

  it('gets no route to a Node that flannel does not use', async () => {
    api.store.create({ ...nodeObject(170), spec: { podCIDR: '10.244.70.0/24' } });
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['node-170'] });
    expect(routes()).toEqual(BOTH_ROUTES);
  });

  it.each([
    ['backup', ['backup', 'x.json']],
    ['restore', ['restore', path.resolve('test/data/released/0.3/backup.json')]],
    ['migrate', ['migrate', '--from', 'v2', '--to', 'v3']],
    ['node annotate', ['node', 'annotate']],
    ['node pin-mac', ['node', 'pin-mac']],
    ['apply --only etcd', ['apply', '--only', 'etcd']],
    ['diff --save --only etcd', ['diff', '--save', 'plan.json', '--only', 'etcd']],
  ])('%s is rejected for such a site', async (_, line) => {
    expect(await site.run(line)).toEndWith(64, { stderr: ['in Kubernetes'] });
  });
});
