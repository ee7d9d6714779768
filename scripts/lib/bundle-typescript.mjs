// Bundles the simulation, which replaces modules of src/. Node.js runs all other TypeScript directly.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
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
