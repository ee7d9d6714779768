// A BIG-IP has moved, so two leases have its MAC. flanneld deletes the MAC's FDB entry with the old lease, and adds it again only
// when the current lease is written.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy } from '../support/network/proxy.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';

const CURRENT_KEY = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const OLD_KEY = `${ETCD_PREFIX}/subnets/10.244.101.0-24`;
const NODE_KEY = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;

const KEYS_WITHOUT_OLD_LEASE = {
  [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
  [CURRENT_KEY]: { value: LEASE_VALUE, expires: false },
  [NODE_KEY]: { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), expires: true },
};

const REMOVE = ['remove', '10.244.101.0/24', '--yes'];
const PRUNE = ['apply', '--prune', '--yes'];
// Without an account, nothing shows that the BIG-IP has left the old subnet. Only finishing the deletion needs no confirmation.
const CONFIRM = ['--confirm', 'site-a'];
const NO_LEASE_FOUND = { stderr: ['No lease was found for'] };
const NO_CHANGES = { stdout: ['No changes.'] };

describe.each(['v2', 'v3'] as const)('deleting the old lease of a BIG-IP on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;

  const addConnection = (args: readonly string[], endpoint = etcd.endpoints[0] ?? '') => [
    ...args,
    ...['--endpoints', endpoint, '--etcd-api', api],
  ];
  const run = (args: readonly string[], endpoint?: string) =>
    runCliFast(addConnection(args, endpoint), { cwd: folder });

  beforeEach(async () => {
    folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    await client.fill({
      ...KEYS_WITHOUT_OLD_LEASE,
      [OLD_KEY]: { value: LEASE_VALUE, expires: false },
    });
  });

  /** Kills a command at its first request after the old lease is gone. Returns the keys as the command left them. */
  async function killAfterDeletion(args: readonly string[]) {
    const { [OLD_KEY]: _, ...otherKeys } = await client.keys();
    const proxy = await startProxy(etcd.endpoints[0] ?? '', {
      async pass({ to }) {
        if (to === 'client' || OLD_KEY in (await client.keys())) return undefined;
        command.child.kill('SIGKILL');
        await command.result;
        return 0;
      },
    });
    const command = startCli(addConnection(args, proxy.endpoint), { cwd: folder });
    const { signal } = await command.result;
    await proxy.stop();

    expect(signal).toBe('SIGKILL');
    expect(await client.keys()).toEqual(otherKeys);
    return otherKeys;
  }

  async function expectNothingToRepeat(flags: readonly string[] = [], endpoint?: string) {
    expect(await run([...REMOVE, ...flags], endpoint)).toEndWith(1, NO_LEASE_FOUND);
    expect(await run([...PRUNE, ...flags], endpoint)).toEndWith(0, NO_CHANGES);
  }

  it.each([
    ['remove', REMOVE],
    ['apply --prune', PRUNE],
  ])('a repeated %s rewrites the current lease once', async (_, args) => {
    const keysAfterKill = await killAfterDeletion([...args, ...CONFIRM]);

    expect(await run(args)).toEndWith(0, {
      stdout: ['An interrupted run deleted the lease 10.244.101.0-24.', 'and verified: 1 change.'],
    });
    const keys = await client.keys();
    expect(keys[CURRENT_KEY]?.revision).not.toBe(keysAfterKill[CURRENT_KEY]?.revision);
    expect(await client.all()).toEqual(KEYS_WITHOUT_OLD_LEASE);

    await expectNothingToRepeat();
    expect(await client.keys()).toEqual(keys);
  });

  it('a repeated apply --plan rewrites the current lease', async () => {
    expect(await run(['diff', '--prune', '--save', 'plan.json'])).toEndWith(2);
    const keysAfterKill = await killAfterDeletion(['apply', '--plan', 'plan.json', ...CONFIRM]);

    expect(await run(['apply', '--plan', 'plan.json', ...CONFIRM])).toEndWith(0);
    const keys = await client.keys();
    expect(keys[CURRENT_KEY]?.revision).not.toBe(keysAfterKill[CURRENT_KEY]?.revision);
  });

  it('other commands neither finish the deletion nor hide it', async () => {
    const keysAfterKill = await killAfterDeletion([...PRUNE, ...CONFIRM]);

    expect(await run(['diff', '--prune'])).toEndWith(0, NO_CHANGES);
    expect(await run(['apply', '--yes'])).toEndWith(0, NO_CHANGES);
    expect(await run(['remove', '10.244.102.0/24', '--yes'])).toEndWith(1, NO_LEASE_FOUND);
    expect(await run(['backup'])).toEndWith(0);
    expect(await run([...PRUNE, '--dry-run'])).toEndWith(0, { stdout: ['1 to rewrite'] });
    expect(await client.keys()).toEqual(keysAfterKill);
  });

  it('the rewrite needs no --confirm beside a BIG-IP whose static routes are unknown', async () => {
    await killAfterDeletion(REMOVE);
    const routedBigip = '  - { name: bigip-2, mode: static-routes, publicIP: 10.1.10.246 }\n';
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), DEFAULT_SITE_YAML + routedBigip);

    expect(await run(PRUNE)).toEndWith(0, { stdout: ['1 to rewrite', 'and verified: 1 change.'] });
  });

  it('a finished removal leaves nothing to repeat', async () => {
    expect(await run(REMOVE)).toEndWith(0, { stdout: ['Removed and verified: 2 changes.'] });
    await expectNothingToRepeat();
  });

  it('an interrupted removal leaves nothing to repeat if no other lease has the MAC', async () => {
    await client.put(OLD_KEY, LEASE_VALUE.replace('db:2e', 'db:3e'));
    await killAfterDeletion(REMOVE);
    await expectNothingToRepeat();
  });

  it('the backup of another etcd causes no rewrite', async () => {
    const otherEtcd = await startEtcd({ v2: api === 'v2' });
    onTestFinished(() => otherEtcd.stop());
    await createEtcdTestClient(otherEtcd, api).fill(KEYS_WITHOUT_OLD_LEASE);

    await killAfterDeletion(REMOVE);
    await expectNothingToRepeat([], otherEtcd.endpoints[0]);
  });

  it('unreadable backups cause no rewrite, and apply --rewrite needs no backup', async () => {
    const keysAfterKill = await killAfterDeletion(REMOVE);
    const notAFolder = ['--backup-dir', 'flannel-bigip.yaml'];
    expect(await run([...REMOVE, ...notAFolder])).toEndWith(1, { stderr: ['Cannot read'] });
    expect(await run([...PRUNE, ...notAFolder])).toEndWith(0, NO_CHANGES);

    const brokenFolder = path.join(folder, 'broken');
    const loop = path.join(brokenFolder, '2026-01-01T00-00-00.000Z-1.json');
    mkdirSync(brokenFolder);
    symlinkSync(loop, loop);
    writeFileSync(path.join(brokenFolder, '2026-01-01T00-00-00.000Z-2.json'), '{');
    await expectNothingToRepeat(['--backup-dir', brokenFolder]);

    expect(await run(['apply', '--rewrite', '--yes', '--backup-dir', 'empty'])).toEndWith(0);
    const keys = await client.keys();
    expect(keys[CURRENT_KEY]?.revision).not.toBe(keysAfterKill[CURRENT_KEY]?.revision);
  });
});
