import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { CLI_COMMAND } from '../support/cli/process.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';

const PIN_UNIT = 'flannel-bigip-pin-mac.service';
const [MAC, OTHER_MAC] = ['5a:7d:2e:91:0c:44', '5a:7d:2e:91:0c:55'];

let host: NamespaceHost;
beforeEach(async () => {
  host = await startHost();
  host.addFlannelInterface(MAC);
});

const inFolder = (file: string) => path.join(host.folder, file);
const status = (...args: string[]) =>
  host.run('node', 'service', 'status', '--unit-dir', '.', ...args);
const changeMac = (name = 'flannel.1') => host.ip('link', 'set', name, 'address', OTHER_MAC);

async function installAndPin(stateFolder = 'state'): Promise<void> {
  const flags = ['--state-dir', stateFolder];
  const { stdout } = await host.run('node', 'service', 'print', '--no-annotate', ...flags);
  writeFileSync(inFolder(PIN_UNIT), stdout);
  expect(await host.run('node', 'pin-mac', ...flags)).toEndWith(0);
}

describe('node service status', () => {
  it.each([
    ['table', 'state'],
    ['json', String.raw`"100%" $HOME\n [a]`],
  ])('warns beside the %s until the MAC is the one saved in %s', async (format, stateFolder) => {
    await installAndPin(stateFolder);
    const healthy = await status('-o', format);
    expect(healthy).toEndWith(0, { stderr: '' });

    changeMac();
    const result = await status('-o', format);
    expect(result).toEndWith(0, { stderr: ['warning: flannel.1', MAC, OTHER_MAC] });
    expect(result.stdout).toBe(healthy.stdout);

    const [, args] = /^ {2}flannel-bigip (.*)/m.exec(result.stderr) ?? [];
    host.exec('sh', '-c', `${CLI_COMMAND.join(' ')} ${args}`);
    expect(await status()).toEndWith(0, { stderr: '' });
  });

  it('warns about the IPv6 device', async () => {
    host.ip('addr', 'add', 'fd00::151/64', 'dev', 'eth0', 'nodad');
    host.addFlannelInterface(MAC, 'flannel-v6.1', 'fd00::151');
    await installAndPin();
    changeMac('flannel-v6.1');

    expect(await status()).toEndWith(0, { stderr: /^warning: flannel-v6\.1 / });
  });

  it.each<[string, () => unknown]>([
    ['the pin unit is not installed', () => rmSync(inFolder(PIN_UNIT))],
    ['no MAC is saved', () => rmSync(inFolder('state'), { recursive: true })],
    ['the state file is corrupt', () => writeFileSync(inFolder('state/pinned-devices.json'), '{')],
    ['the device is missing', () => host.ip('link', 'del', 'flannel.1')],
    [
      'a drop-in selects another state folder',
      () => {
        const command = `/usr/bin/flannel-bigip node pin-mac --state-dir ${inFolder('other')}`;
        mkdirSync(inFolder(`${PIN_UNIT}.d`));
        writeFileSync(
          inFolder(`${PIN_UNIT}.d/a.conf`),
          `[Service]\nExecStart=\nExecStart=${command}`,
        );
      },
    ],
  ])('says nothing about the MAC if %s', async (_, change) => {
    await installAndPin();
    changeMac();
    change();

    expect(await status()).toEndWith(0, { stderr: '' });
  });
});
