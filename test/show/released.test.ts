import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { copyReleasedFiles, listReleasesWith, RELEASES } from '../support/released.ts';

it.each(RELEASES)('shows every backup, run and saved plan of release %s', async (release) => {
  const cwd = copyReleasedFiles(release);
  const files = readdirSync(cwd, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /(plan|backup|backups\/.*)\.json$/.test(file),
  );
  expect(files.length).toBeGreaterThan(4);

  for (const file of files) {
    const { origin } = JSON.parse(readFileSync(path.join(cwd, file), 'utf8'));
    const isRun = origin !== undefined && file.includes('backups/');
    const runArgs = isRun ? [[origin.run, '--backup-dir', path.dirname(file)]] : [];
    for (const args of [[file], ...runArgs]) {
      const text = await runBuiltCli(['show', ...args], { cwd });
      expect(text, file).toEndWith(0);
      expect(text.stdout, file).not.toMatch(/undefined|edited|\[object/);

      const json = await runBuiltCli(['show', ...args, '-o', 'json'], { cwd });
      const { changes, values = [] } = JSON.parse(json.stdout);
      expect([...changes, ...values], file).not.toEqual([]);
      if (origin?.pending === undefined) expect(json.stdout, file).not.toContain('"done"');
    }
  }
});

it('shows the old values of a release that recorded no new ones', async () => {
  const file = 'backups/2026-12-22T02-47-55.545Z-bigip-1.json';
  const result = await runBuiltCli(['show', file], { cwd: copyReleasedFiles('0.2') });
  expect(result).toEndWith(0, {
    stdout: ['/Common/10.244.100.10', 'allowService           all\n', 'earlier release'],
  });
});

it.each(listReleasesWith('site-plan.json'))(
  'rejects an edited SitePlan of release %s',
  async (release) => {
    const cwd = copyReleasedFiles(release);
    const file = path.join(cwd, 'site-plan.json');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), changes: [] }));
    expect(await runBuiltCli(['show', file], { cwd })).toEndWith(3, { stderr: ['edited'] });
  },
);
