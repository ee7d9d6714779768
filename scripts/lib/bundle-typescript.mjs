// Lets scripts use the TypeScript code in src/ and test/. That code has parameter properties, so Node.js cannot run it directly.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { root } from './root.mjs';

/**
 * Bundles TypeScript in a temporary folder, and deletes the folder when `useBundle` has finished.
 *
 * @param inputOptions the esbuild options that select the code, with paths relative to the repository root
 * @param useBundle receives the path of the folder
 */
export async function withBundle(inputOptions, useBundle) {
  // From inside node_modules the bundle can import libraries, so they do not have to be bundled.
  const outdir = mkdtempSync(path.join(root, 'node_modules/.bundle-'));
  const deleteFolder = () => rmSync(outdir, { recursive: true, force: true });
  process.once('exit', deleteFolder);
  try {
    writeFileSync(path.join(outdir, 'package.json'), '{ "type": "module" }');
    await build({
      ...inputOptions,
      absWorkingDir: root,
      outdir,
      bundle: true,
      packages: 'external',
      platform: 'node',
      format: 'esm',
      logLevel: 'error',
    });
    return await useBundle(outdir);
  } finally {
    process.off('exit', deleteFolder);
    deleteFolder();
  }
}

/** Imports TypeScript files, given relative to the repository root, and returns all their exports. */
export function importTypeScript(...files) {
  const contents = files.map((file) => `export * from './${file}';`).join('\n');
  return withBundle(
    { stdin: { contents, resolveDir: root } },
    (folder) => import(pathToFileURL(path.join(folder, 'stdin.js')).href),
  );
}
