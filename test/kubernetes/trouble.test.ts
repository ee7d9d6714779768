import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import {
  clusterStoreJson,
  expectedNodeAnnotations,
  type FakeCluster,
  INITIAL_NODE_ANNOTATIONS,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const NODE_NUMBERS = [21, 22, 23];

let cluster: FakeCluster;
let clock: FastForwardClock;
beforeEach(async () => {
  clock = new FastForwardClock();
  cluster = await startCluster(
    NODE_NUMBERS.map((n) => nodeObject(n)),
    NODE_NUMBERS,
  );
});
afterEach(() => cluster.api.stop());

const APPLY = ['apply', '--only', 'nodes', '--yes'];
const apply = (...args: string[]) => cluster.runAs('annotator', [...APPLY, ...args], { clock });

describe('a failing API server', () => {
  it('is retried after the delay in Retry-After', async () => {
    cluster.api.fail({ verb: 'list', times: 1, answer: 429, retryAfter: 1 });
    cluster.api.fail({ verb: 'patch', times: 3, answer: 503 });
    const startedAt = clock.monotonicMs();
    expect(await apply()).toEndWith(0);
    expect(clock.monotonicMs() - startedAt).toBeGreaterThan(1_000);
    expect(clock.sleeps[0]).toBeGreaterThanOrEqual(1_000);
    expect(cluster.annotations()['node-22']).toEqual(expectedNodeAnnotations(22));
  });

  it('is retried only until the timeout', async () => {
    cluster.api.fail({ verb: 'list', times: 1000, answer: 503 });
    expect(await apply('--timeout', '1s')).toEndWith(1, {
      stderr: [
        'Failed to list nodes.',
        'reported an internal error (HTTP 503). Response: injected.',
      ],
    });
  });

  it('may lose a response, after which the next run completes the changes', async () => {
    cluster.api.fail({
      ...{ verb: 'patch', name: 'node-21', times: 1 },
      ...{ answer: 'reset', afterwards: true },
    });
    expect(await apply()).toEndWith(1, {
      stderr: ['The write to node-21 may or may not have been applied'],
    });
    expect(await apply()).toEndWith(0);
    expect(cluster.annotations()['node-21']).toEqual(expectedNodeAnnotations(21));
  });

  it('may expire a continue token, after which the list is restarted', async () => {
    await cluster.api.stop();
    const nodeNumbers = Array.from({ length: 600 }, (_, n) => n + 1);
    cluster = await startCluster(
      nodeNumbers.map((n) => nodeObject(n)),
      nodeNumbers,
    );
    let pages = 0;
    cluster.api.before(({ verb }) => {
      if (verb === 'list' && ++pages === 2) cluster.api.store.compact();
    });

    const result = await cluster.runAs('reader', ['diff', '--only', 'nodes', '-o', 'json']);

    expect(result).toEndWith(2);
    expect(JSON.parse(result.stdout).changes).toHaveLength(600);
    expect(pages).toBe(5);
  });
});

describe('a Node that has changed since it was read', () => {
  it('is patched after a status update, but not after another client changed its annotations', async () => {
    const { store } = cluster.api;
    const foreignAnnotations = expectedNodeAnnotations(22, '02:00:00:00:00:01');
    let isFirst = true;
    cluster.api.before(({ verb }) => {
      if (verb !== 'patch' || !isFirst) return;
      isFirst = false;
      const kubelet = store.get('node-21');
      store.update({ ...kubelet, status: { ...(kubelet['status'] as object), phase: 'x' } });
      store.update(nodeObject(22, { annotations: foreignAnnotations }));
      store.remove('node-23');
    });
    expect(await apply()).toEndWith(1, {
      stderr: [
        'Node node-22 was not updated, because another client changed it',
        'Node node-23 was deleted after it was read',
        '1 of 3 changes was applied (node-21).',
      ],
    });
    expect(cluster.annotations()).toEqual({
      'node-21': expectedNodeAnnotations(21),
      'node-22': foreignAnnotations,
    });
  });
});

describe('a run that is killed between two patches', () => {
  it('leaves complete annotations, and the next run finishes the rest', async () => {
    const args = [
      '--endpoints',
      'file:etcd.json',
      '--kubeconfig',
      cluster.api.kubeconfig('annotator'),
    ];
    const running = startCli([...APPLY, ...args], { cwd: cluster.folder });
    let patches = 0;
    cluster.api.before(async ({ verb }) => {
      if (verb !== 'patch' || ++patches < 3) return;
      running.child.kill('SIGKILL');
      await running.result;
    });
    const { signal } = await running.result;
    await waitUntil('every request to be answered', () => patches >= 3);
    cluster.api.before(null);
    const annotationsAfterKill = cluster.annotations();
    expect(await apply()).toEndWith(0);
    expect(signal).toBe('SIGKILL');
    for (const n of NODE_NUMBERS)
      expect([INITIAL_NODE_ANNOTATIONS, expectedNodeAnnotations(n)]).toContainEqual(
        annotationsAfterKill[`node-${n}`],
      );
    expect(Object.values(cluster.annotations())).toEqual(
      NODE_NUMBERS.map((n) => expectedNodeAnnotations(n)),
    );
  });
});

describe('a kubeconfig', () => {
  const readKubeconfig = () => readFileSync(cluster.api.kubeconfig('annotator'), 'utf8');
  const applyWith = (kubeconfig: string, ...args: string[]) => {
    const files = {
      'flannel-bigip.yaml': DEFAULT_SITE_YAML,
      'etcd.json': clusterStoreJson([21]),
      kubeconfig,
    };
    const connection = ['--endpoints', 'file:etcd.json', '--kubeconfig', 'kubeconfig'];
    return runCliFast([...APPLY, ...connection, ...args], { cwd: temporaryFolder(files) });
  };

  it.each([
    ['where nothing listens', 'the connection was refused'],
    ['whose host name cannot be resolved', 'the host name cannot be resolved'],
  ])('may name a server %s', async (what, message) => {
    const [port] = await freePorts(1);
    const server = what.startsWith('where')
      ? `https://127.0.0.1:${port}`
      : 'https://api.invalid:6443';
    expect(await applyWith(readKubeconfig().replaceAll(cluster.api.url, server))).toEndWith(1, {
      stderr: [`Cannot connect to the API server at ${new URL(server).host}: ${message}`],
    });
  });

  it('may have wrong credentials, which are not shown', async () => {
    const validKubeconfig = readKubeconfig();
    const [token = ''] = /token-annotator-[\w-]+/.exec(validKubeconfig) ?? [];
    expect(
      await applyWith(validKubeconfig.replace(token, `${token}-wrong`), '--verbose'),
    ).toEndWith(1, {
      stderr: ['did not authenticate the user', expect.not.stringContaining(token)],
    });
  });

  it.each([
    ['that names no cluster', '{}', [], 3, 'The kubeconfig does not select a cluster'],
    ['that cannot be read', 'a: [b\ntoken: secret', [], 3, 'is not a valid kubeconfig'],
    [
      'without that context',
      '{}',
      ['--context', 'x'],
      64,
      'The kubeconfig has no context named "x"',
    ],
  ])('%s is reported without printing its content', async (_, text, args, code, message) => {
    expect(await applyWith(text, '--verbose', ...args)).toEndWith(code, {
      stderr: [message, expect.not.stringContaining('secret')],
    });
  });

  it('that does not exist is named', async () => {
    const args = ['--endpoints', 'file:etcd.json', '--kubeconfig', 'nowhere'];
    expect(await runCliFast([...APPLY, ...args], { cwd: cluster.folder })).toEndWith(1, {
      stderr: [`The kubeconfig ${path.join(cluster.folder, 'nowhere')} does not exist`],
    });
  });
});
