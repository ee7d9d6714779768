import { lstatSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';

const { unlinkTemporaryClone } = await import(
  path.resolve('scripts/build/unlink-temporary-clone.mjs')
);

const TEMPORARY_CLONE = 'cache/_cacache/tmp/git-clone1';

/** Runs the step in a clone, and returns the global folder. All paths are relative to a new folder. */
function runInClone(clone: string, linkTarget: string | null, cache = 'cache') {
  const base = temporaryFolder();
  const globalFolder = path.join(base, 'global/lib/node_modules/flannel-bigip');
  for (const folder of ['cache', clone, linkTarget ?? 'cache', 'global/lib/node_modules'])
    mkdirSync(path.join(base, folder), { recursive: true });
  symlinkSync('cache', path.join(base, 'link-to-cache'));
  writeFileSync(path.join(base, clone, 'package.json'), '{}');
  if (linkTarget !== null) symlinkSync(path.join(base, linkTarget), globalFolder);

  unlinkTemporaryClone(path.join(base, clone), {
    npm_config_cache: path.join(base, cache),
    npm_config_global_prefix: path.join(base, 'global'),
    npm_package_name: 'flannel-bigip',
  });
  expect(readdirSync(path.join(base, clone))).toEqual(['package.json']);
  return lstatSync(globalFolder, { throwIfNoEntry: false });
}

it.each(['cache', 'link-to-cache'])(
  "replaces the global link to a clone in npm's cache, which is called %s",
  (cache) => {
    expect(runInClone(TEMPORARY_CLONE, TEMPORARY_CLONE, cache)?.isDirectory()).toBe(true);
  },
);

it.each([
  ["the user's own clone", 'work/clone', 'work/clone'],
  ['a clone in a folder whose name starts like the cache', 'cache2/clone', 'cache2/clone'],
  ['another clone', TEMPORARY_CLONE, 'work/clone'],
])('keeps a global link to %s', (_, clone, linkTarget) => {
  expect(runInClone(clone, linkTarget)?.isSymbolicLink()).toBe(true);
});

it('creates no global folder for a local install', () => {
  expect(runInClone(TEMPORARY_CLONE, null)).toBeUndefined();
});
