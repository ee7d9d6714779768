// A plan orders its keys, for example to exclude a subnet from the allocation range before the BIG-IP's lease is written.
// A later key is therefore safe to write only if every earlier write is known to have succeeded.
import { beforeEach, describe, expect, it } from 'vitest';
import type { EtcdChange } from '../../src/core/model/change.ts';
import { EtcdProvider } from '../../src/providers/etcd/provider.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy, type TcpProxy } from '../support/network/proxy.ts';

const LEASE = '{"PublicIP":"10.1.10.245"}';
const OTHER_LEASE = '{"PublicIP":"10.1.10.1"}';

let siteCount = 0;

function buildLeaseCreation(key: string): EtcdChange {
  return {
    place: 'etcd',
    kind: 'lease',
    action: 'create',
    object: key,
    about: null,
    before: null,
    after: LEASE,
    fields: [],
    ttl: null,
    value: LEASE,
    liveValue: null,
    revision: null,
    configRevision: null,
  };
}

describe.each(['v2', 'v3'] as const)('a plan with two keys on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const otherClient = createEtcdTestClient(etcd, api);
  let proxy: TcpProxy;
  let provider: EtcdProvider;
  let firstKey: string;
  let secondKey: string;

  beforeEach(async () => {
    const prefix = `/site-${++siteCount}`;
    firstKey = `${prefix}/subnets/10.244.100.0-24`;
    secondKey = `${prefix}/subnets/10.244.101.0-24`;
    proxy = await startProxy(etcd.endpoints[0] ?? '');
    provider = new EtcdProvider({
      connection: createEtcdTestConnection([proxy.endpoint], { prefix }),
      api,
      apiSource: '--etcd-api',
      readOtherStore: () => false,
      readTtls: false,
    });
    await provider.read();
    return async () => {
      await provider.close();
      await proxy.stop();
    };
  });

  /** Returns the status of each write. A blocked proxy accepts connections again after the first write. */
  async function writeBothKeys(): Promise<string[]> {
    const changes = [firstKey, secondKey].map(buildLeaseCreation);
    const statuses: string[] = [];
    for await (const { status } of provider.write(changes, new AbortController().signal)) {
      statuses.push(status);
      if (status === 'unknown') proxy.cut();
    }
    return statuses;
  }

  it('writes both keys if nothing interferes', async () => {
    expect(await writeBothKeys()).toEqual(['done', 'done']);
    expect(await otherClient.keys()).toHaveProperty([secondKey, 'value'], LEASE);
  });

  it('does not write the second key if another client has written the first', async () => {
    await otherClient.put(firstKey, OTHER_LEASE);
    const keysBefore = await otherClient.keys();

    expect(await writeBothKeys()).toEqual(['moved']);
    expect(await otherClient.keys()).toEqual(keysBefore);
  });

  it('does not write the second key if the first write gets no response', async () => {
    proxy.block();

    expect(await writeBothKeys()).toEqual(['unknown']);
    expect(await otherClient.keys()).not.toHaveProperty([secondKey]);
  });
});
