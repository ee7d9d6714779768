import { expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const FLAGS = ['--bigip-subnet', '10.244.100.0/24', '--ignore', 'vxlan-port'];
const FILES = {
  'site.yaml': DEFAULT_SITE_YAML,
  'broken.yaml': 'kind: ConfigMap\ndata: [\n',
};

const validate = (...args: string[]) =>
  runCliFast(['validate', ...args, ...FLAGS], { cwd: temporaryFolder(FILES) });

it.each([
  ['net-conf.jsn', 'unreadable-file'],
  ['site.yaml net-conf.jsn', 'unreadable-file'],
  ['.', 'unreadable-file'],
  ['*.jsn', 'no-files'],
  ['broken.yaml', 'syntax'],
])('validate %s reports %s, and does not advise removing a flag', async (args, rule) => {
  const result = await validate(...args.split(' '));
  expect(result).toEndWith(3, { stdout: [`[${rule}]`] });
  expect(result.stdout).not.toContain('[unused-');
});

it('validate does not advise removing a flag if it has skipped every file', async () => {
  const cwd = temporaryFolder({ 'package.json': '{"name":"shop"}' });
  const result = await runCliFast(['validate', '--recursive', '.', ...FLAGS], { cwd });
  expect(result).toEndWith(3, { stdout: ['[no-files]'] });
  expect(result.stdout).not.toContain('[unused-');
});

it('validate advises removing the flags if it has read only a site file', async () => {
  expect(await validate('site.yaml')).toEndWith(0, {
    stdout: ['[unused-ignore]', 'Remove --bigip-subnet'],
  });
  expect(await validate('site.yaml', '--strict')).toEndWith(3);
});
