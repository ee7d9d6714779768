import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';

const REJECTED_LINES = [
  "import { uptime } from 'node:os';",
  "import { performance as perfHooks } from 'node:perf_hooks';",
  "import { hrtime } from 'node:process';",
  "import { setTimeout as startTimer } from 'node:timers';",
  "import { setTimeout as sleep } from 'node:timers/promises';",
  'Date.now();',
  'new Date();',
  'performance.now();',
  'process.hrtime.bigint();',
  'process.uptime();',
  'os.uptime();',
  'setTimeout(work, 1);',
  'setInterval(work, 1);',
  'globalThis.setTimeout(work, 1);',
  'AbortSignal.timeout(1);',
];

const ALLOWED_LINES = [
  "import { hostname } from 'node:os';",
  "import { setImmediate } from 'node:timers/promises';",
  'new Date(0);',
  'Date.parse(text);',
];

it('the linter rejects real time and real timers in src/', () => {
  const lines = [...REJECTED_LINES, ...ALLOWED_LINES];
  const cwd = temporaryFolder();
  for (const file of ['biome.json', '.gitignore', 'scripts/lint']) {
    cpSync(file, path.join(cwd, file), { recursive: true });
  }
  mkdirSync(path.join(cwd, 'src'));
  writeFileSync(path.join(cwd, 'src/example.ts'), lines.join('\n'));

  const { stdout } = spawnSync(
    path.resolve('node_modules/.bin/biome'),
    ['lint', '--reporter=github', '--max-diagnostics=none', 'src'],
    { cwd, encoding: 'utf8' },
  );

  const errors = stdout.matchAll(
    /^::error title=(?:plugin|[\w/]+noRestricted\w+),.*?,line=(\d+)/gm,
  );
  const reportedLines = [...errors].map(([, lineNumber]) => lines[Number(lineNumber) - 1]);
  expect(new Set(reportedLines)).toEqual(new Set(REJECTED_LINES));
});
