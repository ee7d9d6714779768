import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../src/core/model/key-store.ts';
import { V2Store } from '../../src/providers/etcd/v2/store.ts';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient, V2TestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy, type TcpProxy } from '../support/network/proxy.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE = '{"PublicIP":"10.1.10.245"}';
const NODE = '{"PublicIP":"10.1.10.1"}';

let count = 0;

describe.each(['v2', 'v3'] as const)('a %s write whose reply is lost', (api) => {
  let proxy: TcpProxy;
  /** Whether requests reach etcd, and no reply comes back. */
  let isDroppingReplies = false;
  let config: string;
  let key: string;
  let store: KeyStore;

  const etcd = useEtcd({ v2: api === 'v2' });
  const otherClient = createEtcdTestClient(etcd, api);

  beforeEach(async () => {
    proxy = await startProxy(etcd.endpoints[0] ?? '', {
      pass: ({ to }) =>
        isDroppingReplies && to === 'client' ? new Promise(() => undefined) : undefined,
    });
    const prefix = `/site-${++count}`;
    config = `${prefix}/config`;
    key = `${prefix}/subnets/10.244.100.0-24`;
    await otherClient.put(config, '{}');
    open([proxy.endpoint, ...etcd.endpoints], prefix);
    return async () => {
      store.close();
      await proxy.stop();
    };
  });

  function open(endpoints: readonly string[], prefix: string): void {
    const connection = createEtcdTestConnection(endpoints, { prefix });
    store = api === 'v2' ? new V2Store(connection) : new V3Store(connection);
  }

  /** Writes through the proxy, which loses the reply once etcd has done this to the key. */
  async function writeWithLostReply(
    value: string | null,
    concurrentWrite: () => Promise<unknown> = async () => undefined,
  ): Promise<KeyWriteResult> {
    const before = await otherClient.keys();
    const change: GuardedWrite = {
      key,
      value,
      liveValue: before[key]?.value ?? null,
      revision: before[key]?.revision ?? null,
      configRevision: before[config]?.revision ?? null,
    };
    await store.read();
    // The v2 adapter looks at the config first; its reply may pass.
    const writing = store.write(change, holdAfterGuard());
    await waitUntil('etcd to have done it', async () => {
      const currentKeys = await otherClient.keys();
      return currentKeys[key]?.revision !== before[key]?.revision;
    });
    await concurrentWrite();
    isDroppingReplies = false;
    proxy.cut();
    return writing;
  }

  /** Adapters ask the signal right before the request goes out: the moment to hold replies. */
  function holdAfterGuard(): AbortSignal {
    const { signal } = new AbortController();
    Object.defineProperty(signal, 'aborted', {
      get() {
        isDroppingReplies = true;
        return false;
      },
    });
    return signal;
  }

  it.each([
    ['creates a key', null, 1],
    ['updates a key', NODE, 2],
    ['keeps the value and removes the TTL', LEASE, 2],
  ])('succeeds exactly once if it %s', async (_, before, times) => {
    if (before !== null) await otherClient.put(key, before, 3600);
    const result = await writeWithLostReply(LEASE);
    const { [key]: current } = await otherClient.keys();
    expect(current).toEqual({ value: LEASE, revision: current?.revision, expires: false });
    expect(result).toEqual({ outcome: 'done', revision: current?.revision });
    expect(await timesWritten(key)).toBe(times);
  });

  it('succeeds if it removes a key', async () => {
    await otherClient.put(key, LEASE);
    const result = await writeWithLostReply(null);
    expect(result).toEqual({ outcome: 'done', revision: expect.stringMatching(/^\d+$/) });
    expect(await otherClient.keys()).not.toHaveProperty([key]);
  });

  it('is reported as stale if another client has since overwritten the key', async () => {
    const result = await writeWithLostReply(LEASE, () => otherClient.put(key, NODE));
    const { [key]: current } = await otherClient.keys();
    expect(current?.value).toBe(NODE);
    expect(result).toEqual({ outcome: 'stale', key, revision: current?.revision });
  });

  it('succeeds when the only endpoint responds again', async () => {
    store.close();
    open([proxy.endpoint], config.replace('/config', ''));
    const result = await writeWithLostReply(LEASE);
    const { [key]: current } = await otherClient.keys();
    expect(result).toEqual({ outcome: 'done', revision: current?.revision });
    expect(await timesWritten(key)).toBe(1);
  });

  /** How often the key was written since it was created. */
  async function timesWritten(written: string): Promise<number> {
    if (api === 'v3') {
      const { kvs } = JSON.parse(etcd.etcdctl(3, 'get', written, '-w', 'json')) as {
        kvs: { version: number }[];
      };
      return kvs[0]?.version ?? 0;
    }
    const http = new V2TestClient(etcd);
    const last = (await http.send('GET', written)).node?.modifiedIndex ?? 0;
    let times = 0;
    // The history of the key begins after the config was put.
    let nextRevision = Number((await otherClient.keys())[config]?.revision) + 1;
    while (nextRevision <= last) {
      const event = await http.send('GET', written, {
        wait: 'true',
        waitIndex: String(nextRevision),
      });
      times += 1;
      nextRevision = (event.node?.modifiedIndex ?? last) + 1;
    }
    return times;
  }
});

describe('a v3 write after an unreachable endpoint', () => {
  it('is reported as stale if the config has changed, even though the key already has the value', async () => {
    const etcd = await startEtcd();
    onTestFinished(() => etcd.stop());
    const otherClient = createEtcdTestClient(etcd, 'v3');
    const prefix = `/site-${++count}`;
    const key = `${prefix}/subnets/10.244.100.0-24`;
    await otherClient.put(key, LEASE, 3600);
    const planned = await otherClient.keys();
    await otherClient.put(`${prefix}/config`, '{}');
    const before = await otherClient.keys();
    const store = new V3Store(
      createEtcdTestConnection(['http://127.0.0.1:1', ...etcd.endpoints], { prefix }),
    );
    const result = await store.write({
      key,
      value: LEASE,
      liveValue: LEASE,
      revision: planned[key]?.revision ?? null,
      configRevision: null,
    });
    store.close();
    expect(result).toEqual({
      outcome: 'stale',
      key: `${prefix}/config`,
      revision: before[`${prefix}/config`]?.revision,
    });
    expect(await otherClient.keys()).toEqual(before);
  });
});
