// Builds an earlier release, so that a benchmark can measure it in the same run as the working tree.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { buildCommit } from '../lib/build-commit.mjs';
import { runProgram } from '../lib/run-program.mjs';

const COMMITS_BY_VERSION = {
  '0.14.1': '511ef9c4eee2146d0d29bbac45e5b1e012dedd59',
  '0.14.4': '45163a88e820cae1afc1f5d664fb47e7aa40238d',
  '0.18.0': '5b7427c9ca8469679ebf3da6d95a7eb43dd05de5',
};

/**
 * Builds a release, unless `parentFolder` already has it.
 *
 * @returns the path of the script that starts the release
 */
export async function buildEarlierRelease(version, parentFolder) {
  const commit = COMMITS_BY_VERSION[version];
  if (commit === undefined) throw new Error(`Add release ${version} to COMMITS_BY_VERSION.`);

  const checkout = path.join(parentFolder, `release-${version}`);
  if (!existsSync(checkout)) await buildCommit(commit, checkout);
  return path.join(checkout, 'bin/flannel-bigip.js');
}

/** Builds a release's executable with the Bun of that release, and returns the executable's path. */
export async function buildEarlierExecutable(version, parentFolder) {
  const checkout = path.join(await buildEarlierRelease(version, parentFolder), '../..');
  await runProgram(process.execPath, [path.join(checkout, 'scripts/release/package.mjs')]);
  return path.join(checkout, 'dist/flannel-bigip');
}
