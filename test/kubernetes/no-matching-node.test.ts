// If the kubelets have other addresses than flanneld, no Node can be annotated, so CIS gives the tunnel no FDB record.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startCluster } from '../support/kubernetes/cluster.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const APPLY = ['apply', '--confirm', 'site-a'];
const LEASE = ['10.244.100.0/24', '--public-ip=10.1.10.245', '--vtep-mac=00:0c:29:2e:db:2e'];
const NO_MATCH = 'No Node matches a lease';
const STRANGERS = [nodeObject(31), nodeObject(32)];
const IGNORE_21 = 'kubernetes: { ignoreNodes: kubernetes.io/hostname=node-21 }\n';

/** Starts a cluster whose etcd has the leases of the given nodes, and has lost the lease of the BIG-IP. */
async function createCluster(
  nodes: readonly NodeObject[],
  leases: number[],
  site = DEFAULT_SITE_YAML,
) {
  const cluster = await startCluster(nodes, leases, site);
  onTestFinished(() => cluster.api.stop());
  const store = path.join(cluster.folder, 'etcd.json');
  const run = (args: string[]) => cluster.runAs('admin', args);
  const hasBigipLease = () => readFileSync(store, 'utf8').includes('10.1.10.245');

  const { keys, ...otherFields } = JSON.parse(readFileSync(store, 'utf8'));
  const otherKeys = Object.entries(keys).filter(([key]) => !key.includes('10.244.100.0'));
  const text = JSON.stringify({ ...otherFields, keys: Object.fromEntries(otherKeys) });
  writeFileSync(
    store,
    text.replace('SubnetLen\\":29', 'SubnetLen\\":24').replaceAll('-29"', '-24"'),
  );
  expect(hasBigipLease()).toBe(false);
  return { folder: cluster.folder, run, hasBigipLease };
}

describe('if no Node matches a lease', () => {
  it('apply puts back the lease of the BIG-IP, and fails', async () => {
    const { run, hasBigipLease } = await createCluster(STRANGERS, [21, 22]);

    const result = await run(APPLY);
    expect(result).toEndWith(1, { stderr: [NO_MATCH, 'kubernetes.nodes'] });
    expect(result.stderr).not.toContain('cannot be made');
    expect(hasBigipLease()).toBe(true);
    expect(await run(APPLY)).toEndWith(1);
    expect(await run(['diff'])).toEndWith(2);
  });

  it('add writes the lease and fails, and diff predicts that', async () => {
    const { folder, run, hasBigipLease } = await createCluster(STRANGERS, [21, 22]);
    rmSync(path.join(folder, 'flannel-bigip.yaml'));

    expect(await run(['diff', ...LEASE])).toEndWith(2);
    expect(await run(['add', ...LEASE, '--yes'])).toEndWith(1, {
      stderr: [NO_MATCH, 'flannel-bigip init'],
    });
    expect(hasBigipLease()).toBe(true);
    expect(await run(['diff', ...LEASE])).toEndWith(1, { stdout: [NO_MATCH] });
  });

  it.each([
    ['the site has no BIG-IP', STRANGERS, DEFAULT_SITE_YAML.replace(/bigips:.*/s, 'bigips: []\n')],
    ['only an ignored Node matches', [nodeObject(21), ...STRANGERS], DEFAULT_SITE_YAML + IGNORE_21],
  ])('apply also fails if %s', async (_, nodes, site) => {
    const { run } = await createCluster(nodes, [21, 22], site);

    expect(await run(APPLY)).toEndWith(1, { stderr: [NO_MATCH] });
  });

  it('apply --only etcd succeeds', async () => {
    const { run } = await createCluster(STRANGERS, [21, 22]);

    expect(await run([...APPLY, '--only', 'etcd'])).toEndWith(0);
  });
});

describe('--only nodes without a site file', () => {
  async function createClusterWithoutSite(nodes: readonly NodeObject[], leases: number[]) {
    const cluster = await startCluster(nodes, leases);
    onTestFinished(() => cluster.api.stop());
    rmSync(path.join(cluster.folder, 'flannel-bigip.yaml'), { force: true });
    return (...args: string[]) => cluster.runAs('admin', [...args, '--only', 'nodes']);
  }

  it('fails if no Node matches a lease', async () => {
    const run = await createClusterWithoutSite(STRANGERS, [21, 22]);

    expect(await run('apply', '--yes')).toEndWith(1, { stderr: [NO_MATCH] });
    expect(await run('diff')).toEndWith(2, { stdout: [NO_MATCH] });
  });

  it.each([
    [
      'a master is beside the lease of a removed worker',
      [nodeObject(21), nodeObject(31)],
      [21, 22],
    ],
    ['only the BIG-IP has a lease', STRANGERS, []],
    ['there is no Node', [], [21, 22]],
  ])('succeeds if %s', async (_, nodes, leases) => {
    const run = await createClusterWithoutSite(nodes, leases);

    expect(await run('apply', '--yes')).toEndWith(0);
    expect((await run('diff')).stdout).not.toContain(NO_MATCH);
  });
});

it.each([
  ['a master has no flanneld', [nodeObject(21), nodeObject(31)], [21], ''],
  [
    'a master is beside the lease of a removed worker',
    [nodeObject(21), nodeObject(31)],
    [21, 22],
    '',
  ],
  ['the site does not use CIS', STRANGERS, [21, 22], '    cis: false\n'],
  ['no node has a lease', STRANGERS, [], ''],
  ['there is no Node', [], [21, 22], ''],
  ['the only Node is ignored', [nodeObject(21)], [22], IGNORE_21],
  ['the only lease belongs to an ignored Node', [nodeObject(21), nodeObject(31)], [21], IGNORE_21],
  [
    'the site file has the address of a Node',
    STRANGERS,
    [21, 22],
    'kubernetes: { nodes: { node-31: 10.1.10.21 } }\n',
  ],
])('apply succeeds if %s', async (_, nodes, leases, siteLines) => {
  const { run } = await createCluster(nodes, leases, DEFAULT_SITE_YAML + siteLines);

  expect(await run(APPLY)).toEndWith(0, { stdout: [expect.not.stringContaining(NO_MATCH)] });
});
