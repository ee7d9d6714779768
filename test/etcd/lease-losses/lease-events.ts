/** Reads the writes to a network's leases from etcd's own history, in the order in which flanneld receives them. */
import { Etcd3 } from 'etcd3';
import type { Etcd } from '../../support/etcd/server.ts';
import { V2TestClient } from '../../support/etcd/test-client.ts';

export type Store = 'v2' | 'v3';

export interface LeaseEvent {
  /** The part of the key after `subnets/`. */
  readonly name: string;
  /** Null if the key was deleted or has expired. */
  readonly value: string | null;
  readonly expires: boolean;
}

/** Returns all events since the recording started. To know where they end, it writes a marker key and reads up to that write. */
type EventReader = () => Promise<LeaseEvent[]>;

/** @param folder a folder that holds the prefix of one network, and no other network */
export async function recordLeaseEvents(
  etcd: Etcd,
  store: Store,
  folder: string,
): Promise<EventReader> {
  return store === 'v2' ? recordV2Events(etcd, folder) : () => readV3Events(etcd, folder);
}

const findLeaseName = (key = '') => key.split('/subnets/')[1];

async function recordV2Events(etcd: Etcd, folder: string): Promise<EventReader> {
  const client = new V2TestClient(etcd);
  const events: LeaseEvent[] = [];
  let { index } = await client.send('GET', '/');

  return async () => {
    const marker = await client.put(`${folder}/marker`, '');
    while (index !== marker.node?.modifiedIndex) {
      const query = { wait: 'true', recursive: 'true', waitIndex: String(index + 1) };
      const { node } = await client.send('GET', folder, query);
      if (!node) throw new Error('etcd keeps only 1000 v2 events. Run fewer cases at once.');
      const name = findLeaseName(node.key);
      if (name) events.push({ name, value: node.value ?? null, expires: 'expiration' in node });
      index = node.modifiedIndex;
    }
    return [...events];
  };
}

async function readV3Events(etcd: Etcd, folder: string): Promise<LeaseEvent[]> {
  const client = new Etcd3({ hosts: [...etcd.endpoints] });
  const marker = await client.put(`${folder}/marker`).value('');
  const watcher = client.watch().prefix(`${folder}/`).startRevision('1').watcher();
  const events: LeaseEvent[] = [];

  await new Promise<void>((resolve, reject) => {
    watcher.on('error', reject).on('data', (response) => {
      for (const { type, kv } of response.events) {
        const name = findLeaseName(String(kv.key));
        const value = type === 'Put' ? String(kv.value) : null;
        if (name) events.push({ name, value, expires: kv.lease !== '0' });
        if (kv.mod_revision === marker.header.revision) resolve();
      }
    });
  });
  await watcher.cancel();
  client.close();
  return events;
}
