import { generateKeyPairSync } from 'node:crypto';
import http from 'node:http';
import http2 from 'node:http2';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { GuardedWrite } from '../../src/core/model/key-store.ts';
import type { EtcdConnection } from '../../src/providers/etcd/connection.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { V2Store } from '../../src/providers/etcd/v2/store.ts';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ETCD_FLANNEL_USER,
  ETCD_READER_USER,
  ETCD_ROOT_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { listenOnFreePort } from '../support/network/ports.ts';
import { startProxy } from '../support/network/proxy.ts';
import { waitUntil } from '../support/wait.ts';

const PREFIX = '/site';
const NEW_CONFIG: GuardedWrite = {
  key: `${PREFIX}/config`,
  value: '{}',
  liveValue: null,
  revision: null,
  configRevision: null,
};

type Login = EtcdConnection['credentials'];

function getHost(etcd: Etcd): string {
  return new URL(etcd.endpoints[0] ?? '').host;
}

function connection(etcd: Etcd, credentials: Login, prefix = PREFIX): EtcdConnection {
  return createEtcdTestConnection(etcd.endpoints, { credentials, prefix });
}

describe.each(['v2', 'v3'] as const)('the %s store with users', (api) => {
  const guarded = useEtcd({ args: [FAST_BCRYPT_FLAG], v2: api === 'v2' });
  beforeAll(() => (api === 'v2' ? enableV2Auth : enableV3Auth)(guarded));

  const reading = (credentials: Login, prefix?: string) =>
    captureStoreError(openStore(connection(guarded, credentials, prefix), api));

  const denied =
    api === 'v2'
      ? [
          'auth-failed',
          'denied access. The user name or password is wrong, or the user has no permission for this key. Pass --user and --password-file for a user with read and write permission on the prefix.',
        ]
      : [
          'permission-denied',
          'denied permission for the request. Check --prefix, or grant the user a role that can read the prefix. Making changes also requires write permission.',
        ];

  it('asks for a user when none is given', async () => {
    expect(await reading(null)).toBe(
      `auth-needed: etcd at ${getHost(guarded)} requires a user name and password. Pass --user and --password-file, or set ETCDCTL_USER.`,
    );
  });

  it.each([
    { what: 'a wrong password', login: { user: 'flannel', password: 'not-the-secret' } },
    { what: 'an unknown user', login: { user: 'nobody', password: 'flannel-secret' } },
  ])('rejects $what without printing the credentials', async ({ login }) => {
    expect(await reading(login)).toBe(
      api === 'v2'
        ? `${denied[0]}: etcd at ${getHost(guarded)} ${denied[1]}`
        : `auth-failed: etcd at ${getHost(guarded)} rejected the user name or password. Check --user and the password file.`,
    );
  });

  it('prompts again after a mistyped password', async () => {
    const connectionArgs = [
      '--endpoints',
      guarded.endpoints.join(),
      '--prefix',
      PREFIX,
      '--etcd-api',
      api,
    ];
    const question = 'Password for reader on etcd:';
    expect(
      await runWithPromptsInProcess(
        ['list', ...connectionArgs, '--user', 'reader'],
        temporaryFolder(),
        [
          [question, '\r'],
          ['Enter the password', 'wrong\r'],
          ['Try again', ''],
          [question, `${ETCD_READER_USER.password}\r`],
        ],
      ),
    ).toEndWith(0, { screen: ['leases or network config'] });
  });

  it('reports a missing read permission', async () => {
    expect(await reading(ETCD_FLANNEL_USER, '/elsewhere')).toBe(
      `${denied[0]}: etcd at ${getHost(guarded)} ${denied[1]}`,
    );
  });

  it('reports a missing write permission, and does not doubt the password', async () => {
    const { store } = await openStore(connection(guarded, ETCD_READER_USER), api);
    expect(await captureStoreError(store.write(NEW_CONFIG))).toBe(
      `permission-denied: etcd at ${getHost(guarded)} denied permission for the request. Check --prefix, or grant the user a role that can read the prefix. Making changes also requires write permission.`,
    );
    const { config } = await store.read();
    store.close();
    expect(config).toBeNull();
  });
});

describe('a v2 store with users', () => {
  const guarded = useEtcd({ args: [FAST_BCRYPT_FLAG], v2: true });
  beforeAll(() => enableV2Auth(guarded));
  const openAs = async (login: Login) => {
    const { store } = await openStore(connection(guarded, login), 'v2');
    onTestFinished(() => store.close());
    return store;
  };

  it('reports a missing permission for a read outside the prefix, after the password has worked', async () => {
    const store = await openAs(ETCD_READER_USER);
    expect(await captureStoreError(store.listNetworkConfigKeys())).toMatch(/^permission-denied: /);
  });

  it('doubts a password that has worked once the account is deleted', async () => {
    const store = await openAs(ETCD_FLANNEL_USER);
    const root = `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`;
    guarded.etcdctl(2, '--username', root, 'user', 'remove', ETCD_FLANNEL_USER.user);
    expect(await captureStoreError(store.write(NEW_CONFIG))).toMatch(/^auth-failed: /);
  });

  it('makes auto fail without a user, and the error says that v3 responded', async () => {
    expect(await captureStoreError(openStore(connection(guarded, null), 'auto'))).toMatch(
      /^auth-needed: etcd responded to the v3 API, .* requires a user name and password.* pass --etcd-api v3/,
    );
  });
});

describe('a user given to an etcd without users', () => {
  const open = useEtcd({ v2: true });
  it.each(['v2', 'v3'] as const)('is ignored on %s', async (api) => {
    const { store } = await openStore(connection(open, ETCD_FLANNEL_USER), api);
    const { outcome } = await store.write(NEW_CONFIG);
    store.close();
    expect(outcome).toBe('done');
  });
});

describe('a v3 request that etcd rejects for an unrecognized reason', () => {
  const strict = useEtcd({ args: ['--max-request-bytes=1000'] });
  it("is reported with etcd's response", async () => {
    const { store } = await openStore(connection(strict, null), 'v3');
    onTestFinished(() => store.close());
    const write = store.write({ ...NEW_CONFIG, value: 'x'.repeat(2_000) });
    expect(await captureStoreError(write)).toMatch(/^refused: .* with ".*request is too large"/);
  });
});

describe('a JWT token', () => {
  it('is replaced after each change of users', async () => {
    const { publicKey, privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { format: 'pem', type: 'spki' },
      privateKeyEncoding: { format: 'pem', type: 'pkcs8' },
    });
    const folder = temporaryFolder({ 'public.pem': publicKey, 'private.pem': privateKey });
    const keys = `pub-key=${folder}/public.pem,priv-key=${folder}/private.pem`;
    const guarded = await startEtcd({
      args: [FAST_BCRYPT_FLAG, `--auth-token=jwt,${keys},sign-method=RS256,ttl=10m`],
    });
    onTestFinished(() => guarded.stop());
    enableV3Auth(guarded);
    const { store } = await openStore(connection(guarded, ETCD_FLANNEL_USER), 'v3');
    guarded.etcdctl(
      3,
      '--user',
      `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`,
      'user',
      'add',
      'another:secret',
    );
    const { outcome } = await store.write(NEW_CONFIG);
    store.close();
    expect(outcome).toBe('done');
  });
});

describe.each(['v2', 'v3'] as const)('the %s store of a busy etcd', (api) => {
  const etcd = useEtcd({ v2: true });
  let busy: string;
  let refusals = 0;
  // It hangs up after each answer, so that the next request may go to etcd.
  const refusing =
    api === 'v2'
      ? http.createServer((_, response) => {
          refusals += 1;
          response.writeHead(429, { connection: 'close' }).end('Too Many Requests');
        })
      : http2.createServer().on('stream', (stream: http2.ServerHttp2Stream) => {
          refusals += 1;
          // ErrGRPCTooManyRequests of etcd's rpctypes/error.go.
          const text = { 'grpc-status': '8', 'grpc-message': 'etcdserver: too many requests' };
          stream.respond({ 'content-type': 'application/grpc', ...text }, { endStream: true });
          stream.session?.close();
        });
  beforeAll(async () => {
    busy = `http://127.0.0.1:${await listenOnFreePort(refusing)}`;
    return () => void refusing.close();
  });

  /** Writes while etcd refuses. */
  async function write(timeout: number) {
    let target = busy;
    const proxy = await startProxy(() => target);
    const Store = api === 'v2' ? V2Store : V3Store;
    const store = new Store(
      createEtcdTestConnection([proxy.endpoint], {
        prefix: PREFIX,
        timeout,
        clock: new FastForwardClock(),
      }),
    );
    onTestFinished(() => {
      store.close();
      return proxy.stop();
    });
    const calm = () => {
      target = etcd.endpoints[0] ?? '';
    };
    return { host: proxy.host, writing: store.write(NEW_CONFIG), calm };
  }

  it('reports the overload once the timeout expires', async () => {
    const { host, writing } = await write(900);
    expect(await captureStoreError(writing)).toBe(
      `busy: etcd at ${host} is overloaded with too many requests. Try again later, or increase --timeout.`,
    );
  });

  it('is written as soon as etcd takes requests again', async () => {
    const before = refusals;
    const { writing, calm } = await write(5_000);
    await waitUntil('it to be refused twice', () => refusals > before + 1);
    calm();
    expect((await writing).outcome).toBe('done');
  });
});

describe('an etcd that is out of space', () => {
  const full = useEtcd({ args: ['--quota-backend-bytes=1000000'] });
  beforeAll(async () => {
    await waitUntil('the alarm to go off', () => {
      try {
        full.etcdctl(3, 'put', '/filler', 'x'.repeat(100_000));
      } catch {
        return full.etcdctl(3, 'alarm', 'list').includes('NOSPACE');
      }
      return false;
    });
  });

  it('is still readable, and a failed write explains how to free space', async () => {
    const { store } = await openStore(connection(full, null), 'v3');
    expect(await captureStoreError(store.write(NEW_CONFIG))).toBe(
      `no-space: etcd at ${getHost(full)} is out of space and rejects writes (NOSPACE alarm). Compact and defragment etcd, then run \`etcdctl alarm disarm\`.`,
    );
    const { config } = await store.read();
    store.close();
    expect(config).toBeNull();
  });
});
