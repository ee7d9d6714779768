// Covers the forms of `remove --ignore-not-found` that write to a BIG-IP or to Nodes. `test/etcd/` covers the leases.

import { expect, it, onTestFinished } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const device = useBigipSimulators();

it.each([
  'remove bigip-1 dry-run',
  'remove bigip-1 dry-run --only bigip-1',
  'remove bigip-1 dry-run --only bigip',
  'remove bigip-1 dry-run --endpoints file:missing/store.json',
  'remove bigip-1 --only bigip-1 -- dry-run',
  'remove bigip-1 --only bigip-1 –dryrun',
])('%s does not change the BIG-IP', async (line) => {
  const bigip = await device();
  configureVxlanManually(bigip, {});
  const args = line.replace('remove', 'remove --yes --ignore-not-found').split(' ');

  expect(await new BigIpSite([bigip]).run(args)).toEndWith(64);

  expect(listWriteRequests(bigip)).toEqual([]);
});

// The switch does not apply to the names of Nodes, so any unknown name already stops the command.
it.each([
  ['remove --only nodes node-151 dry-run', 1],
  ['remove --only nodes node-151 –dryrun', 1],
  ['remove --only nodes -- dry-run', 1],
  ['remove --only nodes node-151 node-9', 1],
])('%s exits with %i, and does not change the Nodes', async (line, status) => {
  const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => cluster.stop());
  const site = new BigIpSite([await device()]);
  const flags = ['--yes', '--kubeconfig', cluster.kubeconfig('annotator')];
  expect(await site.run(['apply', '--only', 'nodes', ...flags])).toEndWith(0);
  const annotatedNodes = JSON.stringify(cluster.store.all());
  const [command = '', ...args] = line.split(' ');

  expect(await site.run([command, '--ignore-not-found', ...flags, ...args])).toEndWith(status);

  expect(JSON.stringify(cluster.store.all())).toBe(annotatedNodes);
});

it('accepts a Node named dry-run', async () => {
  const node = nodeObject(151);
  const cluster = await startApiServer([
    { ...node, metadata: { ...node.metadata, name: 'dry-run' } },
  ]);
  onTestFinished(() => cluster.stop());
  const site = new BigIpSite([await device()]);
  const flags = ['--only', 'nodes', '--yes', '--kubeconfig', cluster.kubeconfig('annotator')];
  expect(await site.run(['apply', ...flags])).toEndWith(0);

  expect(await site.run(['remove', 'dry-run', '--ignore-not-found', ...flags])).toEndWith(0);

  expect(JSON.stringify(cluster.store.all())).not.toContain('VtepMAC');
});
