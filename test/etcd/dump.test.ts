import { beforeAll, describe, expect, it } from 'vitest';
import type { Snapshot } from '../../src/core/flannel/snapshot.ts';
import type { KeyStore } from '../../src/core/model/key-store.ts';
import { FileStore } from '../../src/providers/etcd/file-store.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { systemClock } from '../../src/system-clock.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { LEASE_VALUE } from '../support/sites.ts';

const PREFIX = '/coreos.com/network';
const VALUES: readonly [name: string, value: string, seconds?: number][] = [
  ['config', '{"Network":"10.244.0.0/16","Note":"Zürich & 日本"}'],
  ['subnets/10.244.10.0-24', '{"PublicIP":"10.1.10.1"}', 86_400],
  ['subnets/10.244.100.0-24', '{"PublicIP":"10.1.10.245"}'],
  ['subnets/10.244.101.0-24&fd00:10:244:65::-64', ''],
  ['other', 'no key of flannel'],
];

const etcd = useEtcd({ v2: true });
beforeAll(async () => {
  for (const [name, value, seconds] of VALUES) {
    for (const api of ['v2', 'v3'] as const) {
      await createEtcdTestClient(etcd, api).put(`${PREFIX}/${name}`, value, seconds);
    }
  }
});

const DUMPS = [
  {
    api: 'v3' as const,
    what: 'etcdctl get --prefix -w json',
    dump: async (prefix: string) => etcd.etcdctl(3, 'get', '--prefix', prefix, '-w', 'json'),
  },
  {
    api: 'v3' as const,
    what: 'etcdctl get --prefix -w fields',
    dump: async (prefix: string) => etcd.etcdctl(3, 'get', '--prefix', prefix, '-w', 'fields'),
  },
  {
    api: 'v2' as const,
    what: 'GET /v2/keys/...?recursive=true',
    dump: async (prefix: string) => {
      const reply = await fetch(`${etcd.endpoints[0]}/v2/keys${prefix}?recursive=true`);
      return reply.text();
    },
  },
];

describe.each(DUMPS)('a dump made by $what', ({ api, dump }) => {
  async function open(prefix = PREFIX): Promise<{ store: KeyStore; file: string }> {
    const file = `${temporaryFolder({ 'dump.json': await dump(prefix) })}/dump.json`;
    return { store: new FileStore(file, PREFIX, 1_000, systemClock), file };
  }

  it.each([PREFIX, '/coreos.com'])('of %s has the same keys as the live store', async (prefix) => {
    const { store } = await open(prefix);
    const live = await openStore(createEtcdTestConnection(etcd.endpoints, { prefix: PREFIX }), api);
    live.store.close();
    expect(comparable(await store.read())).toEqual(comparable(live.snapshot));
  });

  it('is read-only, and rejects a write', async () => {
    const { store, file } = await open();
    const { config } = await store.read();
    const why = `${file} is an etcd ${api} dump, which is read-only.`;
    expect(store.readOnly).toBe(why);
    const change = {
      key: `${PREFIX}/config`,
      value: '{}',
      liveValue: config?.value ?? null,
      revision: config?.revision ?? null,
      configRevision: config?.revision ?? null,
    };
    const before = await store.read();
    expect(await captureStoreError(store.write(change))).toBe(
      `read-only: ${why} Connect to the etcd cluster that the dump came from.`,
    );
    expect(await store.read()).toEqual(before);
  });

  it('of a prefix that holds nothing reads as an empty store', async () => {
    const { store } = await open('/nothing');
    const { config, leases } = await store.read();
    expect({ config, leases }).toEqual({ config: null, leases: [] });
  });
});

it('says whom a plan for a dump would cut off', async () => {
  const client = createEtcdTestClient(etcd, 'v3');
  await client.put('/vxlan/config', '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}');
  await client.put('/vxlan/subnets/10.244.100.0-24', LEASE_VALUE);
  const dump = etcd.etcdctl(3, 'get', '--prefix', '/vxlan', '-w', 'json');
  const file = `${temporaryFolder({ 'dump.json': dump })}/dump.json`;

  const flags = ['--dry-run', '--prefix', '/vxlan', '--endpoints', `file:${file}`];
  expect(await runCliFast(['remove', '10.244.100.0/24', ...flags])).toEndWith(1, {
    stdout: ['bigip-lease-removed'],
    stderr: ['read-only'],
  });
});

it('reads the same keys from `etcdctl -o json ls` as from the v2 HTTP API', async () => {
  const [listed, answered] = [
    etcd.etcdctl(2, '-o', 'json', 'ls', '--recursive', PREFIX),
    await (await fetch(`${etcd.endpoints[0]}/v2/keys${PREFIX}?recursive=true`)).text(),
  ].map((text) => {
    const file = `${temporaryFolder({ 'dump.json': text })}/dump.json`;
    return new FileStore(file, PREFIX, 1_000, systemClock).read();
  });
  expect(comparable((await listed) as Snapshot)).toEqual(comparable((await answered) as Snapshot));
});

/** Without what a dump does not tell, and with the TTLs of v2 that count down. */
function comparable({ api, config, leases, prefix }: Snapshot): unknown {
  return {
    api,
    prefix,
    config,
    leases: leases
      .map(({ key, value, revision, expires }) => ({ key, value, revision, expires }))
      .toSorted((a, b) => a.key.localeCompare(b.key)),
  };
}
