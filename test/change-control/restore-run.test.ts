import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { type CliResult, startCli, temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy } from '../support/network/proxy.ts';
import { ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';

const CONFIG = `${ETCD_PREFIX}/config`;
const leaseKey = (subnet: number) => `${ETCD_PREFIX}/subnets/10.244.${subnet}.0-24`;
const permanent = (value: string) => ({ value, expires: false });

/** Its spacing shows whether a rollback restores the exact text. */
const WIDE_CONFIG = '{ "Network": "10.244.0.0/16",\n  "Backend": {"Type": "vxlan"} }\n';
const NODE_VALUE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
const ORIGINAL_KEYS = {
  '/somebody/else': permanent('untouched'),
  [CONFIG]: permanent(WIDE_CONFIG),
  [leaseKey(23)]: { value: NODE_VALUE, expires: true },
};

describe.each(['v2', 'v3'] as const)('restore RUN on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;

  const siteYaml = (subnets: readonly number[], backend = '{Type: vxlan}') =>
    [
      'apiVersion: flannel-bigip/v1',
      'kind: Site',
      'name: site-a',
      `etcd: {endpoints: ["${etcd.endpoints[0]}"], api: ${api}}`,
      `network: {Network: 10.244.0.0/16, SubnetMax: 10.244.99.0, Backend: ${backend}}`,
      'bigips:',
      ...subnets.map(
        (n) =>
          `  - {name: bigip-${n}, subnet: 10.244.${n}.0/24, publicIP: 10.1.10.${n + 100}, vtepMAC: "00:0c:29:2e:db:${n - 90}"}`,
      ),
    ].join('\n');
  const run = (args: readonly string[], input = '') => runCliFast(args, { cwd: folder, input });
  const apply = (subnets: readonly number[], flags = ['--yes'], backend?: string) => {
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), siteYaml(subnets, backend));
    return run(['apply', ...flags]);
  };
  const getRunId = (result: CliResult) => extractRollbackArgs(result)[1] ?? '';
  const restore = (...results: CliResult[]) => run(['restore', ...results.map(getRunId), '--yes']);
  const backupFolder = () => path.join(folder, 'state/flannel-bigip/backups');

  beforeEach(async () => {
    folder = temporaryFolder();
    await client.fill(ORIGINAL_KEYS);
  });

  it('leaves the keys byte for byte as they were, and can be repeated', async () => {
    const applied = await apply([100]);
    expect(applied.stdout).toMatch(/To roll back, run:\n {2}flannel-bigip restore [0-9a-f]{8}\n/);
    const appliedKeys = await client.all();
    expect(await run([...extractRollbackArgs(applied), '--dry-run'])).toEndWith(0);
    expect(await client.all()).toEqual(appliedKeys);

    const restored = await restore(applied);
    expect(restored).toEndWith(0, { stdout: ['Restored and verified: 2 changes.'], stderr: '' });
    expect(restored.stdout.match(/(?<=\[)[a-z-]+(?=\])/g)).toEqual([
      'bigip-lease-removed',
      'still-declared',
    ]);
    expect(await client.all()).toEqual(ORIGINAL_KEYS);
    expect(await restore(applied)).toEndWith(0, { stdout: ['Nothing is left to roll back.'] });

    expect(await restore(restored)).toEndWith(0);
    expect(await client.all()).toEqual(appliedKeys);
  });

  it('deletes the lease of add with only --yes, and warns about it', async () => {
    const connection = ['--endpoints', etcd.endpoints.join(','), '--etcd-api', api];
    const bigip = [
      '10.244.100.0/24',
      '--public-ip',
      '10.1.10.200',
      '--vtep-mac',
      '00:0c:29:2e:db:10',
    ];
    const added = await run(['add', ...bigip, ...connection, '--yes']);

    expect(await run([...extractRollbackArgs(added), '--yes'])).toEndWith(0, {
      stdout: ['[bigip-lease-removed]'],
    });
    expect(await client.all()).toEqual(ORIGINAL_KEYS);
  });

  it('keeps the range for the lease of a later run, until that lease is gone too', async () => {
    const first = await apply([100]);
    const second = await apply([100, 101]);
    const { [leaseKey(100)]: _firstLease, ...remainingKeys } = await client.all();

    expect(await restore(first)).toEndWith(1, {
      stdout: ['The previous range includes 10.244.101.0-24', 'The rollback is incomplete.'],
    });
    expect(await client.all()).toEqual(remainingKeys);

    expect(await restore(second)).toEndWith(0);
    expect(await restore(first)).toEndWith(0);
    expect(await client.all()).toEqual(ORIGINAL_KEYS);
  });

  it('rolls back several runs in one plan, in any order of their IDs', async () => {
    const first = await apply([100]);
    const second = await apply([101], ['--prune', '--confirm', 'site-a']);
    expect(await restore(second, first)).toEndWith(0, { stdout: ['verified: 2 changes.'] });
    expect(await client.all()).toEqual(ORIGINAL_KEYS);
    expect(await restore(first, second)).toEndWith(0, {
      stdout: ['Nothing is left to roll back.'],
    });
  });

  it('rolls back the run that was killed between the config and the lease too', async () => {
    let mayWriteLease = false;
    const proxy = await startProxy(etcd.endpoints[0] ?? '', {
      pass: async ({ to, data }) => {
        if (mayWriteLease || to !== 'server' || !data.includes('VtepMAC')) return undefined;
        killed.child.kill('SIGKILL');
        await killed.result;
        return 0;
      },
    });
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), siteYaml([100]));
    const args = ['apply', '--yes', '--endpoints', proxy.endpoint];
    const killed = startCli(args, { cwd: folder });
    expect((await killed.result).signal).toBe('SIGKILL');
    mayWriteLease = true;

    const continued = await run(args);
    expect(continued).toEndWith(0, { stdout: ['verified: 1 change.', 'continued earlier work'] });
    expect(await run([...extractRollbackArgs(continued), '--yes'])).toEndWith(0);
    await proxy.stop();
    expect(await client.all()).toEqual(ORIGINAL_KEYS);
  });

  it('restores the range although the reservation of a node lies inside it', async () => {
    await client.put(leaseKey(23), NODE_VALUE);
    const keys = await client.all();
    expect(await restore(await apply([100]))).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it('reverts the other settings of a config whose range must stay, under the gate', async () => {
    const applied = await apply([100], ['--confirm', 'site-a'], '{Type: vxlan, Port: 4789}');
    await client.put(leaseKey(200), LEASE_VALUE);
    const confirmed = [...extractRollbackArgs(applied), '--confirm', 'site-a'];

    expect(await restore(applied)).toEndWith(64, { stderr: ['Pass --confirm site-a'] });
    expect(await run(confirmed)).toEndWith(1, { stdout: ['range is not rolled back'] });
    expect(JSON.parse((await client.all())[CONFIG]?.value ?? '')).toEqual({
      ...JSON.parse(WIDE_CONFIG),
      Backend: { Type: 'vxlan', Port: 8472 },
      SubnetMax: '10.244.99.0',
    });

    await client.remove(leaseKey(200));
    expect(await run(confirmed)).toEndWith(0);
    const value = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan","Port":8472}}';
    expect(await client.all()).toEqual({ ...ORIGINAL_KEYS, [CONFIG]: { value, expires: false } });
  });

  it('leaves the keys that another client has changed since', async () => {
    const applied = await apply([100, 101]);
    const config = (await client.all())[CONFIG]?.value.replace('99', '98') ?? '';
    await client.put(CONFIG, config);
    await client.put(leaseKey(100), LEASE_VALUE);

    expect(await restore(applied)).toEndWith(1, {
      stdout: [`${leaseKey(100)} changed after the run`, `${CONFIG} changed after the run`],
    });
    expect(await client.all()).toEqual({
      ...ORIGINAL_KEYS,
      [CONFIG]: permanent(config),
      [leaseKey(100)]: permanent(LEASE_VALUE),
    });
  });

  it('does not bring back a lease that the run did not touch', async () => {
    await apply([100]);
    const second = await apply([100, 101]);
    await client.remove(leaseKey(100));
    expect(await restore(second)).toEndWith(0, { stdout: ['verified: 1 change.'] });
    expect(Object.keys(await client.all()).toSorted()).toEqual(
      Object.keys(ORIGINAL_KEYS).toSorted(),
    );
  });

  it('keeps a network config that the run created', async () => {
    await client.fill({});
    expect(await restore(await apply([100]))).toEndWith(0, {
      stdout: ['The network config that the run created stays'],
    });
    expect(Object.keys(await client.all())).toEqual([CONFIG]);
  });

  it('ends by naming a config that stays, also if repeated, and calls only other rollbacks complete', async () => {
    await client.fill({});
    const creation = await apply([100]);
    const addition = await apply([100, 101]);
    const keptConfig =
      /\netcd keeps the network config that the run created\. The rest is rolled back\.\n$/;

    expect(await restore(addition)).toEndWith(0, {
      stdout: expect.stringMatching(/\nThe rollback is complete\.\n$/),
    });
    expect(await restore(creation)).toEndWith(0, { stdout: expect.stringMatching(keptConfig) });
    expect(await restore(creation)).toEndWith(0, { stdout: expect.stringMatching(keptConfig) });
  });

  it('ends by naming a node lease that stays, also if repeated, until the lease is gone', async () => {
    await apply([100]);
    const subnets = ['10.244.23.0/24', '10.244.100.0/24'];
    const removal = await run(['remove', ...subnets, '--force', '--confirm', 'site-a']);
    const recreation = await restore(removal);
    const keptLease =
      /\netcd keeps the node leases that the run created\. The rest is rolled back\.\n$/;

    expect(await restore(recreation)).toEndWith(0, { stdout: expect.stringMatching(keptLease) });
    expect(await restore(recreation)).toEndWith(0, { stdout: expect.stringMatching(keptLease) });
    expect((await client.all())[leaseKey(23)]?.value).toBe(NODE_VALUE);

    await client.remove(leaseKey(23));
    expect(await restore(recreation)).toEndWith(0, {
      stdout: expect.stringMatching(/\nThe rollback is complete\.\n$/),
    });
  });

  it("brings back a node's lease with a TTL, unless another node has taken the subnet", async () => {
    await apply([100]);
    const keys = await client.all();
    const remove = () => run(['remove', '10.244.23.0/24', '--force', '--confirm', 'site-a']);
    expect(await restore(await remove())).toEndWith(0);
    expect(await client.all()).toEqual(keys);

    const removed = await remove();
    const otherNode = nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45');
    await client.put(leaseKey(23), otherNode, 3600);
    expect(await restore(removed)).toEndWith(1, { stdout: ['changed after the run'] });
    expect((await client.all())[leaseKey(23)]?.value).toBe(otherNode);
  });

  it('prints only the flags that the site file does not supply', async () => {
    const flags = ['--endpoints', etcd.endpoints[0] ?? '', '--etcd-api', api, '--timeout', '9s'];
    const applied = await apply([100], ['--yes', '-f', './flannel-bigip.yaml', ...flags]);
    expect(extractRollbackArgs(applied).slice(2)).toEqual(['--timeout', '9s']);

    const overriding = await apply([100], ['--yes', '--prefix', '/other', '--backup-dir', 'kept']);
    const args = extractRollbackArgs(overriding);
    expect(args.slice(2)).toEqual([
      '--backup-dir',
      path.join(folder, 'kept'),
      '--prefix',
      '/other',
    ]);
    expect(await run([...args, '--yes'])).toEndWith(0, { stdout: ['verified: 1 change.'] });
  });

  it('prints a command that needs no standard input after apply -f -', async () => {
    const args = extractRollbackArgs(await run(['apply', '-f', '-', '--yes'], siteYaml([100])));
    expect(args.slice(2)).toEqual(['--endpoints', etcd.endpoints[0], '--etcd-api', api]);
    expect(await run([...args, '--yes'])).toEndWith(0);
    expect(await client.all()).toEqual(ORIGINAL_KEYS);
  });

  it('rejects a run of another flannel network', async () => {
    const args = [...extractRollbackArgs(await apply([100])), '--yes', '--prefix', '/other'];
    expect(await run(args)).toEndWith(1, {
      stderr: ['from another flannel network', 'Check --endpoints, --etcd-api and --prefix'],
    });
  });

  it('prefers a file that has the name of a run', async () => {
    const applied = await apply([100]);
    await runCliFast(['backup', getRunId(applied)], { cwd: folder });
    expect(await restore(applied)).toEndWith(0, { stdout: ['match the backup.'] });
  });

  it('rejects an unknown run, and runs together with files', async () => {
    const runId = getRunId(await apply([100]));
    expect(await run(['restore', runId, '123456e1'])).toEndWith(3, {
      stderr: ['123456e1 is neither a file nor a run'],
    });
    expect(await run(['restore', runId, ...readdirSync(backupFolder())])).toEndWith(64, {
      stderr: ['Pass only IDs of runs, or only files.'],
    });
  });

  it('prints the command with the files for a run of an earlier release', async () => {
    const applied = await apply([100]);
    const [name = ''] = readdirSync(backupFolder());
    const file = path.join(backupFolder(), name);
    const backup = JSON.parse(readFileSync(file, 'utf8'));
    const origin = { ...backup.origin, pending: undefined };
    writeFileSync(file, JSON.stringify({ ...backup, origin, changes: undefined }));
    const keys = await client.all();

    expect(await restore(applied)).toEndWith(3, {
      stderr: ['is from an earlier release', `\n  flannel-bigip restore ${name}`],
    });
    expect(await client.all()).toEqual(keys);
  });

  it('still creates a lease if the backup folder is unwritable, and offers no rollback', async () => {
    await apply([100]);
    const flags = ['--yes', '--backup-dir', 'flannel-bigip.yaml/backups'];
    const applied = await apply([100, 101], flags);
    expect(applied).toEndWith(0, { stdout: ['`restore` cannot roll back this run.'] });
    expect(applied.stdout).not.toContain('To roll back');
    expect(await run(['remove', 'bigip-101', ...flags])).toEndWith(1, {
      stderr: ['Cannot write a backup'],
    });
  });
});
