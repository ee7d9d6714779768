import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ETCD_FLANNEL_USER, enableV3Auth, FAST_BCRYPT_FLAG } from '../support/etcd/auth.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';

const { user, password } = ETCD_FLANNEL_USER;
const SITE_FILE = ['--file', 'sites/berlin.yaml'];

let etcd: Etcd;
beforeAll(async () => {
  etcd = await startEtcd({ args: [FAST_BCRYPT_FLAG] });
  etcd.etcdctl(3, 'put', '/site/config', '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}');
  enableV3Auth(etcd);
  return () => etcd.stop();
});

async function initSite(...flags: string[]) {
  const cwd = temporaryFolder({ 'password.txt': `${password}\n`, 'wrong.txt': 'wrong\n' });
  mkdirSync(path.join(cwd, 'sites'));
  const connection = ['--endpoints', etcd.endpoints.join(), '--prefix', '/site', '--user', user];
  const args = ['init', '--yes', '--without-bigip', ...SITE_FILE, ...connection, ...flags];
  const result = await runBuiltCli(args, { cwd });
  expect(result).toEndWith(0);
  return { cwd, ...result, text: readFileSync(path.join(cwd, 'sites/berlin.yaml'), 'utf8') };
}

it('init stores the path of the password file, and later commands read that file', async () => {
  const { cwd, text } = await initSite('--password-file', 'password.txt');
  expect(parse(text).etcd).toMatchObject({ user, passwordFile: '../password.txt' });
  expect(text).not.toContain(password);
  expect(await runBuiltCli(['diff', ...SITE_FILE], { cwd })).toEndWith(0);
});

it.each([
  ['--password-file', ['--password-file', 'wrong.txt'], {}, 1],
  ['ETCDCTL_PASSWORD', [], { ETCDCTL_PASSWORD: 'wrong' }, 1],
  ['another user', ['--user', 'reader'], {}, 64],
])("the site file's password file is not used with %s", async (_, flags, env, exitCode) => {
  const { cwd } = await initSite('--password-file', 'password.txt');
  expect(await runBuiltCli(['diff', ...SITE_FILE, ...flags], { cwd, env })).toEndWith(exitCode);
});

it('init does not store a path that only its own process can read', async () => {
  const offline = ['--offline', '--network', '10.244.0.0/16'];
  const { text, stderr } = await initSite(...offline, '--password-file', '/dev/fd/63');
  expect(parse(text).etcd).not.toHaveProperty('passwordFile');
  expect(stderr).toContain('--password-file is not written to the site file');
});
