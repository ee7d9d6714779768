// Whether flannel uses the selected etcd, and the Node annotations that `add` writes if it does.

import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { reservePort } from '../support/network/ports.ts';
import { LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  clusterKeys,
  clusterKeysWithOutdatedVni,
  configWithRange,
  leaseKey,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from './keys.ts';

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
  /** The start of a DaemonSet in protobuf, its container's arguments, and the start of its status. */
  const daemonSet = (argument: string, podCount = '\u0002') => ({
    [DAEMON_SET_KEY]: permanent(
      `k8s\0\n\u0014\n\u0007apps/v1"\t--ip-masq"\u0011${argument}*\u001e\u001a\u0010\b${podCount}\u0010\0\u0018${podCount} ${podCount}`,
    ),
  });

  it('is refused if its flannel DaemonSet has --kube-subnet-mgr', async () => {
    await v3.fill(daemonSet('--kube-subnet-mgr'));
    // etcd's flags would make `init` use etcd.
    const init = `flannel-bigip init --network 10.244.0.0/16 --bigip-subnet 10.244.100.0/24 --bigip-public-ip 10.1.10.245 --bigip-vtep-mac 00:0c:29:2e:db:2e\n`;
    expect(await add()).toEndWith(1, { stderr: [DAEMON_SET_KEY, init] });
    expect(await v3.all()).toEqual(daemonSet('--kube-subnet-mgr'));
  });

  it('is written if that DaemonSet has no scheduled pods', async () => {
    await v3.fill(daemonSet('--kube-subnet-mgr', '\0'));
    expect(await add()).toEndWith(0, { stdout: ['Applied and verified: 2 changes.'] });
  });

  it("is refused although the DaemonSet's last applied manifest has a status without pods", async () => {
    const lastApplied = '{"status":{"currentNumberScheduled":0,"desiredNumberScheduled":0}}';
    await v3.fill(daemonSet(`--kube-subnet-mgr\u0012${lastApplied}`));
    expect(await add()).toEndWith(1, { stderr: [DAEMON_SET_KEY] });
  });

  it.each([
    [0, 0],
    [2, 1],
  ])('with a DaemonSet in JSON that has %i pods, add exits with %i', async (podCount, code) => {
    const spec = { template: { spec: { containers: [{ args: ['--kube-subnet-mgr'] }] } } };
    const status = { currentNumberScheduled: podCount, numberMisscheduled: 0 };
    await v3.fill({ [DAEMON_SET_KEY]: permanent(JSON.stringify({ spec, status })) });
    expect(await add()).toEndWith(code);
  });

  it('gets no advice to omit --kubeconfig, which would not help', async () => {
    await v3.fill(daemonSet('--kube-subnet-mgr=1'));
    const { flags } = await startCluster([leaseNode(151, 1)]);
    const result = await add(...flags);
    expect(result).toEndWith(1, { stderr: ['remove that flag from the DaemonSet'] });
    expect(result.stderr).not.toContain('omit --kubeconfig');
  });

  it.each([
    '--etcd-endpoints=https://10.1.10.151:2379',
    '--kube-subnet-mgr=false',
    '--kube-subnet-mgr=0',
  ])(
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
    expect(await add()).toEndWith(1, { stderr: ['Pass --etcd-api v2.'] });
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
    expect(result.stdout).not.toContain('again with --kubeconfig');
    expect(api.requestedUrls.join()).not.toContain('daemonsets');
    expect(result.stdout).toMatch(/next reboot.*node pin-mac\n/s);
    expect(api.store.get('node-151').metadata.annotations).toMatchObject({
      'flannel.alpha.coreos.com/backend-data': expect.stringContaining('5a:7d:2e:91:0c:44'),
      'flannel.alpha.coreos.com/public-ip': '10.1.10.151',
    });
    expect(await v3.all()).toEqual(clusterKeys(configWithRange(1, 99), { 100: LEASE_VALUE }));
  });

  it('lists no remaining steps if it cannot read the Nodes', async () => {
    await v3.fill(clusterKeysWithOutdatedVni());
    const { api, flags } = await startCluster([]);
    await api.goOffline();
    const result = await add(...flags);
    expect(result).toEndWith(1, { stdout: ['restart flanneld'] });
    expect(result.stdout).not.toContain('Remaining steps');
  });

  it("refuses the subnet of a Node's reservation, even with --confirm", async () => {
    const reservation = permanent(nodeLease('10.1.10.153', '5a:7d:2e:91:0c:46'));
    const keys = { ...clusterKeys(), [leaseKey(100)]: reservation };
    await v3.fill(keys);
    const { flags } = await startCluster([151, 152, 153].map((number) => nodeObject(number)));

    expect(await add(...flags, '--confirm', '/coreos.com/network')).toEndWith(1, {
      stderr: ['in use by the node with the lease 10.244.100.0-24'],
    });
    expect(await v3.all()).toEqual(keys);
  });

  it('refuses a cluster whose Nodes hold the leases', async () => {
    await v3.fill({});
    const { api, flags } = await startCluster([leaseNode(151, 1), leaseNode(152, 2)]);

    expect(await add(...flags)).toEndWith(1, {
      stderr: ['--kube-subnet-mgr', 'flannel-bigip init'],
    });
    expect(await v3.all()).toEqual({});
    expect(api.requests.filter(({ verb }) => verb === 'patch')).toEqual([]);
  });

  it('says to omit --kubeconfig if the sign is a leftover, which --confirm does not replace', async () => {
    await v3.fill({});
    const { flags } = await startCluster([leaseNode(151, 1)]);
    const result = await add(...flags, '--confirm', '/coreos.com/network');

    expect(result).toEndWith(1, { stderr: [/If flanneld does use etcd.* omit --kubeconfig/] });
    expect(result.stderr).not.toContain('Another prefix');
    expect(await v3.all()).toEqual({});
    expect(await add()).toEndWith(0, { stdout: ['Applied and verified: 2 changes.'] });
  });

  it.each([
    ['no config', {}],
    ['a config without leases', { [CONFIG_KEY]: permanent(WIDE_CONFIG) }],
  ])("names another prefix's config first if this prefix has %s", async (_, keys) => {
    await v3.fill({ ...keys, '/atomic.io/network/config': permanent(WIDE_CONFIG) });
    const { flags } = await startCluster([leaseNode(151, 1)]);
    expect(await add(...flags)).toEndWith(1, {
      stderr: [/--prefix \/atomic.io\/network\n.*flannel-bigip init.*omit --kubeconfig/s],
    });
  });

  it("takes a Node's lease without TTL for proof that flannel uses etcd", async () => {
    const keys = {
      [CONFIG_KEY]: permanent(configWithRange(1, 99)),
      [leaseKey(23)]: permanent(nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44')),
    };
    await v3.fill(keys);
    const { flags } = await startCluster([leaseNode(151, 1)]);
    const result = await add(...flags);

    expect(result).toEndWith(0, { stdout: ['Applied and verified: 2 changes.'] });
    expect(result.stdout).not.toMatch(/kube-subnet-mgr|start flanneld/);
    expect(await v3.all()).toEqual({ ...keys, [leaseKey(100)]: permanent(LEASE_VALUE) });
  });

  describe('beside a lease without TTL, a Node without a lease', () => {
    const keys = {
      [CONFIG_KEY]: permanent(configWithRange(1, 99)),
      [leaseKey(23)]: permanent(nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44')),
    };
    const withReadiness = (node: NodeObject, status: string) => ({
      ...node,
      status: {
        ...(node['status'] as object),
        nodeInfo: { kubeletVersion: 'v1.28.0' },
        conditions: [{ type: 'Ready', status }],
      },
    });

    it.each(['True', 'Unknown'])(
      'shows that the lease is a leftover if flanneld has annotated that Node (Ready: %s)',
      async (status) => {
        await v3.fill(keys);
        const nodes = [leaseNode(151, 1), leaseNode(152, 2)];
        const { api, flags } = await startCluster(nodes.map((node) => withReadiness(node, status)));

        expect(await add(...flags)).toEndWith(1, { stderr: ['[leases-in-kubernetes]'] });
        expect(await v3.all()).toEqual(keys);
        expect(api.requests.filter(({ verb }) => verb === 'patch')).toEqual([]);
      },
    );

    it.each([
      ['has just joined', nodeObject(152)],
      ['is the placeholder of a BIG-IP', { ...leaseNode(246, 101), status: {} }],
    ])('is no such sign if it %s', async (_, otherNode) => {
      await v3.fill(keys);
      const { flags } = await startCluster([leaseNode(151, 1), otherNode]);

      expect(await add(...flags)).toEndWith(0);
      expect(await v3.all()).toEqual({ ...keys, [leaseKey(100)]: permanent(LEASE_VALUE) });
    });
  });

  it("does not take another BIG-IP's lease for that proof, even if it has a placeholder Node", async () => {
    const keys = { [leaseKey(101)]: permanent(PEER_LEASE) };
    await v3.fill(keys);
    const annotations = { 'flannel.alpha.coreos.com/public-ip': '10.1.10.246' };
    const placeholder = { ...nodeObject(246, { annotations }), status: {} };
    const { flags } = await startCluster([leaseNode(151, 1), placeholder]);

    expect(await add(...flags)).toEndWith(1, { stderr: ['[leases-in-kubernetes]'] });
    expect(await v3.all()).toEqual(keys);
  });

  it("does not take the BIG-IP's own lease with a TTL for proof that flannel uses etcd", async () => {
    const keys = { [leaseKey(100)]: { value: LEASE_VALUE, expires: true } };
    await v3.fill(keys);
    const { flags } = await startCluster([leaseNode(151, 1), leaseNode(152, 2)]);

    expect(await add(...flags)).toEndWith(1, { stderr: ['[leases-in-kubernetes]'] });
    expect(await v3.all()).toEqual(keys);
  });
});

describe('if no node has a lease in etcd', () => {
  const DOUBT = /Not verified: whether flanneld reads this etcd.*\n$/;
  const { items } = JSON.parse(
    readFileSync('test/data/clusters/old-flanneld-with-bigip-node.json', 'utf8'),
  );

  /** An old flanneld writes the same annotations as flannel-bigip. */
  async function startOldCluster() {
    const cluster = await startCluster(items.filter(({ kind }: NodeObject) => kind === 'Node'));
    const { data } = items.find(({ kind }: NodeObject) => kind === 'ConfigMap');
    cluster.api.configMaps.set('kube-system/configmaps/kube-flannel-cfg', data);
    return cluster;
  }

  const flannelDaemonSet = (argument: string, currentNumberScheduled = 2) => ({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { namespace: 'kube-flannel', name: 'kube-flannel-ds' },
    spec: {
      template: { spec: { containers: [{ name: 'flannel', args: ['--ip-masq', argument] }] } },
    },
    status: { currentNumberScheduled },
  });

  async function addWithoutEtcd(...args: string[]) {
    const env = { ETCDCTL_ENDPOINTS: `http://127.0.0.1:${await reservePort()}` };
    const result = await runCliFast(['add', ...BIGIP_FLAGS, '--yes', '--timeout', '1s', ...args], {
      env,
    });
    return { result, env };
  }

  it('writes to an etcd that may have lost its keys, and ends with that doubt', async () => {
    await v3.fill({});
    const { flags } = await startOldCluster();
    expect(await add(...flags)).toEndWith(0, {
      stdout: ['may keep its leases in Kubernetes', 'flannel-bigip init --network', DOUBT],
    });
    expect(await v3.all()).toHaveProperty([leaseKey(100)]);
  });

  it('advises a restore before any restart if the Nodes are annotated, but have no podCIDR', async () => {
    await v3.fill(clusterKeys());
    const { flags } = await startCluster([nodeObject(151), nodeObject(152)]);
    await add(...flags);
    await v3.fill({});

    const result = await add(...flags);
    expect(result).toEndWith(0, {
      stdout: [
        /1\. If etcd .* restore BACKUP .* before you restart any flanneld\. Start flanneld/,
        'again once the nodes have leases',
        expect.not.stringContaining('again with --kubeconfig'),
        DOUBT,
      ],
    });
    expect(result.stdout).not.toContain('pin-mac');
  });

  it("still says to start flanneld if the only lease is an HA peer's", async () => {
    const peerLease = permanent(nodeLease('10.1.10.246', '00:0c:29:2e:db:2f'));
    await v3.fill({ [CONFIG_KEY]: permanent(configWithRange(1, 99)), [leaseKey(101)]: peerLease });
    expect(await add()).toEndWith(0, { stdout: ['In a new cluster, start flanneld'] });
  });

  it('has the same doubt without --kubeconfig', async () => {
    await v3.fill({ [CONFIG_KEY]: permanent(configWithRange(1, 99)) });
    expect(await add()).toEndWith(0, { stdout: DOUBT });
  });

  it('has no doubt if the Nodes show that no flanneld annotates them', async () => {
    await v3.fill({});
    const { api, flags } = await startCluster([nodeObject(151)]);
    api.addObjects([flannelDaemonSet('--kube-subnet-mgr=false')]);
    const result = await add(...flags);
    expect(result).toEndWith(0);
    expect(result.stdout).not.toContain('kube-subnet-mgr');
  });

  it('has no doubt once nodes have leases, although they have the same annotations', async () => {
    await v3.fill(clusterKeys());
    const { flags } = await startOldCluster();
    const result = await add(...flags, '--dry-run');
    expect(result).toEndWith(0);
    expect(result.stdout + result.stderr).not.toContain('kube-subnet-mgr');
  });

  it('names both readings before it suggests --network', async () => {
    await v3.fill({});
    const args = [
      'add',
      ...BIGIP_FLAGS,
      '--endpoints',
      etcd.endpoints.join(','),
      '--etcd-api',
      'v3',
    ];
    expect(await runCliFast(args)).toEndWith(1, {
      stderr: ['--network', '--kube-subnet-mgr', 'flannel-bigip init --bigip-public-ip'],
    });
  });

  it('refuses if the API shows a DaemonSet with --kube-subnet-mgr', async () => {
    await v3.fill({});
    const { api, flags } = await startOldCluster();
    api.addObjects([flannelDaemonSet('--kube-subnet-mgr')]);
    expect(await add(...flags)).toEndWith(1, { stderr: ['kube-flannel/kube-flannel-ds'] });
    expect(await v3.all()).toEqual({});
  });

  it('does not refuse because of a DaemonSet without scheduled pods', async () => {
    await v3.fill({});
    const { api, flags } = await startCluster([nodeObject(151)]);
    api.addObjects([flannelDaemonSet('--kube-subnet-mgr', 0)]);
    expect(await add(...flags)).toEndWith(0, { stdout: ['Applied and verified: 2 changes.'] });
  });

  it('only warns if it may not list DaemonSets', async () => {
    await v3.fill({});
    const { api, flags } = await startOldCluster();
    api.listFailures.set('/apis/apps/v1/daemonsets', 403);
    expect(await add(...flags)).toEndWith(0, { stdout: DOUBT });
  });

  it('refuses if a Node has the condition FlannelIsUp, even without annotations', async () => {
    await v3.fill({});
    const node = nodeObject(151);
    const conditions = [{ type: 'NetworkUnavailable', status: 'False', reason: 'FlannelIsUp' }];
    const { flags } = await startCluster([{ ...node, status: { conditions } }]);
    expect(await add(...flags)).toEndWith(1, { stderr: ['[leases-in-kubernetes]'] });
    expect(await v3.all()).toEqual({});
  });

  it('prints an init command that works if etcd is unreachable', async () => {
    const { flags } = await startOldCluster();
    const { result, env } = await addWithoutEtcd(...flags);
    expect(result).toEndWith(1, {
      stderr: [/^error: flannel may keep its leases in Kubernetes.*Cannot connect/],
    });

    const [, ...args] = /flannel-bigip init.*/.exec(result.stderr)?.[0].split(' ') ?? [];
    const cwd = temporaryFolder();
    expect(await runCliFast([...args, '--yes'], { cwd, env })).toEndWith(0);
    const siteFile = readFileSync(`${cwd}/flannel-bigip.yaml`, 'utf8');
    expect(siteFile).toMatch(/subnetManager: kubernetes.*10\.1\.10\.245.*00:0c:29:2e:db:2e/s);
  });

  it('names that reading for an unreachable etcd unless the Nodes rule it out', async () => {
    expect((await addWithoutEtcd()).result).toEndWith(1, {
      stderr: ['If flanneld runs with --kube-subnet-mgr'],
    });
    const { flags } = await startCluster([nodeObject(151)]);
    const { result } = await addWithoutEtcd(...flags);
    expect(result).toEndWith(1, { stderr: ['Cannot connect'] });
    expect(result.stderr).not.toContain('kube-subnet-mgr');
  });
});
