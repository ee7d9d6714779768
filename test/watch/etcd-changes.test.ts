// `watch` must keep repairing a BIG-IP's lease after an administrator has changed etcd itself.
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import {
  ETCD_FLANNEL_USER,
  ETCD_ROOT_USER,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { type EtcdOptions, startEtcd } from '../support/etcd/server.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, LEASE_VALUE } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE_KEY = '/site/subnets/10.244.100.0-24';
const OLD_LEASE = LEASE_VALUE.replace('db:2e', 'db:99');
const startWatch = useWatch();

async function startCluster(options: EtcdOptions = {}) {
  const etcd = await startEtcd({ ...options, args: [FAST_BCRYPT_FLAG] });
  onTestFinished(() => etcd.stop());
  etcd.etcdctl(3, 'put', '/site/config', CONFIG_VALUE);
  const cwd = temporaryFolder({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    password: ETCD_FLANNEL_USER.password,
  });

  async function startWatching(...flags: string[]) {
    const connection = ['--endpoints', etcd.endpoints.join(), '--etcd-api', 'v3', '--prefix=/site'];
    const watch = startWatch(['watch', ...connection, ...flags], { cwd });
    const readLog = () => watch.stdoutLines().join('\n') + watch.stderr();
    await waitUntil('the first read', () => readLog().includes('Connected to etcd'));
    return { readLog };
  }
  const waitForRepair = (...login: string[]) =>
    waitUntil('the repair', () => etcd.etcdctl(3, ...login, 'get', LEASE_KEY).includes('db:2e'));
  return { etcd, cwd, startWatching, waitForRepair };
}

describe('a snapshot with the same cluster ID, as many leases and a higher revision', () => {
  it.each([
    ['an outage that watch has reported', true],
    ['a short outage', false],
  ])('is noticed after %s', async (_, isOutageReported) => {
    const { etcd, cwd, startWatching, waitForRepair } = await startCluster();
    const saveSnapshot = (name: string) => {
      etcd.etcdctl(3, 'snapshot', 'save', path.join(cwd, name));
      return path.join(cwd, name);
    };
    etcd.etcdctl(3, 'put', LEASE_KEY, OLD_LEASE);
    const earlySnapshot = saveSnapshot('early.db');
    // These writes stand for the option --bump-revision, which etcd 3.4 lacks.
    for (const value of ['1', '2', '3']) etcd.etcdctl(3, 'put', '/other', value);
    const bumpedSnapshot = saveSnapshot('bumped.db');
    await etcd.restore(earlySnapshot);
    etcd.etcdctl(3, 'put', LEASE_KEY, LEASE_VALUE);
    const { readLog } = await startWatching();

    if (isOutageReported) {
      etcd.members[0]?.signal('SIGKILL');
      await waitUntil('the outage', () => readLog().includes('Cannot connect'));
    }
    await etcd.restore(bumpedSnapshot);
    await waitForRepair();
    expect(readLog()).toContain('10.244.100.0');
  });
});

describe('authentication that is enabled later', () => {
  it.each([false, true])('makes watch log in (client certificate: %s)', async (hasTls) => {
    const tls = getTestCertificates();
    const { etcd, startWatching, waitForRepair } = await startCluster(hasTls ? { tls } : {});
    etcd.etcdctl(3, 'put', LEASE_KEY, LEASE_VALUE);
    const tlsFlags = ['--cacert', tls.ca, '--cert', tls.client.cert, '--key', tls.client.key];
    const login = ['--user', ETCD_FLANNEL_USER.user, '--password-file', 'password'];
    const { readLog } = await startWatching(...login, ...(hasTls ? tlsFlags : []));

    enableV3Auth(etcd);
    const asRoot = ['--user', `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`];
    etcd.etcdctl(3, ...asRoot, 'put', LEASE_KEY, OLD_LEASE);
    await waitForRepair(...asRoot);
    expect(readLog()).not.toMatch(/--user|denied permission/);
  });
});
