// After a migration to `--kube-subnet-mgr`, etcd still has the old leases. Their MACs look like those of nodes that have rebooted.

import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { nodeLease } from '../support/sites.ts';
import { BIGIP_FLAGS, CONFIG_KEY, configWithRange, leaseKey, permanent } from './keys.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

const ROLLED_OUT = { numberReady: 2, updatedNumberScheduled: 2 };
const PLACEHOLDER_NODE = { ...leaseNode(246, 101), status: {} };

describe.each([true, false])('leases with other MACs than the Nodes (TTL: %s)', (expires) => {
  const keys = {
    [CONFIG_KEY]: permanent(configWithRange(1, 99)),
    [leaseKey(1)]: { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), expires },
    [leaseKey(2)]: { value: nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'), expires },
  };

  async function startCluster(flag: string, counts: object) {
    await client.fill(keys);
    const api = await startApiServer([leaseNode(151, 1), leaseNode(152, 2)]);
    onTestFinished(() => api.stop());
    api.addObjects([
      {
        apiVersion: 'apps/v1',
        kind: 'DaemonSet',
        metadata: { namespace: 'kube-flannel', name: 'kube-flannel-ds' },
        spec: { template: { spec: { containers: [{ name: 'flannel', args: [flag] }] } } },
        status: { observedGeneration: 2, currentNumberScheduled: 2, ...counts },
      },
    ]);
    const add = (...args: string[]) =>
      runCliFast([
        ...['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--kubeconfig', api.kubeconfig('admin')],
        ...['--endpoints', etcd.endpoints.join(','), '--settle', '1ms', '--yes', ...args],
      ]);
    const countPatches = () => api.requests.filter(({ verb }) => verb === 'patch').length;
    return { api, add, countPatches };
  }

  it.each([[[]], [[PLACEHOLDER_NODE]]])(
    'are refused as leftovers if each machine has a ready pod with that flag: %#',
    async (otherNodes) => {
      const { api, add, countPatches } = await startCluster('--kube-subnet-mgr', ROLLED_OUT);
      api.addObjects(otherNodes);

      expect(await add()).toEndWith(1, {
        stderr: ['look like leftovers', 'kube-flannel/kube-flannel-ds', 'flannel-bigip init'],
      });
      expect(JSON.parse((await add('-o', 'json')).stdout).outcome).toBe('refused');
      expect(countPatches()).toBe(0);
      expect(await client.all()).toEqual(keys);
    },
  );

  it.each([
    [
      'only half of the nodes have migrated',
      '--kube-subnet-mgr',
      { ...ROLLED_OUT, numberReady: 1 },
      200,
    ],
    [
      'a ready pod still has the old template',
      '--kube-subnet-mgr',
      { ...ROLLED_OUT, updatedNumberScheduled: 1 },
      200,
    ],
    ['all ready pods still have the old template', '--kube-subnet-mgr', { numberReady: 2 }, 200],
    ['the DaemonSet uses etcd', '--etcd-endpoints=https://10.1.10.151:2379', ROLLED_OUT, 200],
    ['the DaemonSets may not be read', '--kube-subnet-mgr', ROLLED_OUT, 403],
  ])('repair the Nodes if %s', async (_, flag, counts, status) => {
    const { api, add, countPatches } = await startCluster(flag, counts);
    if (status !== 200) api.listFailures.set('/apis/apps/v1/daemonsets', status);

    expect(await add()).toEndWith(0, { stdout: ['Restart CIS'] });
    expect(countPatches()).toBe(2);
  });
});
