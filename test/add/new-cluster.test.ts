import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DOWN, ENTER, runWithPrompts } from '../support/cli/prompts.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { BIGIP_FLAGS, CONFIG_KEY, leaseKey, NODE_LEASES } from './keys.ts';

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
