import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipStoreJson } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const startWatch = useWatch();

const DIFF = ['diff', '--only', 'bigip'];
const EXIT_DRIFT = 2;

const withFile = (file: string) => ({ env: { BIGIP_PASSWORD: '', BIGIP_PASSWORD_FILE: file } });
const readBundle = ({ folder }: BigIpSite) =>
  gunzipSync(readFileSync(path.join(folder, 'case.tar.gz'))).toString('utf8');

describe('BIGIP_PASSWORD_FILE', () => {
  it.each<[string, (password: string) => string | Buffer]>([
    ['no line break', (password) => password],
    ['a final line break', (password) => `${password}\n`],
    ['a byte order mark and CRLF', (password) => `\uFEFF${password}\r\n`],
    ['UTF-16', (password) => Buffer.from(`\uFEFF${password}\r\n`, 'utf16le')],
  ])('may name a file with %s', async (_, encode) => {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    writeFileSync(path.join(site.folder, 'password'), encode(device.password));

    expect(await site.run(DIFF, withFile('password'))).toEndWith(EXIT_DRIFT);
  });

  it('may start with ~, which an environment file does not expand', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device], { password: device.password });
    const env = { ...withFile('~/password').env, HOME: site.folder };

    expect(await site.run(DIFF, { env })).toEndWith(EXIT_DRIFT);
  });

  it('is overridden by BIGIP_PASSWORD and by --bigip-password-file', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device], { right: device.password, wrong: 'outdated' });

    const byVariable = await site.run(DIFF, { env: { BIGIP_PASSWORD_FILE: 'wrong' } });
    const byFlag = await site.run([...DIFF, '--bigip-password-file=right'], withFile('wrong'));

    expect([byVariable.code, byFlag.code]).toEqual([EXIT_DRIFT, EXIT_DRIFT]);
  });

  it.each([
    ['missing', 'The password file missing does not exist'],
    ['empty', 'The first line of the password file empty is empty'],
    ['', 'No password is set'],
  ])('fails before connecting if it is "%s"', async (file, message) => {
    const device = await startDevice();
    const site = new BigIpSite([device], { empty: '' });

    expect(await site.run(DIFF, withFile(file))).toEndWith(1, { stderr: [message] });
    expect(device.requests).toEqual([]);
  });

  it.each([
    'validate flannel-bigip.yaml',
    'list',
    'doctor --only etcd',
    'doctor bundle case.tar.gz --only etcd',
  ])('may name a missing file for %s, which does not log in', async (command) => {
    const device = await startDevice();
    const site = new BigIpSite([device]);

    const withoutFile = await site.run(command.split(' '), withFile('missing'));

    expect(withoutFile.stdout + withoutFile.stderr).not.toContain('password file');
    const expected = await new BigIpSite([device]).run(command.split(' '));
    expect(withoutFile.code).toBe(expected.code);
  });

  it('lets init log in', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device], { password: device.password });
    const init = 'init --yes --endpoints file:store.json -f new.yaml --name a'.split(' ');
    const bigip = `--bigip=${device.url},ca=${device.ca},mode=static-routes`;

    expect(await site.run([...init, bigip], withFile('password'))).toEndWith(0);
    expect(readFileSync(path.join(site.folder, 'new.yaml'), 'utf8')).toContain('10.1.10.245');
  });

  it('lets watch start before the file exists', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    const file = path.join(site.folder, 'password');
    const env = { ...site.env, ...withFile(file).env };
    const watch = startWatch(['watch', '--only', 'bigip'], { cwd: site.folder, env });
    await waitUntil('the error', () => watch.stderr().includes('does not exist'));

    writeFileSync(file, device.password);

    await watch.clock.advanceUntil('a request', () => device.requests.length > 1);
    expect(watch.stderr()).not.toContain('rejected');
  });

  it.each([
    ['in use', ''],
    ['overridden', 'another-password'],
  ])('has its password, but not its path, removed from a bundle if %s', async (_, password) => {
    const store = JSON.parse(bigipStoreJson());
    const value = 'Planted-value is in bigip-login';
    store.keys['/coreos.com/network/subnets/note'] = { revision: 2, value };
    const site = new BigIpSite([await startDevice()], {
      'store.json': JSON.stringify(store),
      'bigip-login': '\uFEFFPlanted-value\r\n',
    });
    const env = { BIGIP_PASSWORD: password, BIGIP_PASSWORD_FILE: 'bigip-login' };

    const args = ['doctor', 'bundle', 'case.tar.gz', '--only', 'etcd'];
    expect(await site.run(args, { env })).toEndWith(0);

    expect(readBundle(site)).toContain(' is in bigip-login');
    expect(readBundle(site)).not.toContain('Planted');
  });
});
