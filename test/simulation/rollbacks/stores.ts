/** The stores on which a history can run. */
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../../src/core/model/key-store.ts';
import { V2Store } from '../../../src/providers/etcd/v2/store.ts';
import { V3Store } from '../../../src/providers/etcd/v3/store.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { createEtcdTestConnection } from '../../support/etcd/connection.ts';
import type { EtcdTestClient } from '../../support/etcd/test-client.ts';
import { ETCD_PREFIX } from '../../support/sites.ts';
import { MemoryKeyStore } from '../actors/key-store.ts';
import { EtcdKeys } from '../world/etcd-keys.ts';
import { CONFIG_KEY, type Keys, type Write } from './flannel.ts';

export interface Store {
  /** Opens the connection of one command. */
  connect(): KeyStore;
  clear(): Promise<void>;
  read(): Promise<Keys>;
  write(write: Write): Promise<unknown>;
}

export function createMemoryStore(): Store {
  const etcd = new EtcdKeys();
  const connection = { travel: async () => undefined, onWrite: () => undefined };

  /** Like the real stores, it rejects a lease if the network config has changed since it was read. */
  class GuardedStore extends MemoryKeyStore {
    override async write(write: GuardedWrite): Promise<KeyWriteResult> {
      const revision = etcd.keys.get(CONFIG_KEY)?.revision ?? null;
      if (revision !== write.configRevision) return { outcome: 'stale', key: CONFIG_KEY, revision };
      return super.write(write);
    }
  }

  return {
    connect: () => new GuardedStore(etcd, ETCD_PREFIX, systemClock, connection),
    clear: async () => etcd.keys.clear(),
    read: async () =>
      Object.fromEntries(
        [...etcd.keys].map(([key, { value, expires }]) => [key, { value, expires }]),
      ),
    write: async ([key, entry]) => etcd.write(key, entry?.value ?? null, entry?.expires),
  };
}

export function createRealStore(api: 'v2' | 'v3', client: EtcdTestClient): Store {
  const connection = createEtcdTestConnection(client.etcd.endpoints);
  return {
    connect: () => (api === 'v2' ? new V2Store(connection) : new V3Store(connection)),
    clear: () => client.fill({}),
    read: () => client.all(),
    write: ([key, entry]) =>
      entry ? client.put(key, entry.value, entry.expires ? 86_400 : undefined) : client.remove(key),
  };
}
