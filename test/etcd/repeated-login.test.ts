// A call to the v3 API logs in again if etcd asks for that, but only once.
import { describe, expect, it, onTestFinished } from 'vitest';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ETCD_FLANNEL_USER,
  ETCD_ROOT_USER,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { startGrpcProxy } from '../support/etcd/grpc-proxy.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';

const PERMISSION_DENIED = { code: 7, message: 'etcdserver: permission denied' };

async function startCluster() {
  const etcd = await startEtcd({ args: [FAST_BCRYPT_FLAG] });
  onTestFinished(() => etcd.stop());
  const proxy = await startGrpcProxy(etcd.endpoints[0] ?? '');
  const settings = { prefix: '/site', credentials: ETCD_FLANNEL_USER };
  const store = new V3Store(createEtcdTestConnection([proxy.endpoint], settings));
  onTestFinished(() => store.close());
  const countCalls = () => ({
    logins: proxy.listCalls('Authenticate').length,
    reads: proxy.listCalls('Txn').length,
  });
  return { etcd, proxy, store, countCalls };
}

describe('a call that is rejected again after a new login', () => {
  it('makes list report the denied permission if authentication is disabled', async () => {
    const { proxy, countCalls } = await startCluster();
    proxy.refusals.set('Txn', PERMISSION_DENIED);
    const connection = ['--endpoints', proxy.endpoint, '--etcd-api', 'v3'];
    const login = ['--user', ETCD_FLANNEL_USER.user, '--password-file', 'password'];
    const cwd = temporaryFolder({ password: ETCD_FLANNEL_USER.password });
    const result = await runBuiltCli(['list', ...connection, ...login], { cwd });
    expect(countCalls()).toEqual({ logins: 2, reads: 2 });
    expect(result).toEndWith(1, { stderr: ['denied permission'] });
  });

  it.each([
    ['user name is empty', 3, false, /^auth-needed: /],
    ['invalid auth token', 16, false, /^refused: .*invalid auth token/],
    ['invalid auth token', 16, true, /^refused: .*invalid auth token/],
    ['revision of auth store is old', 3, true, /^refused: .*revision of auth store is old/],
  ])('reports "%s" (code %i, authentication: %s)', async (text, code, hasAuth, expectedError) => {
    const { etcd, proxy, store, countCalls } = await startCluster();
    if (hasAuth) enableV3Auth(etcd);
    proxy.refusals.set('Txn', { code, message: `etcdserver: ${text}` });
    expect(await captureStoreError(store.read())).toMatch(expectedError);
    expect(countCalls()).toEqual({ logins: 2, reads: 2 });
  });

  it('does not keep a later call from logging in', async () => {
    const { etcd, proxy, store } = await startCluster();
    proxy.refusals.set('Txn', PERMISSION_DENIED);
    expect(await captureStoreError(store.read())).toMatch(/^permission-denied: /);

    proxy.refusals.clear();
    enableV3Auth(etcd);
    expect(await store.read()).toMatchObject({ leases: [] });
  });
});

describe('a long-lived client', () => {
  it('logs in after authentication is enabled, and after each loss of its token', async () => {
    const { etcd, store, countCalls } = await startCluster();
    await store.read();
    enableV3Auth(etcd);
    await store.read();
    expect(countCalls().logins).toBe(2);

    // etcd forgets all tokens when authentication is disabled, and then rejects them as it rejects an expired one.
    const asRoot = ['--user', `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`];
    for (const expectedLogins of [3, 4]) {
      etcd.etcdctl(3, ...asRoot, 'auth', 'disable');
      etcd.etcdctl(3, 'auth', 'enable');
      await store.read();
      expect(countCalls().logins).toBe(expectedLogins);
    }
  });

  it('repeats each of several simultaneous calls', async () => {
    const { etcd, store } = await startCluster();
    await store.read();
    enableV3Auth(etcd);
    const snapshots = await Promise.all(Array.from({ length: 8 }, () => store.read()));
    expect(snapshots).toHaveLength(8);
  });

  it('does not log in again if a user with a token lacks a permission', async () => {
    const { etcd, store, countCalls } = await startCluster();
    enableV3Auth(etcd);
    expect(await captureStoreError(store.readKeys('/elsewhere/'))).toMatch(/^permission-denied: /);
    expect(countCalls()).toEqual({ logins: 1, reads: 1 });
  });
});
