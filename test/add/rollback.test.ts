import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { type CliResult, temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { LEASE_VALUE, nodeLease } from '../support/sites.ts';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  clusterKeys,
  leaseKey,
  PEER_FLAGS,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from './keys.ts';

describe.each(['v2', 'v3'] as const)('the rollback of add and remove on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;
  beforeEach(async () => {
    folder = temporaryFolder();
    await client.fill(clusterKeys());
  });

  const run = (...args: string[]) =>
    runCliFast(
      [
        ...args,
        '--yes',
        '--endpoints',
        etcd.endpoints.join(','),
        '--etcd-api',
        api,
        '--settle',
        '1ms',
      ],
      { cwd: folder },
    );
  const add = (thirdOctet: number, flags = BIGIP_FLAGS) =>
    run('add', `10.244.${thirdOctet}.0/24`, ...flags);
  const remove = (thirdOctet: number) => run('remove', `10.244.${thirdOctet}.0/24`);
  const rollBack = (result: CliResult) =>
    runCliFast([...extractRollbackArgs(result), '--yes'], { cwd: folder });

  it('keeps the lease of the second add and the range that excludes it, until that add is rolled back too', async () => {
    const first = await add(100);
    const second = await add(101, PEER_FLAGS);
    const narrowedConfig = (await client.all())[CONFIG_KEY]?.value;

    expect(await rollBack(first)).toEndWith(1, {
      stdout: ['The allocation range is not rolled back'],
    });
    expect(await client.all()).toEqual(clusterKeys(narrowedConfig, { 101: PEER_LEASE }));

    expect(await rollBack(second)).toEndWith(0);
    expect(await rollBack(first)).toEndWith(0);
    expect(await client.all()).toEqual(clusterKeys());
  });

  it('keeps the lease of a node that has joined since', async () => {
    const added = await add(100);
    const value = nodeLease('10.1.10.153', '5a:7d:2e:91:0c:46');
    await client.put(leaseKey(80), value, 3600);

    expect(await rollBack(added)).toEndWith(0, { stdout: ['verified: 2 changes.'] });
    expect(await client.all()).toEqual({
      ...clusterKeys(),
      [leaseKey(80)]: { value, expires: true },
    });
  });

  it.each([
    ['public IP', ['--public-ip', '10.1.10.245', '--vtep-mac', '00:0c:29:2e:db:3e']],
    ['MAC', ['--public-ip', '10.1.10.246', '--vtep-mac', '00:0c:29:2e:db:2e']],
  ])('does not bring back a lease whose %s is now in another lease', async (_field, flags) => {
    await add(100);
    const removed = await remove(100);
    await add(101, flags);
    const keys = await client.all();

    expect(await rollBack(removed)).toEndWith(1, {
      stdout: ['10.244.101.0-24 now has the same public IP or MAC', 'The rollback is incomplete.'],
    });
    expect(await client.all()).toEqual(keys);
  });

  it('brings back a lease that already shared its addresses, without a warning about the range', async () => {
    await add(100);
    await client.put(leaseKey(101), LEASE_VALUE);
    const keys = await client.all();

    const restored = await rollBack(await remove(100));
    expect(restored).toEndWith(0);
    expect(restored.stdout).not.toContain('warning');
    expect(await client.all()).toEqual(keys);
  });

  it('warns if the range has been widened over the lease that it brings back', async () => {
    await add(100);
    const removed = await remove(100);
    await client.put(CONFIG_KEY, WIDE_CONFIG);

    expect(await rollBack(removed)).toEndWith(0, {
      stdout: ['[range-includes-bigip]', '`flannel-bigip add --endpoints'],
    });
    expect((await client.all())[leaseKey(100)]).toEqual(permanent(LEASE_VALUE));
  });
});
