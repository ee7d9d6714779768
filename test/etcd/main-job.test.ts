import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';

const LEASE_KEY = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const NODE_KEY = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;
const NODE_VALUE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');

describe.each(['v2', 'v3'] as const)('onboarding a BIG-IP on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;
  const command = (...args: string[]) =>
    runCliFast([...args, '--endpoints', etcd.endpoints.join(','), '--etcd-api', api], {
      cwd: folder,
    });

  beforeEach(async () => {
    folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    const unrelatedKeys = { '/somebody/else': { value: 'untouched', expires: false } };
    await client.fill(unrelatedKeys);
  });

  it("writes the config and the lease in flannel's format, and then reports no changes", async () => {
    await client.put(NODE_KEY, NODE_VALUE, 3600);
    expect(await command('diff')).toEndWith(2, { stderr: '' });
    expect(await command('apply', '--yes')).toEndWith(0, {
      stdout: ['Applied and verified: 2 changes.'],
      stderr: '',
    });
    expect(await command('diff')).toEndWith(0, { stderr: '' });
    expect(await command('apply', '--yes')).toEndWith(0, {
      stdout: ['No changes.', 'Compared only etcd. Skipped bigip-1'],
      stderr: '',
    });
    expect(await client.all()).toEqual({
      '/somebody/else': { value: 'untouched', expires: false },
      [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
      [LEASE_KEY]: { value: LEASE_VALUE, expires: false },
      [NODE_KEY]: { value: NODE_VALUE, expires: true },
    });
  });

  it('reports the changes of diff, apply and remove in JSON', async () => {
    const report = async (...args: string[]) =>
      JSON.parse((await command(...args, '-o', 'json')).stdout);
    const created = (status: string) =>
      [
        { object: `${ETCD_PREFIX}/config`, after: JSON.parse(CONFIG_VALUE) },
        { object: LEASE_KEY, after: JSON.parse(LEASE_VALUE) },
      ].map((change) => ({ place: 'etcd', action: 'create', before: null, ...change, status }));
    expect(await report('diff')).toMatchObject({
      outcome: 'differs',
      changes: created('pending'),
      problems: [{ rule: 'new-network', severity: 'warning', object: `${ETCD_PREFIX}/config` }],
    });
    expect(await report('apply', '--yes')).toMatchObject({
      outcome: 'applied',
      changes: created('done'),
    });
    expect(await report('remove', 'bigip-1', '--yes')).toMatchObject({
      outcome: 'applied',
      site: 'site-a',
      changes: [{ action: 'delete', object: LEASE_KEY, after: null, status: 'done' }],
      problems: [
        { rule: 'bigip-lease-removed' },
        { rule: 'still-declared', place: 'etcd', object: LEASE_KEY },
      ],
      backups: [expect.stringContaining('backups')],
    });
  });

  it('lists nodes and BIG-IPs by address, with TTLs on request', async () => {
    await client.put(NODE_KEY, NODE_VALUE, 1800);
    await command('apply', '--yes');

    const listed = async (...extraArgs: string[]) =>
      JSON.parse((await command('list', '-o', 'json', ...extraArgs)).stdout);
    const ttl = expect.closeTo(1800, -2);
    const bigip = { key: LEASE_KEY, kind: 'bigip', name: 'bigip-1', ttl: null };
    expect(await listed()).toMatchObject([
      { key: NODE_KEY, kind: 'node', ttl: api === 'v2' ? ttl : null },
      bigip,
    ]);
    expect(await listed('--ttl')).toMatchObject([{ key: NODE_KEY, kind: 'node', ttl }, bigip]);
    expect(await command('list', '-o', 'wide')).toEndWith(0, {
      stdout: /SUBNET .* TTL +KEY\n10\.244\.23\.0\/24 .* (29m\d\ds|30m00s) +\/coreos/,
    });
  });

  it('backs up replaced values to a file with mode 0600, from which restore recovers them', async () => {
    await client.put(
      `${ETCD_PREFIX}/config`,
      '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
    );
    await client.put(LEASE_KEY, LEASE_VALUE.replace('2e"}}', '99"}}'));
    const before = await client.all();

    const { stdout } = await command('apply', '--confirm', 'site-a', '-o', 'json');
    const [backup] = JSON.parse(stdout).backups;

    expect(statSync(backup).mode & 0o777).toBe(0o600);
    expect(JSON.parse(readFileSync(backup, 'utf8'))).toMatchObject({
      kind: 'Backup',
      api,
      prefix: ETCD_PREFIX,
      config: { value: '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}' },
      leases: [{ key: LEASE_KEY, value: LEASE_VALUE.replace('2e"}}', '99"}}') }],
    });
    expect(await command('restore', backup, '--confirm', 'site-a')).toEndWith(0);
    const value = LEASE_VALUE.replace('2e"}}', '99"},"Replaced":["00:0c:29:2e:db:2e"]}');
    expect(await client.all()).toEqual({ ...before, [LEASE_KEY]: { value, expires: false } });
  });

  it('writes nothing if the backup cannot be written', async () => {
    await client.put(LEASE_KEY, LEASE_VALUE.replace('2e"}}', '99"}}'));
    const before = await client.all();
    expect(
      await command('apply', '--confirm', 'site-a', '--backup-dir', '/proc/none/such'),
    ).toEndWith(1, {
      stderr:
        /^error: Cannot write a backup to \/proc\/none\/such \(ENOENT\)\. Nothing was changed\./,
    });
    expect(await client.all()).toEqual(before);
  });

  it.each(['10.244.100.0/24', 'bigip-1', '10.244.100.0-24', LEASE_KEY])(
    'removes the reservation %s, and warns that the site file still declares it',
    async (word) => {
      await command('apply', '--yes');
      expect(await command('remove', word, '--yes')).toEndWith(0, {
        stdout: ['The site file still declares bigip-1'],
      });
      expect(Object.keys(await client.all()).sort()).toEqual(
        [`${ETCD_PREFIX}/config`, '/somebody/else'].sort(),
      );
    },
  );

  it('fails to remove a missing lease, unless --ignore-not-found is set', async () => {
    expect(await command('remove', '10.244.100.0/24', '--yes')).toEndWith(1, {
      stderr: /^error: No lease was found for 10\.244\.100\.0\/24\. Nothing was changed/,
    });
    expect(await command('remove', '10.244.100.0/24', '--yes', '--ignore-not-found')).toEndWith(0);

    const json = await command('remove', '10.244.100.0/24', '--yes', '-o', 'json');
    expect(json).toEndWith(1);
    expect(JSON.parse(json.stdout).outcome).toBe('refused');
  });

  it("does not remove the lease of a running node, unless forced with the site's name", async () => {
    await client.put(NODE_KEY, NODE_VALUE, 3600);
    expect(await command('remove', '10.244.23.0/24', '--yes')).toEndWith(1, {
      stderr: ['10.244.23.0-24 is the lease of a node that may be running'],
    });
    expect(Object.keys(await client.all())).toContain(NODE_KEY);

    const forced = ['remove', '10.244.23.0/24', '--force'];
    expect(await command(...forced, '--yes')).toEndWith(64);
    expect(await command(...forced, '--confirm', 'site-a')).toEndWith(0);
    expect(Object.keys(await client.all())).not.toContain(NODE_KEY);
  });

  it.each([
    ['with a site file', { 'flannel-bigip.yaml': DEFAULT_SITE_YAML }, 'site-a'],
    ['without a site file', {}, ETCD_PREFIX],
  ])(
    "prints a complete command that deletes a node's lease, %s",
    async (_, files, confirmation) => {
      folder = temporaryFolder(files);
      await client.put(NODE_KEY, NODE_VALUE, 3600);
      const requirement = `Requires --confirm ${confirmation}.`;

      const refused = await command('remove', '10.244.23.0/24');
      expect(refused).toEndWith(1, { stdout: [requirement] });
      expect(await command('remove', '10.244.23.0/24', '--force', '--confirm', 'wrong')).toEndWith(
        64,
        {
          stdout: [requirement],
        },
      );

      const [, advised = ''] = /^ +flannel-bigip (remove .*)$/m.exec(refused.stdout) ?? [];
      expect(advised).toContain(`remove 10.244.23.0/24 --force --confirm ${confirmation} `);
      const removed = await runCliFast(advised.split(' '), { cwd: folder });
      expect(removed).toEndWith(0, { stdout: ['disruptive change', 'may be running'] });
      expect(removed.stdout).not.toContain('Requires');
      expect(Object.keys(await client.all())).not.toContain(NODE_KEY);
    },
  );

  it('removes undeclared reservations only with --prune', async () => {
    const stray = `${ETCD_PREFIX}/subnets/10.244.120.0-24`;
    const value = nodeLease('10.1.10.250', '00:0c:29:00:00:01');
    await client.put(stray, value);

    const applyWithoutPrune = await command('apply', '--yes', '-o', 'json');
    expect(JSON.parse(applyWithoutPrune.stdout).problems).toMatchObject([
      { rule: 'undeclared-reservation', severity: 'warning', object: stray },
    ]);
    expect(Object.keys(await client.all())).toContain(stray);

    // It may be a node's.
    expect(await command('apply', '--yes', '--prune')).toEndWith(64);
    const pruned = await command('apply', '--confirm', 'site-a', '--prune', '-o', 'json');
    expect(pruned).toEndWith(0);
    expect(existsSync(JSON.parse(pruned.stdout).backups[0])).toBe(true);
    expect(Object.keys(await client.all())).not.toContain(stray);
  });
});

describe.each([
  ['v3', 'v2', 'flannel v0.17 and earlier'],
  ['v2', 'v3', 'flannel v0.18 and later'],
] as const)('a site file for etcd %s while the node leases are in %s', (api, otherApi, readers) => {
  const etcd = useEtcd({ v2: true });

  it('causes a warning until the selected store has node leases', async () => {
    const [client, otherClient] = [
      createEtcdTestClient(etcd, api),
      createEtcdTestClient(etcd, otherApi),
    ];
    const cwd = temporaryFolder({
      'flannel-bigip.yaml': `${DEFAULT_SITE_YAML}etcd: { api: ${api} }\n`,
    });
    const diff = async () => {
      const connectionArgs = ['--endpoints', etcd.endpoints.join(','), '-o', 'json'];
      const { code, stdout, stderr } = await runCliFast(['diff', ...connectionArgs], { cwd });
      const { problems } = JSON.parse(stdout) as { problems: { rule: string }[] };
      return {
        code,
        stderr,
        findings: problems.filter(({ rule }) => rule === 'other-store-in-use'),
      };
    };
    await otherClient.put(NODE_KEY, NODE_VALUE, 3600);
    const wrongApiDiff = await diff();
    await client.put(NODE_KEY, NODE_VALUE, 3600);
    const correctApiDiff = await diff();

    expect(wrongApiDiff).toEqual({
      code: 2,
      stderr: '',
      findings: [
        {
          rule: 'other-store-in-use',
          severity: 'warning',
          message: `1 running node has its lease in etcd's ${otherApi} store. Such nodes run ${readers}, which cannot read a network config in the ${api} store.`,
          place: 'etcd',
          object: null,
          fix: `To configure these nodes, pass --etcd-api ${otherApi}, or set etcd.api: ${otherApi} in the site file.`,
        },
      ],
    });
    expect(correctApiDiff).toEqual({ code: 2, stderr: '', findings: [] });
  });
});

describe('a dual-stack site on etcd v3', () => {
  const KEY = `${ETCD_PREFIX}/subnets/10.244.100.0-24&fd00:10:244:64::-64`;
  const VALUE =
    '{"PublicIP":"10.1.10.245","PublicIPv6":"2001:db8:1::245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"},"BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}';

  const etcd = useEtcd();

  it("gets a lease with IPv4 and IPv6 in flannel's key and value format", async () => {
    const client = createEtcdTestClient(etcd, 'v3');
    const site = path.resolve('examples/dual-stack.yaml');
    const command = (...args: string[]) =>
      runCliFast([...args, '-f', site, '--endpoints', etcd.endpoints.join(',')], {
        cwd: temporaryFolder(),
      });
    expect(await command('apply', '--yes')).toEndWith(0);
    const listed = await command('list', '-o', 'json');
    expect(await command('diff')).toEndWith(0);
    expect((await client.all())[KEY]).toEqual({ value: VALUE, expires: false });
    expect(JSON.parse(listed.stdout)).toMatchObject([
      {
        subnet: '10.244.100.0/24',
        ipv6Subnet: 'fd00:10:244:64::/64',
        publicIPv6: '2001:db8:1::245',
        vtepMACv6: '00:0c:29:2e:db:2f',
        kind: 'bigip',
        key: KEY,
      },
    ]);
    expect(await command('remove', 'fd00:10:244:64::/64', '--yes')).toEndWith(0);
    expect(Object.keys(await client.all())).toEqual([`${ETCD_PREFIX}/config`]);
  });
});
