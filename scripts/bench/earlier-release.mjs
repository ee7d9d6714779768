// Builds an earlier release, so that a benchmark can measure it in the same run as the working tree.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { buildCommit } from '../lib/build-commit.mjs';

const COMMITS_BY_VERSION = {
  '0.7.0': 'd7ec2fdd17138a395026ec2e499add485f81bdcd',
  '0.8.0': '26e5b9f8c9d3c3285ca8409617d8952785e4d716',
};

/**
 * Builds a release, unless `parentFolder` already has it.
 *
 * @returns the command that runs the release
 */
export async function buildEarlierRelease(version, parentFolder) {
  const commit = COMMITS_BY_VERSION[version];
  if (commit === undefined) throw new Error(`Add release ${version} to COMMITS_BY_VERSION.`);

  const checkout = path.join(parentFolder, `release-${version}`);
  if (!existsSync(checkout)) await buildCommit(commit, checkout);
  return ['node', path.join(checkout, 'bin/flannel-bigip.js')];
}
