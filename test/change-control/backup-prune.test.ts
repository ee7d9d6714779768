import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ENTER } from '../support/cli/prompts.ts';

describe('backup prune with an age in minutes', () => {
  const args = ['backup', 'prune', '--older-than', '3m', '--backup-dir', '.'];
  const sample = 'test/data/released/0.5/backup.json';
  let folder: string;
  let backup: string;

  beforeEach(() => {
    folder = temporaryFolder();
    backup = path.join(folder, '2020-01-01T00-00-00.000Z-1.json');
    const document = JSON.parse(readFileSync(sample, 'utf8'));
    writeFileSync(backup, JSON.stringify({ ...document, createdAt: '2020-01-01T00:00:00.000Z' }));
  });

  it('warns and deletes in a script', async () => {
    expect(await runCliFast(args, { cwd: folder })).toEndWith(0, {
      stdout: ['Deleted 1 of 1'],
      stderr: ['m means minutes, not months'],
    });
    expect(existsSync(backup)).toBe(false);
  });

  it('deletes nothing at a terminal unless the user agrees', async () => {
    await runWithPromptsInProcess(args, folder, [['Delete 1 backup?', ENTER]]);
    expect(existsSync(backup)).toBe(true);

    await runWithPromptsInProcess(args, folder, [['Delete 1 backup?', `y${ENTER}`]]);
    expect(existsSync(backup)).toBe(false);
  });
});
