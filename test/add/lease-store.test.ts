// Whether flannel uses the selected etcd, and the Node annotations that `add` writes if it does.

import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { BIGIP_FLAGS, clusterKeys, configWithRange, leaseKey, permanent } from './keys.ts';

const etcd = useEtcd({ v2: true });
const v2 = createEtcdTestClient(etcd, 'v2');
const v3 = createEtcdTestClient(etcd, 'v3');

const add = (...args: string[]) =>
  runCliFast([
    ...['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--network', '10.244.0.0/16', '--yes'],
    ...['--endpoints', etcd.endpoints.join(','), '--etcd-api', 'v3', '--settle', '1ms', ...args],
  ]);

async function startCluster(nodes: readonly NodeObject[]) {
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  return { api, flags: ['--kubeconfig', api.kubeconfig('admin')] };
}

describe("Kubernetes's own etcd", () => {
  const DAEMON_SET_KEY = '/registry/daemonsets/kube-flannel/kube-flannel-ds';
  /** The start of a DaemonSet in protobuf, and its container's arguments. */
  const daemonSet = (argument: string) => ({
    [DAEMON_SET_KEY]: permanent(
      `k8s\0\n\u0014\n\u0007apps/v1"\t--ip-masq"\u0011${argument}*\u001e`,
    ),
  });

  it('is refused if its flannel DaemonSet has --kube-subnet-mgr', async () => {
    await v3.fill(daemonSet('--kube-subnet-mgr'));
    // etcd's flags would make `init` use etcd.
    const init = 'flannel-bigip init --bigip https://BIGIP-ADDRESS,mode=vxlan\n';
    expect(await add()).toEndWith(1, { stdout: [DAEMON_SET_KEY, init] });
    expect(await v3.all()).toEqual(daemonSet('--kube-subnet-mgr'));
  });

  it.each(['--etcd-endpoints=https://10.1.10.151:2379', '--kube-subnet-mgr=false'])(
    'is written if its flannel DaemonSet has %s, and still waits for a config',
    async (argument) => {
      await v3.fill(daemonSet(argument));
      expect(await add()).toEndWith(0, { stdout: ['Applied and verified: 2 changes.'] });
    },
  );

  it('is written if nodes have leases there, whatever a DaemonSet says', async () => {
    await v3.fill({ ...clusterKeys(), ...daemonSet('--kube-subnet-mgr') });
    expect(await add()).toEndWith(0);
  });
});

describe('nodes in the other store', skipWithoutV2Store(), () => {
  it('prevent a second network in the selected store', async () => {
    await Promise.all([v2.fill(clusterKeys()), v3.fill({})]);
    onTestFinished(() => v2.fill({}));
    expect(await add()).toEndWith(1, { stdout: ['Pass --etcd-api v2.'] });
    expect(await v3.all()).toEqual({});
  });

  it('only cause a warning during a migration, when both stores have the network', async () => {
    await Promise.all([v2.fill(clusterKeys()), v3.fill(clusterKeys())]);
    onTestFinished(() => v2.fill({}));
    expect(await add()).toEndWith(0, { stdout: ['the v2 store also has node leases'] });
  });
});

describe('with --kubeconfig', () => {
  it('annotates the Nodes from their leases', async () => {
    await v3.fill(clusterKeys());
    const { api, flags } = await startCluster([nodeObject(151), nodeObject(152)]);

    const result = await add(...flags);

    expect(result).toEndWith(0, { stdout: ['Applied and verified: 4 changes.'] });
    expect(result.stdout).not.toContain('run add again');
    expect(api.store.get('node-151').metadata.annotations).toMatchObject({
      'flannel.alpha.coreos.com/backend-data': expect.stringContaining('5a:7d:2e:91:0c:44'),
      'flannel.alpha.coreos.com/public-ip': '10.1.10.151',
    });
    expect(await v3.all()).toEqual(clusterKeys(configWithRange(1, 99), { 100: LEASE_VALUE }));
  });

  it("refuses the subnet of a Node's reservation, even with --confirm", async () => {
    const reservation = permanent(nodeLease('10.1.10.153', '5a:7d:2e:91:0c:46'));
    const keys = { ...clusterKeys(), [leaseKey(100)]: reservation };
    await v3.fill(keys);
    const { flags } = await startCluster([151, 152, 153].map((number) => nodeObject(number)));

    expect(await add(...flags, '--confirm', '/coreos.com/network')).toEndWith(1, {
      stdout: ['in use by the node with the lease 10.244.100.0-24'],
    });
    expect(await v3.all()).toEqual(keys);
  });

  it('refuses a cluster whose Nodes hold the leases', async () => {
    await v3.fill({});
    const { api, flags } = await startCluster([leaseNode(151, 1), leaseNode(152, 2)]);

    expect(await add(...flags)).toEndWith(1, {
      stdout: ['--kube-subnet-mgr', 'flannel-bigip init'],
    });
    expect(await v3.all()).toEqual({});
    expect(api.requests.filter(({ verb }) => verb === 'patch')).toEqual([]);
  });
});
