// Runs Vitest on a small file, with the project's reporters and setup files.
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import createConfig from '../../vitest.config.ts';
import { runCli, temporaryFolder } from '../support/cli/process.ts';

function runVitest(source: string, args: readonly string[], env: Record<string, string> = {}) {
  const { reporters, setupFiles } = createConfig({ mode: 'test', command: 'serve' }).test ?? {};
  const test = { reporters, setupFiles, include: ['sample.test.js'], globals: true };
  const cwd = temporaryFolder({
    'sample.test.js': source,
    'vitest.config.mjs': `export default ${JSON.stringify({ test, cacheDir: 'cache' })};`,
  });
  for (const folder of ['node_modules', 'test']) {
    symlinkSync(path.resolve(folder), path.join(cwd, folder));
  }
  const command = [process.execPath, 'node_modules/vitest/vitest.mjs'] as const;
  return runCli(['run', ...args], { command, cwd, env });
}

describe('a test run', () => {
  const TWO_TESTS = "it('first', () => {});\nit('second', () => {});\n";

  it.each([
    ['name', ['sample.test.js', '-t', 'first']],
    ['line', ['sample.test.js:1']],
  ])('passes if a test is selected by its %s, and passes', async (_, args) => {
    const result = await runVitest(TWO_TESTS, args);

    expect(result).toEndWith(0);
    expect(result.stdout).toContain('1 passed, 0 failed, 1 skipped');
  });

  it('fails if the name selects no test', async () => {
    const result = await runVitest(TWO_TESTS, ['-t', 'third']);

    expect(result).toEndWith(1);
    expect(result.stdout).toContain('The filter selects no test that can run.');
  });

  it('fails if a whole file is selected, and one of its tests is skipped without a reason', async () => {
    const result = await runVitest(`${TWO_TESTS}it.skip('third', () => {});`, ['sample.test.js']);

    expect(result).toEndWith(1);
    expect(result.stdout).toContain('1 skipped unexpectedly');
  });
});

it.each([
  ['', 1],
  ['42', 42],
])('with FUZZ_SEED=%s, a property without its own seed gets the seed %i', async (value, seed) => {
  const source = `import * as fc from 'fast-check';
    it('has the seed', () =>
      expect(fc.assert(fc.property(fc.nat(), () => false))).rejects.toThrow('{ seed: ${seed},'));`;

  expect(await runVitest(source, [], { FUZZ_SEED: value })).toEndWith(0);
});
