import { spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import type { TestProject } from 'vitest/node';
import { addCondaProgramsToPath } from '../../../scripts/test/conda-programs.mjs';
import { tuneChildEnvironment } from './child-environment.ts';
import { QUICK_INTEGRATION_TESTS } from './quick-tests.ts';
import { useRunFolder } from './run-folder.ts';

/**
 * Aborts the test run if a prerequisite is missing. It does not install or build anything. Unit
 * tests need only Node.js.
 */
export default function setup(project: TestProject): void {
  const { tmpDir, vitest } = project;
  // Vitest has already created its own temporary folder, and does not remove it if interrupted.
  useRunFolder(tmpDir);
  tuneChildEnvironment(project);

  const files = vitest.state.getPaths().map((file) => path.relative('test', file));
  const nonUnitFiles = files.filter((file) => !file.startsWith('unit'));
  if (nonUnitFiles.length === 0) return;
  addCondaProgramsToPath();
  const isQuick = (file: string) => QUICK_INTEGRATION_TESTS.includes(`test/${file}`);
  const selection = nonUnitFiles.map((file) => (isQuick(file) ? 'quick' : file));
  const checkArgs = ['scripts/test/test-setup.mjs', '--check', ...selection];
  if (spawnSync(process.execPath, checkArgs, { stdio: 'inherit' }).status !== 0) process.exit(1);
  const changedSource = findSourceNewerThanBuild();
  if (changedSource === undefined) return;
  console.error(`dist/ is older than ${changedSource}: run npm run build`);
  process.exit(1);
}

/** Returns a source file that was modified after the last `npm run build`, if there is one. */
function findSourceNewerThanBuild(): string | undefined {
  const buildTime = modificationTime('dist/start.js');
  const names = ['src', 'schemas'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`),
  );
  // src/generated is ignored because every `npm run check` regenerates it.
  const isSource = (name: string) => /^(?!src\/generated).*\.(?:ts|json)$/.test(name);
  return names.find((name) => isSource(name) && modificationTime(name) > buildTime);
}

/** Returns 0 if the file does not exist. */
const modificationTime = (file: string) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
