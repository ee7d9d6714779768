import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { KeyStore } from '../../src/core/model/key-store.ts';
import type { EtcdConnection } from '../../src/providers/etcd/connection.ts';
import { V2Store } from '../../src/providers/etcd/v2/store.ts';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import {
  ETCD_READER_USER,
  ETCD_ROOT_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { createEtcdTestConnection, trustedTls } from '../support/etcd/connection.ts';
import { waitForLeader } from '../support/etcd/leadership.ts';
import { type Etcd, type EtcdMember, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient, type EtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startWatchLog, type WatchLog } from '../support/etcd/watch-log.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { startProxy, type TcpProxy } from '../support/network/proxy.ts';
import { waitUntil } from '../support/wait.ts';

const APIS = ['v2', 'v3'] as const;
type Api = (typeof APIS)[number];

const open = (api: Api, connection: EtcdConnection): KeyStore =>
  api === 'v2' ? new V2Store(connection) : new V3Store(connection);

const SITE = { prefix: '/site', timeout: 4_000 };

let count = 0;

describe.each(APIS)('a watch of etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const externalClient = createEtcdTestClient(etcd, api);

  let prefix: string;
  let proxy: TcpProxy;
  let watch: WatchLog;
  const put = (name: string, value: string, ttl?: number) =>
    externalClient.put(`${prefix}/${name}`, value, ttl);
  const remove = (name: string) => externalClient.remove(`${prefix}/${name}`);

  beforeEach(async () => {
    prefix = `/watched-${++count}`;
    await put('config', 'c');
    await put('subnets/a', '1');
    proxy = await startProxy(etcd.endpoints[0] ?? '');
    watch = await startWatchLog(
      open(api, createEtcdTestConnection([proxy.endpoint], { prefix, timeout: 2_000 })),
    );
  });
  afterEach(async () => {
    await watch.stop();
    await proxy.stop();
  });

  it('reports each change, and none of other keys', async () => {
    const steps: [() => Promise<unknown>, string][] = [
      [() => put('subnets/a', '2'), 'config=c subnets/a=2'],
      [() => put('subnets/b', '1'), 'config=c subnets/a=2 subnets/b=1'],
      [() => put('config', 'd'), 'config=d subnets/a=2 subnets/b=1'],
      // Not the newest of them.
      [() => remove('subnets/a'), 'config=d subnets/b=1'],
      [() => remove('config'), 'subnets/b=1'],
      [() => remove('subnets/b'), 'nothing'],
    ];
    for (const [change, expectedLine] of steps) {
      await externalClient.put(`${prefix}x/config`, 'another network');
      await put('other', 'x');
      await change();
      await watch.waitForLastLines(expectedLine);
    }
    expect(watch.lines).toEqual(steps.map(([, expectedLine]) => expectedLine));
  });

  it('is notified of changes by the store', async () => {
    const store = open(api, createEtcdTestConnection(etcd.endpoints, { prefix }));
    const end = new AbortController();
    let notificationCount = 0;
    const listening = store.listen?.(() => {
      notificationCount += 1;
    }, end.signal);
    await waitUntil('the store to tell', async () => {
      await put('subnets/a', '2');
      return notificationCount > 0;
    });
    end.abort();
    await listening;
    store.close();
  });

  it('reports that a lease has expired', async () => {
    await put('subnets/b', '1', 4);
    await watch.waitForLastLines('config=c subnets/a=1 subnets/b=1', 'config=c subnets/a=1');
  });

  it('reconnects, and reports what was written in the meantime', async () => {
    await put('subnets/a', '2');
    await watch.waitForLastLines('config=c subnets/a=2');
    proxy.cut();
    await put('subnets/a', '3');
    await watch.waitForLastLines('config=c subnets/a=2', 'config=c subnets/a=3');
  });

  it('reports a lost connection once, and then the reconnection and the changes', async () => {
    proxy.block();
    await watch.waitForLastLines('lost: closed');
    await put('subnets/a', '2');
    await put('subnets/a', '3');
    proxy.cut();
    await watch.waitForLastLines('lost: closed', 'back', 'config=c subnets/a=3');
    expect(watch.lines).toHaveLength(3);
  });

  it('stops when aborted, even while etcd is unreachable', async () => {
    proxy.block();
    await watch.waitForLastLines('lost: closed');
    await watch.stop();
    expect(await watch.end).toBeNull();
  });
});

// If the leader fails, the election takes a random time, and the watch rightly reports a read that does not outlast it. Each test
// therefore either causes no election, or prevents its end until the watch has reported the loss. cluster.test.ts reads during elections.
describe.each(APIS)('a watch of a cluster, etcd %s', (api) => {
  let cluster: Etcd;
  beforeEach(async () => {
    cluster = await startEtcd({ members: 3, v2: api === 'v2' });
  });
  afterEach(() => cluster.stop());

  /** Starts a watch that reads from one member, with the command line's default timeout, and a client that writes to another. */
  const startWatchOn = async (watched: EtcdMember, written: EtcdMember) => {
    const externalClient = createEtcdTestClient({ ...cluster, endpoints: [written.endpoint] }, api);
    await externalClient.put('/site/config', '0');
    const endpoints = [...new Set([watched.endpoint, ...cluster.endpoints])];
    const connection = createEtcdTestConnection(endpoints, { ...SITE, timeout: 10_000 });
    const watch = await startWatchLog(open(api, connection));
    await externalClient.put('/site/config', '1');
    await watch.waitForLastLines('config=1');
    return { externalClient, watch };
  };

  it.each([
    ['is killed', 'SIGKILL'],
    ['freezes', 'SIGSTOP'],
  ] as const)('silently switches to another member if its member %s', async (_, signal) => {
    const { leader, followers } = await waitForLeader(cluster);
    const { externalClient, watch } = await startWatchOn(followers[0], leader);
    followers[0].signal(signal);
    await externalClient.put('/site/config', '2');
    await watch.waitForLastLines('config=2');
    await watch.stop();
    expect(watch.lines).toEqual(['config=1', 'config=2']);
  });

  it('reports a slow election after its member, the leader, was killed', async () => {
    const { leader, followers } = await waitForLeader(cluster);
    const [candidate, slowVoter] = followers;
    const { externalClient, watch } = await startWatchOn(leader, candidate);
    slowVoter.signal('SIGSTOP');
    leader.signal('SIGKILL');
    await watch.waitForLastLines('lost: no-leader');
    slowVoter.signal('SIGCONT');
    await putAfterElection(externalClient);
    await watch.waitForLastLines('config=2');
    await watch.stop();
    expect(listDistinctLines(watch)).toEqual(['config=1', 'lost: no-leader', 'back', 'config=2']);
  });

  it('waits for a leader', async () => {
    const { leader, followers } = await waitForLeader(cluster);
    const { externalClient, watch } = await startWatchOn(followers[0], followers[1]);
    const others = [leader, followers[1]];
    for (const member of others) member.signal('SIGSTOP');
    await waitUntil('the loss', () => watch.lines.length > 1);
    for (const member of others) member.signal('SIGCONT');
    await putAfterElection(externalClient);
    await watch.waitForLastLines('config=2');
    await watch.stop();
    expect(listDistinctLines(watch)).toEqual([
      'config=1',
      // Which one depends on what etcd was doing just then.
      expect.stringMatching(/^lost: (no-leader|timeout)$/),
      'back',
      'config=2',
    ]);
  });

  /** A write that etcd was too late to acknowledge may have been repeated. */
  const listDistinctLines = (watch: WatchLog) => [...new Set(watch.lines)];

  /** Retries the write, because etcd rejects it until a leader is elected. */
  const putAfterElection = (externalClient: EtcdTestClient) =>
    waitUntil('the cluster to take a write', async () => {
      await externalClient.put('/site/config', '2');
      return true;
    });
});

describe.each(APIS)('a watch of etcd %s with users', (api) => {
  let guarded: Etcd;
  let proxy: TcpProxy;
  beforeEach(async () => {
    guarded = await startEtcd({ args: [FAST_BCRYPT_FLAG, '--auth-token-ttl=1'], v2: api === 'v2' });
    await createEtcdTestClient(guarded, api).put('/site/config', '1');
    (api === 'v2' ? enableV2Auth : enableV3Auth)(guarded);
    proxy = await startProxy(guarded.endpoints[0] ?? '');
  });
  afterEach(async () => {
    await proxy.stop();
    await guarded.stop();
  });
  const asRoot = (...args: string[]) =>
    api === 'v2'
      ? guarded.etcdctl(
          2,
          '--username',
          `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`,
          ...args,
        )
      : guarded.etcdctl(3, '--user', `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`, ...args);
  const put = (value: string) => asRoot(api === 'v2' ? 'set' : 'put', '/site/config', value);
  const watchAs = (credentials: EtcdConnection['credentials']) =>
    startWatchLog(open(api, createEtcdTestConnection([proxy.endpoint], { ...SITE, credentials })));

  it('needs only read permission, and logs in again when its token expires', async () => {
    const watch = await watchAs(ETCD_READER_USER);
    put('2');
    await watch.waitForLastLines('config=2');
    proxy.block();
    await watch.waitForLastLines('config=2', 'lost: closed');
    if (api === 'v3') await waitForTokenExpiry();
    put('3');
    proxy.cut();
    await watch.waitForLastLines('lost: closed', 'back', 'config=3');
    await watch.stop();
  });

  /** A token made now is younger than the one that the watch has. */
  async function waitForTokenExpiry(): Promise<void> {
    const post = async (path: string, body: object, headers = {}) =>
      fetch(`${guarded.endpoints[0]}/v3/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
        headers,
      });
    const login = await post('auth/authenticate', {
      name: ETCD_READER_USER.user,
      password: ETCD_READER_USER.password,
    });
    const { token } = (await login.json()) as { token: string };
    const key = Buffer.from('/site/config').toString('base64');
    // Each use of a token makes it young again, and etcd looks for old ones once a second.
    let next = performance.now() + 3_000;
    await waitUntil('the token to expire', async () => {
      if (performance.now() < next) return false;
      next += 3_000;
      return !(await post('kv/range', { key }, { Authorization: token })).ok;
    });
  }

  it('fails with the cause if read permission is revoked', async () => {
    const watch = await watchAs(ETCD_READER_USER);
    if (api === 'v2') asRoot('user', 'revoke', 'reader', '--roles', 'reader');
    else asRoot('user', 'revoke-role', 'reader', 'reader');
    proxy.cut();
    // The v2 API has one reply for this and for a wrong password.
    const failure = api === 'v2' ? 'auth-failed' : 'permission-denied';
    expect(await watch.end).toMatchObject({ failure });
    await watch.stop();
  });
});

describe.each(APIS)('a watch of etcd %s behind TLS', (api) => {
  it('reports changes', async () => {
    const certificates = getTestCertificates();
    const secured = await startEtcd({ tls: certificates, v2: api === 'v2' });
    const externalClient = createEtcdTestClient(secured, api);
    await externalClient.put('/site/config', '1');
    const connection = createEtcdTestConnection(secured.endpoints, {
      ...SITE,
      tls: trustedTls(certificates),
    });
    const watch = await startWatchLog(open(api, connection));
    await externalClient.put('/site/config', '2');
    await watch.waitForLastLines('config=2');
    await watch.stop();
    await secured.stop();
  });
});
