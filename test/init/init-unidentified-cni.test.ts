import { readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { WIZARD_PROVIDERS } from '../../src/commands/init/connect.ts';
import { ClusterReader } from '../../src/commands/init/wizard/read-cluster.ts';
import { systemClock } from '../../src/system-clock.ts';
import { bigipStoreJson } from '../support/bigip/site.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { createTestRuntime } from '../support/cli/in-process.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  DECLINE_APPLY,
  DOWN,
  ENTER,
  INTERRUPT,
  type PromptResponse,
  UP,
} from '../support/cli/prompts.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { waitUntil } from '../support/wait.ts';

const QUESTION = 'Does this cluster run flannel with etcd?';
const NUMBERS = [151, 152];
const BARE_NODES = NUMBERS.map((number) => ({ ...nodeObject(number), spec: {} }));
const NODES_WITH_POD_CIDRS = NUMBERS.map((number) => {
  const podCIDR = `10.244.${number}.0/24`;
  return { ...nodeObject(number), spec: { podCIDR, podCIDRs: [podCIDR] } };
});
const SITE = ['init', '--name', 'a', '--without-bigip'];
const WRITE: readonly PromptResponse[] = [['Write flannel-bigip.yaml?', ENTER], DECLINE_APPLY];

async function startCluster(nodes: readonly NodeObject[]) {
  const api = await startApiServer([...nodes]);
  onTestFinished(() => api.stop());
  const folder = temporaryFolder({ 'store.json': bigipStoreJson() });
  const readSite = () => parse(readFileSync(`${folder}/flannel-bigip.yaml`, 'utf8'));
  return { api, folder, readSite, kubeconfig: ['--kubeconfig', api.kubeconfig('admin')] };
}

describe('init, if it can only assume cni: pod-cidr,', () => {
  it('continues with etcd if the user says that flannel uses it', async () => {
    const { folder, kubeconfig, readSite } = await startCluster(NODES_WITH_POD_CIDRS);
    const result = await runWithPromptsInProcess([...SITE, ...kubeconfig], folder, [
      [`${QUESTION} Yes, flanneld runs with --etcd-endpoints ❯ No`, `${UP}${ENTER}`],
      ['etcd endpoints:', `file:store.json${ENTER}`],
      ...WRITE,
    ]);

    expect(result).toEndWith(0);
    expect(readSite()).toMatchObject({
      etcd: { endpoints: ['file:store.json'] },
      kubernetes: { context: 'test' },
    });
  });

  it('keeps the assumption otherwise', async () => {
    const { folder, kubeconfig, readSite } = await startCluster(NODES_WITH_POD_CIDRS);
    await runWithPromptsInProcess([...SITE, ...kubeconfig], folder, [
      [QUESTION, ENTER],
      ['Cluster CIDRs', ENTER],
      ...WRITE,
    ]);

    expect(readSite()).toMatchObject({ cni: 'pod-cidr' });
  });

  it('does not ask if pod IPs confirm the assumption', async () => {
    const { api, folder, kubeconfig } = await startCluster(NODES_WITH_POD_CIDRS);
    const pods = NUMBERS.flatMap((n) => [2, 3, 4].map((i) => [`10.244.${n}.${i}`, `node-${n}`]));
    api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [
      sliceOf('web', Object.fromEntries(pods)),
    ]);

    const { screen } = await runWithPromptsInProcess([...SITE, ...kubeconfig], folder, [
      ['Cluster CIDRs', INTERRUPT],
    ]);

    expect(screen).not.toContain(QUESTION);
  });

  const TUNNEL =
    '--bigip-subnet 10.244.100.0/24 --bigip-public-ip 10.1.10.245 --bigip-vtep-mac 00:0c:29:2e:db:2e'.split(
      ' ',
    );

  it('preselects etcd if flags describe a tunnel', async () => {
    const { folder, kubeconfig } = await startCluster(NODES_WITH_POD_CIDRS);
    expect(
      await runWithPromptsInProcess(['init', ...kubeconfig, ...TUNNEL], folder, [
        [`${QUESTION} ❯ Yes`, INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it('rejects --bigip-subnet without a terminal, because only flannel gives a BIG-IP a subnet', async () => {
    const { folder, kubeconfig } = await startCluster(NODES_WITH_POD_CIDRS);
    const result = await runBuiltCli(['init', ...kubeconfig, ...TUNNEL], { cwd: folder });

    expect(result).toEndWith(64, {
      stderr: ['only with flannel, but init found cni: pod-cidr', 'pass --endpoints'],
    });
    expect(result.stderr).not.toContain('first subnet');
  });
});

describe('init, if it cannot identify the CNI plugin,', () => {
  /** Answers the question for kubectl's current cluster. The etcd on the default endpoint is unreadable. */
  async function findCluster(keys: string) {
    const { api, folder } = await startCluster(BARE_NODES);
    let screen = '';
    const stdin = Object.assign(new PassThrough(), { isTTY: true });
    const stderr = Object.assign(new PassThrough(), { isTTY: true, columns: 80 });
    stderr.on('data', (chunk) => {
      screen += chunk;
    });
    const env = { KUBECONFIG: api.kubeconfig('admin') };
    const runtime = createTestRuntime({
      cwd: folder,
      env,
      clock: systemClock,
      stdin,
      stdout: stderr,
      stderr,
    });

    const found = new ClusterReader(
      {},
      folder,
      null,
      async () => null,
      runtime,
      WIZARD_PROVIDERS,
    ).find();
    await waitUntil('the question', () => screen.includes(QUESTION));
    stdin.write(keys);
    return found;
  }

  it('continues with etcd by default', async () => {
    expect(await findCluster(ENTER)).toBeNull();
  });

  it('fails if the user says that flannel does not use etcd', async () => {
    await expect(findCluster(`${DOWN}${ENTER}`)).rejects.toThrow(
      'Could not identify the CNI plugin',
    );
  });

  it('continues with apply without the node list if flannel uses etcd', async () => {
    const folder = temporaryFolder({
      'nodes.json': JSON.stringify({ kind: 'List', items: BARE_NODES }),
      'store.json': bigipStoreJson(),
    });

    expect(
      await runWithPromptsInProcess([...SITE, '--node-list', 'nodes.json'], folder, [
        [QUESTION, ENTER],
        ['etcd endpoints:', `file:store.json${ENTER}`],
        ['Write flannel-bigip.yaml?', ENTER],
        ['Continue with apply?', `y${ENTER}`],
      ]),
    ).toEndWith(0, { screen: ['No changes'] });
  });

  it('also asks about a node list, but not with --yes', async () => {
    const folder = temporaryFolder({
      'nodes.json': JSON.stringify({ kind: 'List', items: BARE_NODES }),
    });
    const args = [...SITE, '--node-list', 'nodes.json'];

    expect(
      await runWithPromptsInProcess(args, folder, [
        [QUESTION, ENTER],
        ['etcd endpoints:', INTERRUPT],
      ]),
    ).toEndWith(130);
    expect(await runWithPromptsInProcess([...args, '--yes'], folder)).toEndWith(1, {
      screen: ['Could not identify the CNI plugin'],
    });
  });
});
