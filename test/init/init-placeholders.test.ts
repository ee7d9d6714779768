import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { DECLINE_APPLY, ENTER } from '../support/cli/prompts.ts';

const INIT = ['init', '--offline', '--endpoints', 'file:store.json', '--network', '10.244.0.0/16'];

it.each([
  ['--prefix', '/<prefix>/network', '<prefix>'],
  ['--bigip-name', '<设备名>', '<设备名>'],
  ['--bigip', 'name=<big-ip name>,publicIP=10.1.10.245', '<big-ip name>'],
])('init rejects the placeholder in %s %s', async (flag, value, placeholder) => {
  const cwd = temporaryFolder();
  expect(await runBuiltCli([...INIT, '--yes', flag, value], { cwd })).toEndWith(64, {
    stderr: [`The value of ${flag} contains a placeholder`, placeholder],
  });
  expect(readdirSync(cwd)).toEqual([]);
});

// These run in a child process, because an endless loop would also block the test's timeout.
it('init rejects a placeholder as the site name', async () => {
  const result = await runCli([...INIT, '--without-bigip', '--name', '<cluster>']);
  expect(result).toEndWith(64, { stderr: ['Replace the placeholder <cluster>'] });
});

it('init does not go back for a flag value that starts with <', async () => {
  const { stdout } = await runCli([...INIT, '--without-bigip', '-f', '-', '--name', '<']);
  expect(parse(stdout).name).toBe('<');
});

it('init asks again if a placeholder is typed at a prompt', async () => {
  const backspaces = '\u007f'.repeat('<cluster>'.length);
  const result = await runWithPromptsInProcess([...INIT, '--without-bigip'], temporaryFolder(), [
    ['Site name:', `<cluster>${ENTER}`],
    ['Replace the placeholder <cluster>', `${backspaces}berlin${ENTER}`],
    ['Write flannel-bigip.yaml?', ENTER],
    DECLINE_APPLY,
  ]);
  expect(result).toEndWith(0);
  expect(result.screen).toContain('name: berlin');
});
