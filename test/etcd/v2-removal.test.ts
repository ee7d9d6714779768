import { beforeEach, describe, expect, it } from 'vitest';
import type { GuardedWrite } from '../../src/core/model/key-store.ts';
import { V2Store } from '../../src/providers/etcd/v2/store.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { V2TestClient, type V2TestResponse } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { waitUntil } from '../support/wait.ts';

const VALUE = '{"PublicIP":"10.1.10.245"}';

let count = 0;

const etcd = useEtcd({ v2: true });
const http = new V2TestClient(etcd);

describe('removing a lease from the v2 store', () => {
  let store: V2Store;
  let key: string;
  let put: V2TestResponse;
  let removal: GuardedWrite;

  beforeEach(async () => {
    const prefix = `/site-${++count}`;
    key = `${prefix}/subnets/10.244.100.0-24`;
    store = new V2Store(createEtcdTestConnection(etcd.endpoints, { prefix }));
    put = await http.put(key, VALUE);
    removal = {
      key,
      value: null,
      liveValue: VALUE,
      revision: String(put.node?.modifiedIndex),
      configRevision: null,
    };
    return () => store.close();
  });

  it('leaves the value as it is until it expires', async () => {
    const writing = store.write(removal);
    await waitUntil('the key to expire', async () => (await expirationOf(key)) !== null);
    expect((await http.send('GET', key)).node?.value).toBe(VALUE);
    await writing;
    expect((await http.send('GET', key)).errorCode).toBe(100);
  });

  it.each(['config', 'subnets/10.244.100.0-24'])(
    'delays the next read, so that it does not return an expiring %s',
    async (name) => {
      const { prefix } = store;
      await http.put(`${prefix}/${name}`, VALUE, 1);
      const snapshot = await store.read();
      const keys = [snapshot.config, ...snapshot.leases].map((entry) => entry?.key);
      expect(keys).not.toContain(`${prefix}/${name}`);
    },
  );

  it.each([
    { what: 'another value', value: '{"PublicIP":"10.1.10.246"}' },
    { what: 'the same value', value: VALUE },
  ])(
    'is reported as stale if another client writes $what before the key expires',
    async ({ value }) => {
      const writing = store.write(removal);
      await waitUntil('the key to expire', async () => (await expirationOf(key)) !== null);
      const saved = await http.put(key, value);
      expect(await writing).toEqual({
        outcome: 'stale',
        key,
        revision: String(saved.node?.modifiedIndex),
        hasSetTtl: true,
      });
      const response = await http.send('GET', key);
      expect(response.node).toEqual({ ...saved.node });
      expect(await eventsUnder(key, put.index)).toEqual(['compareAndSwap', 'set']);
    },
  );

  it('says that remove has set a TTL, if flanneld then renews the lease', async () => {
    const connection = ['--endpoints', etcd.endpoints.join(), '--prefix', store.prefix];
    const removing = runBuiltCli(['remove', '10.244.100.0/24', '--yes', ...connection]);
    await http.send('GET', key, { wait: 'true', waitIndex: String(put.index + 1) });
    await http.put(key, VALUE, 86_400);

    const result = await removing;
    expect(result).toEndWith(1, { stderr: [`${key} was not deleted`, 'a TTL of one second'] });
    expect(result.stderr).not.toContain('Nothing was changed');
  });

  it('sets no TTL if another client has written the key first', async () => {
    await http.put(key, VALUE);
    expect(await store.write(removal)).toEqual({
      outcome: 'stale',
      key,
      revision: expect.any(String),
    });
    expect(await expirationOf(key)).toBeNull();
  });

  it('succeeds if another client deletes the key before it expires', async () => {
    const writing = store.write(removal);
    await waitUntil('the key to expire', async () => (await expirationOf(key)) !== null);
    await http.send('DELETE', key);
    expect(await writing).toEqual({ outcome: 'done', revision: expect.any(String) });
    expect((await http.send('GET', key)).errorCode).toBe(100);
  });

  it('never creates the key, not even for a second', async () => {
    await http.send('DELETE', key);
    const since = (await http.send('GET', '/')).index;
    await store.write(removal);
    await store.write({ ...removal, revision: null, liveValue: null });
    expect(await eventsUnder(key, since)).toEqual([]);
  });
});

async function expirationOf(key: string): Promise<string | null> {
  return (await http.send('GET', key)).node?.expiration ?? null;
}

/** What a flanneld that watches the key would have been told since. */
async function eventsUnder(key: string, since: number): Promise<string[]> {
  const end = await http.put('/end-of-events', '');
  await http.put(key, 'end');
  const actions: string[] = [];
  for (let index = since + 1; ;) {
    const event = await http.send('GET', key, { wait: 'true', waitIndex: String(index) });
    index = (event.node?.modifiedIndex ?? 0) + 1;
    if (index > (end.node?.modifiedIndex ?? 0)) return actions;
    actions.push(event.action ?? '');
  }
}
