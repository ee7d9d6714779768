import { readFileSync } from 'node:fs';
import type { Metafile } from 'esbuild';
import { expect, test } from 'vitest';

const { inputs }: Metafile = JSON.parse(
  readFileSync(new URL('../../dist/meta.json', import.meta.url), 'utf8'),
);

/** Returns a module and all modules that it imports statically, directly or indirectly. */
function findLoadedModules(entry: string): readonly string[] {
  const modules = new Set([entry]);
  for (const module of modules) {
    for (const { path, kind } of inputs[module]?.imports ?? []) {
      if (kind !== 'dynamic-import') modules.add(path);
    }
  }
  return [...modules];
}

test.each(['src/start.ts', 'src/commands/list/command.ts'])(
  '%s loads neither the YAML library nor a schema validator',
  (entry) => {
    const modules = findLoadedModules(entry);
    const slowModules = modules.filter((path) => /node_modules\/yaml\/|-validator\.js$/.test(path));

    expect(modules.length).toBeGreaterThan(1);
    expect(slowModules).toEqual([]);
  },
);
