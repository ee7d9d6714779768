// Errors end up in CI logs, so none may repeat a password that a user has put into an address or a site file.

import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const INIT = ['init', '--offline', '--network', '10.244.0.0/16', '--yes', '-f', '-'];

async function expectFailureWithoutPassword(args: readonly string[], cwd = temporaryFolder()) {
  const { code, stdout, stderr } = await runCliFast(args, { cwd });
  expect([3, 64]).toContain(code);
  expect(stdout + stderr).not.toMatch(/Hunt|er2x/);
}

describe('a password on the command line', () => {
  it.each([
    'https://admin:Hunter2x@127.0.0.1:1',
    'admin:Hunter2x@127.0.0.1:1',
    'https://admin:Hunt,er2x@127.0.0.1:1',
    'https://admin:Hunt@er2x@127.0.0.1:1',
    'https://admin:Hunter2x@127.0.0.1:1,mod=vxlan',
    'https://127.0.0.1:1,password=Hunter2x',
    'https://127.0.0.1:1,user=admin,pass=Hunt,er2x',
    'https://127.0.0.1:1?password=Hunter2x',
    'https://127.0.0.1:1,admin:Hunter2x',
    'https://127.0.0.1:1,Hunter2x',
    'https://bob@example.test:Hunter2x@127.0.0.1:1',
    'https://admin:Hunter2x',
    'admin:Hunter2x==@127.0.0.1:1',
    'https://admin:Hunt,er2x=y@127.0.0.1:1',
  ])('is not repeated from --bigip %s', async (value) => {
    await expectFailureWithoutPassword([...INIT, '--bigip', value]);
    await expectFailureWithoutPassword(['doctor', '--bigip', value]);
  });

  it.each([
    'https://admin:Hunter2x@127.0.0.1:1',
    'admin:Hunter2x@127.0.0.1:1',
    'https://bob@example.test:Hunter2x@127.0.0.1:1',
    'https://admin:Hunt,er2x@127.0.0.1:1',
  ])('is not repeated from the argument or the etcd endpoint %s', async (address) => {
    await expectFailureWithoutPassword(['doctor', address]);
    await expectFailureWithoutPassword(['list', '--endpoints', address]);
  });

  it.each(['https://lb-1:8443/mgmt', 'http://[fd00::1]:443', 'ftp://127.0.0.1'])(
    'is not suspected in the invalid address %s',
    async (address) => {
      expect(await runCliFast([...INIT, '--bigip', address])).toEndWith(64, {
        stderr: [`"${address}" is not a valid`],
      });
    },
  );

  it('is not suspected in a Windows path', async () => {
    expect(await runCliFast(['doctor', 'C:\\sites\\a.yaml'])).toEndWith(64, {
      stderr: ['Unexpected argument C:\\sites\\a.yaml', 'To use it as the site file'],
    });
  });
});

describe('a password in the site file', () => {
  it.each([
    '    password: Hunter2x',
    '    pass: Hunter2x',
    '    password Hunter2x',
    '    credentials: admin:Hunter2x',
    '    auth: admin:Hunter2x',
    '    management: { url: "https://admin:Hunter2x" }',
    '    password: !Hunter2x',
    '    password: *Hunter2x',
    '    password: |Hunter2x',
    '    management: { url: "https://127.0.0.1:1", password: Hunter2x }',
    '    management: { url: "admin:Hunter2x@127.0.0.1:1" }',
    '    management: { url: "https://admin:Hunt er2x@127.0.0.1:1" }',
    '    management: admin:Hunter2x@127.0.0.1:1',
    'etcd: { user: "root:Hunter2x" }',
    '    management: { password=Hunter2x }',
    '    management: { url: "https://127.0.0.1:1", password: Hunt,er2x }',
  ])('is not repeated from the line %s', async (line) => {
    const folder = temporaryFolder({ 'flannel-bigip.yaml': `${DEFAULT_SITE_YAML}${line}\n` });
    const reports = ['text', 'json', 'sarif'].map((format) => ['validate', '-o', format]);
    for (const args of [['diff'], ...reports]) {
      await expectFailureWithoutPassword(args, folder);
    }
  });

  it('is not suspected in the key passwordFile, whose line an error still shows', async () => {
    const line = 'etcd: { passwordFile: /run/etcd, prefx: /a }';
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': `${DEFAULT_SITE_YAML}${line}\n` });
    expect(await runCliFast(['diff'], { cwd })).toEndWith(3, { stderr: [line] });
  });
});
