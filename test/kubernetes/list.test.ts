import { afterEach, beforeEach, expect, it } from 'vitest';
import { captureStdoutLines, runCli, startCli, temporaryFolder } from '../support/cli/process.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const WATCH = ['list', '--watch', '-o', 'json'];
let api: ApiServer;
let cwd: string;

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  cwd = temporaryFolder({
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('reader')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
`,
  });
});
afterEach(() => api.stop());

it('list --watch prints each change of a Node, and reports a lost connection once', async () => {
  const running = startCli(WATCH, { cwd });
  const lines = captureStdoutLines(running);
  await waitUntil('the first Nodes', () => lines().length === 2);
  api.store.create(leaseNode(153, 77));
  await waitUntil('the new Node', () => lines().length === 3);
  await api.goOffline();
  await waitUntil('the loss', () => running.stderr().includes('Lost the connection'));
  api.store.remove('node-151');
  await api.listen();
  await waitUntil('the removal', () => lines().length === 4);
  running.child.kill('SIGINT');
  const result = await running.result;

  const events = lines().map((line) => JSON.parse(line));
  expect(events.map(({ event, lease }) => `${event} ${lease.node} ${lease.subnet}`)).toEqual([
    'added node-151 10.244.23.0/24',
    'added node-152 10.244.61.0/24',
    'added node-153 10.244.77.0/24',
    'removed node-151 10.244.23.0/24',
  ]);
  const location = `Kubernetes at ${api.url}`;
  const [lost, ...otherLines] = result.stderr.split('\n');
  expect(result).toEndWith(130);
  expect(lost).toContain(`Lost the connection to ${location}. `);
  expect(otherLines).toEqual([`Reconnected to ${location}.`, '']);
});

it('list --watch exits with an error if the API server denies access', async () => {
  api.fail({ verb: 'list', times: 1000, answer: 403 });
  expect(await runCli(WATCH, { cwd })).toEndWith(1, {
    stderr: /^error: Failed to list nodes\. The API server .* denied permission/,
  });
});
