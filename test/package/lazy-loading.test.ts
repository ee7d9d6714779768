import { cpSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Metafile } from 'esbuild';
import { expect, test } from 'vitest';
import { runCli, temporaryFolder } from '../support/cli/process.ts';

const { inputs, outputs }: Metafile = JSON.parse(
  readFileSync(new URL('../../dist/meta.json', import.meta.url), 'utf8'),
);

/** Returns a module and all modules that it imports statically, directly or indirectly. */
function findLoadedModules(entry: string): readonly string[] {
  const modules = new Set([entry]);
  for (const module of modules) {
    for (const { path: file, kind } of inputs[module]?.imports ?? []) {
      if (kind !== 'dynamic-import') modules.add(file);
    }
  }
  return [...modules];
}

test.each(['src/start.ts', 'src/commands/list/command.ts'])(
  '%s loads neither the YAML library nor a schema validator',
  (entry) => {
    const modules = findLoadedModules(entry);
    const slowModules = modules.filter((file) => /node_modules\/yaml\/|-validator\.js$/.test(file));

    expect(modules.length).toBeGreaterThan(1);
    expect(slowModules).toEqual([]);
  },
);

test('the bundle does not contain string-width, which is slow to load', () => {
  const modules = Object.keys(inputs);

  expect(modules).toContain('node_modules/fast-string-width/dist/index.js');
  expect(modules.filter((file) => file.includes('node_modules/string-width/'))).toEqual([]);
});

test('only validate loads the shell parser', () => {
  const commands = Object.keys(inputs).filter((file) =>
    /^src\/commands\/[^/]+\/command\.ts$/.test(file),
  );
  const loadsParser = (entry: string) =>
    findLoadedModules(entry).some((file) => file.includes('node_modules/unbash/'));

  expect(
    ['src/start.ts', 'src/core/validate/document.ts', ...commands].filter(loadsParser),
  ).toEqual(['src/commands/validate/command.ts']);
});

test("validate loads etcd's code only for --live", () => {
  const loadsEtcd = (entry: string) =>
    findLoadedModules(entry).some((file) => file.startsWith('src/providers/etcd/'));

  expect(loadsEtcd('src/commands/validate/command.ts')).toBe(false);
  expect(loadsEtcd('src/commands/validate/live.ts')).toBe(true);
});

/** Lists the source files in the chunks that a process has loaded, from the coverage that V8 wrote for it. */
function listLoadedSources(coverageFolder: string): string[] {
  const scripts: { url: string }[] = readdirSync(coverageFolder).flatMap(
    (name) => JSON.parse(readFileSync(path.join(coverageFolder, name), 'utf8')).result,
  );
  return Object.entries(outputs)
    .filter(([chunk]) => scripts.some(({ url }) => url.endsWith(`/${chunk}`)))
    .flatMap(([, chunk]) => Object.keys(chunk.inputs));
}

test('apply of two etcd keys loads the code of no other command', async () => {
  const cwd = temporaryFolder();
  const coverageFolder = temporaryFolder();
  cpSync('examples/quick-start', cwd, { recursive: true });
  expect(await runCli(['validate', '--fix'], { cwd })).toEndWith(0);

  const result = await runCli(['apply', '--yes'], {
    cwd,
    env: { NODE_V8_COVERAGE: coverageFolder },
  });

  expect(result).toEndWith(0, { stdout: ['2 changes', 'flannel-bigip restore'] });
  const commands = listLoadedSources(coverageFolder).flatMap(
    (file) => /^src\/commands\/([^/]+)\//.exec(file)?.[1] ?? [],
  );
  expect(new Set(commands)).toEqual(new Set(['apply']));
});
