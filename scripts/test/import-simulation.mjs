// Loads the simulation in test/simulation as one bundle with src/. In a bundle, a dynamic import takes no real time, so it cannot
// race with the fake clock.
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { withBundle } from '../lib/bundle-typescript.mjs';
import { root } from '../lib/root.mjs';

/** An esbuild plugin that replaces the two modules of src/ that need real time. */
const useReplacements = {
  name: 'replacements',
  setup({ onResolve }) {
    onResolve({ filter: /\/(atomic-file|prompts)\.ts$/ }, ({ path: file }) => ({
      path: path.join(root, 'test/simulation/replacements', path.basename(file)),
    }));
  },
};

/** @param simulationFolder the folder whose explore.ts is the entry point */
export function importSimulation(simulationFolder = 'test/simulation') {
  return withBundle(
    { entryPoints: [`${simulationFolder}/explore.ts`], plugins: [useReplacements] },
    (folder) => import(pathToFileURL(path.join(folder, 'explore.js')).href),
  );
}
