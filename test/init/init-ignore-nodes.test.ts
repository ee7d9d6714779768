import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { DECLINE_APPLY, ENTER } from '../support/cli/prompts.ts';
import { useWatch } from '../support/cli/watch.ts';
import { ExistingSetup, putPool, serveFlannelCluster } from '../support/existing-setup.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { freePorts } from '../support/network/ports.ts';

const startBigip = useBigipSimulators();
const startWatch = useWatch();

const SELECTOR = '--node-label-selector=edge=yes';

/** Serves two Nodes, of which only node-151 has the label `edge=yes`, a route of CIS and, by default, a pool member. */
async function serveCisCluster(
  cisFlags: readonly string[],
  members = ['10.244.23.5'],
  otherNode = leaseNode(152, 61),
) {
  const edgeNode = leaseNode(151, 23);
  const labels = { ...edgeNode.metadata.labels, edge: 'yes' };
  const api = await serveFlannelCluster(
    [{ ...edgeNode, metadata: { ...edgeNode.metadata, labels } }, otherNode],
    [sliceOf('web', { '10.244.23.5': 'node-151', '10.244.61.5': 'node-152' })],
  );
  const args = ['--pool-member-type=cluster', '--static-routing-mode=true', ...cisFlags];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.1', args }];
  api.deployments.push({
    metadata: { name: 'cis' },
    spec: { selector: {}, template: { spec: { containers } } },
  });

  const bigip = await startBigip();
  const route = { name: 'k8s-node-151-10.1.10.151', network: '10.244.23.0/24', gw: '10.1.10.151' };
  bigip.put('net/route', route);
  putPool(bigip, 'web', members, 'up');

  const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
  return {
    api,
    setup,
    init: () => setup.run(['init', '--yes', '--name', 'site-a', ...setup.flags]),
    readIgnoreNodes: () => parse(setup.readFile('flannel-bigip.yaml')).kubernetes.ignoreNodes,
  };
}

async function countNodesNotReached({ folder, env }: ExistingSetup): Promise<number> {
  const [port] = await freePorts(1);
  const args = ['watch', '--dry-run', '--listen', `127.0.0.1:${port}`];
  const watch = startWatch(args, { cwd: folder, env });
  await watch.clock.advanceUntil('the routes of CIS', () =>
    watch.stderr().includes('Monitoring the routes that CIS maintains'),
  );
  const count = await watch.clock.advanceUntil('the metric', async () => {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return /^flannel_bigip_nodes_not_reached\S* (\d+)$/m.exec(metrics)?.[1];
  });
  return Number(count);
}

it('init ignores the Nodes that CIS leaves out, so that watch --dry-run counts none as not reached', async () => {
  const { setup, init, readIgnoreNodes } = await serveCisCluster([SELECTOR]);

  expect(await init()).toEndWith(0, { stderr: ['CIS ignores node-152'] });
  expect(readIgnoreNodes()).toBe('edge!=yes');
  expect(await countNodesNotReached(setup)).toBe(0);
});

it('init ignores no Node if CIS has no node selector', async () => {
  const { setup, init, readIgnoreNodes } = await serveCisCluster([]);

  expect(await init()).toEndWith(0);
  expect(readIgnoreNodes()).toBeUndefined();
  expect(await countNodesNotReached(setup)).toBe(1);
});

it('init does not ignore a Node on which a pool has a pod', async () => {
  const members = ['10.244.23.5', '10.244.61.5'];
  const { init, readIgnoreNodes } = await serveCisCluster([SELECTOR], members);

  expect(await init()).toEndWith(0);
  expect(readIgnoreNodes()).toBeUndefined();
});

it('an interactive init shows ignoreNodes and the reason before it writes the file', async () => {
  const { setup, readIgnoreNodes } = await serveCisCluster([SELECTOR]);

  const result = await runWithPromptsInProcess(
    ['init', '--name', 'site-a', ...setup.flags],
    setup.folder,
    [
      ['BIG-IP 1: mode:', ENTER],
      ['BIG-IP 1: name:', ENTER],
      ['ignoreNodes: edge!=yes', ''],
      ['CIS ignores node-152', ''],
      ['Write flannel-bigip.yaml?', ENTER],
      DECLINE_APPLY,
    ],
    { env: setup.env },
  );
  expect(result).toEndWith(0);
  expect(readIgnoreNodes()).toBe('edge!=yes');
});

it.each([
  ['does not count a Node that CIS leaves out', ['10.244.23.5'], false],
  ['counts such a Node if a pool has a pod on it', ['10.244.23.5', '10.244.61.5'], true],
])('the question about the mode %s', async (_, members, isCounted) => {
  const remoteNode = JSON.stringify(leaseNode(152, 61)).replaceAll('10.1.10.152', '10.9.9.152');
  const { init } = await serveCisCluster([SELECTOR], members, JSON.parse(remoteNode));

  const { code, stderr } = await init();

  expect(code).toBe(0);
  expect(stderr.includes('Only 1 of 2 nodes'), stderr).toBe(isCounted);
});

it('init --node-list takes the node selector from a CIS Deployment in the list', async () => {
  const { api, setup } = await serveCisCluster([SELECTOR]);
  const items = [
    ...api.store.all().map((node) => ({ ...node, kind: 'Node' })),
    ...api.deployments.map((deployment) => ({ ...deployment, kind: 'Deployment' })),
  ];
  const offline = new ExistingSetup(setup.devices, ['--node-list', 'nodes.json']);
  writeFileSync(path.join(offline.folder, 'nodes.json'), JSON.stringify({ kind: 'List', items }));

  const args = ['init', '--yes', '--name', 'site-a', '--network', '10.244.0.0/16'];
  const result = await offline.run([...args, ...offline.flags]);

  expect(result).toEndWith(0, { stderr: ['CIS ignores node-152'] });
  expect(parse(offline.readFile('flannel-bigip.yaml')).kubernetes.ignoreNodes).toBe('edge!=yes');
});
