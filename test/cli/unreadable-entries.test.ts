import { beforeEach, describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';

const SUBNETS = `${ETCD_PREFIX}/subnets`;
const RESTART_ALL = 'To complete the change, restart flanneld on every node.';
const RESTART_SOME =
  'To complete the change, restart flanneld on every node where it was already running when the invalid lease was written.';

describe.each([
  {
    api: 'v3',
    affectedReleases: 'v0.21.3 to v0.28.9',
    afterBadValue: RESTART_SOME,
    afterYes: {
      code: 64,
      stderr:
        /^error: The plan contains a disruptive change.*can interrupt.*to v0\.28\.9 deletes all its routes/s,
    },
  },
  {
    api: 'v2',
    affectedReleases: 'v0.17 and earlier',
    // The guarded removal puts the bad value once more.
    afterBadValue: RESTART_ALL,
    afterYes: { code: 0, stderr: '' },
  },
] as const)('entries that flannel cannot read, etcd $api', (store) => {
  const { api, affectedReleases, afterBadValue, afterYes } = store;
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  const program = (...args: string[]) =>
    runBuiltCli([...args, '--endpoints', etcd.endpoints.join(','), '--etcd-api', api], {
      cwd: temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML }),
    });

  beforeEach(async () => {
    await client.fill({
      [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
      [`${SUBNETS}/10.244.100.0-24`]: { value: LEASE_VALUE, expires: false },
      [`${SUBNETS}/bigip`]: { value: LEASE_VALUE, expires: false },
      [`${SUBNETS}/10.244.120.0-24`]: { value: '{broken', expires: true },
    });
  });

  it('are removed by the command that diff prints, with the options that it was given', async () => {
    const { stdout } = await program('diff');
    const [, words = ''] = /Run `flannel-bigip (remove bigip --.*?)` to delete/.exec(stdout) ?? [];
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    expect(await runBuiltCli([...words.split(' '), '--confirm', 'site-a'], { cwd })).toEndWith(0);
    expect(Object.keys(await client.all())).toEqual(
      expect.not.arrayContaining([`${SUBNETS}/bigip`]),
    );
  });

  it('make doctor fail, and name only the flannel releases that they disrupt', async () => {
    await client.fill({
      [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
      [`${SUBNETS}/10.244.120.0-24`]: { value: 'x', expires: true },
    });
    const result = await program('doctor', '--only', 'etcd');
    expect(result).toEndWith(2, { stdout: [`flannel ${affectedReleases} `] });
    expect(result.stdout).not.toContain('and later');
  });

  it('do not block apply from restoring the lease of a BIG-IP', async () => {
    await client.remove(`${SUBNETS}/10.244.100.0-24`);
    expect(await program('apply', '--yes')).toEndWith(0);
    expect(await client.all()).toHaveProperty([`${SUBNETS}/10.244.100.0-24`]);
  });

  it('with a bad value can be removed with --yes; then some flannelds need a restart', async () => {
    await client.remove(`${SUBNETS}/bigip`);
    expect(await program('remove', '10.244.120.0/24', '--yes')).toEndWith(0, {
      stdout: [afterBadValue],
    });
    expect(await client.all()).not.toHaveProperty([`${SUBNETS}/10.244.120.0-24`]);
  });

  it('with a bad value can be overwritten by apply, which ends with the same step', async () => {
    await client.remove(`${SUBNETS}/bigip`);
    await client.put(`${SUBNETS}/10.244.100.0-24`, '{broken');
    expect(await program('apply', '--yes')).toEndWith(0, { stdout: [afterBadValue] });
  });

  it('need no gradual restart, even if the config changes too', async () => {
    const config = JSON.stringify({ ...JSON.parse(CONFIG_VALUE), SubnetMax: '10.244.50.0' });
    await client.put(`${ETCD_PREFIX}/config`, config);
    expect(await program('apply', '--yes')).toEndWith(0, {
      stdout: ['SubnetMax', 'first: bigip. Then restart flanneld on every node.'],
    });

    await client.remove(`${SUBNETS}/bigip`);
    await client.put(`${ETCD_PREFIX}/config`, config.replace('{', '{"EnableNFTables":true,'));
    await client.put(`${SUBNETS}/10.244.100.0-24`, '{broken');
    expect(await program('apply', '--yes')).toEndWith(0, { stdout: ['NFTables', RESTART_ALL] });
  });

  it('with a bad key must all be removed before flanneld is restarted', async () => {
    const { stdout } = await program('remove', '10.244.120.0/24', '--yes');
    expect(stdout).toContain(
      'Delete the remaining invalid keys first: bigip. Then restart flanneld',
    );
  });

  it('with a bad key are removed by --yes alone, unless that harms running nodes', async () => {
    const { code, stderr } = afterYes;
    expect(await program('remove', 'bigip', '--yes')).toEndWith(code, { stderr });
    expect(Object.keys(await client.all()).includes(`${SUBNETS}/bigip`)).toBe(api === 'v3');
  });

  it('with a bad key and a TTL require restarting every flanneld after their removal', async () => {
    await client.put(`${SUBNETS}/bigip`, LEASE_VALUE, 3600);
    expect(await program('remove', 'bigip', '--confirm', 'site-a')).toEndWith(0, {
      stdout: [RESTART_ALL],
    });
    expect(await client.all()).not.toHaveProperty([`${SUBNETS}/bigip`]);
  });
});
