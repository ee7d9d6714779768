// Builds an earlier release, so that a benchmark can measure it in the same run as the working tree.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { buildCommit } from '../lib/build-commit.mjs';

const COMMITS_BY_VERSION = {
  '0.14.1': '511ef9c4eee2146d0d29bbac45e5b1e012dedd59',
  '0.14.4': '45163a88e820cae1afc1f5d664fb47e7aa40238d',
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
