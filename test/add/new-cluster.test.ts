import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DOWN, ENTER, runWithPrompts } from '../support/cli/prompts.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { BIGIP_FLAGS, CONFIG_KEY, leaseKey, NODE_LEASES, WIDE_CONFIG } from './keys.ts';

describe('add --network on an empty etcd', skipWithoutV2Store(), () => {
  const etcd = useEtcd({ v2: true });
  const clients = { v2: createEtcdTestClient(etcd, 'v2'), v3: createEtcdTestClient(etcd, 'v3') };
  const buildArgs = (...args: string[]) => [
    ...['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--network', '10.244.0.0/16'],
    ...['--endpoints', etcd.endpoints.join(','), '--settle', '1ms', ...args],
  ];
  beforeEach(() => Promise.all([clients.v2.fill({}), clients.v3.fill({})]).then(() => {}));

  it.each([
    ['v3', 'v2', ENTER],
    ['v2', 'v3', `${DOWN}${ENTER}`],
  ] as const)(
    'asks for the store in a terminal, and writes only to %s',
    async (api, otherApi, keys) => {
      const result = await runWithPrompts(buildArgs(), temporaryFolder(), [
        ['Which etcd API version does flanneld use?', keys],
        ['Apply these changes?', `y${ENTER}`],
      ]);

      expect(result).toEndWith(0);
      expect(Object.keys(await clients[api].all()).sort()).toEqual([CONFIG_KEY, leaseKey(100)]);
      expect(await clients[otherApi].all()).toEqual({});
    },
  );

  it('does not guess the store without a terminal', async () => {
    expect(await runCliFast(buildArgs('--yes'))).toEndWith(1, { stderr: ['--etcd-api v3'] });
  });

  it('does not ask for --network again', async () => {
    expect((await runCliFast(buildArgs('--yes'))).stderr).not.toContain('--network');
  });

  describe('if --network is missing', () => {
    const NEW_NETWORK_FLAGS = '--network 10.244.0.0/16 --etcd-api v3';
    const buildArgsWithoutNetwork = (...args: string[]) => [
      ...['add', '10.244.100.0/24', ...BIGIP_FLAGS],
      ...['--endpoints', etcd.endpoints.join(','), ...args],
    ];

    it.each(['table', 'json'])('names both flags, and keeps its doubts: %s', async (output) => {
      const args = buildArgsWithoutNetwork('--yes', '-o', output);
      const result = await runCliFast(args);

      expect(result).toEndWith(1, {
        stderr: [NEW_NETWORK_FLAGS, '--etcd-api v2', 'check --prefix', 'restore BACKUP'],
      });
      expect(result.stderr).not.toContain('site file');
      expect(await runCliFast([...args, ...NEW_NETWORK_FLAGS.split(' ')])).toEndWith(0);
    });

    it('asks no question in a terminal', async () => {
      const { code, screen } = await runWithPromptsInProcess(
        buildArgsWithoutNetwork(),
        temporaryFolder(),
      );

      expect(code).toBe(1);
      expect(screen).toContain(NEW_NETWORK_FLAGS);
      expect(screen).not.toContain('?');
    });

    it('names the prefix of an existing network first', async () => {
      await clients.v3.put('/other/config', WIDE_CONFIG);
      onTestFinished(async () => {
        await clients.v3.remove('/other/config');
      });

      expect(await runCliFast(buildArgsWithoutNetwork())).toEndWith(1, {
        stderr: /--prefix \/other\n.*--network /s,
      });
    });
  });

  it.each(['v2', 'v3'])(
    'says each doubt once, and ends with flanneld and list: %s',
    async (api) => {
      const result = await runCliFast(buildArgs('--yes', '--etcd-api', api));

      expect(result).toEndWith(0, {
        stdout: /Next, start flanneld.*(\n.+){2}\n {2}flannel-bigip list .*\n$/,
      });
      for (const doubt of ['restore BACKUP', '--kube-subnet-mgr', 'check --prefix'])
        expect(result.stdout.split(doubt)).toHaveLength(2);
    },
  );

  it('annotates the Nodes and lists the remaining steps when it is run again', async () => {
    const api = await startApiServer([nodeObject(151), nodeObject(152)]);
    onTestFinished(() => api.stop());
    const args = buildArgs('--yes', '--etcd-api', 'v3', '--kubeconfig', api.kubeconfig('admin'));
    const first = await runCliFast(args);
    expect(first).toEndWith(0);
    expect(first.stdout.match(/start flanneld on/g)).toHaveLength(1);

    await clients.v3.fill({ ...(await clients.v3.all()), ...NODE_LEASES });
    expect(await runCliFast(args)).toEndWith(0, {
      stdout: ['Applied and verified: 2 changes.', 'check the tunnel', 'doctor ping'],
    });
  });
});
