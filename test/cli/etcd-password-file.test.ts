import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, it } from 'vitest';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import { ETCD_FLANNEL_USER, enableV3Auth, FAST_BCRYPT_FLAG } from '../support/etcd/auth.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { siteFileHeader } from '../support/sites.ts';

const { user, password } = ETCD_FLANNEL_USER;
const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const BUNDLE = ['doctor', 'bundle', 'bundle.tar.gz', '--only', 'etcd'];

let etcd: Etcd;
beforeAll(async () => {
  etcd = await startEtcd({ args: [FAST_BCRYPT_FLAG] });
  etcd.etcdctl(3, 'put', '/site/config', CONFIG);
  enableV3Auth(etcd);
  return () => etcd.stop();
});
const startWatch = useWatch();

function createSite({ name = 'site-a', passwordFile = 'etcd-login' } = {}): string {
  const settings = { endpoints: etcd.endpoints, api: 'v3', prefix: '/site', user, passwordFile };
  return temporaryFolder({
    'flannel-bigip.yaml': `${siteFileHeader(name)}etcd: ${JSON.stringify(settings)}\nnetwork: ${CONFIG}\n`,
    'etcd-login': `${password}\n`,
  });
}

function readBundle(folder: string): string {
  return gunzipSync(readFileSync(path.join(folder, 'bundle.tar.gz'))).toString();
}

it('a support bundle masks the password from etcd.passwordFile', async () => {
  // Only the password file can reveal that this name is a secret.
  const cwd = createSite({ name: `berlin-${password}` });
  expect(await runCli(BUNDLE, { cwd })).toEndWith(0);
  expect(readBundle(cwd)).toContain('berlin-');
  expect(readBundle(cwd)).not.toContain(password);
});

it.each([
  ['missing', 'missing'],
  ['unreadable', '.'],
])(
  'a support bundle is written with ETCDCTL_PASSWORD if etcd.passwordFile is %s',
  async (_, passwordFile) => {
    const cwd = createSite({ passwordFile });
    expect(await runCli(BUNDLE, { cwd, env: { ETCDCTL_PASSWORD: password } })).toEndWith(0);
    expect(readBundle(cwd)).toContain('etcd-reachable');
  },
);

it('watch reconnects when etcd.passwordFile gets the new password', async () => {
  const cwd = createSite();
  const passwordFile = path.join(cwd, 'etcd-login');
  writeFileSync(passwordFile, 'outdated\n');

  const watch = startWatch(['watch'], { cwd });
  await watch.clock.advanceUntil('the rejected login', () => watch.stderr().includes('rejected'));
  expect(watch.stderr()).not.toContain('Connected to etcd');

  writeFileSync(passwordFile, `${password}\n`);
  await watch.clock.advanceUntil('the new login', () =>
    watch.stderr().includes('Connected to etcd'),
  );
});
