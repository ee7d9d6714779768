import { readdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { storeWith } from '../support/sites.ts';

const STORE = storeWith({
  config: '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
  'subnets/10.244.11.0-24':
    '{"PublicIP":"10.1.10.151","BackendType":"vxlan","BackendData":{"VtepMAC":"5a:7d:2e:91:0c:0b"}}',
});

it('backup --dry-run creates no folder, and backup prune retains a file that it cannot read', async () => {
  const cwd = temporaryFolder({ 'store.json': STORE });
  const run = (line: string) => runCliFast(`${line} --backup-dir kept`.split(' '), { cwd });
  const listBackups = () => readdirSync(path.join(cwd, 'kept'));
  const backup = 'backup --endpoints file:store.json -o json';

  const dryRun = await run(`${backup} --dry-run`);
  expect(dryRun).toEndWith(0);
  expect(JSON.parse(dryRun.stdout)).toMatchObject({ config: true, reservations: 1 });
  expect(listBackups).toThrow('ENOENT');

  await run(backup);
  symlinkSync('nowhere', path.join(cwd, 'kept/2020-01-01T00-00-00.000Z-1.json'));
  const list = await run('backup list -o json');
  expect(list).toEndWith(0, { stderr: '' });
  expect(JSON.parse(list.stdout)).toMatchObject([{}, { reservations: 1 }]);

  expect(await run('backup prune --keep 0')).toEndWith(0);
  expect(listBackups()).toEqual(['2020-01-01T00-00-00.000Z-1.json']);
});
