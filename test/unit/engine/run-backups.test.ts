import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { type Backup, buildRollbackRecord } from '../../../src/core/model/backup.ts';
import type { Provider, WriteResult } from '../../../src/core/model/state.ts';
import { buildDeviceStep, stepToChange } from '../../../src/core/plan/bigip/step.ts';
import { RunBackups } from '../../../src/engine/run-backups.ts';
import { BackupFolderError } from '../../../src/io/files/backup.ts';
import { createEtcdBackup } from '../../../src/io/files/backup-document.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { buildEtcdOnlyState, buildSnapshot, node } from '../snapshots.ts';

type BackupBuilder = (now: Date) => Backup | null;

const buildDeletion = (name: string) =>
  stepToChange('bigip-1', buildDeviceStep('route', name, { gateway: '10.1.10.1' }, null));

function pruning(...names: string[]): BackupBuilder {
  const bigip = { name: 'bigip-1', at: 'https://10.1.1.245' };
  return (now) => buildRollbackRecord(bigip, names.map(buildDeletion), now);
}

/** Each backup has another revision, as if the node had renewed its lease. */
function etcdWithNode(number: number): BackupBuilder {
  return (now) => {
    const { snapshot } = buildSnapshot({ leases: [node(number)] });
    const leases = snapshot.leases.map((lease) => ({ ...lease, revision: `${now.getTime()}` }));
    return createEtcdBackup({ ...snapshot, leases }, 'etcd v3', now);
  };
}

/** Returns a function that makes one attempt, two seconds after the last, and returns its backup file. */
function prepareAttempts(backupDir: string) {
  const clock = new FakeClock();
  const runtime = { clock, env: {}, cwd: '/' } as unknown as Runtime;
  const observed = buildEtcdOnlyState(buildSnapshot({}));
  return async (build: BackupBuilder, status: WriteResult['status'], site = 'site-a') => {
    await clock.advance(2000);
    const options = { backupDir, origin: { site, command: 'watch' } };
    const backup = build(clock.now());
    const names =
      backup?.kind === 'ReplacedObjects'
        ? backup.objects.map(({ object }) => object)
        : ['/Common/a'];
    const changes = names.map(buildDeletion);
    const backups = new RunBackups(changes, observed, options, runtime);
    const provider = { name: 'bigip-1', backUp: async () => backup };
    await backups.backUp(provider as unknown as Provider);
    return (await backups.finish(changes.map((change) => ({ change, status }))))[0]?.file;
  };
}

describe.each([
  ['a BIG-IP', pruning('/Common/a'), pruning('/Common/b')],
  ['etcd', etcdWithNode(1), etcdWithNode(2)],
])('the backup of %s', (_, original, changed) => {
  it('is not repeated by failed attempts, which refer to the first file', async () => {
    const folder = temporaryFolder();
    const attempt = prepareAttempts(folder);
    const first = await attempt(original, 'failed');

    expect(await attempt(original, 'failed')).toBe(first);
    expect(await attempt(original, 'unknown')).toBe(first);
    expect(readdirSync(folder).map((name) => path.join(folder, name))).toEqual([first]);
  });

  it('is kept for a successful attempt, for other values and for another site', async () => {
    const folder = temporaryFolder();
    const attempt = prepareAttempts(folder);
    await attempt(original, 'failed');
    await attempt(original, 'done');
    await attempt(changed, 'unknown');
    await attempt(changed, 'failed', 'site-b');
    expect(readdirSync(folder)).toHaveLength(4);
  });
});

it('adds no backup for a failed attempt at the rest of an earlier run', async () => {
  const attempt = prepareAttempts(temporaryFolder());
  const first = await attempt(pruning('/Common/a', '/Common/b'), 'done');
  expect(await attempt(pruning('/Common/b'), 'failed')).toBe(first);
});

it('reports an unwritable folder with the same message at each attempt', async () => {
  const folder = path.join(temporaryFolder({ file: '' }), 'file', 'backups');
  const attempt = prepareAttempts(folder);
  for (const build of [pruning('/Common/a'), etcdWithNode(1)]) {
    const error = await attempt(build, 'done').catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(BackupFolderError);
    expect(error).toHaveProperty('message', `Cannot write a backup to ${folder} (ENOTDIR).`);
  }
});

it('keeps the backup of a failed attempt whose URL has led to the other unit of an HA pair', async () => {
  const attempt = prepareAttempts(temporaryFolder());
  const attemptOn = (hostname: string) => {
    const bigip = { name: 'bigip-1', at: 'https://10.1.10.247', hostname };
    return attempt(
      (now) => buildRollbackRecord(bigip, [buildDeletion('/Common/a')], now),
      'unknown',
    );
  };
  const first = await attemptOn('a.example.com');

  expect(await attemptOn('a.example.com')).toBe(first);
  expect(await attemptOn('b.example.com')).not.toBe(first);
});
