import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { beforeEach, describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';

const CONFIG = `${ETCD_PREFIX}/config`;
const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const OTHER_LEASE = `${ETCD_PREFIX}/subnets/10.244.101.0-24`;
const NODE = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;
const NODE_VALUE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
const NEWER_NODE_VALUE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:45');
const OTHER_VALUE = LEASE_VALUE.replace('10.245', '10.246').replace('2e:db:2e', '2e:db:3e');
/** The lease after a restore has replaced `OTHER_VALUE`. */
const RESTORED_VALUE = LEASE_VALUE.replace(
  /}$/,
  ',"Replaced":["10.1.10.246","00:0c:29:2e:db:3e"]}',
);
const FOREIGN = { '/somebody/else': { value: 'untouched', expires: false } };

const validateBackup = new Ajv2020().compile(
  JSON.parse(readFileSync('schemas/backup.schema.json', 'utf8')),
);

describe.each(['v2', 'v3'] as const)('a backup of etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const otherEtcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;
  const runAgainst = (server: Etcd, ...args: string[]) => {
    const settle = args[0] === 'restore' ? ['--settle', '0'] : [];
    const connection = ['--endpoints', server.endpoints.join(','), '--etcd-api', api];
    return runBuiltCli([...args, ...connection, ...settle], { cwd: folder });
  };
  const command = (...args: string[]) => runAgainst(etcd, ...args);

  beforeEach(async () => {
    folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    await createEtcdTestClient(otherEtcd, api).fill({});
    await client.fill({
      ...FOREIGN,
      [CONFIG]: { value: CONFIG_VALUE, expires: false },
      [LEASE]: { value: LEASE_VALUE, expires: false },
      [NODE]: { value: NODE_VALUE, expires: true },
    });
  });

  it('contains every key with its TTL, matches the schema, and has mode 0600', async () => {
    expect(await command('backup', 'b.json')).toEndWith(0, {
      stdout: `Saved the network config, 1 reservation, 1 node lease from etcd ${api} at ${etcd.endpoints[0]}, prefix ${ETCD_PREFIX} to b.json\n`,
    });

    const file = path.join(folder, 'b.json');
    const backup = JSON.parse(readFileSync(file, 'utf8'));
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(validateBackup(backup)).toBe(true);
    const revision = expect.stringMatching(/^\d+$/);
    expect(backup).toEqual({
      apiVersion: 'flannel-bigip/v1',
      kind: 'Backup',
      createdAt: expect.any(String),
      origin: { site: 'site-a', command: 'backup', run: expect.stringMatching(/^[0-9a-f]{8}$/) },
      store: `etcd ${api} at ${etcd.endpoints[0]}, prefix ${ETCD_PREFIX}`,
      api,
      prefix: ETCD_PREFIX,
      clusterId: expect.stringMatching(/^[0-9a-f]+$/),
      revision,
      config: { key: CONFIG, value: CONFIG_VALUE, revision, expires: false, ttl: null },
      leases: expect.arrayContaining([
        { key: LEASE, value: LEASE_VALUE, revision, expires: false, ttl: null },
        { key: NODE, value: NODE_VALUE, revision, expires: true, ttl: expect.closeTo(3600, -2) },
      ]),
    });
    expect(backup.leases).toHaveLength(2);
  });

  it('records its origin on standard output too', async () => {
    const { stdout } = await command('backup', '-');
    expect(JSON.parse(stdout).origin).toMatchObject({ site: 'site-a', command: 'backup' });
  });

  it('can be restored repeatedly, also after the site was renamed', async () => {
    await command('backup', 'b.json');
    const keysBefore = await client.all();
    const renamedSite = DEFAULT_SITE_YAML.replace('site-a', 'site-b');
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), renamedSite);

    for (const _ of ['first', 'second']) {
      await client.remove(LEASE);
      expect(await command('restore', 'b.json', '--confirm', 'site-b')).toEndWith(0);
      expect(await client.all()).toEqual(keysBefore);
    }
  });

  it('advises deleting a newer reservation only if the site file does not declare it', async () => {
    await client.remove(LEASE);
    await command('backup', 'b.json');
    await client.put(LEASE, LEASE_VALUE);

    const declared = await command('restore', 'b.json', '--dry-run');
    expect(declared).toEndWith(0, { stdout: ['[not-in-backup]'] });
    expect(declared.stdout).not.toContain('Delete the reservation');

    await client.put(OTHER_LEASE, OTHER_VALUE);
    expect(await command('restore', 'b.json', '--dry-run')).toEndWith(0, {
      stdout: ['Delete the reservation'],
    });
  });

  it('restores the config and reservations, lists the replaced addresses, and deletes nothing', async () => {
    await command('backup', 'b.json');
    const keysBefore = await client.all();
    await client.put(CONFIG, `${CONFIG_VALUE} `);
    await client.put(LEASE, OTHER_VALUE);
    await client.put(OTHER_LEASE, OTHER_VALUE.replace('10.246', '10.247'));
    const added = (await client.all())[OTHER_LEASE];
    expect(await command('restore', 'b.json', '--dry-run')).toEndWith(0);
    const unchanged = await client.all();
    expect(await command('restore', 'b.json', '--confirm', 'site-a')).toEndWith(0, {
      stdout: ['Restored and verified: 2 changes.', '[not-in-backup]'],
    });
    expect(await command('restore', 'b.json', '--yes')).toEndWith(0, { stdout: ['No changes.'] });
    expect(unchanged[LEASE]).toEqual({ value: OTHER_VALUE, expires: false });
    expect(await client.all()).toEqual({
      ...keysBefore,
      [LEASE]: { value: RESTORED_VALUE, expires: false },
      [OTHER_LEASE]: added,
    });
  });

  it('warns about a reservation inside the restored allocation range', async () => {
    await client.put(CONFIG, CONFIG_VALUE.replace('10.244.99.0', '10.244.255.0'));
    await client.remove(LEASE);
    await command('backup', 'wide.json');
    await client.put(CONFIG, CONFIG_VALUE);
    await client.put(LEASE, LEASE_VALUE);

    const { stdout } = await command('restore', 'wide.json', '--dry-run');

    expect(stdout.replace(/\s+/g, ' ')).toContain('flannel could allocate its subnet to a node');
  });

  it('restores unconfirmed node leases only with --include-nodes, with a TTL of one day', async () => {
    await command('backup', 'b.json');
    for (const key of [CONFIG, LEASE, NODE]) await client.remove(key);
    expect(await command('restore', 'b.json', '--yes')).toEndWith(0, {
      stdout: ['leaves out 1 node lease'],
    });
    const keysWithout = await client.all();
    expect(await command('restore', 'b.json', '--yes', '--include-nodes')).toEndWith(0);
    const listed = await command('list', '--ttl', '-o', 'json');

    const restoredKeys = {
      ...FOREIGN,
      [CONFIG]: { value: CONFIG_VALUE, expires: false },
      [LEASE]: { value: LEASE_VALUE, expires: false },
    };
    expect(keysWithout).toEqual(restoredKeys);
    expect(await client.all()).toEqual({
      ...restoredKeys,
      [NODE]: { value: NODE_VALUE, expires: true },
    });
    const [node] = JSON.parse(listed.stdout);
    expect(node.ttl).toBeGreaterThan(86_000);
    expect(node.ttl).toBeLessThanOrEqual(86_400);
  });

  it('never overwrites what a running node has written since', async () => {
    await command('backup', 'b.json');
    await client.put(NODE, NEWER_NODE_VALUE, 3600);
    const before = await client.all();
    expect(await command('restore', 'b.json', '--yes', '--include-nodes')).toEndWith(0, {
      stdout: [
        'Lease 10.244.23.0-24 is skipped, because etcd already has a newer lease for this subnet. [newer-lease]',
      ],
    });
    expect(await client.all()).toEqual(before);
  });

  it('is rejected without changes if a node now holds a reserved subnet', async () => {
    await command('backup', 'b.json');
    await client.put(CONFIG, '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}');
    await client.remove(LEASE);
    await client.put(LEASE, NODE_VALUE, 3600);
    const before = await client.all();
    expect(await command('restore', 'b.json', '--yes')).toEndWith(1, {
      stderr:
        /^error: Cannot apply the plan to etcd, so nothing was changed there\. Cannot restore lease 10\.244\.100\.0-24, because its addresses/,
    });
    expect(await client.all()).toEqual(before);
  });

  it('requires --confirm if the restored config would cost running nodes their subnets', async () => {
    await client.put(CONFIG, CONFIG_VALUE.replace('10.244.10.0', '10.244.50.0'));
    await command('backup', 'b.json');
    await client.put(CONFIG, CONFIG_VALUE);
    const before = await client.all();
    expect(await command('restore', 'b.json', '--yes')).toEndWith(64, {
      stderr: ['Pass --confirm site-a'],
    });
    const keysAfter = await client.all();
    expect(await command('restore', 'b.json', '--confirm', 'site-a')).toEndWith(0);
    expect(keysAfter).toEqual(before);
  });

  it('is restored to another cluster only with --other-cluster', async () => {
    await command('backup', 'b.json');
    expect(await runAgainst(otherEtcd, 'restore', 'b.json', '--yes')).toEndWith(1, {
      stderr:
        /^error: The backup is from another flannel network \(its etcd cluster ID is [0-9a-f]+ instead of [0-9a-f]+\)\. Nothing was changed\. Check --endpoints.* pass --other-cluster/,
    });
    const otherEtcdKeys = await createEtcdTestClient(otherEtcd, api).all();
    expect(await runAgainst(otherEtcd, 'restore', 'b.json', '--yes', '--other-cluster')).toEndWith(
      0,
    );
    expect(otherEtcdKeys).toEqual({});
    expect(await createEtcdTestClient(otherEtcd, api).all()).toEqual({
      [CONFIG]: { value: CONFIG_VALUE, expires: false },
      [LEASE]: { value: LEASE_VALUE, expires: false },
    });
  });

  it('is restored to an etcd with the same ID but other nodes only with --other-cluster', async () => {
    await command('backup', 'b.json');
    const otherKeys = {
      [CONFIG]: { value: CONFIG_VALUE, expires: false },
      [LEASE]: { value: OTHER_VALUE, expires: false },
      [NODE]: { value: nodeLease('10.9.10.151', '5a:7d:2e:91:0c:46'), expires: true },
    };
    await client.fill(otherKeys);

    expect(await command('restore', 'b.json', '--confirm', 'site-a')).toEndWith(1, {
      stderr: ['none of the same nodes', '--other-cluster'],
    });
    expect(await client.all()).toEqual(otherKeys);

    const forced = await command('restore', 'b.json', '--confirm', 'site-a', '--other-cluster');
    expect(forced).toEndWith(0);
    expect((await client.all())[LEASE]?.value).toBe(RESTORED_VALUE);
  });

  it.each([
    ['is empty', {}],
    ['has the same node with a new MAC', { [NODE]: { value: NEWER_NODE_VALUE, expires: true } }],
  ])('needs no --other-cluster if etcd %s', async (_, keys) => {
    await command('backup', 'b.json');
    await client.fill(keys);
    expect(await command('restore', 'b.json', '--yes')).toEndWith(0);
    expect((await client.all())[LEASE]?.value).toBe(LEASE_VALUE);
  });

  it('is restored without a key that has host bits', async () => {
    const keysBefore = await client.all();
    await client.put(`${ETCD_PREFIX}/subnets/10.244.103.7-24`, LEASE_VALUE);
    await command('backup', 'b.json');
    await client.fill({ ...FOREIGN, [NODE]: { value: NODE_VALUE, expires: true } });

    expect(await command('restore', 'b.json', '--yes')).toEndWith(0, {
      stdout: ['10.244.103.7-24 is skipped', '[lease-host-bits]'],
    });
    expect(await client.all()).toEqual(keysBefore);
  });

  it.each(['ls', 'show', 'get', 'rm', 'delete', 'restore'])(
    'is not written to a file named %s, unless that is a path',
    async (word) => {
      expect(await command('backup', word)).toEndWith(64, { stderr: ['backup list', `./${word}`] });
      expect(existsSync(path.join(folder, word))).toBe(false);
      expect(await command('backup', `./${word}`)).toEndWith(0);
      expect(await command('backup', `${word}-before-upgrade`)).toEndWith(0);
    },
  );

  it('suggests backup list for such a word with an argument', async () => {
    expect(await runBuiltCli(['backup', 'show', '9f3c21ab'])).toEndWith(64, {
      stderr: ['backup list'],
    });
  });

  it('is restored under another prefix with --other-cluster', async () => {
    await command('backup', 'b.json');
    const before = await client.all();
    expect(
      await command('restore', 'b.json', '--yes', '--other-cluster', '--prefix', '/n'),
    ).toEndWith(0);
    expect(await client.all()).toEqual({
      ...before,
      '/n/config': { value: CONFIG_VALUE, expires: false },
      '/n/subnets/10.244.100.0-24': { value: LEASE_VALUE, expires: false },
    });
  });
});
