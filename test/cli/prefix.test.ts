import { beforeEach, describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';

const PREFIX_WITHOUT_SLASH = ETCD_PREFIX.slice(1);
const PREFIX_WITH_HINT = `${PREFIX_WITHOUT_SLASH} (${ETCD_PREFIX}, with a leading slash, is a different prefix)`;
const LEASE = 'subnets/10.244.100.0-24';

const etcd = useEtcd({ v2: true });
beforeEach(async () => {
  for (const api of ['v2', 'v3'] as const) await createEtcdTestClient(etcd, api).fill({});
});

const list = (...args: string[]) =>
  runBuiltCli([
    'list',
    '--endpoints',
    etcd.endpoints.join(),
    '--prefix',
    PREFIX_WITHOUT_SLASH,
    ...args,
  ]);

describe('a prefix without a leading slash', () => {
  it('names the same keys in etcd v2, as it does for flanneld', async () => {
    await createEtcdTestClient(etcd, 'v2').put(`${ETCD_PREFIX}/${LEASE}`, LEASE_VALUE);
    const { stdout, stderr } = await list('--etcd-api', 'v2', '-o', 'json');
    expect({ stdout: JSON.parse(stdout), stderr }).toEqual({
      stdout: [expect.objectContaining({ key: `${ETCD_PREFIX}/${LEASE}` })],
      stderr: '',
    });
  });

  it('names different keys in etcd v3, as it does for flanneld', async () => {
    const client = createEtcdTestClient(etcd, 'v3');
    await client.put(`${ETCD_PREFIX}/${LEASE}`, LEASE_VALUE);
    expect(await list('--etcd-api', 'v3')).toEqual({
      code: 0,
      stdout: `No leases or network config found in etcd v3 at ${etcd.endpoints[0]}, prefix ${PREFIX_WITH_HINT}\n`,
      stderr: '',
    });
    await client.put(`${PREFIX_WITHOUT_SLASH}/${LEASE}`, LEASE_VALUE);
    const { stdout } = await list('--etcd-api', 'v3', '-o', 'json');
    expect(JSON.parse(stdout)).toEqual([
      expect.objectContaining({ key: `${PREFIX_WITHOUT_SLASH}/${LEASE}` }),
    ]);
  });

  it('is pointed out if both stores are empty', async () => {
    expect(await list()).toEqual({
      code: 1,
      stdout: '',
      stderr: `error: Cannot choose between etcd's v2 and v3 stores, because neither contains flannel's keys under ${PREFIX_WITH_HINT}. To start a new network, pass --etcd-api v3, or --etcd-api v2 for flannel up to v0.17. In a site file, set etcd.api.\nIf the network exists already, check --prefix.\nIf etcd has lost its keys, run \`flannel-bigip restore BACKUP --include-nodes --other-cluster --endpoints ${etcd.endpoints.join()} --prefix ${PREFIX_WITHOUT_SLASH}\` before you restart any flanneld.\n`,
    });
  });
});
