import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { openTerminal } from '../support/cli/terminal.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import {
  BIGIP_FLAGS,
  clusterKeys,
  configWithRange,
  leaseKey,
  NODE_LEASES,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from './keys.ts';

const SUBNET = '10.244.100.0/24';
const VALUES = [SUBNET, ...BIGIP_FLAGS];
const CONFIG = configWithRange(1, 99);
const IN_SYNC = clusterKeys(CONFIG, { 100: LEASE_VALUE });
const WIDE_RANGE = clusterKeys(WIDE_CONFIG, { 100: LEASE_VALUE });
const THIRD_NODE = { value: nodeLease('10.1.10.153', '5a:7d:2e:91:0c:46'), expires: true };

const etcd = useEtcd({ v2: true });
const clients = { v2: createEtcdTestClient(etcd, 'v2'), v3: createEtcdTestClient(etcd, 'v3') };
const connection = () => ['--endpoints', etcd.endpoints.join(',')];
const run = (...args: string[]) => runCliFast([...args, ...connection()]);

async function fillStores({ v2 = {}, v3 = {} }: { v2?: Keyspace; v3?: Keyspace }) {
  await clients.v2.fill(v2);
  await clients.v3.fill(v3);
}

/** Checks the status in every format, and that nothing is written. Returns the text and the JSON report. */
async function expectStatus(status: number, ...flags: string[]) {
  const readKeys = () => Promise.all([clients.v2.keys(), clients.v3.keys()]);
  const keysBefore = await readKeys();
  const table = await run('diff', ...VALUES, ...flags);
  const json = await run('diff', ...VALUES, ...flags, '-o', 'json');
  const yaml = await run('diff', ...VALUES, ...flags, '-o', 'yaml');

  for (const result of [table, json, yaml]) expect(result).toEndWith(status);
  const report = JSON.parse(json.stdout);
  expect(parse(yaml.stdout)).toEqual(report);
  expect(await readKeys()).toEqual(keysBefore);
  return { text: table.stdout + table.stderr, report };
}

describe.each(['v2', 'v3'] as const)('diff with the arguments of add, on etcd %s', (api) => {
  it.each<[number, string, Keyspace, string, string[]?]>([
    [0, 'the lease is there', IN_SYNC, 'etcd already has this lease'],
    [
      0,
      'a peer has a lease too',
      { ...IN_SYNC, [leaseKey(101)]: permanent(PEER_LEASE) },
      'No changes',
    ],
    [0, 'a wide range is to be kept', WIDE_RANGE, 'No changes', ['--keep-range']],
    [
      0,
      'the lease lies between nodes',
      { ...WIDE_RANGE, [leaseKey(103)]: THIRD_NODE },
      'No changes',
    ],
    [
      0,
      'another lease is unreadable',
      { ...IN_SYNC, [leaseKey(9)]: permanent('{') },
      'value-unreadable',
    ],
    [2, 'the lease is gone', clusterKeys(CONFIG), '+ subnets/10.244.100.0-24'],
    [2, 'the lease has other values', clusterKeys(CONFIG, { 100: PEER_LEASE }), '~ subnets/'],
    [2, 'the lease is unreadable', clusterKeys(CONFIG, { 100: '{' }), '10.244.100.0-24'],
    [
      2,
      'the lease has a TTL',
      { ...IN_SYNC, [leaseKey(100)]: { value: LEASE_VALUE, expires: true } },
      'has a TTL',
    ],
    [2, 'the range includes the subnet', WIDE_RANGE, '~ config'],
    [2, 'the range has another end', IN_SYNC, '~ config', ['--subnet-max', '10.244.30.0']],
    [
      2,
      'a node has the subnet',
      { ...WIDE_RANGE, [leaseKey(100)]: THIRD_NODE },
      'subnet-held-by-node',
    ],
    [
      2,
      'a wider lease has the subnet',
      { ...clusterKeys(CONFIG), [`${ETCD_PREFIX}/subnets/10.244.100.0-23`]: permanent(PEER_LEASE) },
      'subnets-overlap',
    ],
    [
      2,
      'no range can exclude the subnet',
      { ...clusterKeys(), [leaseKey(103)]: THIRD_NODE },
      'range-includes-bigip',
    ],
    [2, 'the config is gone', NODE_LEASES, 'config-missing'],
    [
      1,
      'another lease has the public IP',
      clusterKeys(CONFIG, { 101: LEASE_VALUE }),
      'public-ip-shared',
    ],
    [1, 'the config is invalid', clusterKeys('{'), 'config-unreadable'],
    [
      1,
      'the backend is host-gw',
      clusterKeys(CONFIG.replace('vxlan', 'host-gw')),
      'backend-not-vxlan',
    ],
    [1, 'the network is another one', IN_SYNC, 'network-differs', ['--network', '10.1.0.0/16']],
  ])('exits with %i if %s', async (status, _situation, keys, expectedText, flags = []) => {
    await fillStores({ [api]: keys });

    const { text, report } = await expectStatus(status, ...flags);

    expect(text).toContain(expectedText);
    expect(text).not.toMatch(/the site file|^ *1\. |roll back/m);
    const dryRun = await run('add', ...VALUES, ...flags, '--dry-run', '-o', 'json');
    const { changes, problems, dangers } = JSON.parse(dryRun.stdout);
    expect(report).toMatchObject({ changes, problems, dangers });
  });

  it('names the right prefix if the given one has no config', async () => {
    await fillStores({ [api]: IN_SYNC });
    expect((await expectStatus(2, '--prefix', '/typo')).text).toContain(`--prefix ${ETCD_PREFIX}`);
  });

  it('exits with 1 if the prefix lies among the leases', async () => {
    await fillStores({ [api]: IN_SYNC });
    const { text } = await expectStatus(1, '--prefix', `${ETCD_PREFIX}/subnets`, '--etcd-api', api);
    expect(text).toContain('prefix-among-leases');
  });
});

it('exits with 2 if both stores are empty, and says how to restore the keys', async () => {
  await fillStores({});
  const { text, report } = await expectStatus(2);
  expect(text).toMatch(/Neither.*needs --etcd-api.*config-missing.*restore BACKUP/s);
  expect(report.outcome).toBe('differs');
  await expectStatus(2, '--network', '10.244.0.0/16');
});

it.each(['table', 'json', 'yaml'])('exits with 1 if etcd is unreachable (%s)', async (format) => {
  const [port] = await freePorts(1);
  const args = ['diff', ...VALUES, '--endpoints', `http://127.0.0.1:${port}`, '-o', format];
  expect(await runCliFast(args, { cwd: temporaryFolder() })).toEndWith(1, {
    stderr: [`127.0.0.1:${port}`],
  });
});

it('exits with 1 if both stores have keys', async () => {
  await fillStores({ v2: IN_SYNC, v3: IN_SYNC });
  await expectStatus(1);
});

describe('with --kubeconfig', () => {
  async function startCluster(nodes = [nodeObject(151), nodeObject(152)]) {
    await fillStores({ v3: IN_SYNC });
    const api = await startApiServer(nodes);
    onTestFinished(() => api.stop());
    return { api, flags: ['--kubeconfig', api.kubeconfig('admin')] };
  }

  it('compares the Node annotations', async () => {
    const { api, flags } = await startCluster();
    await expectStatus(2, ...flags);
    expect(api.requests.filter(({ verb }) => verb === 'patch')).toEqual([]);

    expect(await run('add', ...VALUES, ...flags, '--yes')).toEndWith(0);
    await expectStatus(0, ...flags);
  });

  it('exits with 1 if the leases in etcd are leftovers', async () => {
    const { api, flags } = await startCluster([leaseNode(151, 23), leaseNode(152, 57)]);
    api.addObjects([
      {
        apiVersion: 'apps/v1',
        kind: 'DaemonSet',
        metadata: { namespace: 'kube-flannel', name: 'kube-flannel-ds' },
        spec: { template: { spec: { containers: [{ args: ['--kube-subnet-mgr'] }] } } },
        status: {
          observedGeneration: 2,
          currentNumberScheduled: 2,
          numberReady: 2,
          updatedNumberScheduled: 2,
        },
      },
    ]);
    expect((await expectStatus(1, ...flags)).text).toContain('look like leftovers');
  });

  it('prints its report, and has the status of add, if the kubeconfig is missing', async () => {
    await fillStores({ v3: IN_SYNC });
    const flags = ['--kubeconfig', path.join(temporaryFolder(), 'missing.conf')];
    const { code } = await run('add', ...VALUES, ...flags, '--dry-run');
    expect((await expectStatus(Number(code), ...flags)).report.outcome).toBe('failed');
  });

  it('exits with 1 if the cluster is unreachable, and does not advise --only', async () => {
    const { api, flags } = await startCluster();
    await api.stop();
    expect((await expectStatus(1, ...flags, '--timeout', '1s')).text).not.toContain('--only');
  });
});

it('asks nothing in a terminal, and names the add command that corrects the drift', async () => {
  await fillStores({ v3: clusterKeys() });
  const args = [...VALUES, '--keep-range', ...connection()];
  const terminal = openTerminal(['diff', ...args], temporaryFolder());
  await terminal.waitForText(`Next: flannel-bigip add ${args.join(' ')}`);
  expect(await terminal.ended).toMatchObject({ code: 2 });

  const withoutValues = openTerminal(['diff', SUBNET, ...connection()], temporaryFolder());
  expect(await withoutValues.ended).toMatchObject({ code: 64 });
});

describe('the command line', () => {
  it.each([
    [[SUBNET], 'diff requires --public-ip and --vtep-mac'],
    [['--keep-range'], 'diff requires --public-ip and --vtep-mac'],
    [['--public-ip', '10.1.10.245'], 'diff requires --vtep-mac'],
    [[...VALUES, '--context', 'a'], '--context requires --kubeconfig'],
    [[...VALUES, '--keep-range', '--subnet-max', '10.244.9.0'], '--keep-range cannot be used'],
    [['--subnet', SUBNET], `flannel-bigip diff ${SUBNET}`],
    [['1-site.yaml'], 'pass --file 1-site.yaml'],
    [['bigip-1'], 'Unexpected argument bigip-1'],
  ])('is rejected as %j', async (args, message) => {
    expect(await run('diff', ...args)).toEndWith(64, { stderr: [message] });
  });

  it.each([
    '--file=a.yaml',
    '--only=etcd',
    '--prune',
    '--adopt',
    '--disable-configsync',
    '--tmsh',
    '--save=plan.json',
    '--node-list=nodes.json',
    '--bigip-password-file=password',
    '--insecure',
  ])('is rejected with %s', async (flag) => {
    const message = `${flag.split('=')[0]} cannot be used with the arguments of add`;
    expect(await run('diff', ...VALUES, flag)).toEndWith(64, { stderr: [message] });
  });

  it('is rejected beside a site file, as that of add is', async () => {
    const cwd = temporaryFolder();
    writeFileSync(path.join(cwd, 'flannel-bigip.yaml'), DEFAULT_SITE_YAML);
    expect(await runCliFast(['diff', ...VALUES, ...connection()], { cwd })).toEndWith(64, {
      stderr: ['has the site file', 'another folder'],
    });
  });

  it('needs no subnet, and exits with 3 for an invalid one, as add does', async () => {
    await fillStores({ v3: IN_SYNC });
    expect(await run('diff', ...BIGIP_FLAGS)).toEndWith(0);
    expect(await run('diff', '10.244.300.0/24', ...BIGIP_FLAGS)).toEndWith(3);
  });
});
