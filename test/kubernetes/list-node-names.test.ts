import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { captureStdoutLines, startCli } from '../support/cli/process.ts';
import { clusterStoreJson, startCluster } from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { waitUntil } from '../support/wait.ts';

async function start(...args: Parameters<typeof startCluster>) {
  const cluster = await startCluster(...args);
  onTestFinished(() => cluster.api.stop());
  return cluster;
}

function parseNodeNames(json: string): (string | null)[] {
  const rows = JSON.parse(json) as { kind: string; node: string | null }[];
  return rows.filter(({ kind }) => kind === 'node').map(({ node }) => node);
}

it('shows the name of the Node that uses each lease in etcd', async () => {
  const cluster = await start([nodeObject(21), nodeObject(23)], [21, 22, 23]);

  const table = await cluster.runAs('reader', ['list']);
  const json = await cluster.runAs('reader', ['list', '-o', 'json']);

  expect(table).toEndWith(0, { stderr: '' });
  expect(table.stdout).toMatch(/10\.1\.10\.21 .* node-21 /);
  expect(parseNodeNames(json.stdout)).toEqual(['node-21', null, 'node-23']);
});

it('shows no name for a lease that matches two Nodes', async () => {
  const node = nodeObject(21);
  const twin = { ...node, metadata: { ...node.metadata, name: 'twin' } };
  const cluster = await start([node, twin, nodeObject(22)], [21, 22]);
  const { stdout } = await cluster.runAs('reader', ['list', '-o', 'json']);
  expect(parseNodeNames(stdout)).toEqual([null, 'node-22']);
});

it('warns and lists the leases without names if the Nodes cannot be read', async () => {
  const { folder } = await start([nodeObject(21)], [21]);
  const result = await runCliFast(
    ['list', '-o', 'json', '--endpoints', 'file:etcd.json', '--kubeconfig', 'missing.conf'],
    { cwd: folder },
  );
  expect(result).toEndWith(0, {
    stderr: ['warning: Cannot look up the node names.', 'missing.conf'],
  });
  expect(parseNodeNames(result.stdout)).toEqual([null]);
});

it('shows the name of a Node that joins during --watch', async () => {
  const { api, folder } = await start([nodeObject(21)], [21]);
  const connection = ['--endpoints', 'file:etcd.json', '--kubeconfig', api.kubeconfig('reader')];
  const running = startCli(['list', '--watch', ...connection], { cwd: folder });
  const lines = captureStdoutLines(running);
  const findRow = (ip: string) => lines().find((line) => line.includes(` ${ip} `));
  await waitUntil('the first lease', () => findRow('10.1.10.21') !== undefined);

  api.store.create(nodeObject(22));
  const store = { ...JSON.parse(clusterStoreJson([21, 22])), revision: 1000 };
  writeFileSync(path.join(folder, 'next.json'), JSON.stringify(store));
  renameSync(path.join(folder, 'next.json'), path.join(folder, 'etcd.json'));
  await waitUntil('the new lease', () => findRow('10.1.10.22') !== undefined);
  running.child.kill('SIGINT');

  expect(await running.result).toEndWith(130, { stderr: '' });
  expect(findRow('10.1.10.21')).toContain(' node-21 ');
  expect(findRow('10.1.10.22')).toContain(' node-22 ');
});
