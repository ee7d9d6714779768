/** Follows "Roll back a colleague's run" in docs/guides/rollback.md against a real etcd. Two home folders stand for the hosts. */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { BIGIP_FLAGS, clusterKeys } from '../add/keys.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { type CliResult, temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const BACKUP_FOLDER = '.local/state/flannel-bigip/backups';
const COPIED_FOLDER = 'alice-backups';
const ADD = ['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--yes'];

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

function readShellBlocks(): string {
  return readPage('docs/guides/rollback.md')
    .filter(({ title }) => title === "Roll back a colleague's run")
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? block.text : []))
    .join('');
}

function runInHome(home: string, args: readonly string[]): Promise<CliResult> {
  const env = { HOME: home, XDG_STATE_HOME: '', ETCDCTL_ENDPOINTS: etcd.endpoints.join(',') };
  return runCliFast(args, { cwd: home, env });
}

it("rolls back a colleague's run with copied backups, and keeps the colleague from repeating the rollback", async () => {
  const script = readShellBlocks();
  expect(script).toContain(`scp -r alice@admin-1:${BACKUP_FOLDER} ${COPIED_FOLDER}\n`);
  expect(script).toContain(`scp ${COPIED_FOLDER}/*.json alice@admin-1:${BACKUP_FOLDER}/\n`);
  const [aliceHome, ownHome] = [temporaryFolder(), temporaryFolder()];
  const aliceBackups = path.join(aliceHome, BACKUP_FOLDER);
  const copiedBackups = path.join(ownHome, COPIED_FOLDER);

  await client.fill(clusterKeys());
  const [, runId = ''] = extractRollbackArgs(await runInHome(aliceHome, ADD));
  const keysWithBigip = await client.all();
  const [list = [], show = [], preview = [], restore = []] = callsIn(
    script.replaceAll('9f3c21ab', runId),
  );
  expect(await runInHome(ownHome, ['restore', runId])).toEndWith(3, {
    stderr: ['is neither a file nor a run with a backup'],
  });

  cpSync(aliceBackups, copiedBackups, { recursive: true });
  expect(await runInHome(ownHome, list)).toEndWith(0, { stdout: [runId] });
  expect(await runInHome(ownHome, show)).toEndWith(0, { stdout: ['10.1.10.245'] });
  expect(await runInHome(ownHome, preview)).toEndWith(0, { stdout: ['1 to remove'] });
  expect(await client.all()).toEqual(keysWithBigip);
  expect(await runInHome(ownHome, [...restore, '--yes'])).toEndWith(0, {
    stdout: ['The rollback is complete.'],
  });
  expect(await client.all()).toEqual(clusterKeys());

  // Until the backups are copied back, the colleague's old rollback command would delete a lease that was added again.
  expect(await runInHome(aliceHome, ADD)).toEndWith(0);
  expect(await runInHome(aliceHome, ['restore', runId, '--dry-run'])).toEndWith(0, {
    stdout: ['1 to remove'],
  });

  cpSync(copiedBackups, aliceBackups, { recursive: true });
  expect(await runInHome(aliceHome, ['restore', runId, '--yes'])).toEndWith(1, {
    stdout: ['The run was already rolled back'],
  });
  expect(await client.all()).toEqual(keysWithBigip);
});
