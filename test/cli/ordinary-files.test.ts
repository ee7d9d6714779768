import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
import { describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, storeWith } from '../support/sites.ts';

const ETCD = ['--endpoints', 'file:store.json'];
const SITE_FILE = 'flannel-bigip.yaml';

function readStoredConfig(folder: string): unknown {
  const { keys } = JSON.parse(readFileSync(path.join(folder, 'store.json'), 'utf8'));
  return JSON.parse(keys['/coreos.com/network/config'].value);
}

it('a plan stays valid if the integers of the site file lose their quotes, and etcd gets numbers', async () => {
  const plainSite = `${DEFAULT_SITE_YAML}    management: { routeDomain: 0 }\n`;
  const quotedSite = plainSite.replace(/(SubnetLen|routeDomain): (\d+)/g, '$1: "$2"');
  const cwd = temporaryFolder({ [SITE_FILE]: quotedSite });

  expect(await runBuiltCli(['diff', '--save', 'plan.json', ...ETCD], { cwd })).toEndWith(2);
  writeFileSync(path.join(cwd, SITE_FILE), plainSite);
  expect(await runBuiltCli(['apply', '--plan', 'plan.json', ...ETCD], { cwd })).toEndWith(0);
  expect(readStoredConfig(cwd)).toMatchObject({ SubnetLen: 24 });
});

describe('a network config with a remark', () => {
  const config = JSON.stringify({ ...JSON.parse(CONFIG_VALUE), remarks: 'checked' });
  const add = [
    ...['add', '10.244.100.0/24', '--public-ip', '10.1.10.245'],
    ...['--vtep-mac', '00:0c:29:2e:db:2e', '--yes', ...ETCD],
  ];

  it('passes validate with a warning, unless it is strict', async () => {
    const cwd = temporaryFolder({ 'net.json': config });

    expect(await runBuiltCli(['validate', 'net.json'], { cwd })).toEndWith(0, {
      stdout: ['warning: Unknown key "remarks"', '[unknown-key]'],
    });
    expect(await runBuiltCli(['validate', '--strict', 'net.json'], { cwd })).toEndWith(3);
  });

  it('is written to etcd by add --network-config', async () => {
    const cwd = temporaryFolder({ 'net.json': config });

    expect(await runBuiltCli([...add, '--network-config', 'net.json'], { cwd })).toEndWith(0);
    expect(readStoredConfig(cwd)).toEqual(JSON.parse(config));
  });

  it('keeps the remark in etcd when add narrows the range', async () => {
    const wideConfig = config.replace('10.244.99.0', '10.244.200.0');
    const cwd = temporaryFolder({ 'store.json': storeWith({ config: wideConfig }) });

    expect(await runBuiltCli(add, { cwd })).toEndWith(0);
    expect(readStoredConfig(cwd)).toEqual(JSON.parse(config));
  });
});

describe('doctor --from', () => {
  const NEITHER = 'it is neither gzip-compressed nor JSON';

  it('says to compress a plain tar archive, and reads it afterwards', async () => {
    const cwd = temporaryFolder();
    copyFileSync('test/data/released/0.5/bundle.tar.gz', path.join(cwd, 'case.tar.gz'));
    const original = await runBuiltCli(['doctor', '--from', 'case.tar.gz'], { cwd });
    execFileSync('gunzip', ['case.tar.gz'], { cwd });

    expect(await runBuiltCli(['doctor', '--from', 'case.tar'], { cwd })).toEndWith(3, {
      stderr: [NEITHER, 'plain tar archive, compress it with `gzip`'],
    });
    execFileSync('gzip', ['case.tar'], { cwd });
    const { stdout } = await runBuiltCli(['doctor', '--from', 'case.tar.gz'], { cwd });
    expect(stdout).not.toBe('');
    expect(stdout).toBe(original.stdout);
  });

  it('says that a binary file is neither compressed nor JSON', async () => {
    const cwd = temporaryFolder();
    writeFileSync(path.join(cwd, 'case.tar.xz'), Buffer.from('fd377a585a00', 'hex'));

    expect(await runBuiltCli(['doctor', '--from', 'case.tar.xz'], { cwd })).toEndWith(3, {
      stderr: [NEITHER],
    });
  });

  it('does not advise gzip for a compressed archive with broken readings', async () => {
    const cwd = temporaryFolder();
    const tar = await packTar([{ header: { name: 'readings.json', size: 1 }, body: '{' }]);
    writeFileSync(path.join(cwd, 'case.tar.gz'), gzipSync(tar));
    const result = await runBuiltCli(['doctor', '--from', 'case.tar.gz'], { cwd });

    expect(result).toEndWith(3, { stderr: ['its readings.json is not valid JSON'] });
    expect(result.stderr).not.toContain('gzip');
  });
});
