// Builds an earlier release, so that a benchmark can measure it in the same run as the working tree.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { buildCommit } from '../lib/build-commit.mjs';

const COMMITS_BY_VERSION = {
  '0.7.0': 'd7ec2fdd17138a395026ec2e499add485f81bdcd',
  '0.10.0': '9227f060a02987d10359df25779bb0b3bbf629f4',
  '0.11.0': '832f6084156c61f6f97117b5f74ae20e04d9457a',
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
