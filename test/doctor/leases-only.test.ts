// `doctor --only etcd,nodes` without a site file.

import { describe, expect, it, onTestFinished } from 'vitest';
import {
  CONFIG_KEY,
  clusterKeys,
  configWithRange,
  leaseKey,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { listUnusableAdvice } from '../support/cli/usable-advice.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { SLICES_PATH } from '../support/kubernetes/endpoints.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { CONFIG_VALUE, LEASE_VALUE, nodeLease } from '../support/sites.ts';

const SELECTIONS = ['etcd', 'nodes', 'etcd,nodes'];
const HEALTHY_KEYS = clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE });
const NODE_RESERVATION = { 57: nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45') };
const NO_LEASE = 'No BIG-IP has a valid lease';

const etcd = useEtcd();
const store = createEtcdTestClient(etcd, 'v3');

/** Runs a command in a terminal with 80 columns, and returns the last 23 rows as one line. The prompt takes the 24th. */
async function run(args: readonly string[]) {
  const options = { cwd: temporaryFolder(), columns: 80, env: { NO_COLOR: '1' } };
  const { code, stdout, stderr } = await runBuiltCli(args, options);
  const output = stdout + stderr;
  expect(await listUnusableAdvice(args, output, false), output).toEqual([]);

  const lines = output.trimEnd().split('\n');
  const rows = lines.flatMap((line) => line.match(/.{1,80}/g) ?? ['']);
  return { code, output, screen: rows.slice(-23).join(' ').replace(/\s+/g, ' ') };
}

/** Starts a cluster whose Nodes are annotated for the healthy leases, and then writes the keys to etcd. */
async function startCluster(keys: Keyspace) {
  const kubernetes = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => kubernetes.stop());
  const endpoints = ['--endpoints', etcd.endpoints.join(',')];
  const connection = [...endpoints, '--kubeconfig', kubernetes.kubeconfig('admin')];

  await store.fill(HEALTHY_KEYS);
  expect((await run(['apply', '--only', 'nodes', '--yes', ...connection])).code).toBe(0);
  await store.fill(keys);
  return {
    kubernetes,
    check: (only: string) => run(['doctor', '--only', only, ...connection]),
    runWithoutKubeconfig: (...args: string[]) => run(['doctor', ...args, ...endpoints]),
  };
}

it.each(SELECTIONS)(
  'passes --only %s for an HA pair, and says that no BIG-IP was checked',
  async (only) => {
    const { check } = await startCluster(
      clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE, 101: PEER_LEASE }),
    );

    const { code, output, screen } = await check(only);

    expect(code).toBe(0);
    expect(screen).toContain('no BIG-IP was checked');
    expect(screen).toContain('flannel-bigip doctor ping SELF-IP');
    expect(screen).not.toMatch(/doctor ping .*--kubeconfig/);
    expect(output).toMatch(/10\.1\.10\.245.*10\.1\.10\.246/);
    expect(output).not.toMatch(/^[!✗]|site file/m);
  },
);

it("says to restart flanneld before a Node gets the MAC of a lease that may be a snapshot's", async () => {
  const outdatedLease = { value: nodeLease('10.1.10.152', '5a:00:00:00:00:01'), expires: true };
  const { check } = await startCluster({ ...HEALTHY_KEYS, [leaseKey(57)]: outdatedLease });

  const { code, screen } = await check('etcd,nodes');

  expect(code).toBe(2);
  expect(screen).toContain('flannel-bigip apply --only nodes');
  expect(screen).toMatch(/If etcd was restored.*restart flanneld on every node first/);
  expect(screen).not.toContain('No traffic is interrupted');
});

it.each(SELECTIONS)('fails --only %s if no BIG-IP has a lease', async (only) => {
  const { check } = await startCluster(clusterKeys(CONFIG_VALUE));

  const { code, screen } = await check(only);

  expect(code).toBe(2);
  expect(screen).toContain(NO_LEASE);
  expect(screen).toContain('flannel-bigip add');
});

it.each([
  [
    'has no MAC',
    clusterKeys(CONFIG_VALUE, { 100: '{"PublicIP":"10.1.10.245","BackendType":"vxlan"}' }),
  ],
  [
    'has another backend than the network',
    clusterKeys(CONFIG_VALUE.replace('vxlan', 'host-gw'), { 100: LEASE_VALUE }),
  ],
  ["is a node's", clusterKeys(CONFIG_VALUE, NODE_RESERVATION)],
])('does not count a reservation that %s', async (_, keys) => {
  const { check } = await startCluster(keys);
  expect(await check('etcd')).toMatchObject({ code: 2, screen: expect.stringContaining(NO_LEASE) });
});

it("does not warn about a node's reservation in the range, unless the Nodes are unknown", async () => {
  const cluster = await startCluster(
    clusterKeys(CONFIG_VALUE, { ...NODE_RESERVATION, 100: LEASE_VALUE }),
  );

  const withNodes = await cluster.check('etcd');
  expect(withNodes.code).toBe(0);
  expect(withNodes.output).not.toMatch(/10\.1\.10\.152|etcd-range/);

  const withoutNodes = await cluster.runWithoutKubeconfig('--only', 'etcd');
  expect(withoutNodes.code).toBe(0);
  expect(withoutNodes.output.replace(/\s+/g, ' ')).toContain(
    'If that lease belongs to a node, change nothing.',
  );
});

it.each([
  [100, 'SubnetMax: 10.244.99.0'],
  [40, "Do not delete a BIG-IP's lease"],
])('warns about a range that includes the subnet 10.244.%i.0/24', async (octet, advice) => {
  const { check } = await startCluster(clusterKeys(WIDE_CONFIG, { [octet]: LEASE_VALUE }));

  const { code, screen } = await check('etcd,nodes');

  expect(code).toBe(0);
  expect(screen).toContain(
    `! etcd-range: flannel's allocation range includes 10.244.${octet}.0/24`,
  );
  expect(screen).toContain(advice);
});

describe('the advice for a range that includes a BIG-IP', () => {
  const leaseWithVni = nodeLease('10.1.10.245', '00:0c:29:2e:db:2e');

  it.each([
    ['one BIG-IP', { 100: LEASE_VALUE }, configWithRange(1, 99)],
    ['a lease that also has a VNI', { 100: leaseWithVni }, configWithRange(1, 99)],
    ['an HA pair', { 100: LEASE_VALUE, 101: PEER_LEASE }, configWithRange(1, 99)],
    ['an HA pair below the nodes', { 10: LEASE_VALUE, 11: PEER_LEASE }, configWithRange(12, 255)],
    ["a node's reservation", { ...NODE_RESERVATION, 100: LEASE_VALUE }, configWithRange(1, 99)],
    ['BIG-IPs on both sides', { 10: LEASE_VALUE, 100: PEER_LEASE }, configWithRange(11, 99)],
  ])('changes only the range when it is run as printed for %s', async (_, leases, config) => {
    const { check } = await startCluster(clusterKeys(WIDE_CONFIG, leases));
    const report = await check('etcd');
    expect(report.screen).not.toContain('restart flanneld');

    for (const [, command = ''] of report.output.matchAll(/^ +flannel-bigip (add .*)/gm)) {
      // With that flag, `add` would also write to the Nodes.
      expect(command).not.toContain('--kubeconfig');
      const { code, output } = await run([...command.split(' '), '--yes']);
      expect(code, output).toBe(0);
    }

    expect(await store.all()).toEqual(clusterKeys(config, leases));
    expect((await check('etcd')).output).not.toContain('etcd-range');
  });

  it("keeps its condition if the lease may be a node's", async () => {
    const cluster = await startCluster(clusterKeys(WIDE_CONFIG, { 100: LEASE_VALUE }));
    const { screen } = await cluster.runWithoutKubeconfig('--only', 'etcd');
    expect(screen).toMatch(
      /If that lease belongs to a node, change nothing\..* add 10\.244\.100\.0\/24 /,
    );
  });

  const withTwoLeases = (secondLease: string) =>
    clusterKeys(WIDE_CONFIG, { 100: LEASE_VALUE, 101: secondLease });
  const dualStackKeys = {
    [CONFIG_KEY]: permanent(
      WIDE_CONFIG.replace('{', '{"EnableIPv6":true,"IPv6Network":"fd00:10:244::/56",'),
    ),
    [`${leaseKey(100)}&fd00:10:244:64::-64`]: permanent(
      `${LEASE_VALUE.slice(0, -1)},"PublicIPv6":"fd00:10:1::245","BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}`,
    ),
  };

  it.each([
    ['nodes are on both sides', clusterKeys(WIDE_CONFIG, { 40: LEASE_VALUE }), 'No narrower range'],
    ['the network is dual-stack', dualStackKeys, 'Set SubnetMin'],
    ['two leases share a MAC', withTwoLeases(LEASE_VALUE.replace('.245', '.246')), 'Set SubnetMin'],
    ['two leases share an IP', withTwoLeases(PEER_LEASE.replace('.246', '.245')), 'Set SubnetMin'],
  ])('does not name add if %s', async (_, keys, advice) => {
    await store.fill(keys);
    const { stdout } = await runBuiltCli([
      'doctor',
      '--only',
      'etcd',
      '-o',
      'json',
      '--endpoints',
      etcd.endpoints.join(','),
    ]);
    expect(stdout).toContain(advice);
    expect(stdout).not.toContain('flannel-bigip add');
  });
});

it("repairs the annotation of a node's new MAC with the printed command", async () => {
  const rebootedNode = { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:99'), expires: true };
  const { check } = await startCluster({ ...HEALTHY_KEYS, [leaseKey(23)]: rebootedNode });

  const { code, output, screen } = await check('nodes');
  expect(code).toBe(2);
  expect(screen).toContain('Traffic may be lost, because nodes-annotations failed.');
  expect(screen).toContain('flannel-bigip apply --only nodes');

  const [, repair = ''] = /^ {2}flannel-bigip (.*)/m.exec(output) ?? [];
  const repaired = await run([...repair.split(' '), '--yes']);
  expect(repaired).toMatchObject({ code: 0, screen: expect.stringContaining('Restart CIS') });
  expect((await check('nodes')).code).toBe(0);
});

it('needs --kubeconfig for the Nodes', async () => {
  const { runWithoutKubeconfig } = await startCluster(HEALTHY_KEYS);
  expect(await runWithoutKubeconfig('--only', 'etcd,nodes')).toMatchObject({
    code: 64,
    screen: 'error: No kubeconfig is set. Pass --kubeconfig.',
  });
});

it('exits with status 3 for a missing --file, and without --only', async () => {
  const { runWithoutKubeconfig } = await startCluster(HEALTHY_KEYS);
  expect((await runWithoutKubeconfig('--only', 'etcd', '--file', 'missing.yaml')).code).toBe(3);

  const { code, output } = await runWithoutKubeconfig();
  expect(code).toBe(3);
  expect(/flannel-bigip \w.*/.exec(output)?.[0]).toContain(
    'doctor --only etcd,nodes --kubeconfig FILE',
  );
});

describe("pods in Docker's default network", () => {
  const ON_ONE_NODE = [sliceOf('web', { '172.17.0.2': 'node-151' })];
  const ON_BOTH_NODES = [...ON_ONE_NODE, sliceOf('api', { '172.17.0.2': 'node-152' })];

  async function startWithSlices(slices: readonly object[]) {
    const cluster = await startCluster(HEALTHY_KEYS);
    cluster.kubernetes.lists.set(SLICES_PATH, slices);
    return cluster;
  }

  it.each([
    ['one node', ON_ONE_NODE, 1],
    ['two nodes, with the same IP', ON_BOTH_NODES, 2],
  ])('are a warning on %s', async (_, slices, count) => {
    const { check } = await startWithSlices(slices);
    const { code, output, screen } = await check('etcd,nodes');
    expect(code).toBe(0);
    expect(screen).toContain("Docker's `--bip`");
    expect(output.match(/^! nodes-lease/gm)).toHaveLength(count);
  });

  it.each([403, 500])('are no warning if listing the endpoints fails with %i', async (status) => {
    const { check, kubernetes } = await startWithSlices(ON_ONE_NODE);
    kubernetes.listFailures.set(SLICES_PATH, status);
    const { code, output } = await check('etcd,nodes');
    expect(code).toBe(0);
    expect(output).not.toMatch(/^[!✗]/m);
  });

  it('are not read for --only etcd', async () => {
    const { check, kubernetes } = await startWithSlices(ON_ONE_NODE);
    const earlierCount = kubernetes.requestedUrls.length;
    await check('etcd');
    expect(kubernetes.requestedUrls.slice(earlierCount).join()).not.toContain(SLICES_PATH);
  });

  it('are not confused with a host-network pod, or a pod with another network beside others', async () => {
    const { check } = await startWithSlices([
      sliceOf('host', { '10.1.10.151': 'node-151' }),
      sliceOf('multus', { '192.168.7.5': 'node-152', '10.244.20.5': 'node-152' }),
    ]);
    expect((await check('etcd,nodes')).output).not.toMatch(/^[!✗]/m);
  });
});

it.each(['198.51.100', '10.1.10'])(
  'offers --iface on the last screen if the leases have other addresses in %s.0/24',
  async (network) => {
    const leases = [52, 53].map((n) => [
      leaseKey(n),
      { value: nodeLease(`${network}.${n}`, `5a:7d:2e:91:0c:${n}`), expires: true },
    ]);
    const { check } = await startCluster({
      [CONFIG_KEY]: permanent(CONFIG_VALUE),
      [leaseKey(100)]: permanent(LEASE_VALUE),
      ...Object.fromEntries(leases),
    });

    const { code, screen } = await check('etcd,nodes');

    expect(code).toBe(2);
    expect(screen).toMatch(/kubernetes\.nodes.*--iface/);
  },
);
