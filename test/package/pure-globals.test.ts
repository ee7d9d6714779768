import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';

const REJECTED_LINES = [
  'fetch(url);',
  'process.env.HOME;',
  'const { env } = process;',
  'globalThis.fetch(url);',
  'global.process;',
  'console.log(text);',
  'crypto.randomUUID();',
  'setImmediate(work);',
  "require('node:fs');",
  "new Function('return process');",
];

const ALLOWED_LINES = [
  'new Map(Object.entries(JSON.parse(text)));',
  "'bun' in process.versions;",
  'hosts.map((process) => process.name);',
];

const LINES = [...REJECTED_LINES, ...ALLOWED_LINES];

/** Checks a project that has `LINES` in the given folder of `src/`. */
function checkLinesIn(folder: string) {
  const cwd = temporaryFolder();
  for (const name of ['core', 'commands', folder]) {
    mkdirSync(path.join(cwd, 'src', name), { recursive: true });
  }
  writeFileSync(path.join(cwd, 'src/core/empty.ts'), '');
  writeFileSync(path.join(cwd, 'src', folder, 'example.ts'), LINES.join('\n'));

  const script = path.resolve('scripts/lint/pure-globals.mjs');
  const { status, stderr } = spawnSync(process.execPath, [script], { cwd, encoding: 'utf8' });
  const errors = [...stderr.matchAll(/example\.ts:(\d+):/g)];
  return { status, rejected: errors.map(([, lineNumber]) => LINES[Number(lineNumber) - 1]) };
}

it.each(['core/plan', 'util', 'commands/doctor/pure'])(
  'rejects unlisted globals in %s',
  (folder) => {
    expect(checkLinesIn(folder)).toEqual({ status: 1, rejected: REJECTED_LINES });
  },
);

it('allows every global in code that does I/O', () => {
  expect(checkLinesIn('commands/doctor/probes')).toEqual({ status: 0, rejected: [] });
});
