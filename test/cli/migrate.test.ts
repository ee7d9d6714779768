import { readdirSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient, type EtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { CONFIG_VALUE, ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { SleepOnlyClock } from '../support/sleep-only-clock.ts';

const CONFIG = `${ETCD_PREFIX}/config`;
const subnet = (n: number) => `${ETCD_PREFIX}/subnets/10.244.${n}.0-24`;
const nodeValue = (n: number) => nodeLease(`10.1.10.${n}`, `5a:7d:2e:91:0c:${n}`);
const NODES = [21, 22, 23];
const FOREIGN = { '/somebody/else': { value: 'untouched', expires: false } };
const RESERVED = {
  [CONFIG]: { value: CONFIG_VALUE, expires: false },
  [subnet(100)]: { value: LEASE_VALUE, expires: false },
};
const NODE_LEASES = Object.fromEntries(
  NODES.map((n) => [subnet(n), { value: nodeValue(n), expires: true }]),
);
const ALL_KEYS = { ...FOREIGN, ...RESERVED, ...NODE_LEASES };

const etcd = useEtcd({ v2: true });

describe.each([
  ['v2', 'v3'],
  ['v3', 'v2'],
] as const)('migrate from %s to %s', (from, to) => {
  let source: EtcdTestClient;
  let target: EtcdTestClient;
  let folder: string;
  const runAgainst = (endpoint: string, ...args: string[]) =>
    runBuiltCli([...args, '--endpoints', endpoint], { cwd: folder });
  const command = (...args: string[]) => runAgainst(etcd.endpoints[0] ?? '', ...args);
  const migrate = (...args: string[]) =>
    command('migrate', '--from', from, '--to', to, '--settle', '50ms', ...args);
  const ttlsIn = async (api: string): Promise<Record<string, number>> => {
    const { stdout } = await command('list', '--etcd-api', api, '--ttl', '-o', 'json');
    return Object.fromEntries(
      (JSON.parse(stdout) as { key: string; ttl: number | null }[]).flatMap(({ key, ttl }) =>
        ttl === null ? [] : [[key, ttl]],
      ),
    );
  };

  beforeEach(async () => {
    source = createEtcdTestClient(etcd, from);
    target = createEtcdTestClient(etcd, to);
    folder = temporaryFolder();
    await createEtcdTestClient(etcd, from).fill({ ...FOREIGN, ...RESERVED });
    await createEtcdTestClient(etcd, to).fill(FOREIGN);
    for (const n of NODES) await source.put(subnet(n), nodeValue(n), n * 100);
  });

  it('fails if the source store is empty, for example under a misspelt prefix', async () => {
    for (const extraArgs of [['--dry-run'], ['--yes'], ['--cutover']]) {
      expect(await migrate('--prefix', '/coreos.com/netwrok', ...extraArgs)).toEndWith(1, {
        stderr: `error: etcd at ${etcd.endpoints.join(', ')} has no flannel keys under /coreos.com/netwrok in its ${from} store. Check --prefix and --from.\n`,
      });
    }
  });

  it('copies the config, reservations and node leases with their TTLs, and is idempotent', async () => {
    const before = await source.all();
    expect(await migrate('--dry-run')).toEndWith(2);
    expect(await migrate('--yes')).toEndWith(0, { stdout: ['Copied and verified: 5 changes.'] });
    expect(await migrate('--yes')).toEndWith(0, {
      stdout: [`No changes. etcd's ${to} store already has every flannel key that can be copied.`],
    });
    const equal = await migrate('--dry-run', '-o', 'json');

    expect(equal).toEndWith(0);
    expect(JSON.parse(equal.stdout)).toMatchObject({
      outcome: 'in-sync',
      changes: [],
      problems: [],
    });
    expect(await source.all()).toEqual(before);
    expect(await target.all()).toEqual(ALL_KEYS);
    expect(await ttlsIn(to)).toEqual(
      Object.fromEntries(NODES.map((n) => [subnet(n), expect.closeTo(n * 100, -2)])),
    );
  });

  it('copies later changes, and skips nodes that are already migrated', async () => {
    await migrate('--yes');
    const renewed = nodeValue(22).replace('10.1.10.22', '10.1.10.122');
    await target.put(subnet(21), nodeValue(21).replace('0c:21', '0c:99'), 86_400);
    await source.put(subnet(22), renewed, 2200);
    await source.put(subnet(23), nodeValue(23), 80_000);
    const migratedLease = (await target.all())[subnet(21)];
    expect(await migrate('--yes')).toEndWith(0, {
      stdout: ['Lease 10.244.21.0-24 is skipped, because etcd already has a newer lease'],
    });
    const ttls = await ttlsIn(to);
    expect(await target.all()).toEqual({
      ...ALL_KEYS,
      [subnet(21)]: migratedLease,
      [subnet(22)]: { value: renewed, expires: true },
    });
    expect(ttls[subnet(23)]).toBeGreaterThan(79_000);
    expect((await migrate('--yes')).stdout).toContain('No changes.');
  });

  it('reports a conflicting config and reservation in the target, and copies the rest', async () => {
    const conflictingLease = LEASE_VALUE.replace('10.245', '10.99');
    await target.put(CONFIG, `${CONFIG_VALUE} `);
    await target.put(subnet(100), conflictingLease);

    const result = await migrate('--yes');

    expect(result).toEndWith(1, { stderr: /^error: Some keys were not copied/ });
    expect(result.stdout.match(/\[target-differs\]/g)).toHaveLength(2);
    expect(await target.all()).toEqual({
      ...ALL_KEYS,
      [CONFIG]: { value: `${CONFIG_VALUE} `, expires: false },
      [subnet(100)]: { value: conflictingLease, expires: false },
    });
  });

  it('skips leases that would duplicate a node or overlap a subnet', async () => {
    await target.put(subnet(50), nodeValue(21), 86_400);
    await target.put(`${ETCD_PREFIX}/subnets/10.244.22.128-25`, nodeValue(60), 86_400);
    expect(await migrate('--yes')).toEndWith(0, {
      stdout: [
        'Lease 10.244.21.0-24 is skipped, because its node now has the newer lease 10.244.50.0-24',
        'Lease 10.244.22.0-24 is not copied, because it overlaps lease 10.244.22.128-25 in the target',
      ],
    });

    const keys = await target.all();
    expect(keys[subnet(21)]).toBeUndefined();
    expect(keys[subnet(22)]).toBeUndefined();
    expect(keys[subnet(23)]).toEqual({ value: nodeValue(23), expires: true });
  });

  it("reports each node's migration state, shortest TTL first", async () => {
    await migrate('--yes');
    await target.put(subnet(22), nodeValue(22), 86_400);

    const result = await migrate('--cutover', '-o', 'json');
    const text = await migrate('--cutover');

    expect(result).toEndWith(0);
    expect(text).toEndWith(0);
    const expectedNode = (n: number) => ({
      publicIP: `10.1.10.${n}`,
      subnet: `10.244.${n}.0/24`,
      ttl: expect.closeTo(n * 100, -2),
    });
    expect(JSON.parse(result.stdout)).toEqual({
      from,
      to,
      prefix: ETCD_PREFIX,
      prepared: true,
      shortestTtl: expect.closeTo(2100, -2),
      upgraded: 1,
      excluded: [],
      nodes: [
        { ...expectedNode(21), state: 'copied' },
        { ...expectedNode(23), state: 'copied' },
        { ...expectedNode(22), state: 'upgraded' },
      ],
    });
    for (const message of [
      '1 of 3 nodes have been migrated.',
      "cannot see each other's leases",
      `etcd.api: ${to}`,
      `migrate --retire ${from}`,
    ]) {
      expect(text.stdout).toContain(message);
    }
  });

  it('names the nodes that the config excludes, before the step that upgrades flanneld', async () => {
    expect((await migrate('--cutover')).stdout).not.toContain('excludes');
    await source.put(
      CONFIG,
      JSON.stringify({ ...JSON.parse(CONFIG_VALUE), SubnetMin: '10.244.22.0' }),
    );
    const warning = /excludes 1 node: 10\.244\.21\.0\/24 \(10\.1\.10\.21\)\..*\n.*Upgrade flanneld/;
    expect((await migrate('--cutover')).stdout).toMatch(warning);

    await migrate('--yes');
    expect(await migrate('--cutover')).toEndWith(0, { stdout: warning });
    const { excluded } = JSON.parse((await migrate('--cutover', '-o', 'json')).stdout);
    expect(excluded).toEqual(['10.244.21.0/24']);

    await target.put(subnet(21), nodeValue(21), 86_400);
    expect((await migrate('--cutover')).stdout).not.toContain('excludes');
  });

  it('can continue after an excluded node was included in both stores, as advised', async () => {
    await source.put(
      CONFIG,
      JSON.stringify({ ...JSON.parse(CONFIG_VALUE), SubnetMin: '10.244.22.0' }),
    );
    await migrate('--yes');
    expect((await migrate('--cutover')).stdout).toContain('the same config in both stores');

    for (const store of [source, target]) await store.put(CONFIG, CONFIG_VALUE);
    expect(await migrate('--yes')).toEndWith(0);
    expect((await migrate('--cutover')).stdout).not.toContain('excludes');
  });

  it('retires the old store with a backup, and only once no node uses it', async () => {
    await migrate('--yes');
    const before = await source.all();

    const refused = await command('migrate', '--retire', from, '--yes');
    const afterRefusal = await source.all();
    for (const n of NODES) await source.remove(subnet(n));
    const retired = await command('migrate', '--retire', from, '--yes', '--settle', '0');

    expect(refused).toEndWith(1, {
      stderr: ['because the node with lease 10.244.21.0-24 may still use that store'],
    });
    expect(retired).toEndWith(0);
    expect(retired.stdout).not.toContain('restart flanneld');
    // Wrapped at the width of the terminal.
    const output = retired.stdout.replace(/\s+/g, ' ');
    for (const word of [
      '--snapshot-count=1',
      '3.5.32',
      'etcdutl check v2store',
      'start that member',
    ]) {
      expect(output.includes(word)).toBe(from === 'v2');
    }
    expect(afterRefusal).toEqual(before);
    expect(await source.all()).toEqual(FOREIGN);
    expect(await target.all()).toEqual(ALL_KEYS);
    // One file records the migration, and one backs up the retired store.
    expect(readdirSync(path.join(folder, 'state/flannel-bigip/backups'))).toHaveLength(2);
    // etcd 3.6 does not start while a folder is left in the v2 store.
    const folders = await (await fetch(`${etcd.endpoints[0]}/v2/keys${ETCD_PREFIX}`)).json();
    if (from === 'v2') expect(folders).toMatchObject({ message: 'Key not found' });
  });

  it('does not retire a store whose keys are missing from the other store', async () => {
    for (const n of NODES) await source.remove(subnet(n));
    const before = await source.all();
    expect(await command('migrate', '--retire', from, '--yes')).toEndWith(1, {
      stderr: [`because the ${to} store has no network config`],
    });
    await target.put(CONFIG, CONFIG_VALUE);
    expect(await command('migrate', '--retire', from, '--yes')).toEndWith(1, {
      stderr: [`reservation 10.244.100.0-24 is missing from the ${to} store`],
    });
    expect(await source.all()).toEqual(before);
  });
});

describe('the pause between writes to v3', () => {
  it('applies only once a node has a lease in v3', async () => {
    const v3 = createEtcdTestClient(etcd, 'v3');
    await createEtcdTestClient(etcd, 'v2').fill({ ...RESERVED, ...NODE_LEASES });
    await createEtcdTestClient(etcd, 'v3').fill({});
    const measurePauses = async () => {
      const clock = new SleepOnlyClock();
      const args = ['migrate', '--from', 'v2', '--to', 'v3', '--yes', '--settle', '1s'];
      const connectionArgs = ['--endpoints', etcd.endpoints[0] ?? ''];
      expect(await runBuiltCli([...args, ...connectionArgs], { clock })).toEndWith(0);
      return clock.sleptMs;
    };

    expect(await measurePauses()).toBe(0);

    for (const n of NODES) await v3.remove(subnet(n));
    await v3.put(subnet(60), nodeValue(60), 3600);
    expect(await measurePauses()).toBeGreaterThanOrEqual(2_000);
  });
});

it('fails with a hint about --enable-v2 if etcd does not serve the v2 API', async () => {
  const plain = await startEtcd();
  onTestFinished(() => plain.stop());
  const [endpoint = ''] = plain.endpoints;
  const v2DisabledError = `error: etcd at ${new URL(endpoint).host} does not serve the v2 API. Start etcd (3.5 or older) with --enable-v2`;
  for (const stores of [
    ['--from', 'v2', '--to', 'v3'],
    ['--from', 'v3', '--to', 'v2'],
    ['--retire', 'v2'],
  ]) {
    const result = await runBuiltCli(['migrate', ...stores, '--endpoints', endpoint]);
    expect(result).toEndWith(1, { stdout: '' });
    expect(result.stderr.startsWith(v2DisabledError)).toBe(true);
    expect(result.stderr).toContain('etcd 3.6 and later have no v2 store');
    expect(result.stderr).not.toContain('pass --etcd-api');
    expect(result.stderr.includes('Omit --include-nodes if a node has rebooted')).toBe(
      result.stderr.includes('--include-nodes'),
    );
  }
});

it('advises a restore command that fills an etcd without a v2 store from a v2 backup', async () => {
  const upgraded = await startEtcd();
  onTestFinished(() => upgraded.stop());
  const cwd = temporaryFolder();
  const runOn = ({ endpoints }: Etcd, ...args: string[]) =>
    runBuiltCli([...args, '--endpoints', endpoints.join(',')], { cwd });
  const v2 = createEtcdTestClient(etcd, 'v2');
  await v2.fill(RESERVED);
  for (const n of NODES) await v2.put(subnet(n), nodeValue(n), 600);
  expect(await runOn(etcd, 'backup', 'FILE', '--etcd-api', 'v2')).toEndWith(0);

  const { stderr } = await runOn(upgraded, 'migrate', '--from', 'v2', '--to', 'v3');
  const [, advised = ''] = /`flannel-bigip (restore [^`]+)`/.exec(stderr) ?? [];

  expect(await runOn(upgraded, ...advised.split(' '), '--yes', '--settle', '0')).toEndWith(0);
  expect(await createEtcdTestClient(upgraded, 'v3').all()).toEqual({ ...RESERVED, ...NODE_LEASES });
});
