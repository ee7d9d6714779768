import { describe, expect, it } from 'vitest';
import { V2Store } from '../../src/providers/etcd/v2/store.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { V2TestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';

const etcd = useEtcd({ v2: true });
const http = new V2TestClient(etcd);

function open(prefix: string): V2Store {
  return new V2Store(createEtcdTestConnection(etcd.endpoints, { prefix }));
}

function create(key: string) {
  return { key, value: '{}', liveValue: null, revision: null, configRevision: null };
}

describe('a folder of the v2 store', () => {
  it('may hold hidden keys and folders, which are not read', async () => {
    await http.put('/hidden/subnets/_secret', 'hidden');
    await http.put('/hidden/_lock/owner', 'hidden');
    await http.put('/hidden/subnets/10.244.1.0-24', 'seen');
    const { config, leases } = await open('/hidden').read();
    expect([config, ...leases.map(({ key }) => key)]).toEqual([
      null,
      '/hidden/subnets/10.244.1.0-24',
    ]);
  });

  it('may be empty, and may hold empty folders', async () => {
    await http.send('PUT', '/empty/subnets/rack', { dir: 'true' });
    const { config, leases } = await open('/empty').read();
    expect({ config, leases }).toEqual({ config: null, leases: [] });
  });

  it('is not mistaken for the config', async () => {
    await http.put('/odd/config/nested', 'no config');
    expect((await open('/odd').read()).config).toBeNull();
  });

  it('may be the root of the store', async () => {
    await http.put('/config', '{}');
    const { prefix, config } = await open('').read();
    expect({ prefix, key: config?.key }).toEqual({ prefix: '', key: '/config' });
  });

  it('may be given without a leading slash, as for flanneld', async () => {
    await http.put('/slashless/config', '{}');
    const store = open('slashless');
    expect({ prefix: store.prefix, key: (await store.read()).config?.key }).toEqual({
      prefix: '/slashless',
      key: '/slashless/config',
    });
  });
});

describe("removing flannel's folders", () => {
  const exists = async (key: string) => (await fetch(`${etcd.endpoints[0]}/v2/keys${key}`)).ok;

  it('deletes the empty folders of the prefix and their empty parents', async () => {
    await http.send('PUT', '/retired/network/subnets', { dir: 'true' });
    await open('/retired/network').removeFolders();
    expect(await exists('/retired')).toBe(false);
  });

  it('continues after a run that deleted only the innermost folder', async () => {
    await http.send('PUT', '/interrupted/network', { dir: 'true' });
    await open('/interrupted/network').removeFolders();
    expect(await exists('/interrupted')).toBe(false);
  });

  it.each(['visible', '_hidden'])('retains a parent folder that has the key %s', async (name) => {
    const parent = `/shared-${name}`;
    await http.send('PUT', `${parent}/network/subnets`, { dir: 'true' });
    await http.put(`${parent}/${name}`, 'of another program');
    await open(`${parent}/network`).removeFolders();
    expect(await exists(`${parent}/network`)).toBe(false);
    expect(await exists(`${parent}/${name}`)).toBe(true);
  });
});

describe("etcd's error", () => {
  it('102 is reported for a folder in place of the config key', async () => {
    await http.put('/folder/config/nested', 'no config');
    const store = open('/folder');
    const revision = '1';
    expect(await captureStoreError(store.write({ ...create('/folder/config'), revision }))).toBe(
      'bad-store: The requested etcd path is a folder, but flannel expects a key (error 102). Check --prefix.',
    );
  });

  it('104 is reported for a key in place of a folder', async () => {
    await http.put('/key', 'no folder');
    expect(await captureStoreError(open('/key').write(create('/key/config')))).toBe(
      'bad-store: The requested etcd path contains a key where flannel expects a folder (error 104). Check --prefix.',
    );
  });

  it('107 is reported for a write to the root of the store', async () => {
    expect(await captureStoreError(open('/root').write(create('/')))).toBe(
      'bad-store: The requested etcd path is the root of the store, which is read-only (error 107). Check --prefix.',
    );
  });
});

describe('a read-only command', () => {
  it('adds no v2 request to the Raft log, which would prevent etcd 3.6 from starting', async () => {
    await http.put('/looked-at/config', '{}');
    const logged = async () => {
      const { headers } = await fetch(`${etcd.endpoints[0]}/v2/keys/looked-at`);
      return headers.get('x-raft-index');
    };
    const before = await logged();
    const store = open('/looked-at');
    await store.read(await store.read());
    await store.listNetworkConfigKeys();
    store.close();
    expect(await logged()).toBe(before);
  });
});
