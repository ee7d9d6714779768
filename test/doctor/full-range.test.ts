// Nodes without a lease, while the allocation range is full. The printed commands run against a real etcd.

import { expect, it, onTestFinished } from 'vitest';
import { CONFIG_KEY, configWithRange, leaseKey, permanent } from '../add/keys.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML, LEASE_VALUE, nodeLease } from '../support/sites.ts';

interface ReportedCheck {
  readonly id: string;
  readonly status: string;
  readonly message: string;
  readonly fix: readonly string[];
}

const FIRST_SUBNET = 10;
const WORKERS = ['10.1.10.151', '10.1.10.152'];
const IGNORED_NODE = '10.1.10.160';

const etcd = useEtcd();
const store = createEtcdTestClient(etcd, 'v3');

const listHosts = (network: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${network}.${index + 1}`);

/** Fills the range with one lease for each IP. The cluster has the Nodes 151 to 153, and the ignored Node 160. */
async function startCluster(leaseIPs: readonly string[], { freeSubnets = 0 } = {}) {
  const lastSubnet = FIRST_SUBNET + leaseIPs.length + freeSubnets - 1;
  const leases = leaseIPs.map((ip, index) => {
    const mac = `5a:7d:2e:91:0c:${index.toString(16).padStart(2, '0')}`;
    return [leaseKey(FIRST_SUBNET + index), { value: nodeLease(ip, mac), expires: true }];
  });
  await store.fill({
    [CONFIG_KEY]: permanent(configWithRange(FIRST_SUBNET, lastSubnet)),
    [leaseKey(200)]: permanent(LEASE_VALUE),
    ...Object.fromEntries(leases),
  });

  const nodes = [151, 152, 153].map((number) => nodeObject(number));
  const kubernetes = await startApiServer([...nodes, nodeObject(160, { labels: { edge: 'yes' } })]);
  onTestFinished(() => kubernetes.stop());
  const site = DEFAULT_SITE_YAML.replace('.99.', `.${lastSubnet}.`).replaceAll('.100.', '.200.');
  const cwd = temporaryFolder({
    'flannel-bigip.yaml': `${site}kubernetes:\n  ignoreNodes: edge=yes\n`,
  });
  const connection = [
    '--endpoints',
    etcd.endpoints.join(','),
    '--kubeconfig',
    kubernetes.kubeconfig('admin'),
  ];
  const run = (line: string) => runCliFast([...line.split(' '), ...connection], { cwd });
  await run('apply --only nodes --yes');

  return {
    async diagnose(only = 'etcd,nodes') {
      const { code, stdout } = await run(`doctor --only ${only} -o json`);
      const checks: readonly ReportedCheck[] = JSON.parse(stdout).checks;
      const failed = checks.filter(({ status }) => status === 'fail');
      return { code, stdout, failed, failedIds: failed.map(({ id }) => id) };
    },
    /** Runs the `remove` command in a report, and returns the public IPs of the remaining leases of hosts. */
    async runPrintedRemoval(report: string) {
      const [, line = ''] = /flannel-bigip (remove [^"`]*)/.exec(report) ?? [];
      expect(
        await runCliFast([...line.split(' '), '--yes', '--confirm', 'site-a'], { cwd }),
      ).toEndWith(0);
      const values = JSON.stringify(await store.all());
      return leaseIPs.filter((ip) => values.includes(`${ip}\\"`));
    },
  };
}

it('names the range first, and keeps the lease of a removed host in another network', async () => {
  const cluster = await startCluster([...WORKERS, ...listHosts('10.1.10', 123), '10.1.40.7']);

  const { code, stdout, failed } = await cluster.diagnose();
  expect({ code, failed }).toMatchObject({
    code: 2,
    failed: [{ id: 'etcd-range', message: expect.stringMatching(/node-153\..* 124 of the 126/) }],
  });
  expect(stdout).not.toContain('--iface');
  expect((await cluster.diagnose('nodes')).failedIds).toEqual(['etcd-range']);

  // The last lease, which belongs to 10.1.40.7, has the subnet 10.244.135.0/24.
  const removedLeases = Array.from({ length: 123 }, (_, index) => `10.244.${12 + index}.0-24`);
  expect(failed[0]?.fix[0]?.match(/\S+-24/g)?.sort()).toEqual(removedLeases.sort());
});

it('names one lease to delete if all removed hosts were in another network', async () => {
  const removedHosts = listHosts('10.1.40', 124);
  const cluster = await startCluster([...WORKERS, ...removedHosts]);

  const { code, stdout, failed } = await cluster.diagnose();
  expect({ code, failed }).toMatchObject({
    code: 2,
    failed: [{ id: 'etcd-range', message: expect.stringContaining('node-153'), fix: [] }],
  });
  expect(stdout).toContain('If no host has that IP');
  expect(stdout).not.toContain('--iface');

  const remainingHosts = await cluster.runPrintedRemoval(stdout);
  expect(remainingHosts).toEqual(expect.arrayContaining(WORKERS));
  expect(remainingHosts).toHaveLength(WORKERS.length + removedHosts.length - 1);
  expect((await cluster.diagnose()).failedIds).not.toContain('etcd-range');
});

it.each([
  ["the Nodes' network", '10.1.10.7'],
  ['another network', '10.1.40.7'],
])('keeps the leases of second interfaces beside a removed host in %s', async (_, removedHost) => {
  const liveHosts = ['10.1.10.151', '10.1.40.152', '10.1.40.153'];
  const cluster = await startCluster([...liveHosts, removedHost]);

  expect(await cluster.runPrintedRemoval((await cluster.diagnose()).stdout)).toEqual(liveHosts);
  expect((await cluster.diagnose()).stdout).toContain('node-152: 10.1.40.152');
});

it('keeps the lease of an ignored Node', async () => {
  const cluster = await startCluster([...WORKERS, IGNORED_NODE, '10.1.10.7']);
  const { stdout } = await cluster.diagnose();

  expect(await cluster.runPrintedRemoval(stdout)).toEqual([...WORKERS, IGNORED_NODE]);
});

it('advises a wider range if only an ignored Node has a lease besides the workers', async () => {
  const { stdout, failedIds } = await (await startCluster([...WORKERS, IGNORED_NODE])).diagnose();

  expect(failedIds).toEqual(['etcd-range']);
  expect(stdout).toContain('Widen');
  expect(stdout).not.toContain('flannel-bigip remove');
});

it.each([
  ['two Nodes use a second interface', ['10.1.10.151', '10.1.40.152', '10.1.40.153'], 0],
  [
    'an ignored Node has a lease too',
    ['10.1.10.151', '10.1.40.152', '10.1.40.153', IGNORED_NODE],
    0,
  ],
  ['only an ignored Node matches a lease', [...listHosts('10.1.40', 5), IGNORED_NODE], 0],
  ['the range is not full', [...WORKERS, ...listHosts('10.1.40', 5)], 1],
])('suspects the addresses, and advises no deletion, if %s', async (_, leaseIPs, freeSubnets) => {
  const { stdout, failedIds } = await (await startCluster(leaseIPs, { freeSubnets })).diagnose();

  expect(failedIds).toContain('nodes-lease');
  expect(stdout).toContain('--iface');
  expect(stdout).not.toContain('flannel-bigip remove');
});
