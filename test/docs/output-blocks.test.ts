import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { runCli } from '../support/cli/process.ts';

// One file runs the CLI up to nine times.
it.for(readdirSync('scripts/docs/examples'))(
  'the manual shows the output that %s captures',
  async (file) => {
    const command = [process.execPath, 'scripts/docs/output-blocks.mjs'] as const;
    expect(await runCli(['--check', file], { command, cwd: process.cwd() })).toEndWith(0);
  },
);
