import { readFileSync } from 'node:fs';
import type { Metafile } from 'esbuild';
import { expect, it } from 'vitest';

it("the bundle does not import Node.js's punycode module, which prints a deprecation warning", () => {
  const { outputs }: Metafile = JSON.parse(readFileSync('dist/meta.json', 'utf8'));
  const builtInModules = Object.values(outputs)
    .flatMap(({ imports }) => imports)
    .filter(({ external }) => external)
    .map(({ path }) => path.replace(/^node:/, ''));

  expect(builtInModules).toContain('fs');
  expect(builtInModules).not.toContain('punycode');
});
